"""Finds redundant rules: those that can be removed without changing any visitor's value."""

from __future__ import annotations

from typing import Final

from ...exceptions import SchemaError
from ..sameness import key_of
from .checks import is_disjoint, is_within
from .conditional import ALL, Condition, Conditional

MAX_COMPARED: Final = 50
"""A rule is compared with this many later ones at most, which keeps the time linear."""


def redundant_rules(conditional: Conditional) -> dict[Condition, Condition | None]:
    """Map each redundant rule to the later rule with the same value, or to None for the base.

    A rule that is not listed may still be redundant: only what is certain is reported.
    """
    base = key_of(conditional.value)
    try:
        rules = [(condition, key_of(value)) for _text, condition, value in conditional.rules]
    except SchemaError:  # a preview runs before validation, which reports the error
        return {}
    if not all(condition.is_readable for condition, _value in rules):
        return {}
    redundant: dict[Condition, Condition | None] = {}
    needed: list[tuple[Condition, str]] = []
    for condition, value in reversed(rules):
        for later, later_value in needed[:MAX_COMPARED]:
            if is_disjoint(condition, later):
                continue
            if later_value != value:
                break
            if later.share in (None, ALL) and not later.share_of and is_within(condition, later):
                redundant[condition] = later
                break
        else:
            if value == base and len(needed) <= MAX_COMPARED:
                redundant[condition] = None
        if condition not in redundant:
            needed.insert(0, (condition, value))
    return dict(reversed(redundant.items()))
