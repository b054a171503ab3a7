"""Limits how long a peer's message, a health check or a scrape can hold a worker of the web server.

Such requests keep coming while the database hangs or is locked, and a query cannot be interrupted.
They would take all workers, and pages that need no database would fail too. So the work is done in
a thread `raft-answer`, on a connection of its own, and the worker only waits for it:

    earlier calls of the same kind        the worker
    have ended, or are not yet overdue    waits for the given time
    the latest overdue one still runs     waits for BRIEF_SECONDS
    MAX_OVERDUE overdue ones still run    does not start the call

An overdue call is not cancelled, so it may still take effect: a large snapshot is installed anyway.
The call is cut off when its process exits, unless it is within `delaying_exit`.

A follower also calls its leader in these threads, because they are kept for the next call.
"""

from __future__ import annotations

import atexit
import queue
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import copy_context
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final, TypeVar

from django.db import OperationalError, close_old_connections, connections

from ..compat import keep_connection
from ..conf.isolation import connection_belongs_to_test
from ..storage.local.files import is_in_memory
from .connections import has_pool, own_connections
from .forks import on_fork
from .threads import Call, try_spawn, wait

BRIEF_SECONDS: Final = 0.05
"""Enough for a healthy database: the overdue call may only be waiting for a signal's receiver."""

MAX_OVERDUE: Final = 3

MAX_AT_ONCE: Final = 3
"""For `run_in_turn`. Not below MAX_OVERDUE, or callers would wait twice for a hanging database."""

LASTING_SECONDS: Final = 3.0
"""A call that is overdue by this much counts as hung. Until then, the machine may only be busy."""

IDLE_SECONDS = 60.0
"""A thread that has had no call for this long closes its connections, and ends."""

EXIT_SECONDS: Final = 300.0
"""How long an exit waits for `delaying_exit`, if the web server does not kill the process first."""

Result = TypeVar("Result")
Inbox = queue.Queue[Call[Any]]

_awaited_at_exit: Final[set[threading.Event]] = set()


class OverdueError(OperationalError):
    """A call has not ended in time, or was not started because earlier ones have not."""

    def __init__(self, *, is_lasting: bool) -> None:
        super().__init__("it does not answer in time; it may hang, or be locked")
        self.is_lasting = is_lasting


@dataclass
class OverdueCalls:
    """The calls of one kind that their callers have stopped waiting for."""

    given_up_at: dict[Call[Any], float] = field(default_factory=dict)
    latest: Call[Any] | None = None

    def add(self, call: Call[Any]) -> None:
        self.given_up_at[call] = time.monotonic()
        self.latest = call

    def wait_seconds(self, seconds: float) -> float:
        """How long to wait for another call. Raises OverdueError if none may be started."""
        for call in [*self.given_up_at]:
            if call.done.is_set():
                del self.given_up_at[call]
        if len(self.given_up_at) >= MAX_OVERDUE:
            raise self.error()
        return min(seconds, BRIEF_SECONDS) if self.latest in self.given_up_at else seconds

    def error(self) -> OverdueError:
        overdue_seconds = time.monotonic() - min(self.given_up_at.values())
        return OverdueError(is_lasting=overdue_seconds >= LASTING_SECONDS)


class TimeLimits:
    """One per process and node; threads may share it."""

    def __init__(self, alias: str) -> None:
        self._alias = alias
        self._lock = threading.Lock()
        """Guards everything below."""
        self._overdue: dict[str, OverdueCalls] = {}
        self._turns: dict[str, threading.Semaphore] = {}
        self._idle: list[Inbox] = []
        """The inboxes of idle threads. The last one gets the next call, so spare threads end."""

    def run(self, kind: str, work: Callable[[], Result], seconds: float) -> Result:
        """Return the result of `work`. Raises what it raises, or OverdueError.

        If no thread can be started, it runs here, with no time limit.
        """
        if needs_callers_connection(self._alias):
            return work()
        with self._lock:
            overdue = self._overdue.setdefault(kind, OverdueCalls())
            seconds = overdue.wait_seconds(seconds)
        call = self.begin(work)
        if call is None:
            return work()
        wait(call.done, seconds)
        if call.done.is_set():
            return call.result()
        with self._lock:
            overdue.add(call)
            raise overdue.error()

    def begin(self, work: Callable[[], Result]) -> Call[Result] | None:
        """Give the work to an idle thread, or to a new one. Return None if none can be started."""
        # With the caller's context, its queries belong to the trace of the request.
        context = copy_context()
        call = Call(lambda inbox: context.run(self._run_call, work, inbox))
        with self._lock:
            inbox = self._idle.pop() if self._idle else None
        if inbox is not None:
            inbox.put(call)
        elif not try_spawn("raft-answer", partial(self._serve, call)):
            return None
        return call

    def run_in_turn(self, kind: str, work: Callable[[], Result], seconds: float) -> Result:
        """Like `run`, but first wait until fewer than MAX_AT_ONCE callers of this kind are served.

        Heartbeats pile up while a web server starts or pauses, and then arrive together. Each
        would otherwise open a connection, outside the site's pool.
        """
        with self._lock:
            turns = self._turns.setdefault(kind, threading.Semaphore(MAX_AT_ONCE))
        if not turns.acquire(timeout=seconds):
            raise OverdueError(is_lasting=False)
        try:
            return self.run(kind, work, seconds)
        finally:
            turns.release()

    # -- in a thread `raft-answer`

    def _serve(self, first: Call[Any]) -> None:
        inbox = Inbox()
        call: Call[Any] | None = first
        with own_connections(self._alias):
            while call is not None:
                call(inbox)
                call = self._next_call(inbox)

    def _run_call(self, work: Callable[[], Result], inbox: Inbox) -> Result:
        """Treat the connections as Django does around a request, and then accept the next call."""
        try:
            close_old_connections()
            return work()
        finally:
            if has_pool(connections.settings[self._alias]):
                keep_connection(self._alias)  # as the pool would, whose CONN_MAX_AGE must be 0
            close_old_connections()
            # Do this before the caller wakes up, or its next call would start a second thread.
            with self._lock:
                self._idle.append(inbox)

    def _next_call(self, inbox: Inbox) -> Call[Any] | None:
        with suppress(queue.Empty):
            return inbox.get(timeout=IDLE_SECONDS)
        with self._lock:
            if inbox in self._idle:
                self._idle.remove(inbox)
                return None
        return inbox.get()  # a caller has just chosen this thread


def needs_callers_connection(alias: str) -> bool:
    """Whether another connection would see other rows, or wait for the caller's transaction."""
    connection = connections[alias]
    return connection.in_atomic_block or is_in_memory(connection) or connection_belongs_to_test()


@contextmanager
def delaying_exit() -> Iterator[None]:
    """Make the process wait for this block before it exits.

    Web servers replace a worker after a number of requests. Work that takes longer than a worker
    lives would otherwise begin again and again, and never end.
    """
    done = threading.Event()
    _awaited_at_exit.add(done)
    try:
        yield
    finally:
        _awaited_at_exit.discard(done)
        done.set()


def _finish_before_exit() -> None:
    for done in _awaited_at_exit.copy():
        done.wait(EXIT_SECONDS)


on_fork(in_child=_awaited_at_exit.clear)
atexit.register(_finish_before_exit)
