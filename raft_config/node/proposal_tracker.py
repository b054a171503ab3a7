"""Waits for the outcome of proposals: many threads wait, and one asks the database for all.

Each step of this process notes the committed state here, which answers most of them. Only after a
step of another process does a thread have to ask the database.
"""

from __future__ import annotations

import threading
from collections.abc import Callable

from ..core.commit import Outcome, outcome_of
from ..core.state import NodeState
from ..exceptions import EntryLostError, OutcomeUnknownError
from ..storage import DatabaseStorage
from .apply_notifier import ApplyNotifier

POLL_SECONDS = 0.05
"""How often a waiting thread asks the database, which knows more than the version file."""


class ProposalTracker:
    """What one process knows of its node's state, shared by its threads."""

    def __init__(
        self,
        storage: DatabaseStorage,
        apply_notifier: ApplyNotifier,
        load: Callable[[], NodeState],
        monotonic: Callable[[], float],
    ) -> None:
        """`load` gives the state that the database has now."""
        self.apply_notifier = apply_notifier
        self.seen: NodeState | None = None
        """The state that this process has committed or loaded last."""
        self._seen_at = 0.0
        self._storage = storage
        self._load = load
        self.monotonic = monotonic
        self._asking = threading.Lock()

    def note(self, state: NodeState) -> None:
        """Remember a state that was committed just now."""
        self.seen, self._seen_at = state, self.monotonic()

    def look_up(self, load: Callable[[], NodeState]) -> NodeState:
        """Load the stored state, and remember it for all threads."""
        before, asked_at = self.seen, self.monotonic()
        state = load()
        if self.seen is before:  # otherwise a later one may be known
            self.seen, self._seen_at = state, asked_at
        return state

    def seen_within(self, seconds: float) -> NodeState | None:
        """The state seen last, if that was less than `seconds` ago."""
        return self.seen if self.monotonic() < self._seen_at + seconds else None

    def wait_applied(self, index: int, term: int, timeout_seconds: float) -> None:
        """Wait until this entry is applied here. Raises EntryLostError, OutcomeUnknownError."""
        deadline = self.monotonic() + timeout_seconds
        since = None
        while True:
            self.apply_notifier.wait(since, min(POLL_SECONDS, timeout_seconds), index=index)
            since = self.apply_notifier.token()
            outcome = self._known_outcome(index, term) or self._load_outcome(index, term)
            if outcome is Outcome.APPLIED:
                return
            if outcome is Outcome.LOST:
                raise EntryLostError(index, term)
            # Compacted: perhaps another leader's entry was there. A retry finds out.
            if outcome is Outcome.COMPACTED or self.monotonic() > deadline:
                raise OutcomeUnknownError

    def _known_outcome(self, index: int, term: int) -> Outcome | None:
        """The outcome, if the last known state shows it.

        It does if this node leads that term: nobody else did, and a leader's log only grows (Leader
        Append-Only, Raft §5.3).
        """
        seen = self.seen
        if seen is None or not seen.is_leader or seen.current_term != term:
            return None
        if seen.last_applied >= index:
            return Outcome.APPLIED
        if self.apply_notifier.may_be_applied(index):
            return None  # by another process
        return Outcome.PENDING if self.seen_within(POLL_SECONDS) else None

    def _load_outcome(self, index: int, term: int) -> Outcome:
        """The outcome from the stored state, which answers the other waiting threads too."""
        with self._asking:
            found = self._known_outcome(index, term)
            if found is None:
                state = self.look_up(self._load)
                found = outcome_of(state, self._storage.log, index, term)
            return found
