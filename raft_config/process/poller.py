"""The thread `raft-poll`, which runs the short queries of a process on the one connection it keeps.

No other thread uses, waits on or closes that connection: they submit their queries to this thread.
The thread ends when its connection is closed. A thread that hangs is abandoned, and the next query
starts another.
"""

from __future__ import annotations

import math
import threading
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import partial
from typing import Final, TypeVar

from django.db import Error as DatabaseFailure

from .poll_connection import PollConnection
from .site_connection import RunQuery
from .threads import SLICE_SECONDS, Call, scheduler_id, try_spawn, wait, wait_as_daemon

CONNECT_WAIT_SECONDS = 3.0
"""How much longer a caller waits while a connection is opened. A healthy server may need that."""

MAX_HUNG: Final = 3
"""How many threads may hang at once. Each may hold a server connection that waits for a lock."""

HUNG_SECONDS = 60.0
"""The delay before another thread starts once MAX_HUNG hang. It doubles with each further one."""

BURST_SECONDS: Final = 0.02
"""The minimum interval between two reports of a change."""

Result = TypeVar("Result")
Task = Callable[[RunQuery], None]
"""Runs its queries with the function that it is given. It must not raise."""

is_polling: Final = ContextVar("raft_config_is_polling", default=False)
"""Set during a task. A log handler or query wrapper may read a setting, and must not wait for the
task that it is part of."""


@dataclass
class WaitBudget:
    """How long a caller will still wait."""

    seconds: float
    connect_seconds: float = field(default_factory=lambda: CONNECT_WAIT_SECONDS)


class Poller:
    """Passes tasks to the current `PollThread`, and replaces it if needed. Thread-safe."""

    def __init__(self, alias: str, on_change: Callable[[], None]) -> None:
        """`on_change` is called in the poller's thread when the database announces a change."""
        self._alias = alias
        self._on_change = on_change
        self._lock = threading.RLock()
        self._thread: PollThread | None = None
        self._hung: list[PollThread] = []

    def submit(self, task: Task) -> bool:
        """Queue the task for the poller's thread; return False if too many threads hang.

        If no thread can be started, the task runs in the calling thread, and no connection is kept.
        """
        with self._lock:
            if self._thread is not None and self._thread.accept(task):
                return True
            if not self._may_replace():
                return False
            thread = self._thread = PollThread(self._alias, self._on_change, task)
        if not try_spawn("raft-poll", thread.run):
            thread.stop()
            thread.run()
        return True

    def _may_replace(self) -> bool:
        last = self._thread
        if last is not None:
            last.stop()
            earlier = [] if last.has_answered else self._hung
            self._thread = None
            self._hung = [*earlier, last]
        self._hung = [thread for thread in self._hung if not thread.ended.is_set()]
        extra = len(self._hung) - MAX_HUNG
        if extra < 0:
            return True
        delay_seconds: float = HUNG_SECONDS * 2**extra
        return time.monotonic() >= self._hung[-1].started_at + delay_seconds

    def call(
        self, query: Callable[[], Result], is_current: Callable[[Result], bool], budget: WaitBudget
    ) -> Call[Result]:
        """Run one query, and wait for it. If it is not done in time, the thread is abandoned."""
        if is_polling.get():
            call = Call(query)
            call()
            return call
        call = Call(lambda run: run(query, is_current))
        is_submitted = self.submit(call)
        if is_submitted:
            is_done = self.wait(call.done, budget)
            if not is_done:
                self.stop()
        return call

    def wait(self, done: threading.Event, budget: WaitBudget) -> bool:
        """Wait for the event, and deduct the time from `budget`; return whether it is set."""
        while budget.seconds > 0 and not done.is_set():
            spent = SLICE_SECONDS - wait(done, SLICE_SECONDS)
            thread = self._thread
            if thread is not None and thread.is_connecting and budget.connect_seconds > 0:
                budget.connect_seconds -= spent
            else:
                budget.seconds -= spent
        return done.is_set()

    def stop(self, seconds: float = 0.0) -> None:
        """Make the thread finish its tasks, close its connection and end; wait up to `seconds`."""
        thread = self._thread
        if thread is not None:
            thread.stop()
            if seconds and not is_polling.get():
                thread.ended.wait(seconds)


