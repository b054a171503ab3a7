"""What an event reads and writes in the database: the `Storage` that `core.pipeline` needs.

It exists for one transaction, which holds the lock on the node's row, and writes only what has
changed. The caller begins and ends the transaction.
"""

from __future__ import annotations

import logging
from collections.abc import Sequence

from ..conf import get_config
from ..core.configuration import Configuration
from ..core.effects import Append, Compact, Effect, Restore, StoreChunk, must_be_durable
from ..core.events import Applied, Event, Propose
from ..core.log import SnapshotMeta
from ..core.state import NodeState
from ..exceptions import InvariantViolatedError, StateMachineError
from ..models import Member
from .durability import DurabilityNeededError, relax_this_commit
from .machines import digests
from .node_row import Columns, NodeRow, encode_changes
from .outgoing import SendingLog
from .plain_writes import without_needless_expectations
from .queries import Table, vendor_of
from .snapshots import StoredSnapshot, digest_of_pieces
from .state_machine import APPLIED_AT_ONCE_BYTES, HASHES, DatabaseMachine, hash_of

CHECKED_ENTRIES = 256
"""At each multiple of this index, every node stores the hash of its values. So nodes can also be
compared under steady writes, when no two have the same last_applied."""

MEMBER_COLUMNS = ("node_id", "address", "voter", "promote", "incarnation", "version")
MEMBERS = Table(Member, *MEMBER_COLUMNS)

logger = logging.getLogger("raft_config.storage")


class NoSnapshotError(Exception):
    """The log cannot be compacted. Roll back, and repeat the step without compacting."""


