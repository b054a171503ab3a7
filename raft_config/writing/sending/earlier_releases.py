"""Keeps a write from being undone by a scheduled value that an earlier release deals with.

Release 2.0 has scheduled values without a mark. They are plain ones if they have the rules of the
value before them, so they have to be marked before those rules change.

Release 3.0 applies a plain value with its copy of the rules, and this release does not update that
copy. So while a peer runs 3.0, a write that would outdate a copy is refused.
"""

from __future__ import annotations

import uuid

from ...exceptions import InvalidCommandError, noop
from ...history import records
from ...history.scheduled_values import lacks_mark, planned_texts, with_rules
from ...history.states import may_be_scheduled
from ...live.setting_state import state_in
from ...node.due_changes import Rehearsal
from ...node.node import Node
from ...schema import declared, present_name
from ...state_machine import (
    AnyCommand,
    CancelSchedule,
    CloseRequest,
    Command,
    Origin,
    Rewrite,
    State,
    text_key,
)
from ...storage.rows import whole_schedule
from ...storage.state_machine import DatabaseMachine
from ..building.command_builder import build_note
from .large_changes import split_rewrite


def prepare_schedule(node: Node, command: AnyCommand) -> list[Rewrite]:
    """The commands to send before this one; usually none. Raises InvalidCommandError."""
    if not _may_meet_schedule(command):
        return []
    machine = DatabaseMachine(node.config.database)
    if node.config.may_be_in_cluster:
        _refuse_outdating_copies(node, machine, command)
    rows = whole_schedule(node.config.database)
    if not any(lacks_mark(name, text) for name, text in planned_texts(rows)):
        return []
    marked_rows = records.rows_with_rules(machine.values(), rows, names=())
    pairs = zip(planned_texts(rows), planned_texts(marked_rows), strict=True)
    texts = {text_key(name, old): new for (name, old), (_name, new) in pairs if new != old}
    rewrite = Rewrite(uuid.uuid4().hex, texts, note=build_note("", "", Origin.MAINTENANCE))
    return split_rewrite(rewrite, node.config.timing.max_command_bytes)


def _may_meet_schedule(command: AnyCommand) -> bool:
    if isinstance(command, CancelSchedule | CloseRequest):
        return may_be_scheduled(declared())
    if not isinstance(command, Command):
        return False
    names = {present_name(name) for name in (*command.values, *command.reset)}
    return bool(names) and may_be_scheduled(names)  # an emergency stop waits for no query


def _refuse_outdating_copies(node: Node, machine: DatabaseMachine, command: AnyCommand) -> None:
    peers = node.peers_that_copy_rules()
    if not peers:
        return
    state = machine.settings()
    if isinstance(command, Command) and _ends_rollout(command, state):
        return  # nothing may keep a guard from taking a harmful value back
    before = _outdated_copies(state)
    Rehearsal(state).apply(command)
    if names := {name for _id, name, _text in _outdated_copies(state) - before}:
        problem = noop(
            "Nothing was changed: %(names)s has a scheduled value, to which a node of release 3.0 "
            "would give the wrong rules. Make this change on such a node (%(nodes)s), or upgrade "
            "them first."
        )
        raise InvalidCommandError(problem, names=", ".join(sorted(names)), nodes=", ".join(peers))


def _ends_rollout(command: Command, state: State) -> bool:
    return any(
        state_in(name, state.text_of(name)).rollout
        and not state_in(name, command.values.get(name)).rollout
        for name in (*command.values, *command.reset)
    )


def _outdated_copies(state: State) -> set[tuple[int, str, str | None]]:
    """The id, the name and the right value of each plain value that is stored with other rules."""
    stored = records.pending_state(state.values, state.scheduled.values())
    outdated = set()
    for schedule_id, row in with_rules(stored).scheduled.items():
        for name, text in row.values.items():
            if text != stored.scheduled[schedule_id].values[name]:
                outdated.add((schedule_id, name, text))
    return outdated
