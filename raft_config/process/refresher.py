"""Keeps the stored values of one process current, and knows how old they are.

A *look* is a query for the node's row (see `loader`). Its result is trusted for one second from the
start of the query.

    state     when                              what a read does
    current   a look has just succeeded         uses the values, or waits while new ones are loaded
    due       the look is a second old, or      starts an attempt, or joins the running one,
              PostgreSQL has reported a change  and waits for it
    failing   the query has raised an error     uses the last values; a second later it is due again
    silent    an attempt has timed out          uses the last values without waiting. The worker
                                                retries until an answer comes in time

Invariants:

1. `fresh_until` is never more than a second after the beginning of the last attempt.
2. If a look finds other values, the token changes before `fresh_until` does. So a reader compares
   the clock first, and then the token.
3. With a database server, each query runs in a thread, on a connection of the app's own.
4. Only the latest attempt counts. One that hangs is abandoned, with its connection.
5. A forked child keeps the values and the jobs, but no connection, thread or lock of its parent.
"""

from __future__ import annotations

import atexit
import math
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass
from functools import partial
from typing import Final, TypeVar

from django.apps import apps
from django.core.exceptions import AppRegistryNotReady

from ..compat import FORBIDDEN_IN_TEST, is_under_test
from ..conf import RaftConfig
from ..conf.isolation import refuse_real_database
from ..exceptions import NoTestDatabaseError
from ..storage.local.version_file import (
    MOVED,
    TOKEN,
    VersionFile,
    version_file_of,
)
from ..storage.queries import Outlook
from .asking import Ask, NeedsThreadError, any_result, ask_here_if_harmless
from .connections import Connections
from .forks import fork_gate, notice_fork, on_fork
from .loader import Keep, Loader, Stored
from .outages import OutageLog
from .threads import Call, run_in_thread, wait
from .worker import TURN_SECONDS, Worker

LOOK_SECONDS: Final = 1.0

WAIT_SECONDS = 0.5
"""How long a process that has values waits for its database."""

LONG_WAIT_SECONDS = 10.0
"""How long a process without values waits. The defaults could turn on what was switched off."""

GIVE_UP_SECONDS = 5.0
"""After this time an attempt is given up for another one, with a new connection."""

MAX_ATTEMPTS: Final = 3
"""How many attempts may hang at once. Each may hold a server connection that waits for a lock."""

HUNG_SECONDS = 60.0
"""Beyond MAX_ATTEMPTS, the delay before one more attempt. It doubles with each further attempt."""

FROZEN_SECONDS: Final = 0.5
"""The worker retries a silent database on every turn, so a gap this long means a frozen process."""

BURST_SECONDS: Final = 0.02
"""The least time between two wake-ups by notifications."""

Found = TypeVar("Found")


@dataclass(eq=False)
class Attempt:
    """One refresh: a look if one is due, then a load if needed. Many threads may wait for it."""

    with_values: bool
    started_at: float
    done: threading.Event
    has_looked: bool = False
    has_counted: bool = False


_is_within_attempt: Final = ContextVar("raft_config_attempt", default=False)
"""Set during an attempt. A log handler or query wrapper may read a setting, and must not wait for
the attempt that it is part of."""


