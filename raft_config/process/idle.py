"""Keeps the values of a process current while it reads none, so that it can survive an outage.

A task worker reads a flag in the morning, and the flag is switched off at noon. At night, its next
task meets a restart of the database. The task should not fail, and must not find the flag on.

The invariant: a process uses its last values during an outage only if it has *checked* them shortly
before. A check is an attempt that finds them current, or that fails. An idle process therefore
polls now and then. One that could not, because it was frozen or has no background thread, drops
its values at the first failure. A web process never does, because all its pages would fail.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from random import SystemRandom
from typing import Final

from .worker import Worker

IDLE_POLL_SECONDS = 30.0
"""The longest pause between two polls. Pauses are random, so workers do not connect at once."""

UNCHECKED_SECONDS: Final = 3 * IDLE_POLL_SECONDS
"""A process that has not checked its values for this long could not poll. A fork may double one
pause, and the poll after it may be slow."""


class IdlePolls:
    """Plans the polls of an idle process. Any thread may use it."""

    def __init__(self, worker: Worker, poll: Callable[[], None], *, is_enabled: bool) -> None:
        self.checked_at = -math.inf
        self._serves_since = math.inf
        self._worker = worker
        self._poll = poll
        self._is_enabled = is_enabled

    @property
    def were_missed(self) -> bool:
        """Whether the values may lack any change, and so a failure has to drop them."""
        idle_until = min(time.monotonic(), self._serves_since)
        return idle_until > self.checked_at + UNCHECKED_SECONDS

    def note_first_request(self) -> None:
        """From now on, this is a web process. It needs values even if no page has read any yet."""
        self._serves_since = time.monotonic()
        self.plan_next()

    def plan_next(self) -> None:
        """Plan a poll, in place of the one that was planned."""
        if self._is_enabled:
            self._worker.add(self._run, IDLE_POLL_SECONDS * SystemRandom().uniform(0.5, 1.0))

    def _run(self) -> None:
        self.plan_next()
        self._poll()

    def before_fork(self, seconds: float) -> None:
        """End the worker's thread if it runs only for these polls. Python warns of any thread."""
        if [*self._worker.jobs] == [self._run]:
            self._worker.pause(seconds)

    def continue_in_child(self) -> None:
        self._serves_since = math.inf
        if self._run in self._worker.jobs:
            self.plan_next()  # or all children would poll at the same moment
