"""Finds the values that have a flag through a named list, whatever the flag's own names are.

Only a rule with a single clause is certain to hold for a value. Others depend on the visitor.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from ...exceptions import InvalidCommandError, noop
from ...live.cache import latest
from ...live.segment_uses import is_visible
from ...schema import Conditional, present_name
from ...schema.conditions import Clause
from ...schema.conditions.comparisons import text_of
from ...schema.conditions.operators import EQUALITIES, NEGATIONS, SEGMENTS


def given_by_lists(
    flag: Conditional, attribute: str, values: Sequence[Any], reader: Any
) -> Iterator[tuple[Any, Clause]]:
    """Yield each such value with its clause. Lists that `reader` may not view are left out."""
    if not flag.segments:
        return
    undecided = list(values)
    for clause, is_on in _rules_about(attribute, flag):
        if clause.segment and not is_visible(clause.segment, reader):
            continue
        remaining = []
        for value in undecided:
            if not _holds(clause, value):
                remaining.append(value)
            elif is_on and clause.segment:
                yield value, clause
        undecided = remaining


def refuse_if_given_by_list(
    name: str, flag: Conditional, attribute: str, values: Sequence[Any], reader: Any
) -> None:
    """Raise InvalidCommandError if one of the values has the flag, or may have it, by a list."""
    for clause, is_on in _rules_about(attribute, flag):
        if is_on and clause.segment and not is_visible(clause.segment, reader):
            problem = noop(
                "%(name)s may stay on through a list that you may not view. Edit its rules instead."
            )
            raise InvalidCommandError(problem, name=name)
    for value, clause in given_by_lists(flag, attribute, values, reader):
        if clause.operator in NEGATIONS:
            problem = noop(
                "%(name)s would stay on for %(value)s, which is not in the list %(list)s. Add it "
                "to that list first."
            )
        else:
            problem = noop(
                "%(name)s would stay on for %(value)s, which is in the list %(list)s. Remove it "
                "from that list first."
            )
        segment = present_name(clause.segment)
        written = text_of(value, is_exact=True)
        raise InvalidCommandError(problem, name=name, value=written, list=segment)


def _rules_about(attribute: str, flag: Conditional) -> Iterator[tuple[Clause, Any]]:
    for _text, condition, value in flag.rules:
        clause, *others = condition.clauses
        is_about_names = clause.operator in (*EQUALITIES, *SEGMENTS)
        if clause.attribute == attribute and is_about_names and not others:
            yield clause, value


def _holds(clause: Clause, value: Any) -> bool:
    lookup = clause.lookup
    if clause.segment:
        named_list = latest().find_list(clause.segment)
        if named_list is None:
            return False
        lookup = named_list.lookup_for(clause.attribute)
    is_listed = lookup.include(value)
    return not is_listed if clause.operator in NEGATIONS else is_listed
