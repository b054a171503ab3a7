"""Whether a node has caught up with etcd. For health checks, which must be cheap and never hang."""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from django.db import Error as DatabaseFailure

from ...exceptions import RaftConfigError
from ...process.connections import own_connections
from ...process.threads import run_in_thread

POLL_SECONDS: Final = 1.0
"""The least time between two questions to etcd."""

WAIT_SECONDS: Final = 0.5

LATE_SECONDS: Final = 5.0
"""How long a node that has followed etcd so far may lack an entry: its driver pulls at once."""


class Following:
    """One per process."""

    def __init__(self, alias: str, read_tail: Callable[[], int | None]) -> None:
        """`read_tail` gives the last index in etcd, or None if the log there is not the node's."""
        self._alias = alias
        self._read_tail = read_tail
        self._lock = threading.Lock()
        self._answered = threading.Event()
        self._answered.set()
        self._polled_at = -math.inf
        self._tail: int | None = 0
        """etcd's latest answer."""
        self._wanted: tuple[int, float] | None = None
        """An index that etcd has and this node lacks, and since when that is known."""
        self._has_caught_up = False

    def note_caught_up(self) -> None:
        self._has_caught_up, self._tail, self._wanted = True, 0, None

    def problem(self, last_applied: int) -> str:
        """Why the node is behind, or "".

        An etcd that does not answer is not a problem here, or all nodes would go out of service at
        once.
        """
        with self._lock:
            if self._tail is None:
                return "not following"
            if self._wanted and last_applied >= self._wanted[0]:
                self._has_caught_up, self._wanted = True, None
            if last_applied >= self._tail:
                self._has_caught_up = self._has_caught_up or self._tail > 0
                self._wanted = None
                return ""
            self._wanted = self._wanted or (self._tail, time.monotonic())
            if not self._has_caught_up:
                return "catching up"
            return "not following" if time.monotonic() > self._wanted[1] + LATE_SECONDS else ""

    def poll_if_due(self) -> None:
        """Call it before `problem`. It waits half a second at most."""
        with self._lock:
            is_due = self._answered.is_set() and time.monotonic() > self._polled_at + POLL_SECONDS
            if is_due:
                self._polled_at = time.monotonic()
                self._answered.clear()
        if is_due:
            run_in_thread(self._poll)
        self._answered.wait(max(0.0, self._polled_at + WAIT_SECONDS - time.monotonic()))

    def _poll(self) -> None:
        try:
            with suppress(RaftConfigError, DatabaseFailure), own_connections(self._alias):
                self._tail = self._read_tail()
        finally:
            self._answered.set()
