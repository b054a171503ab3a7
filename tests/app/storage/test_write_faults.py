"""A database that cannot be written is recognised within a second, and the trial leaves nothing."""

from __future__ import annotations

import shutil
import time
from types import SimpleNamespace

import pytest
from django.db import (
    DatabaseError,
    InterfaceError,
    InternalError,
    OperationalError,
    ProgrammingError,
    connection,
    transaction,
)

from raft_config.models import Event, Node
from raft_config.node.node import get_node
from raft_config.storage.database_entry import LOCK_TIMEOUT_SECONDS
from raft_config.storage.write_faults import (
    WriteFault,
    classify_fault,
    find_fault,
    is_fault_of_database,
    is_outage,
    require_readable,
)

from ...support.single_node import store
from .helpers import as_on_postgresql
from .write_faults import FAULTS, read_only

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture
def _node(tmp_path, set_raft_config):
    set_raft_config(VERSION_FILE=str(tmp_path / "version"))
    get_node().tick()
    store()


@pytest.mark.usefixtures("_node")
def test_database_that_can_be_written_has_no_fault_and_keeps_nothing_of_the_trial():
    before = Event.objects.count()
    assert find_fault("default") is None
    assert Event.objects.count() == before


@pytest.mark.usefixtures("_node")
@pytest.mark.parametrize(("damaged", "fault"), FAULTS)
def test_fault_is_recognised_within_seconds_and_its_end_as_well(damaged, fault):
    with damaged():
        begun = time.monotonic()
        found = find_fault("default")
        assert time.monotonic() - begun < LOCK_TIMEOUT_SECONDS
        assert found is fault
    assert find_fault("default") is None


@pytest.mark.usefixtures("_node")
@pytest.mark.parametrize(("damaged", "fault"), FAULTS)
def test_inspection_finds_what_takes_no_write_to_find(damaged, fault):
    with damaged():
        found = find_fault("default", trial=False)
    is_visible = fault in (WriteFault.READ_ONLY, WriteFault.NO_TABLES)
    assert found is (fault if is_visible else None)
    assert find_fault("default", trial=False) is None


@pytest.mark.usefixtures("_node")
def test_trial_within_a_transaction_leaves_it_as_it_was():
    with transaction.atomic():
        Node.objects.update(halted_by="a reason")
        assert find_fault("default") is None
    assert Node.objects.get().halted_by == "a reason"


class PsycopgError(Exception):
    """An error as psycopg raises it: the text is in the server's language, the code is not."""

    def __init__(self, sqlstate):
        super().__init__()
        self.sqlstate = sqlstate


@pytest.mark.parametrize(
    ("error", "sqlstate", "fault"),
    [
        (OperationalError("database or disk is full"), None, WriteFault.FULL),
        (OperationalError("kein Platz"), "53100", WriteFault.FULL),
        (InternalError("nur lesend"), "25006", WriteFault.READ_ONLY),
        (ProgrammingError("keine Berechtigung"), "42501", WriteFault.READ_ONLY),
        (OperationalError("no such table: raft_config_node"), None, WriteFault.NO_TABLES),
        (OperationalError("table raft_x has no column named y"), None, WriteFault.NO_TABLES),
        (ProgrammingError("keine solche Tabelle"), "42P01", WriteFault.NO_TABLES),
        (OperationalError("server closed the connection"), None, WriteFault.AWAY),
        (InterfaceError("connection already closed"), None, WriteFault.AWAY),
    ],
)
def test_fault_of_the_database_is_recognised_by_its_error(error, sqlstate, fault):
    error.__cause__ = PsycopgError(sqlstate)
    assert classify_fault(error) is fault
    assert is_fault_of_database(error)


def test_fault_of_our_own_is_none_of_the_database():
    assert not is_fault_of_database(ProgrammingError("syntax error"))
    assert not is_fault_of_database(ValueError())


@pytest.mark.usefixtures("_node")
def test_write_to_a_read_only_database_fails_with_a_known_fault():
    with read_only(), pytest.raises(DatabaseError) as caught:
        Event.objects.create(at=0.0, kind="trial")
    assert is_fault_of_database(caught.value)
    assert classify_fault(caught.value) is WriteFault.READ_ONLY


def test_disk_that_is_nearly_full_or_gone_is_known_before_the_trial(monkeypatch):
    monkeypatch.setattr(connection, "vendor", "sqlite")
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=4096))
    assert find_fault("default") is WriteFault.FULL
    monkeypatch.undo()
    monkeypatch.setattr(connection, "vendor", "sqlite")
    monkeypatch.setitem(connection.settings_dict, "NAME", "/nowhere/db.sqlite3")
    assert find_fault("default") is WriteFault.AWAY


@pytest.mark.usefixtures("_node")
def test_trial_on_postgresql_waits_a_second_for_a_lock(monkeypatch):
    require_readable("default")
    with as_on_postgresql(monkeypatch) as executed:
        assert find_fault("default") is None
        require_readable("default")
    assert executed[1::2] == ["SET LOCAL lock_timeout = 1000"] * 2


@pytest.mark.usefixtures("_node")
def test_trial_uses_up_no_ids_of_events():
    """Old events are deleted by their id, and PostgreSQL does not roll a sequence back."""
    ids = []
    for _ in range(3):  # in a new table, MariaDB skips one after the first
        ids.append(Event.objects.create(at=0.0, kind="leader").pk)
        find_fault("default")
    assert ids[2] == ids[1] + 1


@pytest.mark.parametrize(
    ("error", "may_pass"),
    [
        (OperationalError("database is locked"), True),
        (OperationalError("no such table: raft_config_node"), False),
        (ProgrammingError("syntax error"), False),
    ],
)
def test_only_a_fault_that_may_pass_is_an_outage(error, may_pass):
    assert is_outage(error) is may_pass
