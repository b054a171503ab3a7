"""Makes an edit of names in the scheduled values that would otherwise undo it.

`forecasting.undone_edits` finds what they lack. Only edits with one clear meaning are repeated:
items of a list, names in a rule that lists who gets a value, and whole rules without names.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple

from ... import permissions
from ...exceptions import InvalidCommandError, NotPendingError
from ...history.forecast import Span
from ...live.setting_state import SettingState, state_in
from ...schema import Conditional
from ...schema.conditions import Clause, Condition, parse_condition
from ...schema.conditions.operators import EQUALITIES, NAMING
from ...schema.list_changes import ListChange
from ...schema.stored_values import has_unknown_fields
from ..admitting.gate import names_that_wait
from ..forecasting.consequences import ConsequenceKind, Effects
from ..forecasting.differences import text_to_show
from ..forecasting.undone_edits import (
    Edit,
    Mention,
    edit_between,
    mentions_in_rule,
    scheduled_during,
    undone_part,
)
from .plan import ChangePlan, plan_fields
from .rescheduling import Rescheduling, ScheduledPart
from .schedule_changes import Replacement, find_scheduled, plan_edit

MAX_EDITED_CHANGES: Final = 20
"""Each of them is shown to the editor, and takes an entry of the log."""

Case = tuple[str, Any]


class LaterEdit(NamedTuple):
    """A scheduled value, and the value that it is to be replaced by."""

    span: Span
    value: Conditional

    @property
    def name(self) -> str:
        return self.span.state.name

    @property
    def text(self) -> str:
        return text_to_show(self.name, self.value)


def later_edits(effects: Effects, user: Any) -> list[LaterEdit]:
    """The edits that would keep a change with these effects in force, and that `user` may make."""
    edits = list(_needed_edits(effects))
    if len(edits) > MAX_EDITED_CHANGES:
        return []
    changed = [difference.name for difference in effects.differences]
    return [edit for edit in edits if _can_be_made(edit, changed, user)]


def with_later_edits(plan: ChangePlan, edits: Collection[LaterEdit]) -> Rescheduling:
    """The plan that makes these edits too. Raises NotPendingError, InvalidCommandError."""
    parts = {}
    for schedule_id in sorted({edit.span.schedule_id for edit in edits}):
        own_edits = [edit for edit in edits if edit.span.schedule_id == schedule_id]
        values = {edit.name: edit.value for edit in own_edits}
        texts = {edit.name: edit.text for edit in own_edits}
        row = find_scheduled(schedule_id)
        edited_row = replace(row, values={**row.values, **texts})
        parts[schedule_id] = ScheduledPart(edited_row, plan_edit(schedule_id, values))
    reason = plan.reason if isinstance(plan, Replacement) else ""
    return Rescheduling(**plan_fields(plan), reason=reason, parts=parts)


def _can_be_made(edit: LaterEdit, changed: Collection[str], user: Any) -> bool:
    schedule_id = edit.span.schedule_id
    try:
        row = find_scheduled(schedule_id)
        plan_edit(schedule_id, {edit.name: edit.value})
    except (InvalidCommandError, NotPendingError):
        return False
    if names_that_wait([*changed, *row.values], {}):  # one approval cannot cover several entries
        return False
    return permissions.may_change_all(user, row.values)


def _needed_edits(effects: Effects) -> Iterator[LaterEdit]:
    kind = ConsequenceKind.EDIT_UNDONE
    undone = {consequence.name for consequence in effects.consequences if consequence.kind is kind}
    old_texts = {difference.name: difference.old for difference in effects.differences}
    for consequence in effects.consequences:
        name = consequence.name
        own = consequence.new_span
        if name not in undone or own is None or consequence.timeline is None:
            continue
        old = state_in(name, old_texts[name])
        for span in scheduled_during(own, consequence.timeline):
            value = _with_edit(span, old, own.state)
            if value is not None:
                yield LaterEdit(span, value)


def _with_edit(span: Span, old: SettingState, new: SettingState) -> Conditional | None:
    """The span's value with the edit from `old` to `new`; None if it needs none, or is unclear."""
    later = span.state
    edit = edit_between(old, new)
    lacking = undone_part(edit, old, span)
    if lacking.is_empty or not (_is_editable(later) and _is_editable(new)):
        return None
    value = later.value
    if all(isinstance(items, list) for items in (old.value, new.value, value)):
        value = ListChange(old.value, new.value).applied_to(value)
    cases = _with_additions(_without_removed(later, lacking), new, lacking)
    edited = replace(later.whole, value=value, when=cases)
    result = replace(span, state=state_in(later.name, text_to_show(later.name, edited)))
    return edited if undone_part(edit, old, result).is_empty else None


def _is_editable(state: SettingState) -> bool:
    if state.problem or state.unreadable_rules:
        return False
    return not any(has_unknown_fields(text) for text, _value in state.cases)


def _without_removed(later: SettingState, lacking: Edit) -> list[Case]:
    cases = []
    for text, value in later.cases:
        condition = parse_condition(text)
        mentions = list(mentions_in_rule(condition, value))
        kept = [mention for mention in mentions if mention not in lacking.removed]
        if kept == mentions or not _has_clear_meaning(condition):
            cases.append((text, value))
        elif kept:
            cases.append((_with_names(condition, kept), value))
    return cases


def _with_additions(cases: list[Case], new: SettingState, lacking: Edit) -> list[Case]:
    """Add each name to the rule that corresponds to its own, or else in a rule at that place."""
    cases = list(cases)
    place = 0
    for text, value in new.cases:
        condition = parse_condition(text)
        mentions = list(mentions_in_rule(condition, value))
        added = [mention for mention in mentions if mention in lacking.added]
        if not _has_clear_meaning(condition):
            added = []
        position = _position_of(condition, value, cases)
        if position is not None:
            if added:
                other = parse_condition(cases[position][0])
                names = [*mentions_in_rule(other, value), *added]
                cases[position] = (_with_names(other, names), value)
            place = max(place, position + 1)
        elif added:
            cases.insert(place, (_with_names(condition, added), value))
            place += 1
    return cases


def _position_of(condition: Condition, value: Any, cases: list[Case]) -> int | None:
    """Where `cases` has this rule, perhaps with other names or another share."""
    for position, (text, other_value) in enumerate(cases):
        is_same_value = repr(other_value) == repr(value)  # because True == 1
        if is_same_value and _outline(parse_condition(text)) == _outline(condition):
            return position
    return None


def _outline(condition: Condition) -> list[object]:
    outline: list[object] = []
    for clause in condition.clauses:
        if clause.operator in EQUALITIES:
            outline.append((clause.attribute, clause.operator in NAMING))
        elif clause.is_share:
            outline.append(clause.attribute)
        else:
            outline.append(clause)
    return outline


def _lists_in(condition: Condition) -> list[Clause]:
    return [clause for clause in condition.comparisons if clause.operator in EQUALITIES]


def _has_clear_meaning(condition: Condition) -> bool:
    """Not so for `user is not ann`: if she leaves it, either the rule is gone or she is in."""
    lists = _lists_in(condition)
    return len(lists) <= 1 and all(clause.operator in NAMING for clause in lists)


def _with_names(condition: Condition, mentions: list[Mention]) -> str:
    """The condition with these names in its list, if it has one."""
    names = tuple(mention.text for mention in mentions)
    clauses = []
    for clause in condition.clauses:
        if clause not in _lists_in(condition):
            clauses.append(clause)
            continue
        operator = "is one of" if len(names) > len(clause.operands) else clause.operator
        clauses.append(replace(clause, operator=operator, operands=names))
    return str(Condition(tuple(clauses)))
