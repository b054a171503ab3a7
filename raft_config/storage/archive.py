"""The *archive*: the tables that grow with the age of a site, and that no command reads.

They hold the history, its `Plan` records, and the contents of files. Together these can take
gigabytes, so they are read and written a page at a time. Call everything here within a transaction
that holds the node's lock, or within `NodeRow.frozen`.
"""

from __future__ import annotations

import math
import zlib
from collections.abc import Iterable, Iterator
from itertools import accumulate, chain
from operator import itemgetter
from typing import Final

from ..models import Change, FileContent
from ..state_machine import Plan, Record
from ..state_machine.snapshot import NO_END, ArchiveSink
from .machines import file_contents
from .queries import Table, batches, execute, name_of, select, vendor_of
from .rows import (
    CHANGES,
    PLANS,
    RECORD_COLUMNS,
    plan_from_row,
    plan_row,
    record_from_row,
    record_row,
)
from .vendors import Row

PAGE_BYTES: Final = 1024 * 1024
"""A page ends with the entry that reaches this size."""
PAGE_ROWS: Final = 256
ROW_BYTES: Final = 100
"""Counted for each row, in addition to its values and its comment."""

Checksums = dict[int, int]
"""For each index, a checksum of its records in the history."""

_NUMBERED: Final = Table(Change, *RECORD_COLUMNS, "id")
_TEXTS: Final = {
    _NUMBERED: ("old_text", "new_text", "comment"),
    PLANS: ("values", "replaced", "comment"),
}
_RANGE: Final = 'WHERE "index" > %(after)s AND "index" <= %(through)s'


def history(alias: str, after: int = 0, through: int = NO_END) -> Iterator[Record]:
    """Yield the records with `after` < index <= `through`, in the order they were made."""
    for page in _pages(alias, _NUMBERED, after, through):
        for row in sorted(page, key=itemgetter(0, -1)):  # by index, then by id
            yield record_from_row(row[:-1])


def plans(alias: str) -> Iterator[Plan]:
    """Yield the history of scheduled changes and their cancellations, in log order."""
    for page in _pages(alias, PLANS, 0, NO_END):
        yield from map(plan_from_row, sorted(page, key=itemgetter(0)))


def is_larger_than(alias: str, size_bytes: int) -> bool:
    """Whether the archive is larger than about `size_bytes`. Stops reading soon after that size."""
    files = select(alias, f'SELECT LENGTH("content") FROM {name_of(FileContent)}')  # noqa: S608
    rows = (row for table in _TEXTS for row in _sizes(alias, table, 0, NO_END))
    sizes = (row[-1] for row in chain(files, rows))
    return any(total > size_bytes for total in accumulate(sizes))


def _sizes(alias: str, table: Table, after: int, through: int) -> Iterator[Row]:
    """Yield (index, size in bytes) for the rows in this range, ordered by index."""
    size_of = vendor_of(alias).size_of
    size = " + ".join(f"COALESCE({size_of.format(column)}, 0)" for column in _TEXTS[table])
    source = f"FROM {table.name} {_RANGE}"
    sizes_query = (
        f'SELECT "index", {size} + {ROW_BYTES} {source} ORDER BY "index" LIMIT {PAGE_ROWS}'
    )
    total_query = f"SELECT SUM({size} + {ROW_BYTES}) {source}"
    while page := select(alias, sizes_query, {"after": after, "through": through}):
        after = page[-1][0]
        yield from (row for row in page if row[0] < after)
        # The limit may have cut off rows of the last entry.
        totals = select(alias, total_query, {"after": after - 1, "through": after})
        yield after, int(totals[0][0])


def _pages(alias: str, table: Table, after: int, through: int) -> Iterator[list[Row]]:
    """Yield the rows in pages of about PAGE_BYTES.

    A server-side cursor would not work: MySQL's drivers load the whole result, and connection
    poolers do not support cursors.
    """
    total = 0
    end_of_last_page = (through, PAGE_BYTES)
    for index, size in chain(_sizes(alias, table, after, through), [end_of_last_page]):
        total += size
        if total >= PAGE_BYTES:
            yield select(alias, f"{table.select} {_RANGE}", {"after": after, "through": index})
            after = index
            total = 0


def forget_after(alias: str, index: int) -> None:
    """Delete the history and the `Plan` records of the entries after `index`.

    This uses SQL, because `QuerySet.delete()` might load every row to send a signal.
    """
    for table in _TEXTS:
        execute(alias, f'DELETE FROM {table.name} WHERE "index" > %s', [index])  # noqa: S608


def add_checksum(checksums: Checksums, record: Record) -> int:
    """Add a record to the checksum of its index, and return its size. Order does not matter.

    The checksum detects accidental damage. Snapshots store these checksums, so never change how
    they are computed.
    """
    _index, name, old, new, changed_at, *note = record_row(record)
    texts = (name, old, new, float(changed_at).hex(), *note)
    joined = "\0".join("\1" if text is None else text for text in texts)
    data = joined.encode(errors="replace")
    checksums[record.index] = checksums.get(record.index, 0) + zlib.crc32(data)
    return len(data) + ROW_BYTES


def checksums_of(records: Iterable[Record], max_bytes: float = math.inf) -> Checksums:
    """Return the checksums by index, stopping after the entry that reaches `max_bytes`."""
    checksums: Checksums = {}
    for record in records:
        if max_bytes <= 0 and record.index not in checksums:
            break
        max_bytes -= add_checksum(checksums, record)
    return checksums


class ArchiveWriter(ArchiveSink):
    """Stores the archive of a snapshot while the snapshot is being read."""

    def __init__(self, alias: str) -> None:
        self._alias = alias
        self.checksums: Checksums = {}

    def add_history(self, records: Iterable[Record]) -> None:
        for rows in batches(map(self._row, records)):
            CHANGES.insert(self._alias, rows)

    def add_plans(self, plans: Iterable[Plan]) -> None:
        for rows in batches(map(plan_row, plans)):
            PLANS.upsert(self._alias, rows)

    def add_machine(self, name: str, pieces: Iterable[bytes]) -> bytes | None:
        if name != file_contents.MACHINE:
            return b"".join(pieces)
        file_contents.restore(self._alias, pieces)
        return None

    def _row(self, record: Record) -> Row:
        add_checksum(self.checksums, record)
        return record_row(record)