class PollThread:
    """One thread and its connection. Other threads use only what is above `run`."""

    def __init__(self, alias: str, on_change: Callable[[], None], first: Task) -> None:
        self.started_at = time.monotonic()
        self.has_answered = False
        """Whether the thread has finished a task."""
        self.ended = threading.Event()
        self._alias = alias
        self._on_change = on_change
        self._scheduler = scheduler_id()
        self._lock = threading.RLock()
        """Guards `_tasks`, `_is_stopped` and the replacement of `_connection`."""
        self._tasks = deque([first])
        self._connecting_until = 0.0
        self._is_stopped = False
        self._connection: PollConnection | None = None
        self._woken = threading.Event()

    @property
    def is_connecting(self) -> bool:
        """True while the thread logs in, and for as long again while it prepares the connection.

        It must not last longer: a pooler makes the first query wait for a free slot, which the
        caller may be holding.
        """
        return time.monotonic() < self._connecting_until

    def accept(self, task: Task) -> bool:
        """Queue the task; False if this thread is ending, or cannot run while the caller waits."""
        with self._lock:
            if self._is_stopped or self._scheduler != scheduler_id():
                return False
            self._tasks.append(task)
            self._wake()
            return True

    def stop(self) -> None:
        with self._lock:
            self._is_stopped = True
            self._wake()

    def _wake(self) -> None:
        self._woken.set()
        if self._connection is not None and self._connection.listener is not None:
            self._connection.listener.interrupt()

    # -- in the thread itself

    def run(self) -> None:
        polling = is_polling.set(True)
        try:
            while task := self._next_task():
                task(partial(self._run_query, self._connection))
                self.has_answered = True
                self._renew_if_old()
        finally:
            is_polling.reset(polling)
            self.stop()
            self._replace_connection(None)
            self.ended.set()

    def _next_task(self) -> Task | None:
        """Wait for a task; None once there is no connection to keep."""
        while True:
            with self._lock:
                self._woken.clear()
                if self._tasks:
                    return self._tasks.popleft()
                connection = self._connection
                if self._is_stopped or connection is None or connection.seconds_left <= 0:
                    self._is_stopped = True
                    return None
            self._idle(connection)

    def _idle(self, connection: PollConnection) -> None:
        if connection.listener is None:
            wait_as_daemon(self._woken, connection.seconds_left)
            return
        pause = connection.reported_at + BURST_SECONDS - time.monotonic()
        if pause > 0:
            self._woken.wait(pause)
            return
        try:
            if connection.listener.wait(connection.seconds_left):
                connection.reported_at = time.monotonic()
                self._on_change()
        except DatabaseFailure:  # the next query connects again
            self._replace_connection(None)

    def _run_query(
        self,
        kept: PollConnection | None,
        query: Callable[[], Result],
        is_current: Callable[[Result], bool],
    ) -> Result:
        """Run a query, and repeat it on a new connection if the `kept` one fails or is outdated.

        `kept` was opened before this task, so it may have been cut, or lead to a lagging server.
        """
        if self._connection is not None and self._connection is not kept:
            return self._connection.run(query)
        if kept is not None and kept is self._connection and not kept.is_stale:
            with suppress(DatabaseFailure):
                result = kept.run(query)
                if is_current(result):
                    return result
        self._replace_connection(None)
        return self._connect().run(query)

    def _renew_if_old(self) -> None:
        """Reconnect just after a task, when the next poll is a second away."""
        old = self._connection
        if old is not None and time.monotonic() > old.renew_at and not self._is_stopped:
            # If this fails, the old connection is closed soon, and a read then reports the error.
            with suppress(Exception):
                self._connect()

    def _connect(self) -> PollConnection:
        def note_login(seconds: float) -> None:
            self._connecting_until = time.monotonic() + seconds

        self._connecting_until = math.inf
        try:
            connection = PollConnection(self._alias, note_login)
        finally:
            self._connecting_until = 0.0
        self._replace_connection(connection)
        return connection

    def _replace_connection(self, connection: PollConnection | None) -> None:
        with self._lock:
            old, self._connection = self._connection, connection
        if old is not None:
            old.close()
