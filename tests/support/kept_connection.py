"""Keeps the connection to SQLite open from one test of a module to the next.

Django closes it after each test that commits. The next one then has to read the schema again, and
compile each statement again.
"""

from __future__ import annotations

from contextlib import contextmanager
from unittest import mock

from django.db import connection, connections
from django.test import TransactionTestCase

FOLDERS = {
    *("admin", "api", "approvals", "cli", "exchange", "history"),
    *("lists", "notify", "rollouts", "transcripts", "writing"),
}
"""The other folders test what the app does with connections, so each test there gets a new one."""


@contextmanager
def kept_connection(folder):
    if folder not in FOLDERS or connection.vendor != "sqlite":
        yield
        return
    with mock.patch.object(TransactionTestCase, "_should_reload_connections", _needs_new_one):
        yield
    connections.close_all()


def _needs_new_one(_test):
    return len(connections.all(initialized_only=True)) > 1 or not connection.get_autocommit()
