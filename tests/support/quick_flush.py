"""Empties the tables after a test that commits, in a fraction of the time that Django takes.

Django runs the `flush` command, which then creates all permissions and content types again. Here
those that `migrate` has made are kept. A test that calls `flush` itself gets the real one.
"""

from __future__ import annotations

from contextlib import contextmanager
from itertools import compress
from unittest import mock

from django.apps import apps
from django.core.management.color import no_style
from django.core.management.sql import emit_post_migrate_signal
from django.db import connections
from django.test import TransactionTestCase

KEPT = {"django_content_type", "auth_permission"}

_migrated = {}
"""The rows of the permissions that `migrate` has made, by the alias of their database."""


@contextmanager
def quick_flush():
    if not apps.ready or not apps.is_installed("django.contrib.auth"):
        yield
        return
    with mock.patch.object(TransactionTestCase, "_fixture_teardown", _flush):
        yield


def _flush(test):
    for alias in test._databases_names(include_mirrors=False):
        _empty_tables(connections[alias])
        _restore_permissions(connections[alias])


def _empty_tables(connection):
    names = connection.introspection.django_table_names(only_existing=True, include_views=False)
    emptied = _tables_with_rows(connection, sorted(set(names) - KEPT))
    if emptied:
        connection.ops.execute_sql_flush(connection.ops.sql_flush(no_style(), emptied))


def _tables_with_rows(connection, names):
    if connection.vendor != "sqlite" or not names:
        return names  # PostgreSQL truncates a table only together with all that refer to it
    questions = ", ".join(f'EXISTS (SELECT 1 FROM "{name}")' for name in names)  # noqa: S608 - ours
    with connection.cursor() as cursor:
        cursor.execute(f"SELECT {questions}")
        return list(compress(names, cursor.fetchone()))


def _restore_permissions(connection):
    from django.contrib.auth.models import Permission  # noqa: PLC0415 - needs the apps

    from raft_config.live.cache import note_migrated  # noqa: PLC0415 - likewise

    alias = connection.alias
    permissions = Permission.objects.using(alias)
    present = _permission_rows(connection)
    if alias not in _migrated or not _migrated[alias] <= present:
        permissions.all().delete()
        emit_post_migrate_signal(verbosity=0, interactive=False, db=alias)
        _migrated[alias] = _permission_rows(connection)
        return
    added = [(row[0],) for row in present - _migrated[alias]]
    with connection.cursor() as cursor:  # nothing refers to them any more
        cursor.executemany("DELETE FROM auth_permission WHERE id = %s", added)
    note_migrated(using=alias)


def _permission_rows(connection):
    with connection.cursor() as cursor:
        cursor.execute("SELECT id, name, codename FROM auth_permission")
        return set(cursor.fetchall())
