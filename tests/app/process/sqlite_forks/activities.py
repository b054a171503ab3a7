"""What a thread may be doing with SQLite when its process forks. Each one pauses at `yield`."""

import threading
from contextlib import closing, contextmanager, suppress

from django.db import OperationalError, connections, transaction
from django.db.backends.sqlite3.base import DatabaseWrapper

from raft_config.process.threads import start_thread

from ....support.peers import PATIENCE_SECONDS

ALIAS = "shop"
INSERT = "INSERT INTO item VALUES (1), (2), (3)"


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


def in_a_transaction(connection):
    with transaction.atomic(using=ALIAS):
        connection.cursor().execute(INSERT)
        yield


def reading_rows(connection):
    with connection.cursor() as cursor:
        cursor.execute("SELECT id FROM item")
        assert cursor.fetchone() == (1,)
        yield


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
