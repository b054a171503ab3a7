"""The node's state as this process last saw it, and the only way to wait until it changes.

Each step in this process records the committed state here, and wakes the waiting threads. A step in
another process is visible in the version file if it applied an entry, and otherwise only in the
database. In both cases, one of the waiting threads loads the state for all of them.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import TypeVar

from ..core.state import NodeState

FILE_POLL_SECONDS = 0.005
"""How often one of the waiting threads polls the version file."""

POLL_SECONDS = 0.05
"""How often one of the waiting threads polls the database, for steps that apply no entry."""

Loaded = TypeVar("Loaded", bound=NodeState | None)


class LatestState:
    """One per process and node, shared by its threads."""

    def __init__(
        self,
        load: Callable[[], NodeState],
        published: Callable[[], int],
        monotonic: Callable[[], float],
    ) -> None:
        """`load` returns the stored state, and `published` the version file's last_applied."""
        self.seen: NodeState | None = None
        """The state that this process has committed or loaded last."""
        self.monotonic = monotonic
        self._seen_at = 0.0
        self._load = load
        self._published = published
        self._loading = threading.Lock()
        self._changed = threading.Condition()
        self._waiting = 0

    def note(self, state: NodeState) -> None:
        """Remember a state that was committed just now; `notify` wakes the threads that wait."""
        self.seen, self._seen_at = state, self.monotonic()

    def notify(self) -> None:
        with self._changed:
            if self._waiting:
                self._changed.notify_all()

    def reload(self, load: Callable[[], Loaded]) -> Loaded:
        """Load the stored state, and remember it for all threads."""
        before = self.seen
        asked_at = self.monotonic()
        state = load()
        if self.seen is before:  # otherwise another thread may have seen a later state
            self.seen, self._seen_at = state, asked_at
        return state

    def seen_within(self, seconds: float) -> NodeState | None:
        """The state seen last, if that was less than `seconds` ago."""
        return self.seen if self.monotonic() < self._seen_at + seconds else None

    def wait_for(
        self,
        condition: Callable[[NodeState], bool],
        seconds: float,
        *,
        poll_seconds: float = POLL_SECONDS,
    ) -> NodeState | None:
        """Return a state in which the condition holds; None if there is none within `seconds`."""
        seen = self.seen_within(poll_seconds)
        if seen is not None and condition(seen):
            return seen
        deadline = self.monotonic() + seconds
        while True:
            is_last_poll = self.monotonic() >= deadline
            state = self._current(0.0 if is_last_poll else poll_seconds)
            if condition(state):
                return state
            if is_last_poll:
                return None
            self._sleep(state)

    def _current(self, max_age_seconds: float) -> NodeState:
        with self._loading:
            before = self.seen_within(max_age_seconds)
            if before is not None and before.last_applied >= self._published():
                return before
            state = self.reload(self._load)
        if before is not None and state.last_applied > before.last_applied:
            self.notify()
        return state

    def _sleep(self, state: NodeState) -> None:
        """Sleep longer the more threads are waiting: one that finds a change wakes all others."""
        with self._changed:
            self._waiting += 1
            try:
                if self.seen is state:
                    self._changed.wait(min(self._waiting * FILE_POLL_SECONDS, POLL_SECONDS))
            finally:
                self._waiting -= 1
