"""Plain SQL for the queries that run on every read, every write and every admin page.

The ORM compiles a query each time, which takes longer than a small database needs to run it.
Infrequent queries use the models, which are easier to read.

A process that only reads settings imports this module, perhaps before the models can be imported.
"""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Iterable, Iterator, Sequence, Sized
from contextlib import contextmanager
from itertools import chain
from operator import length_hint
from typing import NamedTuple

from django.apps import apps
from django.db import connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.models import Model

from ..conf.isolation import refuse_real_database
from ..state_machine import ROLLOUTS, SEAL, Value, is_internal
from .vendors import Parameters, Row, Vendor, vendor_class

MAX_KEYS = 500
"""The maximum number of keys in one statement. Every database allows more parameters."""

MAX_ROWS = 64
"""The maximum number of rows in one INSERT. An old SQLite allows 999 parameters."""

MAX_CHARACTERS = 512 * 1024
"""The maximum size of the strings in an INSERT of several rows. MySQL limits a statement's size."""

GRACE_SECONDS = 3.0
"""A scheduled change is overdue after this time. A healthy site has applied it by then."""


class _SharedCursor(threading.local):
    """The database whose statements share a cursor in this thread, if any."""

    alias_and_vendor: tuple[str, Vendor | None] = "", None


_shared_cursor = _SharedCursor()


@contextmanager
def one_cursor(alias: str) -> Iterator[None]:
    """Share one cursor in the block. A cursor for each statement makes a write a fifth slower."""
    connection = connections[alias]
    with connection.cursor() as cursor:
        before = _shared_cursor.alias_and_vendor
        vendor = vendor_class(connection)(connection, cursor)
        _shared_cursor.alias_and_vendor = alias, vendor
        try:
            yield
        finally:
            _shared_cursor.alias_and_vendor = before


def vendor_of(alias: str) -> Vendor:
    """Return the `Vendor` for this thread's connection, without connecting."""
    shared_alias, vendor = _shared_cursor.alias_and_vendor
    if vendor is not None and shared_alias == alias:
        return vendor
    connection = connections[alias]
    return vendor_class(connection)(connection)


def connection_of(alias: str) -> BaseDatabaseWrapper:
    """Return this thread's connection. Django's own lookup takes as long as a short query."""
    return vendor_of(alias).connection


def execute(alias: str, statement: str, parameters: Parameters | None = None) -> None:
    vendor_of(alias).execute(statement, parameters)


def select(alias: str, statement: str, parameters: Parameters | None = None) -> list[Row]:
    return vendor_of(alias).execute(statement, parameters, has_rows=True)


class Table:
    """The table of `model`, in any database. The first column is the key."""

    def __init__(self, model: type[Model], *columns: str) -> None:
        self.name = name_of(model)
        self._key, *self._others = (f'"{column}"' for column in columns)
        names = ", ".join((self._key, *self._others))
        self._insert = f"INSERT INTO {self.name} ({names}) VALUES"
        self._row = placeholders(columns)
        self.select = f"SELECT {names} FROM {self.name}"  # noqa: S608 - our own names
        self._find = f"{self.select} WHERE {self._key} IN"
        self._forget = f'DELETE FROM {self.name} WHERE "index" <= %(index)s'  # noqa: S608 - likewise

    def insert(self, alias: str, rows: Sequence[Row], on_conflict: str = "") -> None:
        # Avoid `executemany`: it releases the GIL for each row, and a busy process is slow to
        # reacquire it, while this transaction keeps the node locked.
        if len(rows) == 1:
            vendor_of(alias).execute(f"{self._insert} {self._row} {on_conflict}", rows[0])
        else:
            for batch in batches(rows):
                places = ", ".join([self._row] * len(batch))
                execute(alias, f"{self._insert} {places} {on_conflict}", [*chain(*batch)])

    def upsert(self, alias: str, rows: Sequence[Row]) -> None:
        """Store rows with distinct keys; replace stored ones with the same keys."""
        if rows:
            self.insert(alias, rows, vendor_of(alias).on_conflict(self._key, self._others))

    def find(self, alias: str, keys: Iterable[str]) -> list[Row]:
        wanted = sorted(keys)
        rows: list[Row] = []
        for start in range(0, len(wanted), MAX_KEYS):
            batch = wanted[start : start + MAX_KEYS]
            rows += select(alias, f"{self._find} {placeholders(batch)}", batch)
        return rows

    def forget(self, alias: str, index: int) -> None:
        """Delete the rows of the entries up to `index`."""
        execute(alias, self._forget, {"index": index})


def batches(rows: Iterable[Row]) -> Iterator[list[Row]]:
    """Split the rows into batches that fit into one statement."""
    batch: list[Row] = []
    total = 0
    for row in rows:
        size = sum(map(length_hint, row))  # 0 for a number
        if batch and (len(batch) == MAX_ROWS or total + size > MAX_CHARACTERS):
            yield batch
            batch = []
            total = 0
        batch.append(row)
        total += size
    if batch:
        yield batch


