"""What a node with a new database learns about the one that it had before."""

from contextlib import nullcontext

import pytest
from django.db import OperationalError, connection

from raft_config.models import Change, PlanRecord
from raft_config.storage import former_database
from raft_config.storage.former_database import LeftBehind, last_change_left_behind, left_behind

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture(autouse=True)
def _as_outside_tests(monkeypatch):
    monkeypatch.setattr(former_database, "may_open_other_databases", lambda: True)


def test_changes_and_plans_in_the_former_database_are_found():
    assert (left_behind("node"), last_change_left_behind("node")) == (LeftBehind.NOTHING, 0)
    Change.objects.create(index=3, name="LIMIT", new_text="1", changed_at=10.0)
    assert (left_behind("node"), last_change_left_behind("node")) == (LeftBehind.SETTINGS, 10)
    PlanRecord.objects.create(index=4, schedule_id=4, is_cancelled=False, changed_at=20.0)
    assert last_change_left_behind("node") == 20
    assert left_behind("default") is LeftBehind.NOTHING


def test_database_that_does_not_answer_is_not_taken_for_an_empty_one(monkeypatch):
    def refuse():
        raise OperationalError

    monkeypatch.setattr(connection.introspection, "table_names", refuse)
    assert left_behind("node") is LeftBehind.UNKNOWN


@pytest.mark.parametrize("was_open", [False, True])
def test_connection_is_left_as_it_was(was_open):
    connection.close()
    with connection.cursor() if was_open else nullcontext():
        left_behind("node")
    assert (connection.connection is not None) is was_open
