"""Finds rules for named users that an earlier rule can override.

The first rule that holds decides. So after "group is Panel: on", the rule "user is ada: off" does
nothing while ada is in that group.

The advice is to move the later rule up. So nothing is reported where that would override an
exception, and give a flag to somebody who was kept out.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import NamedTuple

from ...exceptions import SchemaError
from .checks import is_disjoint, is_within
from .conditional import Condition, Conditional
from .operators import LISTED_IN, NAMING
from .redundancy import MAX_COMPARED


def names_users(condition: Condition) -> bool:
    """Whether the condition holds only for users that it lists."""
    return any(
        clause.attribute == "user" and clause.operator in (*NAMING, LISTED_IN)
        for clause in condition.clauses
    )


def names_single_users(condition: Condition) -> bool:
    """Whether the condition has the users' names itself, instead of a named list."""
    return any(
        clause.attribute == "user" and clause.operator in NAMING for clause in condition.clauses
    )


class _Rule(NamedTuple):
    condition: Condition
    value: str
    """As a string, because True == 1 in Python."""
    keeps_out: bool
    """Whether it turns a flag off, or gives another setting its base value."""


def overridden_rules(
    conditional: Conditional, exceptions: Collection[Condition] = ()
) -> Iterator[tuple[Condition, Condition]]:
    """Yield each rule for named users with an earlier rule that may give them another value.

    `exceptions` are further rules to treat in that way.
    """
    try:
        rules = _rules_of(conditional)
    except SchemaError:  # a preview runs before validation, which reports the error
        return
    broad: list[_Rule] = []
    named: list[_Rule] = []
    for rule in rules:
        if not names_users(rule.condition) and rule.condition not in exceptions:
            broad.append(rule)
            continue
        for earlier in broad[:MAX_COMPARED] + named[:MAX_COMPARED]:
            if earlier.value == rule.value or is_disjoint(earlier.condition, rule.condition):
                continue
            if not _is_meant_to_come_first(earlier, rule):
                yield rule.condition, earlier.condition
                break
        named.append(rule)


def _rules_of(conditional: Conditional) -> list[_Rule]:
    is_flag = isinstance(conditional.value, bool)
    kept_out = repr(False if is_flag else conditional.value)
    return [
        _Rule(condition, repr(value), keeps_out=repr(value) == kept_out)
        for _text, condition, value in conditional.rules
    ]


def _is_meant_to_come_first(earlier: _Rule, later: _Rule) -> bool:
    if is_within(earlier.condition, later.condition):  # a narrower rule
        return True
    if names_single_users(later.condition):  # only a blocklist ranks above these
        return earlier.keeps_out and bool(earlier.condition.segments)
    if earlier.keeps_out or names_single_users(earlier.condition):
        return True
    # Of two named lists, as for two tiers, either may come first.
    return names_users(earlier.condition) and not later.keeps_out
