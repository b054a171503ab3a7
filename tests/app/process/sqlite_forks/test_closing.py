"""Before a fork, the idle connections of our threads are closed, and the others are logged."""

import os
import sqlite3
from contextlib import closing, suppress
from pathlib import Path
from types import SimpleNamespace

import pytest
from django.contrib.auth.models import Group
from django.db import transaction

from raft_config.process import forks, sqlite_forks
from raft_config.storage.vendors import SQLite

from .activities import (
    ALIAS,
    INSERT,
    after_a_commit,
    after_an_error,
    after_closing_within_a_transaction,
    in_a_transaction,
    reading_rows,
    thread_within,
)

pytestmark = [
    pytest.mark.django_db,
    pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows does not fork"),
    pytest.mark.filterwarnings("ignore:.*is multi-threaded, use of fork:DeprecationWarning"),
]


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


def test_connection_to_a_server_is_left_as_it_is():
    connection = SimpleNamespace(vendor="postgresql")
    sqlite_forks.guard(connection)
    assert vars(connection) == {"vendor": "postgresql"}
