"""The log and the snapshot in their tables: read by ranges of indexes, never as a whole."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from django.db.models import QuerySet

from ..core.encoding import dump_json
from ..core.log import ENTRY_OVERHEAD_BYTES, Entry, LogView, SnapshotMeta
from ..core.step_context import within_bounds
from ..exceptions import InvariantViolatedError
from ..models import (
    NODE_ROW,
    LogEntry,
    Node,
    OutgoingChunk,
    OutgoingSnapshot,
    Snapshot,
    SnapshotChunk,
)
from .node_row import decode_configuration
from .queries import Table, execute, name_of, select
from .vendors import Row

STORED_CHUNK_BYTES = 256 * 1024
"""The size of each row of a snapshot that this node stores."""


COLUMNS = ("index", "term", "command", "configuration")
ENTRIES = Table(LogEntry, *COLUMNS)
CHUNKS = Table(SnapshotChunk, "incoming", "offset", "data")
SNAPSHOT = Table(
    Snapshot,
    *("id", "last_included_index", "last_included_term", "configuration", "size_bytes", "digest"),
)
_TABLE = ENTRIES.name
_RANGE = """
    SELECT "index", "term", "command", "configuration" FROM {table}
    WHERE "index" >= %(start)s AND "index" < {end} ORDER BY "index"
"""
_BEYOND = """
    COALESCE((SELECT "index" FROM (
        SELECT "index", SUM(LENGTH("command") + %(overhead)s) OVER (ORDER BY "index") AS total
        FROM {table} WHERE "index" >= %(start)s AND "index" < %(end)s
    ) AS sizes WHERE total > %(bytes)s AND "index" > %(start)s ORDER BY "index" LIMIT 1), %(end)s)
