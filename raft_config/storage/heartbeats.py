"""Steps heartbeats without writing to the database: what they change is in memory (see `timers`).

The node's row is still read, because a reply must be based on what is stored. It is not locked.
If another process saves at the same time, the reply is like one that was sent before that.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from typing import cast

from django.db import Error as DatabaseFailure

from ..core.effects import Apply, Effect
from ..core.events import Event
from ..core.log import LogView
from ..core.raft import step
from ..core.settings import RaftSettings
from ..core.state import NodeState
from ..core.timers import differ_in_timers_only, is_heartbeat
from ..exceptions import RolledBackError
from .codec import Columns
from .memories import ANNOUNCE_SECONDS, announce
from .node_row import LOCKED_COLUMNS, NodeRow
from .sql import connection_of

Performed = tuple[NodeState, NodeState, list[Effect]]
"""The state before the events, the state after them, and what may now be sent."""


class Heartbeats:
    """The heartbeats of one node, as one process steps them."""

    def __init__(
        self, row: NodeRow, rollback_in: Callable[[Columns], RolledBackError | None]
    ) -> None:
        """`rollback_in` says whether a row may be an older copy, which a transaction deals with."""
        self._row = row
        self._rollback_in = rollback_in
        self._announce_at = 0.0

    def announce_memory(self) -> None:
        """See `memories.announce`: each minute at most, and never within the site's transaction."""
        timers, now = self._row.timers, time.monotonic()
        if timers is None or now < self._announce_at or self._is_in_transaction():
            return
        with suppress(DatabaseFailure):  # the event itself says what is wrong
            if announce(self._row, timers.memory, 2 * timers.heartbeat_seconds):
                self._announce_at = now + ANNOUNCE_SECONDS

    def interrupted_by_write(self) -> AbstractContextManager[None]:
        """Wrap a write to the database. While it hangs or fails, so do heartbeats."""
        return self._row.timers.writing() if self._row.timers else nullcontext()

    def perform(
        self, events: Sequence[Event], settings: RaftSettings, now: float, jitter: float
    ) -> Performed | None:
        """Step these events in memory; None if they change more than timers."""
        timers, known = self._row.timers, self._row.known_state
        if timers is None or known is None or self._is_in_transaction():
            return None
        if not all(is_heartbeat(event, known) for event in events):
            return None
        row = self._row.look(LOCKED_COLUMNS)
        if row is None or self._rollback_in(row) or not timers.may_replace_row(row):
            return None
        before = state = self._row.state_in(row)
        effects: list[Effect] = []
        try:
            for event in events:
                state, more = step(
                    state, event, log=_NO_LOG, settings=settings, now=now, jitter=jitter
                )
                effects += more
        except _LogNeededError:
            return None
        if any(isinstance(effect, Apply) for effect in effects):
            return None
        is_saved = differ_in_timers_only(before, state) and timers.save(row, state)
        return (before, state, effects) if is_saved else None

    def _is_in_transaction(self) -> bool:
        return connection_of(self._row.alias).in_atomic_block


class _LogNeededError(Exception):
    """A step needs the log, so it has to be done in a transaction."""


class _NoLog:
    def __getattr__(self, _name: str) -> object:
        raise _LogNeededError


_NO_LOG = cast("LogView", _NoLog())
"""What is read after the row may belong to a later state."""
