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
from dataclasses import dataclass
from functools import partial
from typing import Final

from django.db import Error as DatabaseFailure

from ..core.state import NodeState
from ..exceptions import RaftConfigError
from ..process.threads import run_in_thread

POLL_SECONDS: Final = 1.0
"""The least time between two questions to one source."""

WAIT_SECONDS: Final = 0.5


@dataclass(frozen=True, order=True)
class Elsewhere:
    """What another node, or etcd, has of this node's cluster."""

    last_applied: int = 0
    has_removed_us: bool = False


Source = Callable[[], Elsewhere]
"""Asks one node, or etcd. Raises RaftConfigError, or an error of the database."""


class Following:
    """One per process; threads may share it."""

    def __init__(self, sources_of: Callable[[NodeState], Mapping[str, Source]]) -> None:
        self._sources_of = sources_of
        self._changed = threading.Condition()
        """Guards everything below; notified when a question has ended."""
        self._polled_at = -math.inf
        self._running: set[str] = set()
        self._answers: dict[str, tuple[tuple[str, str], Elsewhere]] = {}
        """The last one of each source, with the lineage that it was asked about."""

    def furthest(self, state: NodeState) -> Elsewhere:
        """The answer that is furthest ahead. It stays true if its source falls silent."""
        with self._changed:
            due: dict[str, Source] = {}
            if time.monotonic() >= self._polled_at + POLL_SECONDS:
                sources = self._sources_of(state)
                due = {name: sources[name] for name in sources.keys() - self._running}
            if due:
                self._polled_at = time.monotonic()
                self._running.update(due)
        for name, source in due.items():
            run_in_thread(partial(self._ask, name, source, state.lineage))
        with self._changed:
            left = self._polled_at + WAIT_SECONDS - time.monotonic()
            self._changed.wait_for(lambda: not self._running, left)
            ours = (found for lineage, found in self._answers.values() if lineage == state.lineage)
            return max(ours, default=Elsewhere())

    def _ask(self, name: str, source: Source, lineage: tuple[str, str]) -> None:
        found = None
        try:
            with suppress(RaftConfigError, DatabaseFailure):  # silence is not evidence
                found = source()
        finally:
            with self._changed:
                if found is not None:
                    self._answers[name] = lineage, found
                self._running.remove(name)
                self._changed.notify_all()
