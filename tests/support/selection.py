"""What `make test` runs of many cases that are alike."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import pytest


def one_now(cases: Iterable[Any]) -> list[Any]:
    """The first one always, the others with the long tests."""
    first, *others = cases
    return [first, *(pytest.param(value, marks=pytest.mark.long) for value in others)]
