"""The log as the core sees it: entries, and a read-only view of the stored ones.

The core never loads the whole log. Its state holds the last index and term, and it queries the view
for everything else; a database answers each call with one indexed query. Writing is an effect
(`effects.Append`, `effects.Compact`).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from .configuration import Configuration

ENTRY_OVERHEAD_BYTES = 64
"""Counted for each entry, in addition to its command, towards the size of a batch."""

ABRIDGED = "abridged:"
"""The prefix of an abridged snapshot's digest."""


@dataclass(frozen=True, slots=True)
class Entry:
    """A command, a new configuration, or (neither) the no-op that opens a term."""

    index: int
    term: int
    command: bytes = b""
    configuration: Configuration | None = None

    @property
    def size_bytes(self) -> int:
        """How much the entry counts against the limit of a batch."""
        return len(self.command) + ENTRY_OVERHEAD_BYTES


@dataclass(frozen=True, slots=True)
class SnapshotMeta:
    """What identifies a snapshot: its position in the log, and the digest of its bytes."""

    last_included_index: int
    last_included_term: int
    configuration: Configuration
    size_bytes: int
    digest: str

    @property
    def is_abridged(self) -> bool:
        """Whether the snapshot omits data that the storage keeps elsewhere, so cannot be sent."""
        return self.digest.startswith(ABRIDGED)


class LogView(Protocol):
    """What a step may read of the stored log and the stored snapshot."""

    def term_at(self, index: int) -> int | None:
        """The term of the entry at `index`, or None if it is compacted away or past the end.

        The *base*, the entry just before the first one that is kept, still has its term here. The
        base of a log that was never compacted is index 0 with term 0.
        """

    def entries(self, start: int, *, max_entries: int, max_bytes: int) -> Sequence[Entry]:
        """Consecutive entries from `start`, within both limits, but at least one if any.

        Empty if the one at `start` is compacted away.
        """

    def floor_of_term(self, index: int, term: int) -> tuple[int, int]:
        """Index and term of the last entry at or below `index` whose term is at most `term`.

        Returns the base if no such entry is kept.
        """

    @property
    def snapshot(self) -> SnapshotMeta | None:
        """The latest complete snapshot, taken here or received; None if there is none."""

    def snapshot_chunk(self, offset: int, max_bytes: int) -> bytes:
        """Up to `max_bytes` bytes of the latest snapshot, from `offset`."""
