"""A child can write to SQLite, whatever a thread of the app was doing at the time of the fork."""

import os
import sqlite3
import sys
import threading
import time
from contextlib import closing, contextmanager, suppress
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace

import pytest
from django.contrib.auth.models import Group
from django.db import OperationalError, connections, transaction
from django.db.backends.sqlite3.base import DatabaseWrapper

from raft_config.process import forks, sqlite_forks
from raft_config.process.threads import start_thread
from raft_config.storage.machines import callbacks
from raft_config.storage.vendors import SQLite

from ..support.peers import PATIENCE_SECONDS, eventually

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


@pytest.mark.parametrize("patience", ["FORK_SECONDS", "GRACE_SECONDS"])
def test_fork_waits_until_our_thread_has_finished_an_import(tmp_path, monkeypatch, patience):
    """Django imports its routers and its SQL compiler at a receiver's first query."""
    (tmp_path / "slow_router.py").write_text(
        f"import threading; go = threading.Event(); is_done = go.wait({PATIENCE_SECONDS})"
    )
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(forks, "GRACE_SECONDS", 0)
    monkeypatch.setattr(forks, patience, PATIENCE_SECONDS)
    if patience == "GRACE_SECONDS":  # the import has begun after the gate was closed
        monkeypatch.setattr(forks.fork_gate, "_is_busy", lambda: False)
    thread = start_thread("raft-test", import_module, "slow_router")
    eventually(lambda: hasattr(sys.modules.get("slow_router"), "go"))
    module = sys.modules["slow_router"]
    clock = SimpleNamespace(monotonic=time.monotonic, sleep=lambda _seconds: module.go.set())
    monkeypatch.setattr(forks, "time", clock)

    child = os.fork()
    if not child:
        os._exit(0 if hasattr(module, "is_done") else 1)

    module.go.set()
    thread.join()
    del sys.modules["slow_router"]
    assert os.waitpid(child, 0)[1] == 0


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


# -- closing the connections


@pytest.fixture
def impatient(gate, monkeypatch):
    """A fork that waits for nobody."""
    monkeypatch.setattr(forks, "FORK_SECONDS", 0)
    monkeypatch.setattr(forks, "GRACE_SECONDS", 0)


def is_inherited(path):
    """Do all that a fork does in the parent, and return whether the file was open in between."""
    if not Path("/proc/self/fd").exists():
        pytest.skip("only Linux lists the files of a process")
    sqlite_forks.before_fork()
    files = []
    for link in Path("/proc/self/fd").iterdir():
        with suppress(FileNotFoundError):
            files.append(link.readlink())
    sqlite_forks.after_fork_in_parent()
    return path in files


def count_items(connection):
    with connection.cursor() as cursor:
        return cursor.execute("SELECT COUNT(*) FROM item").fetchone()[0]


def between_two_queries(connection):
    assert count_items(connection) == 3
    yield
    assert count_items(connection) == 3


def about_to_create_a_cursor(connection):
    connection.ensure_connection()
    yield
    assert connection.create_cursor().execute("SELECT 7").fetchall() == [(7,)]


def about_to_begin_a_transaction(connection):
    assert connection.get_autocommit()
    yield
    with transaction.atomic(using=ALIAS):
        connection.cursor().execute(INSERT)
        transaction.set_rollback(True, using=ALIAS)
    assert count_items(connection) == 3


def about_to_split_a_bulk_query(connection):
    connection.ensure_connection()
    yield
    assert connection.ops.bulk_batch_size(Group._meta.fields, [Group()]) > 1


def reconnected_after_using_the_driver(connection):
    sqlite_forks.guard(connection)
    connection.ensure_connection()
    connection.connection.execute("SELECT 1")
    connection.disable_constraint_checking()
    connection.close()
    yield from between_two_queries(connection)


def after_closing_without_django(connection):
    connection.ensure_connection()
    connection.connection.close()
    yield


@pytest.mark.parametrize(
    "activity",
    [
        between_two_queries,
        about_to_create_a_cursor,
        about_to_begin_a_transaction,
        about_to_split_a_bulk_query,
        after_a_commit,
        after_an_error,
        after_closing_within_a_transaction,
        after_closing_without_django,
        reconnected_after_using_the_driver,
    ],
)
def test_idle_connection_is_closed_and_its_thread_continues(path, impatient, caplog, activity):
    with thread_within(activity, path):
        assert not is_inherited(path)
    assert "raft-test" not in caplog.text


def test_idle_connection_is_closed_while_another_thread_is_stuck(path, impatient, gate):
    with gate.passing(), thread_within(between_two_queries, path):
        assert not is_inherited(path)


def test_connection_of_the_site_stays_open(path, impatient):
    with thread_within(between_two_queries, path, name="report"):
        assert is_inherited(path)


def test_database_in_memory_keeps_its_rows(path, impatient):
    def with_rows(connection):
        connection.cursor().executescript(f"CREATE TABLE item (id); {INSERT}")
        yield from between_two_queries(connection)
        connection.connection.close()

    with thread_within(with_rows, ":memory:"):
        assert not is_inherited(path)


def reading_from_what_execute_returns(connection):
    rows = connection.cursor().execute("SELECT id FROM item")
    yield
    assert rows.fetchall() == [(1,), (2,), (3,)]


def in_a_transaction_of_plain_sql(connection):
    connection.cursor().execute("BEGIN")
    yield
    connection.cursor().execute("COMMIT")


