"""Delays a fork while one of the app's threads holds a lock, and detects the fork in the child.

The detection works even under uWSGI, which bypasses Python's fork hooks.
"""

from __future__ import annotations

import logging
import os
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any, Final
from weakref import WeakSet

from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.backends.signals import connection_created

logger = logging.getLogger("raft_config")

FORK_SECONDS = 2.0
"""How long a fork waits for a thread. One that takes longer is probably waiting for the network."""

_in_child: Final[list[Callable[[], None]]] = []
_pid = os.getpid()


def on_fork(
    *,
    before: Callable[[], None] | None = None,
    in_parent: Callable[[], None] | None = None,
    in_child: Callable[[], None],
) -> None:
    """Like `os.register_at_fork`. Under uWSGI only `in_child` is called."""
    _in_child.append(in_child)
    if hasattr(os, "register_at_fork"):  # not on Windows
        os.register_at_fork(before=before or int, after_in_parent=in_parent or int)


class ForkGate:
    """Makes a fork wait while a thread of ours polls, connects, sends a notification or exits.

    The child would inherit the locks that such a thread holds, such as OpenSSL's, but not the
    thread. Its own first connection would then hang, and it would never see another change.
    """

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._lock = threading.RLock()
        self._inside: set[object] = set()
        self._exiting: set[int] = set()
        """The native ids of threads that have finished our code, but may not have exited yet."""

    @contextmanager
    def passing(self) -> Iterator[None]:
        """Delay forks during the block, unless it takes longer than `FORK_SECONDS`."""
        ticket = object()
        self.enter(ticket)
        try:
            yield
        finally:
            self.leave(ticket)

    def enter(self, ticket: object) -> None:
        """Like `passing`, until `leave` is called with the same ticket."""
        with self._lock:
            self._inside.add(ticket)

    def leave(self, ticket: object) -> None:
        self._inside.discard(ticket)

    def note_exit(self) -> None:
        """Delay forks until the operating system has removed the calling thread.

        OpenSSL cleans up after a thread under a global lock, when Python already regards the thread
        as ended. The poller's thread exits at the worst moment, because it is stopped just before
        each fork.
        """
        with self._lock:
            self._exiting = {*filter(_thread_exists, self._exiting), threading.get_native_id()}

    def _is_busy(self) -> bool:
        return bool(self._inside) or any(map(_thread_exists, self._exiting))

    def close(self) -> None:
        """Wait until no thread is in `passing` or exiting, then block `passing` until `open`.

        The gate stays open during the wait, so that a slow notification does not delay any read.
        """
        deadline = time.monotonic() + FORK_SECONDS
        self._lock.acquire()
        while self._is_busy() and time.monotonic() < deadline:
            self._lock.release()
            time.sleep(0.002)
            self._lock.acquire()
        # A thread that is still inside may be waiting for the caller's own transaction. Do not wait
        # for it again at each further fork of a process pool.
        self._inside.clear()

    def open(self) -> None:
        self._lock.release()


fork_gate: Final = ForkGate()


def _thread_exists(native_id: int) -> bool:
    """Whether the thread still exists. Always False on systems other than Linux."""
    return os.access(f"/proc/self/task/{native_id}", os.F_OK)


# -- the locks of SQLite

THREAD_PREFIX: Final = "raft-"
"""The name of every thread that the app starts begins with this."""

_guarded: Final[WeakSet[BaseDatabaseWrapper]] = WeakSet()


def _guard_sqlite(connection: BaseDatabaseWrapper, **_: Any) -> None:
    """Delay forks while this connection may hold a lock, if it belongs to a thread of ours.

    SQLite keeps track of its locks in the memory of the process. A child inherits that record, but
    not the thread that would release the lock, so it would find the database locked for ever. A
    project can close its own connections before it forks, but not those of our threads.

    A lock is held during a transaction, and from the start of a statement until its cursor is
    closed. Guarding the connection covers all that a thread runs, even the project's receivers.
    """
    is_our_thread = threading.current_thread().name.startswith(THREAD_PREFIX)
    if connection.vendor != "sqlite" or not is_our_thread or connection in _guarded:
        return
    _guarded.add(connection)
    transaction_ticket = object()
    create_cursor = connection.create_cursor

    def create_guarded_cursor(name: str | None = None) -> GuardedCursor:
        return GuardedCursor(create_cursor(name))

    def guarded(method: Callable[..., None]) -> Callable[..., None]:
        """Wrap a method that may begin or end a transaction."""

        @fork_gate.passing()
        def call(*arguments: Any, **options: Any) -> None:
            try:
                method(*arguments, **options)
            finally:
                if _is_in_transaction(connection):
                    fork_gate.enter(transaction_ticket)
                else:
                    fork_gate.leave(transaction_ticket)

        return call

    vars(connection).update(
        create_cursor=create_guarded_cursor,
        connect=guarded(connection.connect),
        set_autocommit=guarded(connection.set_autocommit),  # `atomic` calls it at both ends
        close=guarded(connection.close),
    )


def _is_in_transaction(connection: BaseDatabaseWrapper) -> bool:
    is_open = connection.connection is not None and not connection.closed_in_transaction
    return is_open and not connection.autocommit


class GuardedCursor:
    """A cursor of the database driver that delays forks until it is closed or dropped."""

    def __init__(self, cursor: Any) -> None:
        self._cursor = cursor
        self._ticket = object()
        fork_gate.enter(self._ticket)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._cursor, name)

    def __iter__(self) -> Iterator[Any]:
        return iter(self._cursor)

    def close(self) -> None:
        try:
            self._cursor.close()
        finally:
            fork_gate.leave(self._ticket)

    def __del__(self) -> None:
        # Django never closes the cursor with which it begins a transaction.
        fork_gate.leave(self._ticket)


connection_created.connect(_guard_sqlite)


# -- after a fork


def notice_fork() -> None:
    """Run the `in_child` callbacks once, if the process id has changed."""
    global _pid  # noqa: PLW0603 - it is what a child inherits
    if _pid != os.getpid():
        _pid = os.getpid()
        for call in _in_child:
            call()


def is_about_to_fork() -> bool:
    """Whether this is uWSGI's master. Its workers would inherit its connections and locks."""
    uwsgi: Any = sys.modules.get("uwsgi")
    if not hasattr(uwsgi, "worker_id"):
        return False
    return bool(uwsgi.worker_id() == 0 and uwsgi.masterpid() in (0, os.getpid()))


@cache
def warn_without_threads() -> None:
    """Before 2.0.27, uWSGI lets other threads run only during a request, unless configured to."""
    if not getattr(sys.modules.get("uwsgi"), "has_threads", True):
        logger.warning(
            "uWSGI runs without threads. Reads are current, but scheduled changes, roll-outs, "
            "notifications and config_changed wait for requests. Set enable-threads = true."
        )


def _follow_uwsgi(uwsgi: Any) -> None:
    """Chain onto uWSGI's only post-fork hook. Importing uwsgidecorators would drop the project's.

    If the project replaces our hook later, a worker notices the fork at its first request or read.
    """
    earlier = getattr(uwsgi, "post_fork_hook", int)

    def hook() -> None:
        notice_fork()
        earlier()

    uwsgi.post_fork_hook = hook


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=notice_fork)
if is_about_to_fork():
    _follow_uwsgi(sys.modules["uwsgi"])
