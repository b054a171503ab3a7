"""The fast path for long lists. The guesses themselves are tested in writing/test_advice.py."""

from __future__ import annotations

import re
from itertools import product

import pytest

from raft_config.schema.conditions import Clause, mistakes

PIECES = ("2", "x", "set", "staff", ".", "..", "-", "@", "+", "*", " ", ",", "'", "ann@example.com")


def guesses(operator):
    operands = ("".join(pieces) for count in (1, 2, 3) for pieces in product(PIECES, repeat=count))
    return {
        operand: mistakes.guess_intended_condition(Clause("user", operator, (operand,)), operand)
        for operand in operands
    }


@pytest.mark.parametrize("operator", ["is", "is one of", "contains"])
def test_fast_path_hides_no_guess(monkeypatch, operator):
    with_fast_path = guesses(operator)
    matches_nothing = re.compile(r"(?!)")
    monkeypatch.setattr(mistakes, "_PLAIN_VALUE", matches_nothing)
    assert with_fast_path == guesses(operator)
    assert any(with_fast_path.values())
