"""Wakes threads that wait until this node has applied an entry.

A step of this process wakes the threads whose entry is now applied, and no others. The version file
shows what other processes have applied: one of the waiting threads watches it for all of them.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

from ..conf import RaftConfig
from ..storage.version_file import version_file_of

LOOK_SECONDS = 0.005
"""How often that thread looks at the version file."""


@dataclass(frozen=True, slots=True, eq=False)
class _Waiting:
    """A thread that is to be woken, once."""

    is_over: Callable[[], bool]
    wake: Callable[[], None]


class ApplyNotifier:
    """One per process and node; any number of threads may wait."""

    def __init__(self, config: RaftConfig) -> None:
        self._file = version_file_of(config)
        self._lock = threading.Lock()
        self._waiting: list[_Waiting] = []
        self._is_looking = False
        self._notifications = 0

    def token(self) -> tuple[int, int]:
        """Changes after each step of this process, and when any process applies an entry."""
        return self._notifications, self._file.token()

    def may_be_applied(self, index: int) -> bool:
        """Whether the version file says so. After a power cut, it may be ahead of the database."""
        return self._file.version() >= index

    def notify(self) -> None:
        """A step of this process has ended: wake the threads that waited for it."""
        with self._lock:
            self._notifications += 1
            self._wake()

    def wait(self, token: tuple[int, int] | None, seconds: float, *, index: int = 0) -> None:
        """Wait until `token` is out of date and `index` may be applied, at most for `seconds`.

        Ask the database whether it is: after a power cut, the file may be ahead of it.
        """

        def is_over() -> bool:
            return self.may_be_applied(index) and self.token() != token

        deadline = time.monotonic() + seconds
        while not is_over() and (left := deadline - time.monotonic()) > 0:
            self._sleep(is_over, left)

    def when_applied(self, index: int, wake: Callable[[], None]) -> None:
        """Call `wake`, once, when `index` may be applied.

        What another process applies is noticed only while a thread is in `wait`. So the caller has
        to poll as well.
        """
        one = _Waiting(lambda: self.may_be_applied(index), wake)
        with self._lock:
            if not one.is_over():
                self._waiting.append(one)
                return
        wake()

    def _wake(self) -> None:
        over, waiting = list[_Waiting](), list[_Waiting]()
        for each in self._waiting:
            (over if each.is_over() else waiting).append(each)
        self._waiting = waiting
        for each in over:
            each.wake()

    def _sleep(self, is_over: Callable[[], bool], seconds: float) -> None:
        """Sleep until the wait ends or times out, or this thread has to watch the file."""
        asleep = threading.Lock()
        asleep.acquire()
        mine = _Waiting(is_over, asleep.release)
        with self._lock:
            if is_over():
                return
            self._waiting.append(mine)
            looks, self._is_looking = not self._is_looking, True
        try:
            if looks:
                self._look(asleep, seconds)
            else:
                asleep.acquire(timeout=seconds)
        finally:
            with self._lock:
                if mine in self._waiting:
                    self._waiting.remove(mine)
                if looks:
                    self._is_looking = False
                    if self._waiting:
                        self._waiting.pop(0).wake()  # it watches the file from now on

    def _look(self, asleep: threading.Lock, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        token = self._file.token()
        while (left := deadline - time.monotonic()) > 0:
            if asleep.acquire(timeout=min(left, LOOK_SECONDS)):
                return
            if self._file.token() != token:
                token = self._file.token()
                with self._lock:
                    self._wake()
