"""A state of the cluster, and a step from one state to the next.

Nodes, messages, reads and histories are given by their numbers: see `symmetry.Numbering`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from raft_config.core.events import Event

from .node import Action

State = tuple[int, ...]
"""Each node, then the message that the network keeps, the read under way, and the history."""

NODES = slice(-3)
KEPT = -3
READ = -2
HISTORY = -1


@dataclass(frozen=True, slots=True, eq=False)
class Transition:
    """What one event does to the node at `position` of a state."""

    position: int
    event: Event | Action
    before: int
    after: int
    sent: tuple[int, ...] = ()
    replaces_database: bool = False
    error: Exception | None = None


class Step(NamedTuple):
    """Events on nodes. Each other field, if it is given, replaces that part of the state."""

    transitions: tuple[Transition, ...]
    kept: int | None = None
    read: int | None = None
    history: int | None = None
