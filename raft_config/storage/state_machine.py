"""The settings' state machine over its tables, loading only the rows that a command touches.

`raft_config.state_machine` decides what a command does; here the rows are only read and written. So
the same history gives the same snapshot as in memory, byte for byte. The number of statements does
not depend on the number of commands, unless they name more than MAX_KEYS settings.
"""

from __future__ import annotations

import hashlib
import json
import logging
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple, TypeVar

from django.db import transaction
from django.db.models import F, Model, Q, QuerySet

from ..conf import get_config
from ..core.encoding import dump_json
from ..core.log import Entry, LogView
from ..exceptions import CommandError, InvariantViolatedError, StateMachineError
from ..models import AnsweredRequest, Change, PlanRecord, ScheduledChange, StoredValue
from ..state_machine import (
    EMPTY_SNAPSHOT,
    HISTORY_ENTRIES,
    MACHINES,
    REMEMBERED_ENTRIES,
    SEAL,
    SKIPPED,
    TRIMMED_EVERY,
    Answer,
    AnyCommand,
    Bookmark,
    CancelSchedule,
    CloseRequest,
    CombineParts,
    Command,
    FileRequest,
    FireSchedule,
    MachineCommand,
    Record,
    Rewrite,
    Scheduled,
    SkipCommand,
    State,
    Value,
    apply,
    is_internal,
    load_snapshot,
)
from ..state_machine.schedule import is_missed
from ..state_machine.snapshot import read_snapshot
from ..state_machine.values import has_more_than_value
from . import archive
from .command_validation import check_command
from .log import DatabaseLog
from .machines import file_contents, skips
from .machines.commands import apply_command
from .machines.registry import machine_named, restore_all, snapshots_of
from .queries import Table, name_of, select
from .rows import (
    ANSWERS,
    CHANGES,
    PLANS,
    SCHEDULE,
    SCHEDULE_COLUMNS,
    answer_row,
    answers_in,
    plan_row,
    record_row,
    scheduled_from_row,
    scheduled_row,
)
from .snapshots import StoredSnapshot, whole_snapshot

logger = logging.getLogger("raft_config.storage")

Commands = Mapping[int, AnyCommand]
"""Commands by the indexes of their entries, in order."""

AnyModel = TypeVar("AnyModel", bound=Model)

VALUES = Table(StoredValue, "name", "text", "index")

_DUE = f"""
    SELECT "apply_at", "schedule_id" FROM {name_of(ScheduledChange)}
    WHERE NOT EXISTS (SELECT 1 FROM {VALUES.name} WHERE "name" = %(seal)s)
    ORDER BY "apply_at", "schedule_id" LIMIT %(limit)s
"""  # noqa: S608 - our own names

_IS_REQUEST = Q(expires_at__isnull=False, expires_at=F("apply_at"))
"""Matches approval requests, which have their deadline in both columns.

A scheduled change expires after its start, or never.
"""

APPLIED_AT_ONCE_BYTES = 4 * 1024 * 1024
"""How much of the log may be in memory while it is applied."""

HASHES = 1 << 63
"""Hashes are below this limit, so that every database can store them."""


class ApplyResult(NamedTuple):
    """How far a batch of entries was applied."""

    applied: int
    """How many entries were applied."""
    hash_change: int
    """What to add to the hash of all values."""
    problem: StateMachineError | CommandError | None
    """Why the next entry could not be applied."""


def hash_of(values: Mapping[str, Value | None]) -> int:
    """A hash of several values: the sum of their hashes, so that it can be updated by addition.

    It detects accidents, not values that were made to have the same hash.
    """
    total = 0
    for name, value in values.items():
        if value is not None:
            text = f"[{dump_json(name)},{dump_json(value.text)},{value.index}]"
            total += int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")
    return total


