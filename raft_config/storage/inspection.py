"""Reads the log and all values of a node at one index, to check them."""

from __future__ import annotations

from dataclasses import dataclass

from ..core.configuration import Configuration, Member
from ..core.log import Entry, SnapshotMeta
from ..core.state import NodeState
from ..models import Member as MemberRow
from .durability import node_transaction
from .log import DatabaseLog
from .node_row import NodeRow, decode_state
from .state_machine import HASHES, DatabaseMachine, hash_of

NO_LIMIT = 1 << 60


@dataclass(frozen=True, slots=True)
class Examined:
    """A whole node. The log is short enough for that, because it is compacted."""

    state: NodeState
    base: tuple[int, int]
    entries: tuple[Entry, ...]
    """Every row of the log, also one that does not belong there."""
    snapshot: SnapshotMeta | None
    snapshot_data: bytes
    data: bytes
    """A snapshot of the settings, as it would be taken now."""
    values_hash: int
    expected_hash: int
    members: Configuration
    """The members in the table for people."""


def examine(alias: str) -> Examined | None:
    """Read everything under the node's lock; None if there is no node yet."""
    with node_transaction(alias):
        row = NodeRow(alias).lock()
        if row is None:
            return None
        log = DatabaseLog(alias)
        machine = DatabaseMachine(alias)
        snapshot = log.snapshot
        rows = MemberRow.objects.using(alias).order_by("node_id")
        names = Member.__dataclass_fields__
        members = (Member(**{name: getattr(row, name) for name in names}) for row in rows)
        return Examined(
            state=decode_state(row),
            base=(row["base_index"], row["base_term"]),
            entries=log.all_entries(),
            snapshot=snapshot,
            snapshot_data=log.snapshot_chunk(0, NO_LIMIT) if snapshot else b"",
            data=machine.snapshot(only_settings=True),
            values_hash=row["values_hash"],
            expected_hash=hash_of(machine.values()) % HASHES,
            members=Configuration(tuple(members)),
        )
