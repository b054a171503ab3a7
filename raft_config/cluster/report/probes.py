"""The results of the slow checks that only raft_doctor runs."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from ...exceptions import RaftConfigError
from ...transport.calls import Probe
from .driver_check import Queue
from .facts import Facts


@dataclass(frozen=True, slots=True)
class Probes:
    """What only raft_doctor finds out; the defaults mean that the probe did not run."""

    queue: Queue | None = None
    own_url: RaftConfigError | None = None
    """Why this node's own URL does not answer."""
    is_own_url_known: bool = False
    reverse_probes: Mapping[str, Probe | None] = field(default_factory=dict)
    """Whether each peer reaches this node; None if it did not say."""
    join: Facts | RaftConfigError | None = None
    """The facts of the member at JOIN or in PEERS, or the error from querying it or etcd."""
