"""The results of the slow checks that only raft_doctor runs."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from ...exceptions import RaftConfigError
from .driver_check import Queue
from .facts import Facts


@dataclass(frozen=True, slots=True)
class ReverseProbe:
    """Whether a peer reaches this node."""

    address: str
    """The URL that the peer uses for this node."""
    problem: str | None
    """Why it cannot reach this node; "" if it can, None if it did not say."""


@dataclass(frozen=True, slots=True)
class Probes:
    """What only raft_doctor finds out; the defaults mean that the probe did not run."""

    queue: Queue | None = None
    own_url: RaftConfigError | None = None
    """Why this node's own URL does not answer."""
    is_own_url_known: bool = False
    reverse_probes: Mapping[str, ReverseProbe] = field(default_factory=dict)
    join: Facts | RaftConfigError | None = None
    """The facts of the member at JOIN or in PEERS, or the error from querying it or etcd."""
