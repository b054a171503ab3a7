"""A whole snapshot for peers, while the stored one is abridged (see `snapshots`).

Any process of the leader may have to send the next chunk, so the chunks are in the database. They
are written and deleted a few at a time, by the one process that holds the `Lease`. The lease's row
has the snapshot's metadata only while all of its chunks are stored.

No other node relies on these rows, so nothing is flushed. The snapshot covers only committed
entries, and if it is lost in a power cut, the transfer restarts with a new snapshot.
"""

from __future__ import annotations

import json
import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import islice
from typing import Final

from django.db.models import QuerySet

from ..core.encoding import Decoder, dump_json
from ..core.log import SnapshotMeta
from ..models import NODE_ROW, OutgoingChunk, OutgoingSnapshot
from .durability import relaxed_transaction
from .log import DatabaseLog, read_chunks
from .node_row import NodeRow
from .queries import Table, execute
from .spool import Spool

LEASE_SECONDS: Final = 10.0
"""A process that has not renewed its lease for this long is presumed dead."""

CHUNKS_AT_ONCE: Final = 8

_CHUNKS: Final = Table(OutgoingChunk, "offset", "data")
_DECODER: Final = Decoder(ignores_unknown=True)


class SendingLog(DatabaseLog):
    """The log as the core sees it: its snapshot is the outgoing one, if there is one to send."""

    @property
    def snapshot(self) -> SnapshotMeta | None:
        stored = super().snapshot
        return self._outgoing(stored) or stored

    def snapshot_chunk(self, offset: int, max_bytes: int) -> bytes:
        if self._outgoing(super().snapshot):
            return read_chunks(OutgoingChunk.objects.using(self.alias), offset, max_bytes)
        return super().snapshot_chunk(offset, max_bytes)

    def compact(self, meta: SnapshotMeta, data: bytes, keep_from: int) -> tuple[int, int]:
        """Compact the log, but keep the entries that follow a new outgoing snapshot.

        Otherwise a peer that is slow to install that snapshot would need the next one at once. The
        entries survive only one compaction, because the log must stay short.
        """
        stored = super().snapshot
        sent = self._outgoing(stored)
        if stored and sent and sent.last_included_index >= stored.last_included_index:
            keep_from = min(keep_from, sent.last_included_index + 1)
        return super().compact(meta, data, keep_from)

    def _outgoing(self, stored: SnapshotMeta | None) -> SnapshotMeta | None:
        if stored is None or not stored.is_abridged:
            return None
        for text in _row(self.alias).exclude(meta="").values_list("meta", flat=True):
            meta: SnapshotMeta = _DECODER.decode(SnapshotMeta, json.loads(text))
            is_ours = meta.configuration.generation == stored.configuration.generation
            if is_ours and meta.last_included_index >= self.base[0]:  # no gap before the log
                return meta
        return None


class LeaseLostError(Exception):
    """Another process has the lease, or the node was reset."""


class Lease:
    """The right to make a whole snapshot on this node. Every method may raise LeaseLostError."""

    def __init__(self, alias: str) -> None:
        """Acquire the lease. This withdraws the outgoing snapshot, and deletes its chunks."""
        self._alias = alias
        self._holder = uuid.uuid4().hex
        with relaxed_transaction(alias):
            NodeRow(alias).lock()
            lease = _row(alias).first()
            if lease and abs(time.time() - lease.renewed_at) < LEASE_SECONDS:
                raise LeaseLostError
            OutgoingSnapshot(NODE_ROW, self._holder, time.time()).save(using=alias)
        offsets = OutgoingChunk.objects.using(alias).order_by("offset").values_list("offset")
        while batch := list(offsets[:CHUNKS_AT_ONCE]):
            with self._step():
                execute(alias, f'DELETE FROM {_CHUNKS.name} WHERE "offset" <= %s', batch[-1])  # noqa: S608

    def renew(self) -> None:
        with self._step():
            pass

    def publish(self, meta: SnapshotMeta, data: Spool) -> None:
        """Store the outgoing snapshot, and end the lease."""
        rows = data.with_offsets()
        while batch := list(islice(rows, CHUNKS_AT_ONCE)):
            with self._step():
                _CHUNKS.insert(self._alias, batch)
        with self._step():
            _row(self._alias).update(meta=dump_json(meta), renewed_at=0.0)

    def end(self) -> None:
        """End the lease without an outgoing snapshot."""
        with self._step():
            _row(self._alias).delete()

    @contextmanager
    def _step(self) -> Iterator[None]:
        """Run a short transaction, then pause for as long, so the node can do its other work."""
        with relaxed_transaction(self._alias):
            NodeRow(self._alias).lock()
            begun_at = time.monotonic()
            if not _row(self._alias).filter(holder=self._holder).update(renewed_at=time.time()):
                raise LeaseLostError
            yield
        time.sleep(time.monotonic() - begun_at)


def has_outgoing(alias: str) -> bool:
    """Whether there is an outgoing snapshot, or a part of one."""
    return _row(alias).exists()


def _row(alias: str) -> QuerySet[OutgoingSnapshot]:
    return OutgoingSnapshot.objects.using(alias)
