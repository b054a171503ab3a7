"""Combines two colleagues' edits of one setting.

In general, each of them must only have added names or items. A named list has no order to lose, so
there each may have removed some too.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from ...schema import Conditional
from ...schema.conditions import Clause
from ...schema.conditions.operators import EQUALITIES, NAMING
from ...schema.list_changes import ListChange
from ...schema.sameness import is_same, key_of
from ...schema.stored_values import has_unknown_fields, is_readable_rule


class _OtherEditError(Exception):
    """One of the two has done more than adding."""


class _Rule(NamedTuple):
    text: str
    value: Any
    names: Clause | None
    """The rule's only clause, if that is a list of names."""


def with_both_additions(before: Any, theirs: Any, yours: Any) -> Any:
    """The value with the additions of both; None if one of them has done anything else."""
    try:
        if all(isinstance(value, list) for value in (before, theirs, yours)):
            return _merged_items(before, theirs, yours)
        if isinstance(theirs, Conditional) and isinstance(yours, Conditional):
            original = before if isinstance(before, Conditional) else Conditional(before)
            return _merged_rules(original, theirs, yours)
    except _OtherEditError:
        return None
    return None


def with_both_edits(before: Any, theirs: Any, yours: Any) -> list[Any] | None:
    """Their named list with your additions and removals; None if one of them has rules."""
    if not all(isinstance(value, list) for value in (before, theirs, yours)):
        return None
    return ListChange(before, yours).applied_to(theirs)


def _merged_rules(before: Conditional, theirs: Conditional, yours: Conditional) -> Conditional:
    if not (is_same(before.value, theirs.value) and is_same(before.value, yours.value)):
        raise _OtherEditError
    old_rules = _rules_by_key(before)
    their_rules = _rules_by_key(theirs)
    your_rules = _rules_by_key(yours)
    cases = []
    for key in _merged_items(list(old_rules), list(their_rules), list(your_rules)):
        rule = their_rules.get(key) or your_rules[key]
        names_people = rule.names is not None and rule.names.operator in NAMING
        if key not in old_rules and not names_people:
            raise _OtherEditError
        text = rule.text
        if rule.names:
            sides = [_names_in(rules.get(key)) for rules in (old_rules, their_rules, your_rules)]
            text = _with_names(rule.names, _merged_items(*sides))
        cases.append((text, rule.value))
    return Conditional(theirs.value, cases)


def _rules_by_key(conditional: Conditional) -> dict[str, _Rule]:
    """The rules in their order, each under a key that stays the same when names are added."""
    rules: dict[str, _Rule] = {}
    for text, condition, value in conditional.rules:
        if has_unknown_fields(text) or not is_readable_rule(text, value):
            raise _OtherEditError
        clause, *others = condition.clauses
        if clause.operator in EQUALITIES and not others:
            key = key_of((clause.attribute, clause.operator in NAMING, value))
            rule = _Rule(text, value, clause)
        else:
            key = key_of((str(condition), value))
            rule = _Rule(text, value, None)
        while key in rules:
            key += " again"
        rules[key] = rule
    return rules


def _names_in(rule: _Rule | None) -> Sequence[str]:
    return rule.names.operands if rule and rule.names else ()


def _with_names(clause: Clause, names: Sequence[str]) -> str:
    if clause.operator == "is" and len(names) > len(clause.operands):
        clause = replace(clause, operator="is one of")
    return str(replace(clause, operands=tuple(names)))


def _merged_items(before: Sequence[Any], theirs: Sequence[Any], yours: Sequence[Any]) -> list[Any]:
    """Each new item keeps its place, because a list may be an order, such as that of a menu."""
    their_gaps = _insertions(before, theirs)
    your_gaps = _insertions(before, yours)
    added_by_them = {key_of(item) for gap in their_gaps for item in gap}
    items: list[Any] = []
    for position in range(len(before) + 1):
        items += their_gaps[position]
        items += [item for item in your_gaps[position] if key_of(item) not in added_by_them]
        items += before[position : position + 1]
    return items


def _insertions(before: Sequence[Any], after: Sequence[Any]) -> list[list[Any]]:
    """The new items in front of each old one, and then those at the end."""
    gaps: list[list[Any]] = [[]]
    found = 0
    for item in after:
        if found < len(before) and is_same(item, before[found]):
            found += 1
            gaps.append([])
        else:
            gaps[-1].append(item)
    if found < len(before):  # one was removed or moved
        raise _OtherEditError
    return gaps
