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
            previous = self._seen.get(problem)
            self._seen[problem] = (cause, self._monotonic())
        if previous is None:
            return True
        previous_cause, _at = previous
        return previous_cause != cause

    def ends(self, problem: str) -> bool:
        """Note that this problem is over; return whether it had begun."""
        return self._seen.pop(problem, None) is not None

    def note_success(self) -> None:
        """Record a success, and log the end of each problem not seen for `QUIET_SECONDS`."""
        limit = self._monotonic() - QUIET_SECONDS
        for problem, (_cause, at) in self._seen.copy().items():
            if at >= limit:
                continue
            was_ongoing = self.ends(problem)  # another thread may have ended it
            if was_ongoing:
                logger.warning("No longer a problem: %s.", problem)
