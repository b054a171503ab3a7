"""Pages of the history, limited by their size, because each change holds two complete values.

The database computes the sizes of the rows first, so only the rows of the page are loaded. The
changes of one entry stay together: a page ends with the entry that fills it, and the next page
continues from that entry's index.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from django.db.models import QuerySet
from django.db.models.functions import Coalesce, Length

from ..models import Change as ChangeRow
from ..storage.rows import iter_records
from .records import Change, changes, matching_rows

PAGE_CHARACTERS: Final = 2_000_000
"""A page is full when its old and new values and its comments have this many characters."""

FIRST_MEASURED_ROWS: Final = 64
"""The size of the first batch of rows to measure.

The database has to read a row to measure it, so batches start small and grow until the page is
full.
"""


class Page(NamedTuple):
    """One page of changes, and the index from which the next page continues."""

    changes: list[Change]
    last_index: int | None
    """The index that filled the page; None if the page has all matching changes."""


def newest_page(limit: int, **filters: Any) -> Page:
    """Like `changes`, but returns fewer than `limit` changes if they are large."""
    rows = matching_rows(**filters)
    last_index = _index_that_fills_page(rows.order_by("-index"), limit)
    if last_index is not None:
        filters["after_index"] = last_index - 1
    records = changes(limit=limit, **filters)
    if not records or (last_index is None and len(records) < limit):
        return Page(records, None)
    return Page(records, records[-1].index)


def oldest_page(**filters: Any) -> Page:
    """The oldest changes that pass the filters of `changes`, oldest first."""
    rows = matching_rows(**filters).order_by("index")
    last_index = _index_that_fills_page(rows)
    if last_index is not None:
        rows = rows.filter(index__lte=last_index)
    records = sorted(iter_records(rows), key=lambda change: (change.index, change.name))
    return Page([Change.of(record) for record in records], last_index)


def _index_that_fills_page(rows: QuerySet[ChangeRow], limit: int | None = None) -> int | None:
    """The index of the row that fills the page; None if the first `limit` rows all fit."""
    size = Coalesce(Length("old_text"), 0) + Coalesce(Length("new_text"), 0) + Length("comment")
    sizes = rows.values_list("index", size)[:limit]
    total = 0
    start = 0
    stop = FIRST_MEASURED_ROWS
    while True:
        batch = list(sizes[start:stop])
        for index, characters in batch:
            total += characters
            if total >= PAGE_CHARACTERS:
                return int(index)
        if len(batch) < stop - start:
            return None
        start = stop
        stop *= 4
