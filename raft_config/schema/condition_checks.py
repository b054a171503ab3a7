"""Refuses conditions that cannot do what they seem to, before they are stored.

Stored conditions are not checked again, so a stricter rule here never makes one unreadable.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import permutations
from typing import Final

from ..exceptions import noop
from .comparisons import is_limit, is_surely_at_least
from .conditions import ALL, QUOTED, Clause, Condition, parse_condition
from .strict_json import SchemaError

_SINGLE: Final = frozenset({"user", "site"})
"""Attributes of which a visitor has exactly one. One may be in several groups, and read German when
the site is in Swiss German."""

_OR: Final = re.compile(r"[^\s,]\s+or\s+(?!and\s)\S", re.IGNORECASE)
"""Between two words; not in "state is OR and staff"."""

_OPPOSITES: Final = {
    "": "not",
    "not": "",
    "at least": "before",
    "before": "at least",
    "is": "is not",
    "is one of": "is not",
    "is not": "is",
}


def distinct_conditions(texts: Iterable[str]) -> list[str]:
    """The conditions as they are stored. Raises SchemaError if one is invalid or unreachable."""
    found: list[Condition] = []
    for text in texts:
        if _OR.search(re.sub(QUOTED, "_", text)):
            raise SchemaError(
                noop(
                    "has the condition “%(text)s”. For “or”, write two conditions, or one like "
                    "“plan is one of pro, team”. Put a text with that word in quotes"
                ),
                text=text,
            )
        condition = parse_condition(text)
        _check_alone(condition)
        _check_after(found, condition)
        found.append(condition)
    return [str(each) for each in found]


def _check_alone(condition: Condition) -> None:
    for clause in condition.comparisons:
        if clause.operator in {"at least", "before"} and not is_limit(",".join(clause.operands)):
            raise SchemaError(
                noop(
                    "has the condition “%(text)s”, which needs one number, date or version, "
                    "written like 1.5, 2025-12-31 or v2.10"
                ),
                text=clause,
            )
    pairs = permutations(condition.comparisons, 2)
    if condition.share == 0 or any(_excludes(*pair) for pair in pairs):
        raise SchemaError(noop("has the condition “%(text)s”, which never holds"), text=condition)


def _check_after(earlier: Sequence[Condition], condition: Condition) -> None:
    """Refuse it if earlier conditions take all of its visitors, or leave less than its share."""
    taken = 0.0
    for before in earlier:
        if not all(
            any(_implies(each, clause) for each in condition.comparisons)
            for clause in before.comparisons
        ):
            continue
        taken = round(taken + (ALL if before.share is None else before.share), 9)
        if taken >= ALL:
            raise SchemaError(
                noop("has the condition “%(text)s”, which is never reached after “%(before)s”"),
                text=condition,
                before=before,
            )
    # "100 %" is a usual way to say "all the others".
    if condition.share not in {None, ALL} and round(taken + (condition.share or 0), 9) > ALL:
        raise SchemaError(noop("has a condition for more than %(all)d %% of the visitors"), all=ALL)


def _implies(clause: Clause, other: Clause) -> bool:
    """Whether the other one holds for each visitor for whom this one does."""
    if clause.attribute != other.attribute:
        return other == Clause("authenticated") and clause in {Clause("staff"), Clause("superuser")}
    own, others = ({each.casefold() for each in one.operands} for one in (clause, other))
    match clause.operator, other.operator:
        case ("is" | "is one of", "is" | "is one of"):
            is_language = clause.attribute == "language"
            found = all(is_language and each.split("-")[0] in others for each in own - others)
        case ("is" | "is one of", "is not"):
            found = clause.attribute in _SINGLE and not own & others
        case ("is" | "is one of" | "starts with", "starts with"):
            found = all(each.startswith(tuple(others)) for each in own)
        case ("is not", "is not"):
            found = own >= others
        case ("at least", "at least"):
            found = is_surely_at_least(clause.operands[0], other.operands[0])
        case ("before", "before"):
            found = is_surely_at_least(other.operands[0], clause.operands[0])
        case _:
            found = clause == other
    return found


def _excludes(clause: Clause, other: Clause) -> bool:
    opposite = _OPPOSITES.get(other.operator)
    return opposite is not None and _implies(clause, replace(other, operator=opposite))
