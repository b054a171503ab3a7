"""Keeps the timers of a node in memory that its processes share, so that heartbeats write nothing.

The words after those of the version file (see `version_file`):

    writing  since when a process is trying to write to the database, in monotonic nanoseconds
    row      identifies the row that the timers belong to; a row that was saved since has others
    timers   as `core.timers` lists them

This memory may be lost at any moment. Then the timers in the row count. They are as old as its last
change, so the node may campaign or step down once without need. Processes that do not share this
memory find each other by `memories`.

A leader that cannot write must not keep its place by heartbeats. So while a write hangs, or after
one has failed, each event is written to the database again until that works.
"""

from __future__ import annotations

import hashlib
import struct
import time
from collections.abc import Iterator
from contextlib import contextmanager

from ..conf import RaftConfig
from ..core.state import NodeState
from ..core.timers import timers_of, with_timers
from .codec import Columns
from .memories import decode_memories, is_only_one
from .version_file import OTHER_WORDS, WORDS, Words, version_file_of

WRITING, ROW, TIMERS = range(OTHER_WORDS, OTHER_WORDS + 3)
MAX_TIMERS = WORDS - TIMERS
"""A leader needs one, plus one per peer. Larger clusters write heartbeats to the database."""


class SharedTimers:
    """The shared memory of one node, as one process uses it."""

    def __init__(self, config: RaftConfig) -> None:
        self.heartbeat_seconds = config.timing.heartbeat_interval_seconds
        self._config = config
        self._last: tuple[NodeState, list[int], NodeState] | None = None
        """The stored state and the words that `latest` has combined last, and the result."""

    @property
    def _words(self) -> Words:
        return version_file_of(self._config).words

    @property
    def memory(self) -> str:
        """The id of this memory."""
        return str(version_file_of(self._config).memory())

    def may_replace_row(self, row: Columns) -> bool:
        """Whether a heartbeat need not be written, because every process finds it here."""
        memory, since = self.memory, self._words[WRITING]
        can_write = not since or 0 <= time.monotonic_ns() - since <= 2e9 * self.heartbeat_seconds
        return can_write and is_only_one(decode_memories(row["memories"]), memory, time.time())

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Let all processes know how long this write takes, and whether it fails."""
        words = self._words
        words[WRITING] = words[WRITING] or time.monotonic_ns()
        yield
        words[WRITING] = 0

    def save(self, row: Columns, state: NodeState) -> bool:
        """Keep the timers of this state, which belongs to the row; return whether that is done."""
        words, timers = self._words, timers_of(state.role)
        if len(timers) > MAX_TIMERS:
            return False
        identity = _identity_of(row)
        if words[ROW] != identity:
            words[ROW] = 0  # a reader must not mistake these timers for those of the earlier row
        count = len(timers)
        for place, word in enumerate(struct.unpack(f"{count}Q", struct.pack(f"{count}d", *timers))):
            words[TIMERS + place] = word
        words[ROW] = identity
        return True

    def forget(self) -> None:
        """Let the timers in the row count: it was saved just now."""
        self._words[ROW] = 0

    def latest(self, row: Columns, state: NodeState) -> NodeState:
        """The state in this row, with the timers that were saved since."""
        words, last = self._words, self._last
        if not words[ROW]:
            return state
        timers = timers_of(state.role)
        count = len(timers)
        identity, *shared = found = [*words[ROW : TIMERS + count]]
        if last is not None and last[0] is state and last[1] == found:
            return last[2]
        # Another process may have replaced them while they were read.
        if identity != _identity_of(row) or identity != words[ROW]:
            return state
        latest = struct.unpack(f"{count}d", struct.pack(f"{count}Q", *shared))
        combined = state if latest == timers else with_timers(state, latest)
        self._last = state, found, combined
        return combined


def _identity_of(row: Columns) -> int:
    """An older copy of the database never has the same: each promise adds to `durable_saves`."""
    names = ("incarnation", "durable_saves", "current_term", "role", "role_data")
    text = " ".join(str(row[name]) for name in names)
    return int.from_bytes(hashlib.blake2b(text.encode(), digest_size=8).digest(), "big") or 1
