"""How far the rest of the cluster has got, for a node that doubts whether it still follows.

Health checks depend on it, so it is cheap and never hangs: each source is asked in a thread of its
own, at most once a second, and a caller waits only briefly for the answers.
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
"""The least time between two questions to one source."""

WAIT_SECONDS: Final = 0.5
"""How long a caller waits for the answers. It does not wait for a source that was slower before."""

GONE_SECONDS: Final = 5.0
"""A source whose answers fail counts as gone once its last answer is this old."""


@dataclass(frozen=True, order=True)
class Elsewhere:
    """What another node, or etcd, has of this node's cluster."""

    last_applied: int = 0
    has_removed_us: bool = False


Source = Callable[[], Elsewhere]
"""Asks one node, or etcd. Raises RaftConfigError, or an error of the database."""


@dataclass(frozen=True)
class Contact:
    """What has become of the questions to one source."""

    answer: Elsewhere = Elsewhere()
    """The last one that it has given."""
    answered_at: float = -math.inf
    has_failed: bool = False
    """Whether the last question got no answer."""
    is_slow: bool = False

    def is_gone(self, now: float) -> bool:
        return self.has_failed and now - self.answered_at >= GONE_SECONDS


class Following:
    """One per process; threads may share it."""

    def __init__(
        self,
        sources_of: Callable[[NodeState], Mapping[str, Source]],
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        """`monotonic` is the node's clock for the age of an answer."""
        self._sources_of = sources_of
        self._monotonic = monotonic
        self._changed = threading.Condition()
        """Guards everything below; notified when a question has ended."""
        self._polled_at = -math.inf
        self._running: set[str] = set()
        self._contacts: dict[tuple[str, str], dict[str, Contact]] = {}
        """By the lineage that was asked about, and by the name of the source."""

    def furthest(self, state: NodeState) -> Elsewhere:
        """The answer that is furthest ahead. It stays true if its source falls silent."""
        with self._changed:
            contacts = self._contacts.setdefault(state.lineage, {})
            due: dict[str, Source] = {}
            if time.monotonic() >= self._polled_at + POLL_SECONDS:
                sources = self._sources_of(state)
                due = {name: sources[name] for name in sources.keys() - self._running}
            if due:
                self._polled_at = time.monotonic()
                self._running.update(due)
        for name, source in due.items():
            run_in_thread(partial(self._ask, name, source, contacts))
        with self._changed:
            # Otherwise a frozen peer would hold a web worker here during each health check.
            slow = {name for name, contact in contacts.items() if contact.is_slow}
            left = self._polled_at + WAIT_SECONDS - time.monotonic()
            self._changed.wait_for(lambda: self._running <= slow, left)
            return max((contact.answer for contact in contacts.values()), default=Elsewhere())

    def has_better_source(self, state: NodeState, version: int) -> bool:
        """Whether a source still answers that is ahead of `version`, or has removed this node.

        It judges by the questions that `furthest` has sent. True until each source has had one.
        """
        with self._changed:
            contacts = dict(self._contacts.get(state.lineage, {}))
        for name in self._sources_of(state):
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
