"""Polls the progress of the rest of the cluster, for a node that may have fallen behind.

A *source* is another node, or etcd. Health checks depend on this module, so it is cheap and never
hangs: each source is polled in its own thread, at most once a second, and a caller waits only
briefly for the answers.
"""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from django.db import Error as DatabaseFailure

from ..core.state import NodeState
from ..exceptions import RaftConfigError
from ..process.threads import run_in_thread

POLL_SECONDS: Final = 1.0
"""The minimum interval between two polls of one source."""

WAIT_SECONDS: Final = 0.5
"""How long a caller waits for the answers. It never waits for a source that was slow last time."""

GONE_SECONDS: Final = 5.0
"""A source whose last poll failed counts as gone once its last answer is this old."""


@dataclass(frozen=True, order=True)
class PeerProgress:
    """The progress of this node's cluster, as another node or etcd reports it."""

    last_applied: int = 0
    has_removed_us: bool = False


Source = Callable[[], PeerProgress]
"""Polls one node, or etcd. Raises RaftConfigError, or a database error."""


@dataclass(frozen=True)
class Contact:
    """The results of polling one source."""

    answer: PeerProgress = PeerProgress()
    """The source's most recent answer."""
    answered_at: float = -math.inf
    has_failed: bool = False
    """Whether the last poll got no answer."""
    is_slow: bool = False

    def is_gone(self, now: float) -> bool:
        return self.has_failed and now - self.answered_at >= GONE_SECONDS


class PeerProgressPoller:
    """One per process; threads may share it."""

    def __init__(
        self,
        sources_of: Callable[[NodeState], Mapping[str, Source]],
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        """`monotonic` is the node's clock for the age of an answer."""
        self._progress_sources = sources_of
        self._monotonic = monotonic
        self._changed = threading.Condition()
        """Guards everything below; notified when a poll has ended."""
        self._polled_at = -math.inf
        self._running: set[str] = set()
        self._contacts: dict[tuple[str, str], dict[str, Contact]] = {}
        """Keyed by the `NodeState.lineage` at the time of the poll, then by the source's name."""

    def furthest(self, state: NodeState, extra_seconds: float = 0.0) -> PeerProgress:
        """Poll if due; return the most advanced answer, even if its source is silent by now.

        A caller that holds no web worker can wait for `extra_seconds` more than WAIT_SECONDS.
        """
        with self._changed:
            contacts = self._contacts.setdefault(state.lineage, {})
            due: dict[str, Source] = {}
            if time.monotonic() >= self._polled_at + POLL_SECONDS:
                sources = self._progress_sources(state)
                due = {name: sources[name] for name in sources.keys() - self._running}
            if due:
                self._polled_at = time.monotonic()
                self._running.update(due)
        for name, source in due.items():
            run_in_thread(partial(self._ask, name, source, contacts))
        with self._changed:
            # Otherwise a frozen peer would hold a web worker here during each health check.
            slow = {name for name, contact in contacts.items() if contact.is_slow}
            seconds_left = self._polled_at + WAIT_SECONDS + extra_seconds - time.monotonic()
            self._changed.wait_for(lambda: self._running <= slow, seconds_left)
            return max((contact.answer for contact in contacts.values()), default=PeerProgress())

    def has_better_source(self, state: NodeState, version: int) -> bool:
        """Whether a source that still answers is ahead of `version`, or has removed this node.

        This uses the polls that `furthest` has made, and is True until each source has been polled.
        """
        with self._changed:
            contacts = dict(self._contacts.get(state.lineage, {}))
        for name in self._progress_sources(state):
            contact = contacts.get(name)
            if contact is None:
                return True
            is_better = contact.answer.last_applied > version or contact.answer.has_removed_us
            if is_better and not contact.is_gone(self._monotonic()):
                return True
        return False

    def _ask(self, name: str, source: Source, contacts: dict[str, Contact]) -> None:
        asked_at = time.monotonic()
        answer = None
        try:
            with suppress(RaftConfigError, DatabaseFailure):  # silence is not evidence
                answer = source()
        finally:
            is_slow = time.monotonic() - asked_at > WAIT_SECONDS
            with self._changed:
                if answer is None:
                    before = contacts.get(name, Contact())
                    contacts[name] = replace(before, has_failed=True, is_slow=is_slow)
                else:
                    contacts[name] = Contact(answer, self._monotonic(), is_slow=is_slow)
                self._running.remove(name)
                self._changed.notify_all()
