"""What a command does to the state, with one function per kind of command.

The functions return `Changes` and modify nothing, so that each storage can write them itself.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from .commands import (
    AnyCommand,
    CancelSchedule,
    CombineParts,
    Command,
    FireSchedule,
    MachineCommand,
)
from .state import (
    MACHINES,
    NOT_PENDING,
    REMEMBERED_ENTRIES,
    SEAL,
    Answer,
    Changes,
    Note,
    Record,
    Scheduled,
    State,
    Value,
)

Texts = Mapping[str, str | None]
"""New values by name; None resets a name."""


def apply(state: State, command: AnyCommand, index: int) -> Changes:
    """The changes that the command makes, if its entry is at `index`."""
    first_answer = state.answered.get(command.request_id)
    if first_answer is not None and _still_holds(first_answer, index):
        return Changes(first_answer)
    if SEAL in state.values and not _lifts_seal(command):
        return Changes(Answer(index, (SEAL,)))
    return _TRANSITIONS[type(command)](state, command, index)


def _still_holds(answer: Answer, index: int) -> bool:
    """Whether a retry gets this first answer. After a seal is lifted, a refused one runs again."""
    return index - answer.index < REMEMBERED_ENTRIES and answer.conflicts != (SEAL,)


def _lifts_seal(command: AnyCommand) -> bool:
    return isinstance(command, Command) and SEAL in command.reset


def _update(state: State, command: Command, index: int) -> Changes:
    conflicts = _conflicts(state, command.expected)
    if conflicts:
        return Changes(Answer(index, conflicts))
    texts: Texts = {**dict.fromkeys(command.reset), **command.values}
    if command.apply_at is None:
        return _set(state, texts, index, command.note, command.expires_at)
    scheduled = Scheduled(index, command.apply_at, texts, command.note, command.expires_at)
    return Changes(Answer(index), scheduled={index: scheduled})


def _fire(state: State, command: FireSchedule, index: int) -> Changes:
    """Make a scheduled change, and remove it from the schedule, so that it is made only once."""
    planned = state.scheduled.get(command.schedule_id)
    if planned is None:
        return Changes(Answer(index))
    origin = "expiry" if planned.guard else "schedule"
    note = replace(planned.note, changed_at=command.fired_at, origin=origin)
    texts = _still_wanted(state, planned, command.fired_at)
    changes = _set(state, texts, index, note, planned.expires_at)
    return replace(changes, scheduled={planned.schedule_id: None, **changes.scheduled})


def _cancel(state: State, command: CancelSchedule, index: int) -> Changes:
    if command.schedule_id not in state.scheduled:
        return Changes(Answer(index, (NOT_PENDING,)))
    return Changes(Answer(index), scheduled={command.schedule_id: None})


def _combine(state: State, command: CombineParts, index: int) -> Changes:
    """All parts or none: one that was cancelled meanwhile must not leave a hole."""
    parts = [state.scheduled[each] for each in command.parts if each in state.scheduled]
    gone = dict.fromkeys(part.schedule_id for part in parts)
    is_whole = len(parts) == len(command.parts)
    conflicts = _conflicts(state, command.expected) if is_whole else (NOT_PENDING,)
    if conflicts:
        return Changes(Answer(index, conflicts), scheduled=gone)
    texts: dict[str, str | None] = dict.fromkeys(command.reset)
    for part in parts:
        texts.update(part.values)
    return replace(_set(state, texts, index, command.note), scheduled=gone)


def _note_machine(state: State, command: MachineCommand, index: int) -> Changes:
    """Record that the project's state machine is in use; it applies the command itself."""
    used = state.used_machines
    if command.machine in used:
        return Changes(Answer(index))
    text = json.dumps(sorted([*used, command.machine]))
    return Changes(Answer(index), {MACHINES: Value(text, index)})


def _conflicts(state: State, expected: Mapping[str, int]) -> tuple[str, ...]:
    """The names that were not set last by the entry at the expected index."""
    return tuple(
        name
        for name, expected_index in sorted(expected.items())
        if _index_of(state.values.get(name)) != expected_index
    )


def _still_wanted(state: State, planned: Scheduled, fired_at: float) -> Texts:
    if planned.guard:  # keep what was changed since
        return {
            name: text
            for name, text in planned.values.items()
            if _index_of(state.values.get(name)) == planned.guard
        }
    # There was no leader at `apply_at`, and the temporary change would be over by now.
    is_over = planned.expires_at is not None and planned.expires_at <= fired_at
    return {} if is_over else planned.values


def _set(
    state: State, texts: Texts, index: int, note: Note, expires_at: float | None = None
) -> Changes:
    changed = {
        name: None if text is None else Value(text, index)
        for name, text in texts.items()
        if text is not None or name in state.values
    }
    records = tuple(
        Record(index, name, _text_of(state.values.get(name)), texts[name], note)
        for name in sorted(changed)
    )
    if expires_at is None:
        return Changes(Answer(index), changed, records)
    lasting = {name: _lasting_text(state, name) for name, value in changed.items() if value}
    end = Scheduled(index, expires_at, lasting, note, guard=index)
    return Changes(Answer(index), changed, records, {index: end} if lasting else {})


def _lasting_text(state: State, name: str) -> str | None:
    """The value to which this name returns after a temporary change.

    If the current value is itself temporary, this is the value before that one. So nothing
    temporary remains, no matter which of the two changes ends first.
    """
    value = state.values.get(name)
    end = state.scheduled.get(_index_of(value))
    return end.values[name] if end is not None and end.guard else _text_of(value)


def _index_of(value: Value | None) -> int:
    return value.index if value is not None else 0


def _text_of(value: Value | None) -> str | None:
    return value.text if value is not None else None


_TRANSITIONS: dict[type[AnyCommand], Callable[[State, Any, int], Changes]] = {
    Command: _update,
    FireSchedule: _fire,
    CancelSchedule: _cancel,
    CombineParts: _combine,
    MachineCommand: _note_machine,
}