class Transaction:
    """`core.pipeline.Storage` over the locked row of the node in the database `alias`.

    It may handle several events; call `end` after the last one.
    """

    def __init__(
        self,
        node_row: NodeRow,
        row: Columns,
        *,
        will_flush: bool,
        must_flush: bool = False,
        may_compact: bool = True,
    ) -> None:
        """`row` is the locked row.

        `will_flush` says that the commit can be flushed, and `must_flush` that it has to be.
        `may_compact` is False while no snapshot can be made: see `NoSnapshotError`.
        """
        alias = self.alias = node_row.alias
        self._row = node_row
        self.row = row
        """The row as `end` has written it."""
        self._stored, tail = node_row.stored_in(row)
        self.state = self._stored
        self.log = SendingLog(alias, (row["base_index"], row["base_term"]), tail)
        self.machine = DatabaseMachine(alias)
        self._must_flush = must_flush
        self._will_flush = will_flush
        self._may_compact = may_compact
        self._last_stored_index = self.state.last_log_index
        self._halted_by = row["halted_by"]
        self._values_hash = row["values_hash"]
        self._columns: Columns = {}
        """Changed columns that are not part of the state."""

    def admit(self, event: Event) -> Event:
        """The event to step next. While the row is locked, no entry can get ahead of a proposal."""
        if not isinstance(event, Propose):
            return event
        commands = without_needless_expectations(
            event.commands, self.machine.values, self._unapplied_commands
        )
        return Propose(commands, event.version)

    def _unapplied_commands(self) -> list[bytes] | None:
        """The commands after last_applied; None if they are too large to load at once."""
        count = self.state.last_log_index - self.state.last_applied
        if count == 0:
            return []
        first = self.state.last_applied + 1
        entries = self.log.entries(first, max_entries=count, max_bytes=APPLIED_AT_ONCE_BYTES)
        return [entry.command for entry in entries] if len(entries) == count else None

    def write(self, effect: Effect) -> None:
        if isinstance(effect, (Append, Restore, Compact)):
            self._need_flush()
        if isinstance(effect, Append):
            replacing = effect.entries[0].index <= self._last_stored_index
            self.log.append(effect.entries, replacing=replacing)
            self._last_stored_index = effect.entries[-1].index
        elif isinstance(effect, StoreChunk):
            self.log.store_chunk(effect.offset, effect.data)
        elif isinstance(effect, Restore):
            self._restore(effect.meta)
        elif isinstance(effect, Compact):
            self._compact(effect)

    def apply(self, first: int, last: int) -> Applied:
        """Apply the committed entries from `first` to `last`.

        A halted node retries one entry on each call, so it resumes by itself after an upgrade.
        """
        size = 0
        applied = first - 1
        committed = max(last, self.state.commit_index)
        while applied < last:
            # A batch ends at each multiple of CHECKED_ENTRIES: the hash is known only at its end.
            batch_end = min(last, _next_checked(applied))
            max_entries = 1 if self._halted_by else batch_end - applied
            entries = self.log.entries(
                applied + 1, max_entries=max_entries, max_bytes=APPLIED_AT_ONCE_BYTES
            )
            if not entries:
                raise InvariantViolatedError(f"Entry {applied + 1} is committed, but not stored.")
            count, hash_change, problem = self.machine.apply(entries, committed)
            self._set_hash(self._values_hash + hash_change)
            size += sum(len(entry.command) for entry in entries[:count])
            applied += count
            if count and applied % CHECKED_ENTRIES == 0:
                self._note_checked(applied, self._values_hash)
                digests.note_applied(self.alias, applied)
            self.note_halt(f"Entry {applied + 1}: {problem}" if problem else "")
            if problem:
                break
        if self.machine.has_relisted:  # force a new snapshot, as if the log were long enough
            size += get_config().timing.snapshot_bytes
        return Applied(applied, size, self._may_compact)

    def save(self, before: NodeState, after: NodeState, effects: Sequence[Effect]) -> None:
        if must_be_durable(before, after, effects):
            self._need_flush()
        if after.configuration is not before.configuration:
            mirror_members(self.alias, before.configuration, after.configuration)
        if before.incoming is not None and after.incoming is None:
            self.log.forget_incoming()
        self.state = after

    def end(self) -> None:
        """Write the row once. Commit without a flush if none of the events needs one."""
        columns = encode_changes(self._stored, self.state) | self._columns
        if columns:
            self._row.update(columns)
            self.row = self.row | columns
        if "last_applied" in columns:
            vendor_of(self.alias).announce_change()
        if not self._must_flush:
            relax_this_commit(self.alias)

    def _need_flush(self) -> None:
        if not self._will_flush:
            raise DurabilityNeededError
        self._must_flush = True

    def note_halt(self, reason: str) -> None:
        """Store why this release cannot apply an entry, and log it once. "" clears the halt."""
        if reason == self._halted_by:
            return
        self._halted_by = self._columns["halted_by"] = reason
        if reason:
            logger.critical(
                "This node applies nothing more until this is corrected. %s",
                reason,
                extra={"node": self.state.node_id},
            )

    def _compact(self, effect: Compact) -> None:
        try:
            stored = StoredSnapshot.of_tables(self.alias, self.machine.head())
        except StateMachineError as error:
            raise NoSnapshotError from error
        meta = stored.meta(effect.index, effect.term, effect.configuration)
        base = self.log.compact(meta, stored.data, effect.keep_from)
        self._set_base(base)

    def _restore(self, meta: SnapshotMeta) -> None:
        if digest_of_pieces(self.log.pieces(incoming=True)) != meta.digest:
            raise InvariantViolatedError("The snapshot received is not the one that was sent.")
        head, checksums = self.machine.restore_from(self.log.pieces(incoming=True))
        self._set_hash(hash_of(head.values))
        self._note_checked(0, 0)
        stored = StoredSnapshot.of_tables(self.alias, head, checksums)
        stored_meta = stored.meta(
            meta.last_included_index, meta.last_included_term, meta.configuration
        )
        base = self.log.install(stored_meta, stored.data)
        self._set_base(base)
        self.note_halt("")

    def _set_hash(self, values_hash: int) -> None:
        self._values_hash = values_hash % HASHES
        self._columns["values_hash"] = self._values_hash

    def _note_checked(self, index: int, values_hash: int) -> None:
        self._columns["checked_index"] = index
        self._columns["checked_hash"] = values_hash

    def _set_base(self, base: tuple[int, int]) -> None:
        self._columns["base_index"], self._columns["base_term"] = base


def _next_checked(index: int) -> int:
    return index - index % CHECKED_ENTRIES + CHECKED_ENTRIES


def mirror_members(alias: str, before: Configuration, after: Configuration) -> None:
    """Update the table of members after a change of the configuration."""
    gone = before.by_id.keys() - after.by_id.keys()
    if gone:
        Member.objects.using(alias).filter(node_id__in=gone).delete()
    changed = [member for member in after.members if before.by_id.get(member.node_id) != member]
    rows = [tuple(getattr(member, name) for name in MEMBER_COLUMNS) for member in changed]
    MEMBERS.upsert(alias, rows)
