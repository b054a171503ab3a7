"""Lets the threads of a process write one after the other, if each write depends on the last one.

Of many such writes in flight, only one would succeed. A turn only saves attempts: the expected
indexes keep a write safe without it.
"""

from __future__ import annotations

import threading
from collections import defaultdict, deque
from collections.abc import Iterator
from contextlib import contextmanager


class Turns:
    """A queue for each subject. With a plain lock, a busy thread could starve the others."""

    def __init__(self) -> None:
        self._queues: defaultdict[str, deque[object]] = defaultdict(deque)
        self._changed = threading.Condition()

    @contextmanager
    def take(self, subject: str, seconds: float) -> Iterator[None]:
        """Run the block after the earlier ones, or else once this time has passed."""
        ticket = object()
        with self._changed:
            queue = self._queues[subject]
            queue.append(ticket)
        try:
            with self._changed:
                self._changed.wait_for(lambda: queue[0] is ticket, seconds)
            yield
        finally:
            with self._changed:
                queue.remove(ticket)
                self._changed.notify_all()
