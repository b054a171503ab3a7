"""A child can write to SQLite, whatever a thread of the app was doing at the time of the fork."""

import os
import sqlite3
import threading
import time
from contextlib import closing, contextmanager, suppress
from types import SimpleNamespace

import pytest
from django.db import OperationalError, connections, transaction
from django.db.backends.sqlite3.base import DatabaseWrapper

from raft_config.process import forks
from raft_config.process.threads import start_thread

from ..support.peers import PATIENCE_SECONDS

pytestmark = [
    pytest.mark.django_db,
    pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows does not fork"),
    pytest.mark.filterwarnings("ignore:.*is multi-threaded, use of fork:DeprecationWarning"),
]

ALIAS = "shop"
INSERT = "INSERT INTO item VALUES (1), (2), (3)"


@pytest.fixture
def path(tmp_path):
    """A database without WAL, as `startproject` makes it: even a reader locks out writers."""
    path = tmp_path / "shop.sqlite3"
    with closing(sqlite3.connect(path)) as database:
        database.executescript(f"PRAGMA synchronous=OFF; CREATE TABLE item (id); {INSERT}")
    return path


@contextmanager
def thread_within(activity, path, name="raft-test"):
    """Keep a thread within `activity` until the yielded event is set."""
    is_within = threading.Event()
    may_finish = threading.Event()

    def run():
        entry = connections.settings["default"] | {"NAME": str(path), "OPTIONS": {}}
        connections[ALIAS] = DatabaseWrapper(entry, ALIAS)
        with closing(connections[ALIAS]) as connection, contextmanager(activity)(connection):
            is_within.set()
            may_finish.wait(PATIENCE_SECONDS)

    thread = start_thread(name, run)
    assert is_within.wait(PATIENCE_SECONDS)
    try:
        yield may_finish
    finally:
        may_finish.set()
        thread.join()


def child_can_write(path):
    child = os.fork()
    if not child:
        try:
            sqlite3.connect(path, timeout=0).execute("BEGIN EXCLUSIVE")
            os._exit(0)
        finally:
            os._exit(1)
    return os.waitpid(child, 0)[1] == 0


def in_a_transaction(connection):
    with transaction.atomic(using=ALIAS):
        connection.cursor().execute(INSERT)
        yield


def in_a_transaction_after_reconnecting(connection):
    connection.ensure_connection()
    connection.close()
    yield from in_a_transaction(connection)


def reading_rows(connection):
    with connection.cursor() as cursor:
        cursor.execute("SELECT id FROM item")
        assert cursor.fetchone() == (1,)
        yield


@pytest.mark.parametrize(
    "activity", [in_a_transaction, in_a_transaction_after_reconnecting, reading_rows]
)
def test_fork_waits_until_our_thread_has_released_its_lock(path, monkeypatch, activity):
    monkeypatch.setattr(forks, "FORK_SECONDS", PATIENCE_SECONDS)
    with thread_within(activity, path) as may_finish:
        clock = SimpleNamespace(monotonic=time.monotonic, sleep=lambda _seconds: may_finish.set())
        monkeypatch.setattr(forks, "time", clock)
        assert child_can_write(path)


@pytest.fixture
def gate(monkeypatch):
    """A gate that no thread of another test is passing."""
    gate = forks.ForkGate()
    monkeypatch.setattr(forks, "fork_gate", gate)
    return gate


def delays_a_fork(gate, monkeypatch):
    pauses = []
    clock = SimpleNamespace(monotonic=lambda: len(pauses), sleep=pauses.append)
    monkeypatch.setattr(forks, "time", clock)
    gate.close()
    gate.open()
    return bool(pauses)


def after_a_commit(connection):
    with transaction.atomic(using=ALIAS), connection.cursor() as cursor:
        cursor.execute(INSERT)
    yield


def after_an_error(connection):
    with suppress(OperationalError), transaction.atomic(using=ALIAS), connection.cursor() as cursor:
        cursor.execute("SELECT * FROM missing")
    yield


def after_closing_within_a_transaction(connection):
    with transaction.atomic(using=ALIAS):
        connection.close()
    yield


@pytest.mark.parametrize(
    "activity", [after_a_commit, after_an_error, after_closing_within_a_transaction]
)
def test_idle_thread_delays_no_fork(path, gate, monkeypatch, activity):
    with thread_within(activity, path):
        assert not delays_a_fork(gate, monkeypatch)


def test_thread_of_the_site_delays_no_fork(path, gate, monkeypatch):
    with thread_within(in_a_transaction, path, name="report"):
        assert not delays_a_fork(gate, monkeypatch)


def test_thread_that_is_stuck_delays_only_the_first_fork(path, gate, monkeypatch):
    with thread_within(in_a_transaction, path):
        assert delays_a_fork(gate, monkeypatch)
        assert not delays_a_fork(gate, monkeypatch)
