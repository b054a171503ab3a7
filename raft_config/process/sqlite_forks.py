"""Keeps a forked child from inheriting an open SQLite connection of the app.

SQLite keeps track of its locks in the memory of the process. A child inherits that record, but not
the locks, nor the thread that would release them. After a fork during a query or a transaction, it
finds the database locked for ever. With WAL, even an idle connection holds a lock, which the child
then believes it has. Another process removes the WAL while the child still commits rows to it.

A project can close its own connections before it forks, but not those of our threads. So a fork
waits while one of them is in use, and then closes it. Its thread reconnects for its next query.
Guarding the connection covers all that a thread runs, even the project's receivers.

Code that changes a connection's state for a while, as with a PRAGMA, must keep a cursor open.
A connection that the project has used without Django stays in use until its thread closes it.
"""

from __future__ import annotations

import logging
import sqlite3
import threading
import weakref
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache, partial
from typing import Any, Final

from django.core.exceptions import ImproperlyConfigured
from django.db import connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.backends.signals import connection_created
from django.db.utils import load_backend

from . import forks

logger = logging.getLogger("raft_config")

_guards: Final[weakref.WeakValueDictionary[int, ConnectionGuard]] = weakref.WeakValueDictionary()
"""By the id of the connection, which keeps its guard alive."""


class ConnectionGuard:
    """Holds a ticket of the fork gate during each use of a connection.

    Only `close_if_idle` and `note_inherited` are called by the thread that forks.
    """

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._thread_name = threading.current_thread().name
        self._resource = object()
        """Stands for the connection in tickets, which must not keep it alive."""
        self._transaction_ticket: forks.GateTicket | None = None
        self._lasting_ticket: forks.GateTicket | None = None
        self._inherited: object = None
        """The driver's connection that was open when this process was forked."""
        self._create_cursor = connection.create_cursor
        self._connection_params = connection.get_connection_params
        self._disable_constraints = connection.disable_constraint_checking
        self._bulk_batch_size = connection.ops.bulk_batch_size

        connection.create_cursor = self._create_guarded_cursor
        connection.ops.bulk_batch_size = self._guarded_batch_size
        connection.disable_constraint_checking = self._guarded_disable_constraints
        # Another backend may have a driver that takes no factory.
        if type(connection).get_new_connection.__module__.startswith("django."):
            connection.get_connection_params = self._params_with_factory
        # `atomic` calls `set_autocommit` at both ends.
        for name in ("connect", "set_autocommit", "commit", "rollback", "close"):
            setattr(connection, name, self._guarded(getattr(connection, name)))

    def __str__(self) -> str:
        return f"{self._connection.alias!r} in the thread {self._thread_name}"

    def close_if_idle(self) -> bool:
        """Return False if a child would inherit the connection. The gate must be closed."""
        if self._connection.is_in_memory_db():  # it has no locks, and closing would delete it
            return True
        if forks.fork_gate.is_in_use(self._resource):
            return False
        driver_connection = self._connection.connection
        if not self._is_open() or driver_connection is self._inherited:
            return True
        with suppress(self._connection.Database.ProgrammingError):  # closed without Django
            # A transaction has no ticket if it was begun by plain SQL, or before the guard.
            if driver_connection.in_transaction or not self._connection.autocommit:
                return False
            driver_connection.close()  # Django's `close` refuses other threads
        self._connection.connection = None
        return True

    def note_inherited(self) -> None:
        """Never close it in this child: that would wait for a thread of the parent."""
        self._inherited = self._connection.connection

    def _params_with_factory(self) -> dict[str, Any]:
        return {"factory": partial(WatchedConnection, self._note_use), **self._connection_params()}

    def _note_use(self) -> None:
        """A use without Django has no known end, and closing the connection then crashes Python."""
        if not forks.fork_gate.is_in_use(self._resource):
            self._hold_until_closed()

    def _guarded_disable_constraints(self) -> Any:
        """A new connection would check them again, in the middle of `loaddata` or a migration."""
        with self._connection.cursor():
            self._hold_until_closed()
            return self._disable_constraints()

    def _hold_until_closed(self) -> None:
        if self._lasting_ticket is None and not self._connection.is_in_memory_db():
            self._lasting_ticket = forks.fork_gate.enter(self._resource)

    def _is_open(self) -> bool:
        connection = self._connection
        return connection.connection is not None and not connection.closed_in_transaction

    def _create_guarded_cursor(self, name: str | None = None) -> GuardedCursor:
        ticket = forks.fork_gate.enter(self._resource)
        try:
            if self._connection.connection is None:  # a fork has closed it just now
                self._connection.ensure_connection()
            return GuardedCursor(self._create_cursor(name), ticket)
        except BaseException:
            forks.fork_gate.leave(ticket)
            raise

    def _guarded_batch_size(self, *arguments: Any, **options: Any) -> Any:
        """Since Django 6.0, this uses the driver's connection without a cursor."""
        with self._connection.cursor():
            return self._bulk_batch_size(*arguments, **options)

    def _guarded(self, method: Callable[..., None]) -> Callable[..., None]:
        """Wrap a method that may begin or end a transaction."""

        def call(*arguments: Any, **options: Any) -> None:
            ticket = forks.fork_gate.enter(self._resource)  # as `passing`, which is slower
            try:
                method(*arguments, **options)
            finally:
                try:
                    self._update_tickets()
                finally:
                    forks.fork_gate.leave(ticket)

        return call

    def _update_tickets(self) -> None:
        if self._transaction_ticket is not None:
            forks.fork_gate.leave(self._transaction_ticket)
        if self._is_open() and not self._connection.autocommit:
            self._transaction_ticket = forks.fork_gate.enter(self._resource)
        if self._lasting_ticket is not None and not self._is_open():
            forks.fork_gate.leave(self._lasting_ticket)
            self._lasting_ticket = None


