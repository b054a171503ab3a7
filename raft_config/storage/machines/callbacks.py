"""Runs the `on_commit` callbacks of a state machine, in a thread of their own.

The thread that commits still holds the locks of its process, and a peer may be waiting for its
reply. A callback that changed a setting there would wait for itself.
"""

from __future__ import annotations

import logging
import os
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import ExitStack, contextmanager
from functools import lru_cache
from typing import Final

from django.db import connections

from ..._hooks import hook

logger = logging.getLogger("raft_config.storage")

THREAD: Final = "raft-on-commit"

_guard_this_thread: Final = hook("guard_this_thread")


class _Queue:
    """Runs callbacks one at a time. The process does not exit until they have run."""

    def __init__(self) -> None:
        self._pool = ThreadPoolExecutor(1, THREAD)
        self.latest: list[Future[None]] = []

    def add(self, callback: Callable[[], object]) -> None:
        self.latest = [self._pool.submit(_run, callback)]


@lru_cache(maxsize=1)
def _queue_for_process(_pid: int) -> _Queue:
    return _Queue()


def _run(callback: Callable[[], object]) -> None:
    try:
        _guard_this_thread()
        callback()
    except Exception:
        logger.exception("An on_commit callback of a state machine failed. The command is applied.")
    finally:
        connections.close_all()


@contextmanager
def callbacks_deferred(alias: str, *, dropped: bool = False) -> Iterator[None]:
    """Queue the block's `on_commit` callbacks when the transaction of `alias` commits.

    This applies to every connection. `on_commit` uses the default database unless it is given
    another, and would run the callback at once if the node has a separate database.
    """
    after_commit = connections[alias].on_commit

    def on_commit(func: Callable[[], object], robust: bool = False) -> None:  # noqa: ARG001, FBT001, FBT002 - as Django has it
        if not dropped:
            after_commit(lambda: _queue_for_process(os.getpid()).add(func), robust=True)

    with ExitStack() as stack:
        for connection in connections.all():  # Connections are per thread.
            vars(connection)["on_commit"] = on_commit
            stack.callback(vars(connection).pop, "on_commit")
        yield


def wait_for_callbacks(seconds: float) -> None:
    """Wait for the callbacks that this process has queued, unless called from a callback."""
    if not threading.current_thread().name.startswith(THREAD):
        wait(_queue_for_process(os.getpid()).latest, seconds)
