"""Reads the log and all values of a node at one index, to check them."""

from __future__ import annotations

from dataclasses import dataclass

from ..core.configuration import Configuration, Member
from ..core.log import Entry, SnapshotMeta
from ..core.state import NodeState
from ..models import Change
from ..models import Member as MemberRow
from ..state_machine import dump_snapshot
from . import archive
from .log import DatabaseLog
from .node_row import NodeRow, decode_state
from .snapshots import StoredSnapshot
from .state_machine import HASHES, DatabaseMachine, hash_of


@dataclass(frozen=True, slots=True)
class NodeContents:
    """A node's state, log and snapshot. The log is compacted, so it fits into memory."""

    state: NodeState
    base: tuple[int, int]
    entries: tuple[Entry, ...]
    """Every row of the log table, including any that should not be there."""
    snapshot: SnapshotMeta | None
    stored: StoredSnapshot
    data: bytes
    """A snapshot of the settings as they are now, without the history that `checksums` covers."""
    values_hash: int
    expected_hash: int
    members: Configuration
    """The members according to the `Member` table, which mirrors the configuration for display."""
    checksums: archive.Checksums
    """If the snapshot is abridged: checksums of the current history, up to the snapshot's index."""
    history_entries: int


def examine(alias: str) -> NodeContents | None:
    """Read everything as of one instant; None if there is no node yet."""
    with NodeRow(alias).frozen() as row:
        if row is None:
            return None
        log = DatabaseLog(alias)
        head = DatabaseMachine(alias).head(only_settings=True)
        snapshot = log.snapshot
        abridged_through = snapshot.last_included_index if snapshot and snapshot.is_abridged else 0
        rows = MemberRow.objects.using(alias).order_by("node_id")
        names = Member.__dataclass_fields__
        members = (Member(**{name: getattr(row, name) for name in names}) for row in rows)
        history_indexes = Change.objects.using(alias).order_by().values("index").distinct()
        return NodeContents(
            state=decode_state(row),
            base=(row["base_index"], row["base_term"]),
            entries=log.all_entries(),
            snapshot=snapshot,
            stored=StoredSnapshot.of_log(log),
            data=dump_snapshot(head, archive.history(alias, abridged_through), only_settings=True),
            values_hash=row["values_hash"],
            expected_hash=hash_of(head.values) % HASHES,
            members=Configuration(tuple(members)),
            checksums=archive.checksums_of(archive.history(alias, 0, abridged_through)),
            history_entries=history_indexes.count(),
        )
