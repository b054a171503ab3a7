"""Contexts in which the database of the tests cannot be written, for one reason each."""

from __future__ import annotations

import threading
from contextlib import contextmanager

import pytest
from django.db import connection, transaction

from raft_config.storage.write_faults import WriteFault

from .helpers import IS_MYSQL, IS_SQLITE


def execute(statement):
    with connection.cursor() as cursor:
        cursor.execute(statement)
        return cursor.fetchone() if cursor.description else None


@contextmanager
def read_only():
    on, off = ("PRAGMA query_only=ON", "PRAGMA query_only=OFF")
    if IS_MYSQL:
        on, off = (f"SET SESSION TRANSACTION READ {mode}" for mode in ("ONLY", "WRITE"))
    elif not IS_SQLITE:
        on, off = (f"SET default_transaction_read_only = {mode}" for mode in ("on", "off"))
    execute(on)
    try:
        yield
    finally:
        execute(off)


@contextmanager
def full():
    execute("VACUUM")  # or the pages of deleted rows still take something
    (pages,) = execute("PRAGMA page_count")
    execute(f"PRAGMA max_page_count={pages}")
    try:
        yield
    finally:
        execute("PRAGMA max_page_count=1000000")


@contextmanager
def locked(statement="UPDATE raft_config_node SET halted_by = ''"):
    """By another program, in a transaction that does not end."""
    has_lock, may_end = threading.Event(), threading.Event()

    def hold():
        try:
            with transaction.atomic():
                execute(statement)
                has_lock.set()
                may_end.wait(30)
        finally:
            connection.close()

    thread = threading.Thread(target=hold)
    thread.start()
    assert has_lock.wait(10)
    try:
        yield
    finally:
        may_end.set()
        thread.join()


@contextmanager
def unmigrated():
    """As before a migration that adds a column."""
    execute("ALTER TABLE raft_config_answeredrequest RENAME COLUMN result TO later")
    try:
        yield
    finally:
        execute("ALTER TABLE raft_config_answeredrequest RENAME COLUMN later TO result")


FAULTS = [
    pytest.param(read_only, WriteFault.READ_ONLY, id="read-only"),
    pytest.param(locked, WriteFault.LOCKED, id="locked"),
    pytest.param(unmigrated, WriteFault.NO_TABLES, id="a migration is missing"),
]
if IS_SQLITE:  # a server has no limit that a test could lower
    FAULTS.append(pytest.param(full, WriteFault.FULL, id="full"))
