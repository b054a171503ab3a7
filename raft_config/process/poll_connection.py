"""The poller's connection, and what it may do in each set-up.

    set-up                                kept between polls   listens for changes
    PostgreSQL                            yes                  yes
    MySQL                                 yes                  no
    green threads, or a wrapped backend   yes                  no
    a pooler, such as PgBouncer           no                   no
    SQLite, and tests                     no                   no

In a pooler's session mode, a kept connection would occupy one of the site's slots. A client cannot
tell the modes apart, so behind a pooler the connection is kept only if logging in is too slow to
repeat every second.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from random import SystemRandom
from typing import TYPE_CHECKING, Any, Final, TypeVar

from ..compat import driver_of, has_failed, without_instrumentation
from ..conf.isolation import connection_belongs_to_test
from ..storage.vendors import vendor_class
from .connections import close, in_place, is_stock, new_connection
from .forks import fork_gate
from .threads import has_green_threads, run_blocking

if TYPE_CHECKING:
    from .listening import Listener

UNUSED_SECONDS = 10.0
"""A connection is closed after this long without a query. A firewall may have cut it by then."""

RENEW_SECONDS = 60.0
"""The maximum age of a connection: the database's host name may point to another server by now."""

SLOW_LOGIN_SECONDS = 0.3

Result = TypeVar("Result")

inherited: Final[list[object]] = []
"""Keeps the parent process's connections referenced after a fork. If they were garbage-collected,
the database driver might close them for the parent too."""


class PollConnection:
    """An open connection. All methods are called by the thread that has created it."""

    def __init__(self, alias: str, on_login: Callable[[float], None]) -> None:
        """Connect. Raises DatabaseError. `on_login` gets the seconds that logging in has taken."""
        self._on_login = on_login
        self.listener: Listener | None = None
        self.reported_at = 0.0
        """When the listener last reported a change."""
        self._django = new_connection(alias)
        self._django.inc_thread_sharing()  # see `run_blocking`
        self._pid = os.getpid()
        self._is_worth_keeping = False
        try:
            self.run(self._open)
        except BaseException:
            self.close()
            raise
        # Randomised, so that processes do not all reconnect at once.
        self.renew_at = self._used_at + RENEW_SECONDS * SystemRandom().uniform(0.75, 1.0)

    def _open(self) -> None:
        vendor = vendor_class(self._django)(self._django)
        login_seconds = self._log_in()
        # A test's database is dropped at its end.
        if vendor.is_file or connection_belongs_to_test():
            return
        is_direct = not vendor.is_behind_pooler()
        self._is_worth_keeping = is_direct or login_seconds > SLOW_LOGIN_SECONDS
        if is_direct and is_stock(type(self._django)) and not has_green_threads():
            from .listening import listen  # noqa: PLC0415 - SQLite never needs it

            self.listener = listen(self._django)

    def _log_in(self) -> float:
        """Connect; return the seconds that the login took, without the wait in a pooler's queue."""
        log_in = self._django.get_new_connection
        seconds = 0.0

        def timed(parameters: Any) -> Any:
            nonlocal seconds
            begun_at = time.monotonic()
            connection = log_in(parameters)
            seconds = time.monotonic() - begun_at
            self._on_login(seconds)
            return connection

        vars(self._django)["get_new_connection"] = timed
        self._django.ensure_connection()
        return seconds

    @property
    def seconds_left(self) -> float:
        """How long the connection may still stay idle; 0 or less if it has to be closed."""
        django = self._django
        is_usable = django.connection is not None and not has_failed(django)
        if not (self._is_worth_keeping and is_usable and self._pid == os.getpid()):
            return 0.0
        return min(self._used_at, self.renew_at) + UNUSED_SECONDS - time.monotonic()

    @property
    def is_stale(self) -> bool:
        """Whether the connection was meant to be kept, but must not be used any more."""
        return self._is_worth_keeping and self.seconds_left <= 0

    @fork_gate.passing()
    @without_instrumentation()
    def run(self, query: Callable[[], Result]) -> Result:
        """Run the query with this connection as `connections[alias]`."""
        result = run_blocking(in_place(self._django)(query), driver_of(self._django))
        self._used_at = time.monotonic()
        return result

    @fork_gate.passing()
    def close(self) -> None:
        if self._pid != os.getpid():  # a green thread survives a fork
            inherited.append(self)
            return
        if self.listener is not None:
            self.listener.close()
        close(self._django)
