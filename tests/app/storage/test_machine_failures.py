"""State machines of the project that fail. See also tests/app/writing/test_replicate.py."""

import json
import sqlite3

import pytest
from billiard.exceptions import SoftTimeLimitExceeded
from django.db import (
    DatabaseError,
    InternalError,
    OperationalError,
    ProgrammingError,
    connection,
    transaction,
)

from raft_config.exceptions import ConfigurationError, SnapshotError, StateMachineError
from raft_config.state_machine import MachineCommand
from raft_config.storage.machines.commands import MAX_RESULT_CHARACTERS, apply_command
from raft_config.storage.machines.failures import is_fault_of_node
from raft_config.storage.machines.registry import make_machine, restore_all
from raft_config.storage.queries import select

pytestmark = pytest.mark.django_db


class Echo:
    """Returns its command, or raises the error that has this name."""

    ERRORS = (OperationalError, FileNotFoundError, SoftTimeLimitExceeded, TypeError)

    def apply(self, _index, command):
        self.restore(command.encode())
        return command

    def snapshot(self):
        return b""

    def restore(self, data):
        for error in self.ERRORS:
            if error.__name__.encode() == data:
                raise error("restored")


@pytest.fixture(autouse=True)
def release(set_raft_config):
    set_raft_config(STATE_MACHINES={"echo": f"{__name__}.Echo", "removed": None})


def applied(text, machine="echo"):
    return apply_command("default", 1, MachineCommand("r", machine, json.dumps(text)))


@pytest.mark.parametrize(
    ("path", "problem"),
    [
        ("no.such", "cannot be instantiated: ModuleNotFoundError"),
        ("builtins.dict", "has no apply and no"),
    ],
)
def test_class_that_is_no_state_machine_is_a_fault_of_the_settings(path, problem):
    with pytest.raises(ConfigurationError, match=problem):
        make_machine(path)


def test_result_is_kept_for_retries_so_it_must_not_be_long():
    assert json.loads(applied("hello")) == {"returned": "hello"}
    assert "returned more than" in json.loads(applied("x" * MAX_RESULT_CHARACTERS))["raised"]


def test_time_limit_of_a_celery_task_is_no_answer_to_the_command():
    """Other nodes have more time, and would give another answer."""
    with pytest.raises(SoftTimeLimitExceeded):
        applied("SoftTimeLimitExceeded")


@pytest.mark.parametrize("name", ["OperationalError", "FileNotFoundError"])
def test_what_may_fail_on_this_node_alone_is_no_answer(name):
    with pytest.raises(StateMachineError, match=f'the command "{name}" here: {name}: restored'):
        applied(name)


@pytest.mark.django_db(transaction=True)
def test_failure_that_ends_the_whole_transaction_is_raised_as_it_is(monkeypatch):
    def fail(*_):
        connection.connection.rollback()
        select("default", "SELECT 1 FROM not_migrated")

    monkeypatch.setattr(Echo, "apply", fail)
    with pytest.raises(DatabaseError, match="not_migrated"), transaction.atomic():
        applied("hello")


def raised_by_driver(kind, text="", **attributes):
    error = kind(text)
    error.__cause__ = type("DriverError", (sqlite3.Error,), attributes)(text)
    return error


@pytest.mark.parametrize(
    ("error", "stops"),
    [
        (raised_by_driver(OperationalError, sqlstate="54000"), False),
        (raised_by_driver(OperationalError, pgcode="54000"), False),
        (raised_by_driver(InternalError, sqlstate="25P02"), False),
        (raised_by_driver(ProgrammingError, sqlstate="P0001"), False),
        (raised_by_driver(ProgrammingError, "Error binding parameter 1"), False),
        (DatabaseError("Forced update did not affect any rows."), False),
        (raised_by_driver(OperationalError, sqlstate="53100"), True),
        (raised_by_driver(OperationalError, sqlstate="40P01"), True),
        (raised_by_driver(InternalError, sqlstate="25006"), True),
        (raised_by_driver(ProgrammingError, sqlstate="42P01"), True),
        (raised_by_driver(DatabaseError, "database disk image is malformed"), True),
    ],
)
def test_sqlstate_decides_whether_the_node_stops_and_not_the_class(error, stops):
    assert is_fault_of_node(error) is stops


def test_state_machine_that_was_removed_is_asked_for_nothing():
    assert applied("hello", machine="removed") == ""
    restore_all(["removed"], {"removed": b"TypeError"})


def test_snapshot_that_cannot_be_restored_is_distinguished_from_a_database_that_fails():
    with pytest.raises(SnapshotError, match="TypeError: restored"):
        restore_all(["echo"], {"echo": b"TypeError"})
    with pytest.raises(OperationalError):
        restore_all(["echo"], {"echo": b"OperationalError"})
