"""The connections that a process keeps for the app's own threads: at most one for each database.

They never come from the site's pool. A request may hold the pool's last connection while it waits
for such a thread; and if it waits on the event loop, no other request can give one back.

A thread borrows the connection, so that a query each second does not connect each second. While it
is lent, another thread opens a second one, and one of the two is closed afterwards. None is kept
for SQLite, where opening is cheap, and in tests, whose database is dropped at their end.
"""

from __future__ import annotations

import selectors
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from random import SystemRandom
from typing import Final, TypeVar

from django.core.exceptions import SynchronousOnlyOperation
from django.db import Error as DatabaseFailure
from django.db import connections
from django.db.backends.base.base import BaseDatabaseWrapper

from ..compat import driver_of, has_failed, is_under_test
from ..storage.vendors import vendor_class
from .forks import fork_gate, is_about_to_fork
from .listening import Listener, listen
from .threads import run_blocking

UNUSED_SECONDS: Final = 10.0
"""A connection that nobody has borrowed for so long is closed. A firewall may have cut it, too."""

RENEW_SECONDS: Final = 60.0
"""The greatest age of a connection: the database's name may lead to another server by now."""

LENT_SECONDS: Final = 0.01
"""How soon to listen again while another thread has the connection."""

Found = TypeVar("Found")


def _renewal_time() -> float:
    """When to replace a connection. Randomised, so that processes do not all reconnect at once."""
    return time.monotonic() + RENEW_SECONDS * SystemRandom().uniform(0.75, 1.0)


@dataclass(eq=False)
class OwnConnection:
    django: BaseDatabaseWrapper
    is_for_node: bool
    used_at: float = 0.0
    renew_at: float = field(default_factory=_renewal_time)
    listener: Listener | None = None
    has_tried_listening: bool = False

    @property
    def may_be_kept(self) -> bool:
        django = self.django
        if vendor_class(django).is_file or is_under_test() or is_about_to_fork():
            return False
        return django.connection is not None and not has_failed(django) and django.get_autocommit()

    @contextmanager
    def in_place(self) -> Iterator[None]:
        """Use this connection as the current thread's `connections[alias]` within the block."""
        alias = self.django.alias
        before, connections[alias] = connections[alias], self.django
        try:
            yield
        finally:
            connections[alias] = before

    def run(self, query: Callable[[], Found]) -> Found:
        def run_and_listen() -> Found:
            with self.in_place():
                found = query()
                if self.is_for_node and not self.has_tried_listening and self.may_be_kept:
                    self.has_tried_listening, self.listener = True, listen(self.django)
                return found

        return run_blocking(run_and_listen, driver_of(self.django))

    def close(self) -> None:
        with suppress(DatabaseFailure):  # the connection may be lost already
            try:
                self.django.close()
            except SynchronousOnlyOperation:  # a fork from within an async view
                self.django.connection.close()


class Connections:
    """The connections of one process. The one to the node's database also listens for changes."""

    def __init__(self, alias: str, on_kept: Callable[[], None]) -> None:
        """`on_kept` is called when a connection is kept; it must have `close_unused` run later."""
        self._alias = alias
        self._on_kept = on_kept
        self._lock = threading.RLock()
        self._kept: dict[str, OwnConnection] = {}
        self._lent: set[OwnConnection] = set()

    def __bool__(self) -> bool:
        return bool(self._kept)

    @fork_gate.passing()
    def run(self, query: Callable[[], Found], is_current: Callable[[Found], bool]) -> Found:
        """Make a short query of the node's database, and return what it finds.

        A kept connection may have been cut, or lead to a server that is behind by now. So if the
        query fails there, or its result is not current, it is repeated on a new connection.
        """
        with self._borrowed(self._alias) as own:
            if not own.used_at:
                return own.run(query)
            with suppress(DatabaseFailure):
                if is_current(found := own.run(query)):
                    return found
            own.close()
        with self._borrowed(self._alias, is_new=True) as own:
            return own.run(query)

    @contextmanager
    def lent(self, alias: str) -> Iterator[None]:
        """Let the block use the app's own connection as `connections[alias]`, if it needs one."""
        with self._borrowed(alias) as own, own.in_place():
            yield

    @fork_gate.passing()
    def renew_if_old(self) -> None:
        """Open the next connection to the node's database while reads still have the old one."""
        old = self._kept.get(self._alias)
        if old is not None and time.monotonic() > old.renew_at:
            # If that fails, the old one is closed a little later, and a read says what is wrong.
            with suppress(DatabaseFailure), self._borrowed(self._alias, is_new=True) as own:
                own.run(own.django.ensure_connection)

    @contextmanager
    def _borrowed(self, alias: str, *, is_new: bool = False) -> Iterator[OwnConnection]:
        with self._lock:
            own = None if is_new else self._kept.pop(alias, None)
        if own is not None and time.monotonic() > min(own.used_at, own.renew_at) + UNUSED_SECONDS:
            own.close()
            own = None
        own = own or OwnConnection(_connection_to(alias), alias == self._alias)
        self._lent.add(own)
        try:
            yield own
        finally:
            self._give_back(alias, own)

    def _give_back(self, alias: str, own: OwnConnection) -> None:
        """Keep the connection for reuse. If that makes two, close the older one."""
        spare: OwnConnection | None = own
        if own.may_be_kept:
            with self._lock:
                kept = self._kept.get(alias)
                if kept is None or not own.used_at:
                    spare, self._kept[alias] = kept, own
                own.used_at = time.monotonic()
            self._on_kept()
        self._lent.discard(own)
        if spare is not None:
            spare.close()

    def close_unused(self, seconds: float = UNUSED_SECONDS) -> None:
        """Close the connections that nobody has borrowed for `seconds`."""
        with self._lock:
            limit = time.monotonic() - seconds
            unused = [alias for alias, own in self._kept.items() if own.used_at <= limit]
            closed = [self._kept.pop(alias) for alias in unused]
        for own in closed:
            own.close()

    def wait_for_change(self, seconds: float) -> bool:
        """Wait up to `seconds` until the database reports a change; return whether it has."""
        if self._take_notifications():
            return True
        own = self._kept.get(self._alias)
        if own is None or own.listener is None:
            is_lent = any(each.listener for each in self._lent.copy())
            time.sleep(min(seconds, LENT_SECONDS) if is_lent else seconds)
            return False
        # Another thread may borrow the connection meanwhile, and even close it.
        with suppress(OSError, ValueError), selectors.DefaultSelector() as selector:
            selector.register(own.listener.descriptor, selectors.EVENT_READ)
            selector.select(seconds)
        return self._take_notifications()

    def _take_notifications(self) -> bool:
        with self._lock:
            own = self._kept.get(self._alias)
            if own is None or own.listener is None:
                return False
            with suppress(DatabaseFailure):
                if own.listener.is_listening:
                    return own.listener.take_notifications()
            del self._kept[self._alias]
        own.close()
        return False


def _connection_to(alias: str) -> BaseDatabaseWrapper:
    connection = connections.create_connection(alias)
    connection.inc_thread_sharing()
    connection.connect = fork_gate.passing()(connection.connect)  # type: ignore[method-assign]
    entry = connection.settings_dict
    options = {**vendor_class(connection)(connection).limits_for_silence(), **entry["OPTIONS"]}
    options.pop("pool", None)
    connection.settings_dict = {**entry, "OPTIONS": options, "AUTOCOMMIT": True}
    return connection


def has_pool(alias: str) -> bool:
    """Whether the site takes its connections to this database from Django's pool."""
    return bool(connections.settings[alias]["OPTIONS"].get("pool"))
