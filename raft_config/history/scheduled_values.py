"""Which scheduled values are plain ones, and the rules that they are going to get.

`state_machine.kept_rules` explains the marks. The functions here take a state under the settings'
present names, and change nothing in it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace

from ..live.setting_state import SettingState, state_in
from ..node.due_changes import Rehearsal
from ..schema import setting_of
from ..schema.encryption import token_of
from ..schema.resolution import declared_salt
from ..schema.sameness import is_same
from ..state_machine import Rewrite, Scheduled, State, has_conditions, rewritten, text_key
from ..state_machine.kept_rules import KEEPS_RULES, OWN_RULES, keeps_rules, mark_in, text_before
from ..state_machine.schedule import is_planned, is_request
from .forecast import forecast


def marked(name: str, text: str, *, is_plain: bool) -> str:
    """The encoded value to schedule. `is_plain` if its author has given no rules."""
    if is_plain and _can_follow(state_in(name, text)):
        return text + KEEPS_RULES
    return text + OWN_RULES


def _can_follow(value: SettingState) -> bool:
    """A flag that goes off for everybody, as at the end of a beta, is about the rules too."""
    if value.is_default or value.rollout_record is not None:
        return False
    if value.setting is None or value.setting.secret:
        return False
    return value.value is not False or any(is_on for _condition, is_on in value.cases)


def with_rules(state: State, names: Collection[str] | None = None) -> State:
    """A copy in which each plain value, or each of `names`, has the rules that it will get."""
    planned = planned_texts(state.scheduled.values())
    plain = {name for name, text in planned if keeps_rules(text)}
    if names is not None:
        plain.intersection_update(names)
    if not plain:
        return state
    part = _part_about(plain, state)
    part = _part_about(_with_different_rules(part), part)
    rows = dict(state.scheduled)
    for event in forecast(part.values, part.scheduled.values(), now=0.0):
        row = rows.get(event.scheduled.schedule_id)
        if row is None or not is_planned(event.scheduled):
            continue
        texts = dict(row.values)
        for name, text in event.new_texts.items():
            if text and keeps_rules(texts[name]):
                texts[name] = text + mark_in(texts[name])
        rows[row.schedule_id] = replace(row, values=texts)
    return State(state.values, scheduled=rows)


def _with_different_rules(state: State) -> set[str]:
    """The settings whose copies may be out of date. A long schedule is slow to forecast."""
    texts = [(name, text) for row in state.scheduled.values() for name, text in row.values.items()]
    texts += [(name, state.text_when_on(name)) for name in dict(texts)]
    rules = defaultdict(set)
    for name, text in texts:
        # The base value is stored last.
        rules[name].add(text.rpartition('"value":')[0] if text and has_conditions(text) else "")
    return {name for name in rules if len(rules[name]) > 1}


def planned_texts(rows: Iterable[Scheduled]) -> Iterator[tuple[str, str]]:
    """Yield (name, encoded value) for each value of a change that has not started."""
    for row in filter(is_planned, rows):
        for name, text in row.values.items():
            if text:
                yield name, text


def _part_about(names: Collection[str], state: State) -> State:
    part = State({name: state.values[name] for name in names if name in state.values})
    for schedule_id, row in state.scheduled.items():
        texts = {name: text for name, text in row.values.items() if name in names}
        if texts and not is_request(row):
            part.scheduled[schedule_id] = replace(row, values=texts)
    return part


# -- values that a release up to 2.0 has scheduled, without a mark


def with_marks(state: State) -> State:
    """A copy in which each has a mark. It is plain if it alters only the base value."""
    planned = planned_texts(state.scheduled.values())
    names = {name for name, text in planned if lacks_mark(name, text)}
    if not names:
        return state
    rehearsal = Rehearsal(_part_about(names, state))
    readings = defaultdict(set)
    for row in rehearsal.rows_in_order():
        for name, text in planned_texts([row]):
            if lacks_mark(name, text):
                before = state_in(name, text_before(rehearsal.state, row, name))
                readings[name, text].add(_alters_only_base_value(state_in(name, text), before))
        rehearsal.apply_due(row, row.apply_at)
    # A `Rewrite` replaces each occurrence of a text, so equal values must get the same mark.
    texts = {
        text_key(name, text): marked(name, text, is_plain=all(is_plain))
        for (name, text), is_plain in readings.items()
    }
    return State(state.values, scheduled=rewritten(state, Rewrite("", texts)).scheduled)


def lacks_mark(name: str, text: str) -> bool:
    """A secret needs none. It has no rules, and `reencrypt` has to find it by its text."""
    return not mark_in(text) and setting_of(name) is not None and token_of(text) is None


def _alters_only_base_value(value: SettingState, before: SettingState) -> bool:
    salts = {state.whole.salt or declared_salt(state.name) for state in (value, before)}
    has_same_rules = is_same(value.cases, before.cases) and len(salts) == 1
    return has_same_rules and not is_same(value.value, before.value)