def using_the_driver_directly(connection):
    sqlite_forks.guard(connection)  # as for each entry of DATABASES
    connection.ensure_connection()
    rows = connection.connection.execute("SELECT id FROM item")
    yield
    assert rows.fetchall() == [(1,), (2,), (3,)]


def without_foreign_keys(connection):
    sqlite_forks.guard(connection)
    with connection.constraint_checks_disabled():
        yield
        assert connection.cursor().execute("PRAGMA foreign_keys").fetchall() == [(0,)]


def with_autocommit_off(connection):
    connection.set_autocommit(False)
    yield
    assert not connection.get_autocommit()


@pytest.mark.parametrize(
    "activity",
    [
        in_a_transaction,
        reading_rows,
        reading_from_what_execute_returns,
        in_a_transaction_of_plain_sql,
        using_the_driver_directly,
        without_foreign_keys,
        with_autocommit_off,
    ],
)
def test_connection_in_use_stays_open_and_each_fork_is_logged(path, impatient, caplog, activity):
    with thread_within(activity, path):
        assert is_inherited(path)
        assert is_inherited(path)
    assert caplog.text.count("'shop' in the thread raft-test") == 2
    assert "lose the rows" in caplog.text


def test_child_never_closes_a_connection_that_it_has_inherited(path, impatient, gate):
    """A thread that was within a query holds SQLite's mutex, so the child's own fork would hang."""

    def with_a_cursor(connection):
        with connection.cursor():
            yield

    with thread_within(with_a_cursor, path):
        child = os.fork()
        if not child:
            try:
                gate.reset()
                os._exit(0 if is_inherited(path) else 1)
            finally:
                os._exit(2)
    assert os.waitpid(child, 0)[1] == 0


@pytest.mark.parametrize("level", ["OFF", "FULL"])
def test_fork_before_begin_takes_neither_the_flush_nor_the_lock(path, impatient, level):
    """A new connection would have the site's modes again."""
    found = []

    def writing(connection):
        connection.settings_dict["OPTIONS"] = {
            "init_command": f"PRAGMA journal_mode=WAL; PRAGMA synchronous={level}"
        }

        def after_a_fork(method):
            def call():
                is_inherited(path)
                return method()

            return call

        connection.cursor = after_a_fork(connection.cursor)
        connection.get_autocommit = after_a_fork(connection.get_autocommit)
        vendor = SQLite(connection)
        with vendor.transaction(durable=True, flush=True):
            found.extend(vendor.select("PRAGMA synchronous"))
            yield

    with thread_within(writing, path), closing(sqlite3.connect(path, timeout=0)) as other:
        assert found == [(2,)]
        with pytest.raises(sqlite3.OperationalError, match="locked"):
            other.execute("BEGIN IMMEDIATE")


def in_a_thread(work):
    start_thread("raft-test", work).join()


def as_callback_of_a_state_machine(work):
    thread = threading.Thread(target=callbacks._run, args=[work], name=callbacks.THREAD)
    thread.start()
    thread.join()


@pytest.mark.parametrize("run", [in_a_thread, as_callback_of_a_state_machine])
def test_fork_waits_for_the_first_connect_of_a_thread(gate, monkeypatch, run):
    delays = []

    def connect():
        connection = connections["default"]
        log_in = connection.get_new_connection

        def log_in_during_a_fork(parameters):
            delays.append(delays_a_fork(gate, monkeypatch))
            return log_in(parameters)

        connection.get_new_connection = log_in_during_a_fork
        connection.ensure_connection()
        connection.close()

    run(connect)
    assert delays == [True]


def test_thread_lets_a_waiting_fork_go_first_but_finishes_what_it_has_begun(gate, monkeypatch):
    monkeypatch.setattr(forks, "FORK_SECONDS", PATIENCE_SECONDS)
    monkeypatch.setattr(forks, "YIELD_SECONDS", 2 * PATIENCE_SECONDS)
    steps = []

    def fork():
        gate.close()
        steps.append("fork")
        gate.open()

    forking = threading.Thread(target=fork)
    with gate.passing():
        forking.start()
        eventually(lambda: gate._waiting_forks)
        with gate.passing():
            steps.append("query within the transaction")
    with gate.passing():
        steps.append("next query")
    forking.join()
    assert steps == ["query within the transaction", "fork", "next query"]


def test_fork_gives_up_a_stuck_thread_but_waits_for_a_query_that_began_later(gate, monkeypatch):
    pauses = []
    tickets = []

    def pause(seconds):
        pauses.append(seconds)
        if len(pauses) == 1:
            tickets.append(gate.enter("query"))
        elif len(pauses) > forks.FORK_SECONDS:
            gate.leave(tickets[0])

    monkeypatch.setattr(forks, "time", SimpleNamespace(monotonic=lambda: len(pauses), sleep=pause))
    with gate.passing("stuck"):
        gate.close()
        assert (gate.is_in_use("stuck"), gate.is_in_use("query")) == (True, False)
        gate.open()


def test_thread_does_not_wait_as_long_as_the_fork_does(gate, monkeypatch):
    monkeypatch.setattr(forks, "FORK_SECONDS", PATIENCE_SECONDS)
    forking = threading.Thread(target=lambda: (gate.close(), gate.open()))
    with gate.passing():
        forking.start()
        eventually(lambda: gate._waiting_forks)
        in_a_thread(lambda: gate.leave(gate.enter()))
        assert gate._waiting_forks
    forking.join()


def test_connection_to_a_server_is_left_as_it_is():
    connection = SimpleNamespace(vendor="postgresql")
    sqlite_forks.guard(connection)
    assert vars(connection) == {"vendor": "postgresql"}