class DatabaseMachine:
    """Values, answers, scheduled changes and history of the node in the database `alias`."""

    def __init__(self, alias: str, *, is_replay: bool = False) -> None:
        """`is_replay`: the commands were applied here before, and their callbacks have run."""
        self.alias = alias
        self._is_replay = is_replay
        self.answers: dict[str, Answer] = {}
        """The answers to the commands that this object has applied, by their request ids."""
        self.has_relisted = False
        """Whether the record MACHINES was repaired. The stored snapshot may lack a machine."""
        self.has_rescheduled = False
        """Whether this object has changed the schedule."""
        self.has_stored_conditions = False
        self.new_indexes: dict[str, int] = {}
        """The index of each value that its commands have changed; 0 for one that was reset."""

    def apply_all(
        self,
        log: LogView,
        applied: int,
        last: int,
        *,
        committed: int = 0,
        on_progress: Callable[[int, int], None] = lambda _done, _total: None,
    ) -> None:
        """Apply the entries after `applied`. Raises the error of one that cannot be applied."""
        first = applied
        while applied < last:
            entries = log.entries(
                applied + 1, max_entries=last - applied, max_bytes=APPLIED_AT_ONCE_BYTES
            )
            if not entries:
                raise InvariantViolatedError(f"Entry {applied + 1} is not stored.")
            outcome = self.apply(entries, max(last, committed))
            if outcome.problem is not None:
                raise outcome.problem
            applied += outcome.applied
            on_progress(applied - first, last - first)

    def apply(self, entries: Sequence[Entry], committed: int = 0) -> ApplyResult:
        """Apply entries; stop before one that cannot be applied.

        The log is searched, up to the index `committed`, for commands that skip these entries.
        """
        commands: dict[int, AnyCommand] = {}
        problem: StateMachineError | CommandError | None = None
        end = entries[0].index
        for entry in entries:
            try:
                if entry.command:
                    commands[entry.index] = check_command(entry.command)
            except (StateMachineError, CommandError) as error:
                problem = error
                break
            end = entry.index + 1
        hash_change = 0
        if commands:
            skipped = skips.skipped_among(self.alias, commands, committed)
            hash_change, failed = self._apply_commands(commands, skipped)
            if failed is not None:
                end, problem = failed
        if isinstance(problem, skips.AppliedSkippedError) and not self._is_replay:
            is_undone = self._take_back(problem.skip, end)
            if is_undone:
                problem = None
        applied = sum(entry.index < end for entry in entries)
        return ApplyResult(applied, hash_change, problem)

    def _take_back(self, skip: SkipCommand, skip_index: int) -> bool:
        """Replay the log from the snapshot to the skip; return whether that undid the command."""
        log = DatabaseLog(self.alias)
        meta = log.snapshot
        applied = meta.last_included_index if meta else 0
        stored = StoredSnapshot.of_log(log)
        if stored.is_abridged and skip.machine == file_contents.MACHINE:
            return False  # an abridged snapshot cannot restore the files
        replay = DatabaseMachine(self.alias, is_replay=True)
        try:
            with transaction.atomic(using=self.alias):
                replay.rewind(stored, applied)
                replay.apply_all(log, applied, skip_index - 1, committed=skip_index)
                skips.require_skipped(skip, replay.answer(skip.skipped_request_id))
        except StateMachineError:
            return False
        return True

    def _apply_commands(
        self, commands: Commands, skipped: set[int]
    ) -> tuple[int, tuple[int, StateMachineError] | None]:
        """Store what the commands change. Returns what to add to the hash of all values.

        If a state machine of the project cannot apply its command on this node, the second value is
        that command's index and the error. That command and the later ones are not applied.
        """
        state = self.touched_by(commands)
        before = dict(state.values)
        records: list[Record] = []
        names: set[str] = set()
        schedule_ids: set[int] = set()
        failed = None
        for index, command in commands.items():
            changes = apply(state, command, index)
            try:
                for name in state.used_machines:
                    machine_named(name)  # A node that lacks the machine could not take a snapshot.
                if isinstance(command, SkipCommand):
                    skips.require_skipped(command, state.answered.get(command.skipped_request_id))
                if isinstance(command, MachineCommand) and changes.answer == Answer(index):
                    result = skips.SKIPPED_RESULT
                    if index not in skipped:
                        result = apply_command(self.alias, index, command, again=self._is_replay)
                    changes = replace(changes, answer=Answer(index, result=result))
            except StateMachineError as error:
                failed = index, error
                break
            if isinstance(command, FireSchedule) and command.schedule_id in changes.scheduled:
                self._log_if_missed(state.scheduled[command.schedule_id], command.fired_at)
            state.apply_changes(command.request_id, index, changes)
            records.extend(changes.records)
            names.update(changes.values)
            schedule_ids.update(changes.scheduled)
        if unset := names - state.values.keys():
            self._rows(StoredValue).filter(name__in=unset).delete()
        if outdated := schedule_ids - commands.keys():  # ended or rewritten
            self._rows(ScheduledChange).filter(pk__in=outdated).delete()
        new_values = {name: value for name, value in state.values.items() if name in names}
        new_answers = {
            request_id: answer
            for request_id, answer in state.answered.items()
            if answer.index in commands
        }
        new_scheduled = {
            schedule_id: change
            for schedule_id, change in state.scheduled.items()
            if schedule_id in schedule_ids
        }
        self._store(State(new_values, new_answers, new_scheduled, plans=state.plans), records)
        self.answers.update(new_answers)
        self.new_indexes.update({name: state.index_of(name) for name in names})
        self.has_rescheduled |= bool(schedule_ids) or SEAL in names
        self.has_relisted |= any(record.name == MACHINES for record in records)
        last_applied = failed[0] - 1 if failed else max(commands)
        self._forget(last_applied, commands)
        old_values = {name: before.get(name) for name in names}
        return hash_of(new_values) - hash_of(old_values), failed

    def _log_if_missed(self, row: Scheduled, fired_at: float) -> None:
        """A skipped temporary value changes nothing, so the history has no line for it."""
        if self._is_replay or not is_missed(row, fired_at):
            return
        text = (
            "The temporary value of %s was skipped: scheduled change %d could not start before "
            "its end. Schedule it again if it is still needed."
        )
        warn = partial(logger.warning, text, ", ".join(sorted(row.values)), row.schedule_id)
        transaction.on_commit(warn, using=self.alias)  # the transaction may be repeated

    def touched_by(self, commands: Commands) -> State:
        """The part of the state that these commands refer to."""
        names = {SEAL, MACHINES}
        request_ids = set()
        needs_all = False
        for command in commands.values():
            names.update(_names_in(command))
            request_ids.add(command.request_id)
            if isinstance(command, SkipCommand):
                request_ids.add(command.skipped_request_id)
            needs_all |= isinstance(command, (Rewrite, CloseRequest))
        if needs_all:
            return replace(self.settings(), answered=self._load_answers(request_ids))
        scheduled = self._scheduled_for(commands.values())
        for change in scheduled.values():
            names.update(change.values)
        return State(self.values(names), self._load_answers(request_ids), scheduled)

    def _scheduled_for(self, commands: Iterable[AnyCommand]) -> dict[int, Scheduled]:
        """Load the scheduled changes that these commands refer to.

        If any command refers to one, or involves a temporary value, also load the ends of all
        temporary values.
        """
        named: set[int] = set()
        is_temporary = False
        for command in commands:
            if isinstance(command, Command):
                is_temporary |= command.expires_at is not None or command.has_nesting
                named.update(command.replaces, command.encloses)
            elif isinstance(command, CombineParts):
                named.update(command.parts)
            elif isinstance(command, FireSchedule | CancelSchedule):
                named.add(command.schedule_id)
        if not named and not is_temporary:
            return {}
        changes = self.scheduled(Q(pk__in=sorted(named)) | Q(guard__gt=0))
        return {change.schedule_id: change for change in changes}

    def head(self, *, only_settings: bool = False) -> State:
        """The state without its `archive`; with `only_settings`, without the project's part.

        Raises StateMachineError if this release lacks a state machine of the project.
        """
        state = self.settings()
        state.answered = answers_in(select(self.alias, f'{ANSWERS.select} ORDER BY "index"'))
        if not only_settings:
            names = [*state.used_machines, *self.unlisted_machines(state.used_machines)]
            state.machines = snapshots_of(name for name in names if name != file_contents.MACHINE)
        return state

    def snapshot(self, *, only_settings: bool = False) -> bytes:
        """Return a whole snapshot in memory; see `dump_snapshot`. Raises the same as `head`."""
        head = self.head(only_settings=only_settings)
        return b"".join(whole_snapshot(self.alias, head, only_settings=only_settings))

    def restore(self, data: bytes) -> int:
        """`restore_from` a snapshot in memory; return the hash of its values."""
        head, _checksums = self.restore_from([data])
        return hash_of(head.values)

    def restore_from(
        self, pieces: Iterable[bytes], amend: Callable[[State], object] = lambda _head: None
    ) -> tuple[State, archive.Checksums]:
        """Replace everything by a whole snapshot; return its head, and its history's checksums.

        `amend` may change the head first. Raises StateMachineError if this release cannot read the
        snapshot, or lacks a state machine in it: the caller must then roll back.
        """
        archive.forget_after(self.alias, 0)
        file_contents.restore(self.alias, ())
        writer = archive.ArchiveWriter(self.alias)
        head = read_snapshot(pieces, writer)
        amend(head)
        self._restore_head(head)
        return head, writer.checksums

    def rewind(self, stored: StoredSnapshot, index: int) -> None:
        """Restore the stored snapshot, taken at `index`, so that the log can be applied again.

        An abridged snapshot leaves the files unchanged: their commands are safe to repeat.
        """
        if stored.is_abridged:
            archive.forget_after(self.alias, index)
            self._restore_head(load_snapshot(stored.content)[0])
        else:
            self.restore(stored.content or EMPTY_SNAPSHOT)

    def _restore_head(self, head: State) -> None:
        self.has_rescheduled = True
        self.has_stored_conditions = True  # any value may be different now
        used_before = State(self.values([MACHINES])).used_machines
        names = {*used_before, *head.used_machines, *head.machines}
        restore_all(names - {file_contents.MACHINE}, head.machines)
        for model in (StoredValue, AnsweredRequest, ScheduledChange):
            self._rows(model).delete()
        self._store(head, ())

    def settings(self) -> State:
        """All values and scheduled changes."""
        return State(
            self.values(),
            scheduled={schedule.schedule_id: schedule for schedule in self.scheduled()},
        )

    def unlisted_machines(self, listed: Iterable[str]) -> list[str]:
        """The state machines that are in use, but missing from the record MACHINES.

        In an earlier release, `stale --prune` mistook that record for a setting, and removed it.
        """
        removed = self._rows(Change).filter(name=MACHINES, new_text=None)
        texts = removed.values_list("old_text", flat=True)
        used = {name for text in filter(None, texts) for name in json.loads(text)}
        used &= get_config().state_machines.keys()
        if file_contents.exist(self.alias):
            used.add(file_contents.MACHINE)
        return sorted(used - {*listed})

    def values(self, names: Iterable[str] | None = None) -> dict[str, Value]:
        """The values of these names that are set, or all of them."""
        if names is None:
            rows = select(self.alias, VALUES.select)
        else:
            rows = VALUES.find(self.alias, names)
        return {name: Value(text, index) for name, text, index in rows}

    def scheduled(self, which: Q | None = None) -> list[Scheduled]:
        """The scheduled changes, the next one first."""
        rows = self._rows(ScheduledChange).filter(which or Q()).values_list(*SCHEDULE_COLUMNS)
        return [scheduled_from_row(row) for row in rows]

    def due_times(self, limit: int) -> list[tuple[float, int]]:
        """Return (due time, id) of the next scheduled changes; none while the node is sealed."""
        rows = select(self.alias, _DUE, {"seal": SEAL, "limit": limit})
        return [(apply_at, schedule_id) for apply_at, schedule_id in rows]

    def count_scheduled(self) -> int:
        """How many changes are scheduled, without the requests."""
        return self._rows(ScheduledChange).exclude(_IS_REQUEST).count()

    def count_requests(self) -> int:
        return self._rows(ScheduledChange).filter(_IS_REQUEST).count()

    def answer(self, request_id: str) -> Answer | None:
        """The answer to a request, while it is remembered."""
        return self._load_answers([request_id]).get(request_id)

    def _load_answers(self, request_ids: Iterable[str]) -> dict[str, Answer]:
        return answers_in(ANSWERS.find(self.alias, request_ids))

    def _store(self, state: State, records: Iterable[Record]) -> None:
        """Store this part of the state; its scheduled changes and records must be new."""
        values = [(name, value.text, value.index) for name, value in state.values.items()]
        self.has_stored_conditions |= any(
            has_more_than_value(text) and not is_internal(name) for name, text, _index in values
        )
        VALUES.upsert(self.alias, values)
        SCHEDULE.insert(self.alias, [*map(scheduled_row, state.scheduled.values())])
        CHANGES.insert(self.alias, [*map(record_row, records)])
        PLANS.upsert(self.alias, [*map(plan_row, state.plans)])
        ANSWERS.upsert(self.alias, [*map(answer_row, state.answered.items())])

    def _forget(self, index: int, commands: Commands) -> None:
        """Delete answers and history that are older than the limits, after applying `index`."""
        if index > REMEMBERED_ENTRIES:
            ANSWERS.forget(self.alias, index - REMEMBERED_ENTRIES)
        trim_indexes = [
            command_index
            for command_index in commands
            if command_index <= index and command_index % TRIMMED_EVERY == 0
        ]
        if not trim_indexes:
            return
        for table, rows in ((CHANGES, self._rows(Change)), (PLANS, self._rows(PlanRecord))):
            # Count from that command's index, so that the result does not depend on batch sizes.
            indexes = rows.filter(index__lte=trim_indexes[-1]).values_list("index", flat=True)
            too_old = indexes.order_by("-index").distinct()[HISTORY_ENTRIES:]
            newest_too_old = too_old.first()
            if newest_too_old is not None:
                table.forget(self.alias, newest_too_old)

    def _rows(self, model: type[AnyModel]) -> QuerySet[AnyModel]:
        return QuerySet(model, using=self.alias)


def _names_in(command: AnyCommand) -> Iterable[str]:
    """The names in the command itself, without those in a scheduled change that it fires."""
    if isinstance(command, Command):
        return (*command.values, *command.reset, *command.expected, *command.switch)
    if isinstance(command, Bookmark):
        return (command.name,)
    if isinstance(command, SkipCommand):
        return (SKIPPED,)
    if isinstance(command, CombineParts):
        return (*command.reset, *command.expected)
    return command.expected if isinstance(command, FileRequest) else ()
