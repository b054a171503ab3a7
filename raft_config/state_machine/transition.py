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
    Bookmark,
    CancelSchedule,
    CloseRequest,
    CombineParts,
    Command,
    FileRequest,
    FireSchedule,
    MachineCommand,
    Rewrite,
    SkipCommand,
)
from .requests import ChangeRequest
from .rewriting import rewritten
from .state import (
    KEPT_SKIPS,
    MACHINES,
    NOT_PENDING,
    REMEMBERED_ENTRIES,
    SKIPPED,
    Answer,
    Changes,
    Note,
    Plan,
    Record,
    Scheduled,
    State,
)
from .string_enum import Origin, RequestStatus
from .switching import changed_text, is_off, kept_text, switched_text
from .values import ROLLOUTS, SEAL, Value

Texts = Mapping[str, str | None]
"""New values by name; None resets a name."""


def apply(state: State, command: AnyCommand, index: int) -> Changes:
    """The changes that the command makes, if its entry is at `index`."""
    first_answer = state.answered.get(command.request_id)
    if first_answer is not None and _still_holds(first_answer, index):
        return Changes(first_answer)
    if SEAL in state.values and not _passes_seal(command):
        return Changes(Answer(index, (SEAL,)))
    return _TRANSITIONS[type(command)](state, command, index)


def _still_holds(answer: Answer, index: int) -> bool:
    """Whether a retry gets this answer again. A command that the seal refused is run again."""
    return index - answer.index < REMEMBERED_ENTRIES and answer.conflicts != (SEAL,)


def _passes_seal(command: AnyCommand) -> bool:
    """The seal admits the command that lifts it, and skips, which took effect before it."""
    lifts_it = isinstance(command, Command) and SEAL in command.reset
    return lifts_it or isinstance(command, SkipCommand)


def _change(state: State, command: Command, index: int) -> Changes:
    """Make an update, and remove the scheduled changes that it replaces: both, or neither."""
    replaced = map(state.scheduled.get, command.replaces)
    if any(planned is None or planned.is_request for planned in replaced):
        return Changes(Answer(index, (NOT_PENDING,)))
    changes = _update(state, command, index)
    if changes.answer.conflicts or not command.replaces:
        return changes
    return replace(changes, scheduled={**dict.fromkeys(command.replaces), **changes.scheduled})


def _update(state: State, command: Command, index: int) -> Changes:
    conflicts = _conflicts(state, command.expected)
    if ROLLOUTS in command.values:  # A switch-off keeps the index, so `expected` does not see it.
        conflicts += tuple(name for name in sorted(command.values) if is_off(state.text_of(name)))
    if conflicts:
        return Changes(Answer(index, conflicts))
    texts: Texts = {**dict.fromkeys(command.reset), **command.values}
    if command.apply_at is None:
        end = command.expires_at
        changes = _set(state, texts, index, command.note, end, is_direct=end is None)
        changes = _switch(state, changes, command) if command.switch else changes
    else:
        scheduled = Scheduled(index, command.apply_at, texts, command.note, command.expires_at)
        changes = Changes(Answer(index), scheduled={index: scheduled})
    if not changes.scheduled or command.note.origin == Origin.PART:
        return changes
    times = command.apply_at, command.expires_at
    plan = Plan(index, index, texts, *times, is_cancelled=False, note=command.note)
    return replace(changes, plans=(plan,))


def _switch(state: State, changes: Changes, command: Command) -> Changes:
    """Add the switches to the other changes. A switch that is already set changes nothing."""
    index, values = changes.answer.index, dict(changes.values)
    for name, off in command.switch.items():
        before = values.get(name, state.values.get(name))
        text = switched_text(before.text if before else None, off=off)
        if text != (before.text if before else None):
            values[name] = None if text is None else Value(text, before.index if before else index)
    records = tuple(
        Record(index, name, state.text_of(name), value.text if value else None, command.note)
        for name, value in sorted(values.items())
    )
    return replace(changes, values=values, records=records)


def _fire(state: State, command: FireSchedule, index: int) -> Changes:
    """Make a scheduled change, and remove it from the schedule, so that it is made only once."""
    planned = state.scheduled.get(command.schedule_id)
    if planned is None:
        return Changes(Answer(index))
    if planned.is_request:
        end = Note(command.fired_at, origin=Origin.EXPIRY)
        return ChangeRequest.of(planned).closed(RequestStatus.EXPIRED, end, index)
    origin = Origin.EXPIRY if planned.end_of else Origin.SCHEDULE
    note = replace(planned.note, changed_at=command.fired_at, origin=origin)
    # There was no leader at `apply_at`, and the temporary change would be over by now.
    is_over = planned.expires_at is not None and planned.expires_at <= command.fired_at
    texts = {} if is_over else state.still_wanted(planned)
    changes = _set(state, texts, index, note, planned.expires_at)
    return replace(changes, scheduled={planned.schedule_id: None, **changes.scheduled})


def _cancel(state: State, command: CancelSchedule, index: int) -> Changes:
    planned = state.scheduled.get(command.schedule_id)
    if planned is None or planned.is_request:
        return Changes(Answer(index, (NOT_PENDING,)))
    texts = planned.values
    times: tuple[float | None, float | None] = planned.apply_at, planned.expires_at
    if planned.end_of:  # the history shows the values that become permanent
        texts = {name: kept_text(state.text_of(name)) for name in state.still_wanted(planned)}
        times = None, planned.apply_at
    plan = Plan(index, planned.schedule_id, texts, *times, is_cancelled=True, note=command.note)
    plans = () if planned.note.origin == Origin.PART else (plan,)
    return Changes(Answer(index), scheduled={planned.schedule_id: None}, plans=plans)


