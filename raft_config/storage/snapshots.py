"""Snapshots of the tables, at a cost that does not grow with the age of a site.

A *whole* snapshot is the state (its *head*) with the `archive`. Backups, peers and etcd get a whole
snapshot. It is streamed instead of being held in memory, and a large one is never made under the
node's lock.

A write that compacts the log stores a whole snapshot only while the archive is small. Otherwise it
stores an *abridged* one, which leaves the archive in its tables (thesis §5.2):

    {"17":2790218342,...}          a checksum for each entry of the history, for `raft_verify`
    {"answered":...,"values":...}  a snapshot without history, plans and files

An abridged snapshot never leaves the node: `outgoing` provides a whole one for a peer that needs
it. The digest of an abridged snapshot has a prefix, so an earlier release sees a mismatch, and
neither installs nor uploads it.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable, Iterator
from functools import partial
from typing import Final, NamedTuple

from ..conf import get_config
from ..core.configuration import Configuration
from ..core.encoding import dump_json
from ..core.log import ABRIDGED, SnapshotMeta
from ..state_machine import HISTORY_ENTRIES, TRIMMED_EVERY, State, digest_of, dump_snapshot
from ..state_machine.snapshot import Archive, stream_snapshot
from . import archive
from .archive import Checksums
from .log import DatabaseLog
from .machines import file_contents

CHECKSUMMED_BYTES: Final = 48 * 1024 * 1024
"""The most history that one compaction reads. The usual 16 MiB of log produce 32 MiB of history."""


def whole_snapshot(alias: str, head: State, *, only_settings: bool = False) -> Iterator[bytes]:
    """A snapshot of `head` with the archive in the tables, which must not change meanwhile."""
    files = {}
    if file_contents.MACHINE in head.used_machines or file_contents.exist(alias):
        files[file_contents.MACHINE] = file_contents.stream(alias)
    tables = Archive(partial(archive.history, alias), partial(archive.plans, alias), files)
    return stream_snapshot(head, tables, only_settings=only_settings)


def max_whole_bytes() -> int:
    """Return the archive size above which the stored snapshot is abridged."""
    return get_config().timing.snapshot_bytes // 4


class StoredSnapshot(NamedTuple):
    """What a node keeps in place of the entries that it has compacted away."""

    data: bytes
    is_abridged: bool = False

    @classmethod
    def of_log(cls, log: DatabaseLog) -> StoredSnapshot:
        """Return the snapshot that is stored now, or an empty one."""
        meta = log.snapshot
        if meta is None:
            return cls(b"")
        return cls(b"".join(log.pieces()), meta.is_abridged)

    @classmethod
    def of_tables(
        cls, alias: str, head: State, checksums: Checksums | None = None
    ) -> StoredSnapshot:
        """Build the snapshot to store. Without `checksums`, extend those of the last snapshot."""
        if not archive.is_larger_than(alias, max_whole_bytes()):
            return cls(b"".join(whole_snapshot(alias, head)))
        if checksums is None:
            checksums = _continued_checksums(alias)
        max_entries = HISTORY_ENTRIES + TRIMMED_EVERY
        latest = dict(sorted(checksums.items())[-max_entries:])
        first_line = dump_json(latest).encode()
        return cls(first_line + b"\n" + dump_snapshot(head, ()), is_abridged=True)

    @property
    def digest(self) -> str:
        return (ABRIDGED if self.is_abridged else "") + digest_of(self.data)

    @property
    def content(self) -> bytes:
        """The snapshot itself, without the line of checksums."""
        return self.data.partition(b"\n")[2] if self.is_abridged else self.data

    @property
    def checksums(self) -> Checksums:
        """The history checksums of an abridged snapshot. Raises ValueError if it is damaged."""
        first_line = self.data.partition(b"\n")[0]
        return {int(index): checksum for index, checksum in json.loads(first_line).items()}

    def meta(self, index: int, term: int, configuration: Configuration) -> SnapshotMeta:
        return SnapshotMeta(index, term, configuration, len(self.data), self.digest)


def _continued_checksums(alias: str) -> Checksums:
    """The checksums of the stored snapshot, and those of the history that follows them."""
    log = DatabaseLog(alias)
    known = Checksums()
    meta = log.snapshot
    if meta and meta.is_abridged:
        stored = StoredSnapshot.of_log(log)
        if stored.digest == meta.digest:  # a damaged snapshot must not stop all writes
            known = stored.checksums
    later = archive.history(alias, max(known, default=0))
    return known | archive.checksums_of(later, CHECKSUMMED_BYTES)


def digest_of_pieces(pieces: Iterable[bytes]) -> str:
    digest = hashlib.sha256()
    for piece in pieces:
        digest.update(piece)
    return digest.hexdigest()