class Refresher:
    """One per process."""

    def __init__(self, alias: str, file: VersionFile) -> None:
        self.file = file
        self.fresh_until = 0.0
        self.problem: Exception | None = None
        """Why the values could not be confirmed the last time."""
        self._alias = alias
        self._loader = Loader(alias, file)
        self._failed_token: int | None = None
        """Loading has failed at this token. It is tried again for another, or after a second."""
        self._confirmed_at = -math.inf
        self._expired_at = self._asked_at = self._woken_at = 0.0
        self.worker = Worker(self._pause, lambda: self._is_silent or bool(self.connections))
        self._begin_process()

    def _begin_process(self) -> None:
        self.connections = Connections(self._alias, self.worker.start)
        self._lock = threading.RLock()
        self._attempt: Attempt | None = None
        self._running: set[Attempt] = set()
        self._outages = OutageLog()
        self._is_silent = False

    def start_again(self) -> None:
        """Reset after a fork. The worker waits a second, as a daemon first closes its files."""
        _inherited.append(self.connections)
        self._begin_process()
        self.worker.start_again(LOOK_SECONDS)

    # -- what is known

    def stored(self) -> Stored | None:
        """The current values, or else the last ones; None without any.

        Raises AppRegistryNotReady or NoTestDatabaseError.
        """
        self._refresh(with_values=True)
        return self._loader.stored

    def outlook(self, *, waits: bool = True) -> Outlook:
        """What the current look has found, or else the last one."""
        with suppress(AppRegistryNotReady, NoTestDatabaseError):
            self._refresh(with_values=False, waits=waits)
        return self._loader.outlook

    def token(self) -> int:
        """Differs from an earlier one if any process of the node has applied something since."""
        if not self._is_current(with_values=False):
            self.outlook()
        return self.file.token()

    @property
    def age_seconds(self) -> float:
        """The time since the database last confirmed the values; infinite if it never has."""
        return time.monotonic() - self._confirmed_at

    def ask(self, query: Callable[[], Found]) -> Found:
        """Run a short query with the timeout of a read. Raises its errors, or TimeoutError."""
        self.outlook()
        if not self._is_silent:
            with suppress(NeedsThreadError):
                return ask_here_if_harmless(self._alias, query, any_result)
            run_in_thread(call := Call(partial(self.connections.run, query, any_result)))
            wait(call.done, self._patience_seconds)
            if call.done.is_set():
                return call.result()
        raise self._note_silence()

    # -- invalidation

    def expire(self) -> None:
        """Let the next read look at the row first."""
        with self._lock:
            self.fresh_until, self._expired_at = 0.0, time.monotonic()
            self._loader.look_in_any_case()

    def try_again(self) -> None:
        """Expire, and let reads wait again: there is a reason to expect an answer."""
        with self._lock:
            if self._is_silent:
                self._is_silent, self._attempt = False, None
            self.expire()

    def forget(self) -> None:
        """Drop even the last known values, because the tables were emptied or replaced."""
        with self._lock:
            self._loader.stored = self._failed_token = self._attempt = None
            self.try_again()

    def publish(self, version: int, incarnation: str) -> tuple[int, int]:
        """Tell the processes on this machine about a version that was committed or found."""
        if self.problem is not None:
            self.try_again()
        self.file.follow(incarnation)
        return self.file.publish(version)

    def publish_if_missed(self, version: int, incarnation: str) -> None:
        """Publish a version if nobody has yet: the process that applied it may have died."""
        self.file.follow(incarnation)
        if self.file.version() != version:
            self.publish(version, incarnation)

    def _pause(self) -> None:
        """Wait between turns of the worker. Wake when a look is due, so that no request waits."""
        if self._is_silent:
            self._refresh(with_values=self._loader.stored is not None, waits=False)
        self.connections.close_unused()
        time.sleep(max(0.0, self._woken_at + BURST_SECONDS - time.monotonic()))
        left = self.fresh_until - time.monotonic()
        if self.connections.wait_for_change(left if 0 < left < TURN_SECONDS else TURN_SECONDS):
            self._woken_at = time.monotonic()
            self.expire()

    # -- waiting for an attempt

    def _refresh(self, *, with_values: bool, waits: bool = True) -> None:
        asked_at = time.monotonic()
        if self._is_silent and asked_at > self._asked_at + FROZEN_SECONDS:
            self.try_again()
        self._asked_at = asked_at
        if self._is_current(with_values=with_values) or _is_within_attempt.get():
            return
        apps.check_models_ready()
        refuse_real_database(self._alias)
        seconds = self._patience_seconds
        while attempt := self._attempt_to_wait_for(with_values=with_values):
            if self._is_silent or not waits:
                return
            seconds = wait(attempt.done, seconds)
            is_recent = attempt.has_counted and attempt.started_at >= asked_at
            is_enough = is_recent and (attempt.with_values or not with_values)
            if is_enough or self._is_current(with_values=with_values):
                return
            if seconds <= 0:
                break
        self._note_silence()

    def _is_current(self, *, with_values: bool) -> bool:
        """Whether no query is needed."""
        if time.monotonic() >= self.fresh_until:
            return False
        token = self.file.words[TOKEN]
        has_values = not with_values or self._loader.has_latest or self._failed_token == token
        return has_values and token != MOVED

    @property
    def _patience_seconds(self) -> float:
        """How long a read waits. SQLite gets the long wait: if it is slow, so is the machine."""
        is_short = (
            self._loader.stored is not None and not self._loader.is_file and not is_under_test()
        )
        return WAIT_SECONDS if is_short else LONG_WAIT_SECONDS

    def _attempt_to_wait_for(self, *, with_values: bool) -> Attempt | None:
        """The running attempt, or a new one; None if too many hang."""
        with self._lock:
            latest, now = self._attempt, time.monotonic()
            limit = GIVE_UP_SECONDS + self._patience_seconds
            if latest is not None and latest in self._running and now < latest.started_at + limit:
                return latest
            if (extra := len(self._running) - MAX_ATTEMPTS) >= 0:
                last_at = max(each.started_at for each in self._running)
                if now < last_at + HUNG_SECONDS * 2**extra:
                    return None
            # A look alone would count as a recovery, although the values cannot be loaded.
            with_values = with_values or self._failed_token is not None
            attempt = self._attempt = Attempt(with_values, now, threading.Event())
            self._running.add(attempt)
        try:
            self._carry_out(attempt, partial(ask_here_if_harmless, self._alias))
        except NeedsThreadError:
            run_in_thread(partial(self._carry_out_apart, attempt))
        return attempt

    def _note_silence(self) -> TimeoutError:
        error = TimeoutError(f"no answer within {self._patience_seconds:g} s")
        with self._lock:
            self.problem, self._is_silent, self._asked_at = error, True, time.monotonic()
        self.worker.start()
        self._log()
        return error

    # -- an attempt

    def _carry_out_apart(self, attempt: Attempt) -> None:
        self._carry_out(attempt, self.connections.run)
        self.connections.renew_if_old()

    def _carry_out(self, attempt: Attempt, ask: Ask) -> None:
        problem, within = None, _is_within_attempt.set(True)
        try:
            if not (attempt.has_looked or self._is_current(with_values=False)):
                self._keep(attempt, self._loader.look(ask))
                attempt.has_looked = True
            if attempt.with_values and not self._loader.has_latest:
                self._keep(attempt, self._loader.load(ask))
        except NeedsThreadError:
            raise
        except Exception as error:  # noqa: BLE001 - no read raises; the log says what is wrong
            problem = error
        except BaseException:  # a signal has interrupted the caller's own query
            self._end(attempt)
            raise
        finally:
            _is_within_attempt.reset(within)
        self._keep(attempt, partial(self._note_result, attempt, problem))
        self._end(attempt)
        self._log()

    def _keep(self, attempt: Attempt, keep: Keep) -> None:
        with self._lock:
            if attempt is self._attempt:
                keep()

    def _note_result(self, attempt: Attempt, problem: Exception | None) -> None:
        attempt.has_counted = True
        if is_under_test() and isinstance(problem, FORBIDDEN_IN_TEST):
            self._loader.stored = None  # a test without the database has the defaults
            return
        has_failed = problem is not None
        if has_failed:
            self._loader.look_in_any_case()
        else:
            self._confirmed_at = attempt.started_at
        self._failed_token = self.file.token() if has_failed and attempt.with_values else None
        if (attempt.has_looked or has_failed) and attempt.started_at >= self._expired_at:
            self.fresh_until = attempt.started_at + LOOK_SECONDS
        # An answer that comes late is no reason to let reads wait again.
        if time.monotonic() < attempt.started_at + self._patience_seconds:
            self._is_silent, self._running = False, {attempt}
        if not self._is_silent:
            self.problem = problem

    def _end(self, attempt: Attempt) -> None:
        with self._lock:
            self._running.discard(attempt)
        attempt.done.set()

    def _log(self) -> None:
        self._outages.note(self.problem, has_values=self._loader.stored is not None)


refreshers: Final[dict[VersionFile, Refresher]] = {}
"""There are several only in tests, which change the database or run several nodes."""

_inherited: Final[list[Connections]] = []
"""The parent's connections. If garbage-collected, a driver might close them for the parent too."""


def refresher_of(config: RaftConfig) -> Refresher:
    """The refresher of this process."""
    notice_fork()
    file = version_file_of(config)
    return refreshers.get(file) or refreshers.setdefault(file, Refresher(config.database, file))


def _close_connections() -> None:
    for refresher in [*refreshers.values()]:
        refresher.connections.close_unused(0.0)


def _prepare_fork() -> None:
    fork_gate.close()
    _close_connections()


def _start_again() -> None:
    fork_gate.reset()
    for refresher in refreshers.values():
        refresher.start_again()


on_fork(before=_prepare_fork, in_parent=fork_gate.open, in_child=_start_again)
atexit.register(_close_connections)