def _combine(state: State, command: CombineParts, index: int) -> Changes:
    """Apply all parts of a large change, or none if one of them was cancelled."""
    parts = [state.scheduled[part_id] for part_id in command.parts if part_id in state.scheduled]
    gone = dict.fromkeys(part.schedule_id for part in parts)
    is_whole = len(parts) == len(command.parts)
    conflicts = _conflicts(state, command.expected) if is_whole else (NOT_PENDING,)
    if conflicts:
        return Changes(Answer(index, conflicts), scheduled=gone)
    texts: dict[str, str | None] = dict.fromkeys(command.reset)
    for part in parts:
        texts.update(part.values)
    return replace(_set(state, texts, index, command.note, is_direct=True), scheduled=gone)


def _rewrite(state: State, command: Rewrite, index: int) -> Changes:
    if conflicts := _conflicts(state, command.removed):
        return Changes(Answer(index, conflicts))
    after = rewritten(state, command)
    values = {
        name: after.values.get(name)
        for name in sorted({*state.values, *after.values})
        if after.values.get(name) != state.values.get(name)
    }
    records = tuple(
        Record(index, name, state.text_of(name), after.text_of(name), command.note)
        for name in values
    )
    scheduled = {
        schedule_id: after.scheduled.get(schedule_id)
        for schedule_id, planned in state.scheduled.items()
        if after.scheduled.get(schedule_id) != planned
    }
    return Changes(Answer(index), values, records, scheduled)


def _file(state: State, command: FileRequest, index: int) -> Changes:
    if conflicts := _conflicts(state, command.expected):
        return Changes(Answer(index, conflicts))
    requested = command.texts, command.encoded_command
    return ChangeRequest(index, *requested, command.deadline, command.note).filed()


def _close(state: State, command: CloseRequest, index: int) -> Changes:
    """Close a request. An approval makes its change in the same entry, in its author's name."""
    planned, now = state.scheduled.get(command.number), command.note.changed_at
    if planned is None or not planned.is_request or planned.apply_at <= now:
        return Changes(Answer(index, (NOT_PENDING,)))
    request = ChangeRequest.of(planned)
    if command.status != RequestStatus.APPROVED:
        return request.closed(command.status, command.note, index)
    if conflicts := _conflicts(state, command.expected):
        return Changes(Answer(index, conflicts))
    note = replace(request.note, changed_at=now, comment=command.comment)
    requested = replace(request.command, note=note)
    if (
        isinstance(requested, Command)
        and requested.apply_at is not None
        and requested.apply_at <= now
    ):
        requested = replace(requested, apply_at=None)
    made = _TRANSITIONS[type(requested)](state, requested, index)
    if made.answer.conflicts:
        return made
    closed = request.closed(RequestStatus.APPROVED, command.note, index, note)
    scheduled = {**made.scheduled, **closed.scheduled}
    return replace(made, records=made.records + closed.records, scheduled=scheduled)


def _note_machine(state: State, command: MachineCommand, index: int) -> Changes:
    """Record that the project's state machine is in use; it applies the command itself."""
    used = state.used_machines
    if command.machine in used:
        return Changes(Answer(index))
    text = json.dumps(sorted([*used, command.machine]))
    return Changes(Answer(index), {MACHINES: Value(text, index)})


def _note_skip(state: State, command: SkipCommand, index: int) -> Changes:
    """Record who skipped a command, and why. The skip itself happened at that command's index."""
    value, note = state.values.get(SKIPPED), command.note
    skips = json.loads(value.text) if value else []
    skips.append(
        {"index": command.index, "machine": command.machine, "command": command.text}
        | {"skipped_at": note.changed_at, "user": note.user, "comment": note.comment}
    )
    return Changes(Answer(index), {SKIPPED: Value(json.dumps(skips[-KEPT_SKIPS:]), index)})


def _bookmark(state: State, command: Bookmark, index: int) -> Changes:
    if conflicts := _conflicts(state, {command.name: command.expected}):
        return Changes(Answer(index, conflicts))
    value = None if command.text is None else Value(command.text, index)
    return Changes(Answer(index), {command.name: value})


def _conflicts(state: State, expected: Mapping[str, int]) -> tuple[str, ...]:
    """The names whose current index differs from the expected one."""
    return tuple(
        name
        for name, expected_index in sorted(expected.items())
        if state.index_of(name) != expected_index
    )


def _set(
    state: State,
    texts: Texts,
    index: int,
    note: Note,
    expires_at: float | None = None,
    *,
    is_direct: bool = False,
) -> Changes:
    texts = {
        name: changed_text(state.text_of(name), text, is_direct=is_direct)
        for name, text in texts.items()
    }
    changed = {
        name: None if text is None else Value(text, index)
        for name, text in texts.items()
        if text is not None or name in state.values
    }
    records = tuple(
        Record(index, name, state.text_of(name), texts[name], note) for name in sorted(changed)
    )
    if expires_at is None:
        return Changes(Answer(index), changed, records)
    lasting = {name: state.lasting_text(name) for name, value in changed.items() if value}
    end = Scheduled(index, expires_at, lasting, note, end_of=index)
    return Changes(Answer(index), changed, records, {index: end} if lasting else {})


_TRANSITIONS: dict[type[AnyCommand], Callable[[State, Any, int], Changes]] = {
    Command: _change,
    Bookmark: _bookmark,
    FireSchedule: _fire,
    CancelSchedule: _cancel,
    CombineParts: _combine,
    Rewrite: _rewrite,
    FileRequest: _file,
    CloseRequest: _close,
    MachineCommand: _note_machine,
    SkipCommand: _note_skip,
}
