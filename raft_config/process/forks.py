"""Detects that the process has forked, even under uWSGI, which bypasses Python's fork hooks."""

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
        with self._lock:
            self._inside.add(ticket)
        try:
            yield
        finally:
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

    def open(self) -> None:
        self._lock.release()


fork_gate: Final = ForkGate()


def _thread_exists(native_id: int) -> bool:
    """Whether the thread still exists. Always False on systems other than Linux."""
    return os.access(f"/proc/self/task/{native_id}", os.F_OK)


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