"""
_ONE = _RANGE.format(table=_TABLE, end="%(end)s")
_BOUNDED = _RANGE.format(table=_TABLE, end=_BEYOND.format(table=_TABLE))
_TERM = f'SELECT "term" FROM {_TABLE} WHERE "index" = %(index)s'  # noqa: S608 - our own name
_DELETE_CHUNKS = f'DELETE FROM {CHUNKS.name} WHERE "incoming" = %s'  # noqa: S608 - likewise


class DatabaseLog(LogView):
    """The stored log of the node in the database `alias`. Each lookup is one indexed query."""

    def __init__(
        self, alias: str, base: tuple[int, int] | None = None, tail: tuple[Entry, ...] = ()
    ) -> None:
        """Pass `base` and `tail` (the last entries, if known) only while holding the lock."""
        self.alias = alias
        self._base = base
        self.tail = tail

    @property
    def base(self) -> tuple[int, int]:
        """Index and term of the last entry that was compacted away."""
        if self._base is not None:
            return self._base
        row = Node.objects.using(self.alias).filter(pk=NODE_ROW)
        return row.values_list("base_index", "base_term").first() or (0, 0)

    def term_at(self, index: int) -> int | None:
        if self._base is None or index > self._base[0]:
            for (term,) in select(self.alias, _TERM, {"index": index}):
                return int(term)
        base_index, base_term = self.base
        return base_term if index == base_index else None

    def entries(self, start: int, *, max_entries: int, max_bytes: int) -> Sequence[Entry]:
        """Return the entries from `start`. Rows beyond the limits are never loaded."""
        if self.tail and start >= self.tail[0].index:
            return within_bounds(self.tail[start - self.tail[0].index :], max_entries, max_bytes)
        bounds = {"start": start, "end": start + max_entries}
        if max_entries == 1:
            rows = select(self.alias, _ONE, bounds)
        else:
            limits = {"overhead": ENTRY_OVERHEAD_BYTES, "bytes": max_bytes}
            rows = select(self.alias, _BOUNDED, bounds | limits)
        entries = [_entry(*row) for row in rows]
        if not entries or entries[0].index != start:
            return ()
        return entries

    def all_entries(self) -> tuple[Entry, ...]:
        """Return every stored entry, even if the log has gaps."""
        rows = self._entries().order_by("index").values_list(*COLUMNS)
        return tuple(_entry(*row) for row in rows)

    def floor_of_term(self, index: int, term: int) -> tuple[int, int]:
        rows = self._entries().filter(index__lte=index, term__lte=term).order_by("-index")
        return rows.values_list("index", "term").first() or self.base

    @property
    def snapshot(self) -> SnapshotMeta | None:
        row = Snapshot.objects.using(self.alias).filter(pk=NODE_ROW).first()
        if row is None:
            return None
        return SnapshotMeta(
            last_included_index=row.last_included_index,
            last_included_term=row.last_included_term,
            configuration=decode_configuration(row.configuration),
            size_bytes=row.size_bytes,
            digest=row.digest,
        )

    def snapshot_chunk(self, offset: int, max_bytes: int) -> bytes:
        return read_chunks(self._chunks(incoming=False), offset, max_bytes)

    def pieces(self, *, incoming: bool = False) -> Iterator[bytes]:
        """The stored snapshot, or the incoming one as far as it was received."""
        rows = self._chunks(incoming=incoming).order_by("offset")
        for key in list(rows.values_list("pk", flat=True)):
            yield bytes(rows.values_list("data", flat=True).get(pk=key))

    # -- writing, only with the lock

    def append(self, entries: Sequence[Entry], *, replacing: bool) -> None:
        """Store entries; with `replacing`, first delete the log from their first index on."""
        if replacing:
            self._entries().filter(index__gte=entries[0].index).delete()
        ENTRIES.insert(self.alias, [_row(entry) for entry in entries])
        # Keep the preceding entry too: a follower often applies it in the same step.
        preceding = [entry for entry in self.tail[-1:] if entry.index == entries[0].index - 1]
        self.tail = (*preceding, *entries) if self._base is not None else ()

    def compact(self, meta: SnapshotMeta, data: bytes, keep_from: int) -> tuple[int, int]:
        """Store a snapshot, and delete the entries before `keep_from`; return the new base."""
        base_index, base_term = self.base
        if keep_from - 1 > base_index:
            term = self.term_at(keep_from - 1)
            if term is None:
                raise InvariantViolatedError(f"Entry {keep_from - 1} is not stored.")
            base_index, base_term = keep_from - 1, term
        self._store_snapshot(data)
        self._entries().filter(index__lt=keep_from).delete()
        return self._replace_snapshot(meta, (base_index, base_term))

    def store_chunk(self, offset: int, data: bytes) -> None:
        """Store a chunk of the incoming snapshot, after deleting all from `offset` onwards."""
        self._chunks(incoming=True).filter(offset__gte=offset).delete()
        SnapshotChunk.objects.using(self.alias).create(incoming=True, offset=offset, data=data)

    def forget_incoming(self) -> None:
        execute(self.alias, _DELETE_CHUNKS, [True])

    def erase(self) -> None:
        """Delete the log and all snapshots."""
        self.tail = ()
        for model in (LogEntry, SnapshotChunk, Snapshot, OutgoingChunk, OutgoingSnapshot):
            execute(self.alias, f"DELETE FROM {name_of(model)}")  # noqa: S608 - our own names

    def install(self, meta: SnapshotMeta, data: bytes) -> tuple[int, int]:
        """Store a snapshot with an empty log after it, and no incoming one; return the base."""
        self.forget_incoming()
        self._store_snapshot(data)
        self._entries().delete()
        return self._replace_snapshot(meta, (meta.last_included_index, meta.last_included_term))

    def _store_snapshot(self, data: bytes) -> None:
        execute(self.alias, _DELETE_CHUNKS, [False])
        for offset in range(0, len(data), STORED_CHUNK_BYTES):
            CHUNKS.insert(self.alias, [(False, offset, data[offset : offset + STORED_CHUNK_BYTES])])

    def _replace_snapshot(self, meta: SnapshotMeta, base: tuple[int, int]) -> tuple[int, int]:
        row = (
            NODE_ROW,
            meta.last_included_index,
            meta.last_included_term,
            dump_json(meta.configuration),
            meta.size_bytes,
            meta.digest,
        )
        SNAPSHOT.upsert(self.alias, [row])
        self._base = base
        self.tail = ()
        return base

    def _entries(self) -> QuerySet[LogEntry]:
        return LogEntry.objects.using(self.alias)

    def _chunks(self, *, incoming: bool) -> QuerySet[SnapshotChunk]:
        return SnapshotChunk.objects.using(self.alias).filter(incoming=incoming)


def read_chunks(
    rows: QuerySet[SnapshotChunk] | QuerySet[OutgoingChunk], offset: int, max_bytes: int
) -> bytes:
    """Up to `max_bytes` of the snapshot in these rows, from `offset`."""
    first_offset = rows.filter(offset__lte=offset).order_by("-offset").values("offset")[:1]
    overlapping = rows.filter(offset__gte=first_offset, offset__lt=offset + max_bytes)
    chunks = list(overlapping.order_by("offset").values_list("offset", "data"))
    data = b"".join(bytes(chunk) for _, chunk in chunks)
    skipped = offset - chunks[0][0] if chunks else 0
    return data[skipped : skipped + max_bytes]


def _entry(index: int, term: int, command: bytes | memoryview, configuration: str) -> Entry:
    return Entry(
        index,
        term,
        bytes(command),
        decode_configuration(configuration) if configuration else None,
    )


def _row(entry: Entry) -> Row:
    configuration = dump_json(entry.configuration) if entry.configuration else ""
    return entry.index, entry.term, entry.command, configuration
