"""Limits and intervals of the core, checked when they are created.

They affect only how fast the cluster works. No value here can make two nodes disagree.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, fields

from ..exceptions import ConfigurationError

MIN_HEARTBEATS_PER_TIMEOUT = 3
"""A follower must be able to miss two heartbeats in a row without campaigning."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RaftSettings:
    """Durations in seconds, sizes in bytes. Raises ConfigurationError, which names the setting."""

    heartbeat_interval_seconds: float = 0.2
    """How often a leader sends a heartbeat; less than a third of the election timeout. In
    RAFT_CONFIG, a longer interval raises the next two keys as needed, unless you set them. It does
    not raise `WRITE_TIMEOUT_SECONDS`: keep that above twice the election timeout."""
    election_timeout_seconds: float = 0.8
    """A follower without a leader waits between once and twice this long, then campaigns."""
    append_retry_seconds: float = 0.5
    """How long a leader waits for the response to a batch before it sends the batch again."""
    max_batch_entries: int = 256
    """The most entries in one message."""
    max_batch_bytes: int = 512 * 1024
    """The most bytes of entries in one message."""
    max_command_bytes: int = 512 * 1024
    """A larger command is refused. Must not be above `max_batch_bytes`."""
    max_uncommitted_entries: int = 1024
    """While this many entries wait for a majority, the leader refuses further proposals."""
    max_apply_entries: int = 1024
    """The most entries that are applied in one transaction."""
    snapshot_entries: int = 10_000
    """A snapshot is taken after this many applied entries, or earlier: see `snapshot_bytes`."""
    snapshot_bytes: int = 16 * 1024 * 1024
    """A snapshot is taken after this many bytes of applied commands, or earlier. It leaves out
    the history and the files once they exceed a quarter of this."""
    trailing_entries: int = 200
    """How many entries before a snapshot are kept, for followers that are a little behind.
    `raft_snapshot` keeps none."""
    snapshot_chunk_bytes: int = 512 * 1024
    """A snapshot is sent in chunks of this size."""
    rest_interval_seconds: float = 0.0
    """After this long without a change the cluster rests, and heartbeats come only this often. With
    0, or anything up to the heartbeat interval, it never rests."""

    def __post_init__(self) -> None:
        for field in fields(self):
            _check_number(field.name, getattr(self, field.name))
        heartbeat_limit = self.election_timeout_seconds / MIN_HEARTBEATS_PER_TIMEOUT
        if self.heartbeat_interval_seconds >= heartbeat_limit:
            raise ConfigurationError(
                "heartbeat_interval_seconds",
                f"must be below a third of election_timeout_seconds ({heartbeat_limit:g}), "
                f"not {self.heartbeat_interval_seconds:g}",
            )
        if self.append_retry_seconds < self.heartbeat_interval_seconds:
            raise ConfigurationError(
                "append_retry_seconds", "must not be below heartbeat_interval_seconds"
            )
        if self.max_command_bytes > self.max_batch_bytes:
            raise ConfigurationError("max_command_bytes", "must not be above max_batch_bytes")


def _check_number(name: str, value: object) -> None:
    allowed = (int, float) if name.endswith("_seconds") else int
    if isinstance(value, bool) or not isinstance(value, allowed):
        kind = "a number" if name.endswith("_seconds") else "a whole number"
        raise ConfigurationError(name, f"must be {kind}, not {value!r}")
    least = 0 if name in ("trailing_entries", "rest_interval_seconds") else 1
    if not math.isfinite(value):
        raise ConfigurationError(name, f"must be finite, not {value!r}")
    if not (value > 0 or value == least):
        bound = "above 0" if least else "0 or more"
        raise ConfigurationError(name, f"must be {bound}, not {value!r}")
