"""What a status report reads from a node's tables."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from raft_config.core.log import Entry
from raft_config.models import Node
from raft_config.storage.journal_tables import JournalTables

from .helpers import follower, state_of, statements, storage_of

pytestmark = pytest.mark.django_db(transaction=True)

NOW = 100.0


@pytest.fixture
def tables():
    return JournalTables("default")


def test_summary_counts_the_stored_entries_and_their_bytes_in_one_query():
    storage = storage_of(state_of())
    empty = storage.summary(NOW)
    storage.log.append(
        [Entry(1, 1), Entry(2, 1, b"four"), Entry(3, 1, b"sevens!")], replacing=False
    )
    with statements() as found:
        filled = storage.summary(NOW)
    assert (empty.log_entries, empty.log_bytes) == (0, 0)
    assert (filled.log_entries, filled.log_bytes, len(found)) == (3, 11, 1)


def test_leader_since_is_when_the_leader_of_this_term_was_learned(tables):
    storage = follower()
    tables.note(4.0, "leader", term=0, subject="c")
    assert storage.summary(NOW).leader_since is None
    tables.note(5.0, "leader", term=1, subject="b")
    tables.note(6.0, "leader", term=2, subject="c")
    tables.note(7.0, "election", term=1, subject="c")
    assert storage.summary(NOW).leader_since == 5.0


def test_it_is_known_since_when_nobody_leads(tables):
    storage = storage_of(state_of())
    assert storage.summary(NOW).leader_since is None
    for at in (5.0, 8.0):
        tables.note(at, "no leader", term=2)
    tables.note(9.0, "election", term=3, subject="c")
    assert storage.summary(NOW).leader_since == 8.0


def test_last_contact_is_that_with_the_leader_which_was_lost_last(tables):
    storage = storage_of(state_of())
    found = [storage.summary(NOW).lost_contact_at]
    for at, contact in ((5.0, "3.5"), (9.0, "8.25"), (12.0, "")):
        tables.note(at, "no leader", detail=contact)
        found.append(storage.summary(NOW).lost_contact_at)
    assert found == [None, 3.5, 8.25, None]


def test_database_without_a_row_has_no_summary_and_no_state():
    storage = storage_of(state_of())
    Node.objects.all().delete()
    assert (storage.summary(NOW), storage.load_with_halt()) == (None, (None, False))


def test_fault_is_looked_for_without_a_write_if_no_trial_is_wanted():
    storage = storage_of(state_of())
    with CaptureQueriesContext(connection) as queries:
        assert storage.write_fault(trial=False) is None
    assert [query["sql"] for query in queries if "INSERT" in query["sql"]] == []
