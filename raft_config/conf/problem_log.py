"""Logs a problem when it begins and when it ends, not each time that it occurs.

Peers, clients and the driver retry every second, and would otherwise repeat the same log line.
"""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Iterator

logger = logging.getLogger("raft_config")

QUIET_SECONDS = 10.0
"""For `note_success`, a problem has ended when it has not come back for this long."""


class OngoingProblems:
    """The problems that were logged and have not ended. Threads may share it."""

    def __init__(self, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._monotonic = monotonic
        self._lock = threading.Lock()
        self._seen: dict[str, tuple[object, float]] = {}
        """The cause of each problem, and when it last occurred."""

    def __iter__(self) -> Iterator[str]:
        return iter(self._seen.copy())

    def begins(self, problem: str, cause: object = None) -> bool:
        """Note that this problem occurred; return whether it is new, or has another cause."""
        with self._lock:
            before, self._seen[problem] = self._seen.get(problem), (cause, self._monotonic())
        return before is None or before[0] != cause

    def ends(self, problem: str) -> bool:
        """Note that this problem is over; return whether it had begun."""
        return self._seen.pop(problem, None) is not None

    def note_success(self) -> None:
        """Record a success, and log the end of each problem not seen for `QUIET_SECONDS`."""
        limit = self._monotonic() - QUIET_SECONDS
        for problem, (_cause, at) in self._seen.copy().items():
            if at < limit and self.ends(problem):
                logger.warning("No longer a problem: %s.", problem)