class WatchedConnection(sqlite3.Connection):
    """The driver's connection. It reports each use, such as `connection.connection.backup()`."""

    def __init__(self, on_use: Callable[[], None], *arguments: Any, **options: Any) -> None:
        self._on_use = on_use
        super().__init__(*arguments, **options)

    def __getattribute__(self, name: str) -> Any:
        # A fork itself needs these two names.
        if not (name.startswith("_") or name in ("in_transaction", "close")):
            self._on_use()
        return super().__getattribute__(name)


class GuardedCursor:
    """A cursor of the database driver that holds a ticket until it is closed or dropped."""

    def __init__(self, cursor: Any, ticket: forks.GateTicket) -> None:
        self._cursor = cursor
        # Django never closes the cursor with which it begins a transaction. Follow the driver's
        # cursor, because `execute` returns it, and so it can outlive this object.
        ticket.ends_with = weakref.ref(cursor, lambda _: forks.fork_gate.leave(ticket))
        self._ticket = ticket
        # Each query uses these, and `__getattr__` is slow.
        self.execute = cursor.execute
        self.fetchall = cursor.fetchall

    def __getattr__(self, name: str) -> Any:
        return getattr(self._cursor, name)

    def __iter__(self) -> Iterator[Any]:
        return iter(self._cursor)

    def close(self) -> None:
        try:
            self._cursor.close()
        finally:
            forks.fork_gate.leave(self._ticket)


def guard(connection: BaseDatabaseWrapper) -> None:
    """Guard a connection of the app, if it is to SQLite."""
    if connection.vendor == "sqlite" and id(connection) not in _guards:
        _guards[id(connection)] = ConnectionGuard(connection)


def guard_this_thread() -> None:
    """Guard the connections of a thread of ours in advance, because connecting takes a lock too."""
    for alias, entry in list(connections.settings.items()):
        if _is_sqlite(entry["ENGINE"]):
            guard(connections[alias])


@cache
def _is_sqlite(engine: str) -> bool:
    try:
        return bool(load_backend(engine).DatabaseWrapper.vendor == "sqlite")
    except ImproperlyConfigured:  # a database whose driver this process does not need
        return False


def _guard_if_ours(connection: BaseDatabaseWrapper, **_: Any) -> None:
    """Guard a connection that was not known in advance, such as one that a receiver has added."""
    if threading.current_thread().name.startswith(forks.THREAD_PREFIX):
        guard(connection)


connection_created.connect(_guard_if_ours)


# -- the thread that forks

_left_open: Final[list[str]] = []
"""The connections that the current fork could not close. Used only while the gate is closed."""


def before_fork() -> None:
    """Close the gate, and then each connection that is not in use."""
    forks.fork_gate.close()
    _left_open.clear()
    for reference in _guards.valuerefs():  # a copy, because other threads may add guards
        connection_guard = reference()
        if connection_guard is not None and not connection_guard.close_if_idle():
            _left_open.append(str(connection_guard))


def after_fork_in_parent() -> None:
    """Open the gate before logging: a thread that waits at it may hold a log handler's lock."""
    left_open = ", ".join(_left_open)
    forks.fork_gate.open()
    if left_open:
        logger.warning(
            "This process has forked while a connection to SQLite was in use: %s. The child may "
            "find that database locked, or lose the rows that it saves there, so restart it. Keep "
            "the queries and transactions of receivers short, or use the start method spawn.",
            left_open,
        )


def _after_fork_in_child() -> None:
    for connection_guard in list(_guards.values()):
        connection_guard.note_inherited()


forks.on_fork(in_child=_after_fork_in_child)
