"""Queries stay quick when one setting fills the history, and older rows have been dropped."""

from __future__ import annotations

import timeit

import pytest
from django.db import connection
from django.utils import timezone

from raft_config import history
from raft_config.history import records
from raft_config.models import Change, Node
from raft_config.state_machine import HISTORY_ENTRIES

from ..storage.helpers import state_of, storage_of

pytestmark = [pytest.mark.long, pytest.mark.django_db(transaction=True)]

LAST = 2 * HISTORY_ENTRIES
OLD = HISTORY_ENTRIES + 10
QUERIES = {
    "last changes": history.latest,
    "last changes of two": lambda: history.latest(["RATE", "OTHER"]),
    "first page": history.changes,
    "search": lambda: history.changes(text="nothing", searched_values=["RATE"]),
    "one setting": lambda: records.recent("RATE", 100),
    "index at a time": lambda: records.index_at(timezone.now()),
    "undo": lambda: records.undoing(OLD),
    "restore": lambda: records.restoring(OLD),
}


def add_rows(indexes):
    rows = [
        Change(index=index, name="RATE", old_text="1", new_text="2", changed_at=index)
        for index in indexes
    ]
    Change.objects.bulk_create(rows, batch_size=500)


def vacuum():
    if connection.vendor == "postgresql":
        with connection.cursor() as cursor:
            cursor.execute("VACUUM ANALYZE raft_config_change")


def fill_history():
    """Write and trim in turns, so that new rows take the places of the oldest ones."""
    storage_of(state_of())
    step = HISTORY_ENTRIES // 4
    for last in range(step, LAST + 1, step):
        add_rows(range(last - step + 1, last + 1))
        Change.objects.filter(index__lte=last - HISTORY_ENTRIES).delete()
        vacuum()
    Node.objects.update(commit_index=LAST, last_applied=LAST, last_log_index=LAST)


def seconds_for(query):
    return min(timeit.repeat(query, number=1, repeat=3))


def test_no_query_takes_much_longer_than_loading_every_row():
    fill_history()
    loading = seconds_for(lambda: list(Change.objects.all()))
    ratios = {name: seconds_for(query) / loading for name, query in QUERIES.items()}
    assert max(ratios.values()) < 5, ratios
