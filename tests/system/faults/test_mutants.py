"""Each planted bug must be caught, by a run with a fault or by the test that it names."""

from __future__ import annotations

import pytest

from .hunting import evidence
from .mutants import MUTANTS

pytestmark = [pytest.mark.e2e, pytest.mark.long]


@pytest.mark.parametrize("name", MUTANTS)
def test_planted_bug_is_caught(name: str) -> None:
    assert evidence(name)


def test_there_is_one_way_to_see_each() -> None:
    assert all(bool(mutant.fault) != bool(mutant.test) for mutant in MUTANTS.values())
