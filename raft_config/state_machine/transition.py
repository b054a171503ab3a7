"""What a command does to the state, with one function per kind of command.

The functions return `Changes` and modify nothing, so that each storage can write them itself.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Mapping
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
from .setting_values import NO_NESTING, Nesting, Texts, set_values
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
from .switching import is_off, switched_text
from .values import ROLLOUTS, SEAL, Value


def apply(state: State, command: AnyCommand, index: int) -> Changes:
    """Return the changes that `command` makes when it is applied as the entry at `index`."""
    first_answer = state.answered.get(command.request_id)
    if first_answer is not None and _still_holds(first_answer, index):
        return Changes(first_answer)
    if SEAL in state.values and not _passes_seal(command):
        return Changes(Answer(index, (SEAL,)))
    return _TRANSITIONS[type(command)](state, command, index)


def _still_holds(answer: Answer, index: int) -> bool:
    """Whether a retry gets this answer again. A command refused because of SEAL is run again."""
    return index - answer.index < REMEMBERED_ENTRIES and answer.conflicts != (SEAL,)


def _passes_seal(command: AnyCommand) -> bool:
    """Whether the command is allowed while SEAL is set.

    The command that resets SEAL is allowed. So is a `SkipCommand`, because the skip itself took
    effect at an earlier index.
    """
    lifts_it = isinstance(command, Command) and SEAL in command.reset
    return lifts_it or isinstance(command, SkipCommand)


def _change(state: State, command: Command, index: int) -> Changes:
    """Apply an update and remove the scheduled changes that it replaces: both, or neither."""
    if conflicts := _conflicts_of(state, command):
        return Changes(Answer(index, conflicts))
    texts: Texts = {**dict.fromkeys(command.reset), **command.values}
    start, end = command.apply_at, command.expires_at
    interrupts = dict.fromkeys(texts if command.nests and end else (), 0)
    if start is None:
        nesting = NO_NESTING
        if command.has_nesting:
            waits_for = _running_ends(state, command, texts) if command.nests else {}
            nesting = Nesting(
                interrupts, command.replaces, command.resumes, waits_for, command.returns
            )
        changes = set_values(
            state, texts, index, command.note, end, is_direct=end is None, nesting=nesting
        )
        changes = _switch(state, changes, command) if command.switch else changes
        # The new values take effect only when a running temporary value ends.
        if not changes.values:
            start = min((row.apply_at for row in nesting.waits_for.values()), default=None)
    else:
        planned = Scheduled(index, start, texts, command.note, end, interrupts=interrupts)
        changes = Changes(Answer(index), scheduled={index: planned})
    touched = {**changes.scheduled, **dict.fromkeys(command.replaces)}
    scheduled = {**_enclosed(state, command, texts), **touched}
    if not scheduled or command.note.origin == Origin.PART:
        return replace(changes, scheduled=scheduled) if scheduled else changes
    own = Plan(index, index, texts, start, end, is_cancelled=False, note=command.note)
    plan = next(iter(changes.plans), own)
    replaced = tuple(state.scheduled[id_] for id_ in sorted(touched) if id_ != index)
    plan = replace(plan, replaced=(*plan.replaced, *replaced))
    return replace(changes, scheduled=scheduled, plans=(plan,))


def _conflicts_of(state: State, command: Command) -> tuple[str, ...]:
    replaced = map(state.scheduled.get, command.replaces)
    if any(planned is None or planned.is_request for planned in replaced):
        return (NOT_PENDING,)
    conflicts = _conflicts(state, command.expected)
    # A switch-off keeps the value's index, so `expected` cannot detect it.
    if ROLLOUTS in command.values:
        conflicts += tuple(name for name in sorted(command.values) if is_off(state.text_of(name)))
    for name, schedule_id in sorted(command.resumes.items()):
        end = state.scheduled.get(schedule_id)
        # Without its end, the resumed value would become permanent.
        if not (end and end.end_of and name in end.values):
            conflicts += (name,)
    # Renaming a setting updates the values of a request, but not the names in its `returns`.
    return conflicts + tuple(sorted(command.returns.keys() - command.values.keys()))


def _running_ends(state: State, command: Command, names: Collection[str]) -> dict[str, Scheduled]:
    """Compute `Nesting.waits_for` for a command that `nests`; see `setting_values`."""
    found = {}
    for name in names:
        ends = state.ends_of(name)
        if command.replaces:
            end = state.end_before(name, command.replaces)
        else:
            waited = (end for end in ends[::-1] if end.schedule_id in command.encloses)
            end = next(waited if command.expires_at else reversed(ends), None)
        if end:
            found[name] = end
    return found


def _enclosed(state: State, command: Command, names: Collection[str]) -> dict[int, Scheduled]:
    """The scheduled changes in `encloses`, updated so that they interrupt the settings `names`.

    A change that has started in the meantime is skipped.
    """
    found = {}
    for planned in map(state.scheduled.get, command.encloses):
        if planned and not (planned.end_of or planned.is_request):
            shared = dict.fromkeys(planned.values.keys() & names, 0)
            found[planned.schedule_id] = replace(
                planned, interrupts=shared | {**planned.interrupts}
            )
    return found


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
    """Apply a scheduled change and remove it from the schedule, so that it is applied only once."""
    planned = state.scheduled.get(command.schedule_id)
    if planned is None:
        return Changes(Answer(index))
    if planned.is_request:
        end = Note(command.fired_at, origin=Origin.EXPIRY)
        return ChangeRequest.of(planned).closed(RequestStatus.EXPIRED, end, index)
    origin = Origin.EXPIRY if planned.end_of else Origin.SCHEDULE
    # If there was no leader at `apply_at`, a temporary change may have expired before it starts.
    is_over = planned.expires_at is not None and planned.expires_at <= command.fired_at
    texts = {} if is_over else state.still_wanted(planned)
    nesting = _nesting_of(state, planned, texts)
    # If all the settings resume the same longer value, use that value's author and comment.
    resumed = {nesting.resumes.get(name, 0) for name in texts}
    source = state.scheduled.get(min(resumed), planned) if len(resumed) == 1 else planned
    note = replace(source.note, changed_at=command.fired_at, origin=origin)
    changes = set_values(state, texts, index, note, planned.expires_at, nesting=nesting)
    if planned.expires_at is not None and changes.values:
        # Record the end in the history, as for a temporary value that starts at once.
        started = {name: texts[name] for name in changes.values}
        plan = Plan(index, index, started, None, planned.expires_at, is_cancelled=False, note=note)
        changes = replace(changes, plans=(plan,))
    return replace(changes, scheduled={**changes.scheduled, planned.schedule_id: None})


def _nesting_of(state: State, planned: Scheduled, names: Collection[str]) -> Nesting:
    """The `Nesting` for a row of the schedule that is due; see `setting_values`."""
    if planned.end_of:
        resumes = {name: id_ for name, id_ in planned.interrupts.items() if id_ in state.scheduled}
        ends = {name: state.end_before(name, [planned.end_of]) for name in names}
        return Nesting(resumes=resumes, waits_for={name: end for name, end in ends.items() if end})
    waits_for, until = {}, planned.expires_at or 0
    for name in names:
        # A shorter value that was due at the same time may have been applied first. Wait for it to
        # end.
        for end in state.ends_of(name):
            is_within = planned.apply_at <= end.note.changed_at and end.apply_at < until
            if not (is_within and name in end.interrupts):
                break
            waits_for[name] = end
    return Nesting(planned.interrupts, waits_for=waits_for, is_planned=True)


def _cancel(state: State, command: CancelSchedule, index: int) -> Changes:
    planned = state.scheduled.get(command.schedule_id)
    if planned is None or planned.is_request:
        return Changes(Answer(index, (NOT_PENDING,)))
    texts = planned.values
    times: tuple[float | None, float | None] = planned.apply_at, planned.expires_at
    if planned.end_of:  # the history shows the values that become permanent
        texts = {name: state.temporary_text(planned, name) for name in state.still_wanted(planned)}
        times = None, planned.apply_at
    plan = Plan(index, planned.schedule_id, texts, *times, is_cancelled=True, note=command.note)
    plans = () if planned.note.origin == Origin.PART else (replace(plan, replaced=(planned,)),)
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
    return replace(set_values(state, texts, index, command.note, is_direct=True), scheduled=gone)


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
    """Close a request. An approval applies the change in the same entry, in its author's name."""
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
