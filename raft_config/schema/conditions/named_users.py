"""Finds rules for named users that an earlier rule can override.

The first rule that holds decides. So after "group is Panel: on", the rule "user is ada: off" does
nothing while ada is in that group.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator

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


def overridden_rules(
    conditional: Conditional, exceptions: Collection[Condition] = ()
) -> Iterator[tuple[Condition, Condition]]:
    """Yield each rule for named users with an earlier rule that may give them another value.

    `exceptions` are further rules to treat in that way.
    """
    try:
        # Values are compared as strings, because True == 1 in Python.
        rules = [(condition, repr(value)) for _text, condition, value in conditional.rules]
    except SchemaError:  # a preview runs before validation, which reports the error
        return
    broad: list[tuple[Condition, str]] = []
    named: list[tuple[Condition, str]] = []
    for condition, value in rules:
        if not names_users(condition) and condition not in exceptions:
            broad.append((condition, value))
            continue
        for earlier, earlier_value in broad[:MAX_COMPARED] + named[:MAX_COMPARED]:
            if earlier_value == value or is_disjoint(earlier, condition):
                continue
            if not is_within(earlier, condition):  # a narrower rule is an intended exception
                yield condition, earlier
                break
        named.append((condition, value))