def insert_if_missing(alias: str, row: Model) -> None:
    """Insert the row unless its key exists. Wait if another process is inserting that key."""
    columns = [field.attname for field in row._meta.fields]  # noqa: SLF001 - Django's own API
    values = tuple(getattr(row, column) for column in columns)
    key = columns[0]
    do_nothing = vendor_of(alias).on_conflict(f'"{key}"', replaced=())
    Table(type(row), *columns).insert(alias, [values], do_nothing)


def placeholders(values: Sized) -> str:
    """Return "(%s, %s, ...)" with a placeholder for each value, for `IN` or `VALUES`."""
    return f"({', '.join(['%s'] * len(values))})"


def name_of(model: type[Model]) -> str:
    """Return the quoted name of the model's table."""
    return f'"{model._meta.db_table}"'  # noqa: SLF001 - Django's own API


# -- the queries of a process that reads settings


class Identity(NamedTuple):
    """Which node's tables these are, and which values they contain; empty without a row."""

    incarnation: str = ""
    version: int = 0
    values_hash: int = 0
    has_schedule: bool = False


class PollResult(NamedTuple):
    """The result of the query that a process runs once a second."""

    identity: Identity = Identity()
    work_at: float = math.inf
    """When the driver's next timed work is due."""
    has_rollout: bool = False


_NODE = 'FROM "raft_config_node"'  # it has one row at most
_VERSION = f'SELECT "last_applied" {_NODE}'
_NEXT_DUE = f"""(
    SELECT MIN("apply_at") FROM "raft_config_scheduledchange"
    WHERE NOT EXISTS (SELECT 1 FROM "raft_config_storedvalue" WHERE "name" = '{SEAL}')
)"""  # noqa: S608 - our own names
_POLL = f"""
    SELECT "incarnation", "last_applied", "values_hash", {_NEXT_DUE},
    EXISTS (SELECT 1 FROM "raft_config_storedvalue" WHERE "name" = %(rollouts)s) {_NODE}
"""  # noqa: S608 - our own names
_VALUES = 'SELECT "name", "text", "index", 0, NULL FROM "raft_config_storedvalue"'
_WITH_NODE = f"""
    UNION ALL SELECT '', "incarnation", "last_applied", "values_hash", {_NEXT_DUE} {_NODE}
"""
_SCHEDULE = f"""
    SELECT "last_applied", "schedule_id", "apply_at", "values", "expires_at", "guard", "interrupts",
        "changed_at", "user", "origin", "node", "comment"
    {_NODE} LEFT JOIN "raft_config_scheduledchange" ON "origin" <> 'part'
"""


def _reader(alias: str) -> Vendor:
    apps.check_models_ready()  # a stored value must not become part of a model, and of migrations
    refuse_real_database(alias)
    return vendor_of(alias)


def stored_version(alias: str) -> int:
    """last_applied of the node, or 0 before its first start; one query."""
    rows = _reader(alias).select(_VERSION)
    return int(rows[0][0]) if rows else 0


def poll_node(alias: str) -> PollResult:
    """The node's identity and its next timed work, in one query."""
    with _reader(alias).untraced() as vendor:
        rows = vendor.select(_POLL, {"rollouts": ROLLOUTS})
    if not rows:
        return PollResult()
    incarnation, version, values_hash, work_at, has_rollout = rows[0]
    return PollResult(
        identity=Identity(incarnation, version, values_hash, work_at is not None),
        work_at=math.inf if work_at is None else work_at,
        has_rollout=bool(has_rollout),
    )


def stored_settings(
    alias: str, names: Iterable[str] | None = None
) -> tuple[Identity, dict[str, Value]]:
    """Return the identity, and the stored values of `names`, or of all settings.

    Both come from one query, so they are consistent.
    """
    wanted = [*(names or ())]
    where = "" if names is None else f'WHERE "name" IN {placeholders(wanted)}'
    rows = _reader(alias).select(f"{_VALUES} {where} {_WITH_NODE}", wanted or None)
    identity = Identity()
    values = {}
    for name, text, index, values_hash, next_due in rows:
        if not name:  # the node's row
            identity = Identity(text, index, int(values_hash), next_due is not None)
        elif not is_internal(name):
            values[name] = Value(text, index)
    return identity, values


class Schedule(NamedTuple):
    """The scheduled changes, not decoded: a process needs them only if they become overdue."""

    rows: Sequence[Row] = ()
    """Each has `rows.SCHEDULE_COLUMNS`."""
    due_at: float = math.inf

    @property
    def is_overdue(self) -> bool:
        return bool(self.rows) and self.due_at <= time.time() - GRACE_SECONDS


def stored_schedule(alias: str) -> tuple[int, Schedule]:
    """Return last_applied, and the schedule at that index, without the parts of large changes."""
    found = _reader(alias).select(_SCHEDULE)
    rows = [row[1:] for row in found if row[1] is not None]
    due_at = min((apply_at for _id, apply_at, *_rest in rows), default=math.inf)
    return (found[0][0] if found else 0), Schedule(rows, due_at)
