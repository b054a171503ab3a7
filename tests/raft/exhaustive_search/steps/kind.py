"""What a kind of step can add to a search. Each kind overrides only what it needs."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from raft_config.core.events import Event
from raft_config.core.messages import Envelope

from ..node import Action, Node
from ..state import State, Step

if TYPE_CHECKING:
    from ..cluster import Cluster


class StepKind:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.bounds = cluster.bounds

    def events(self, node: Node) -> Iterable[Event | Action]:
        """What can happen on this node, whatever the state of the others."""
        return ()

    def sending_events(self, leader: Node) -> Iterable[Action]:
        """The events in which a leader sends requests that can arrive."""
        return ()

    def requests(self, node: Node) -> Iterable[Envelope]:
        """What the node can send without an event."""
        return ()

    def steps(self, state: State) -> Iterable[Step]:
        """The steps that depend on more than one node."""
        return ()

    def hears(self, node: Node, envelope: Envelope) -> bool:
        """False if this message never reaches the node."""
        return True

    def check(self, state: State) -> None:
        """Raise an error if the state breaks a promise that `safety` does not check."""

    # -- for the subclasses

    def step(self, node: int, event: Event | Action) -> Step:
        return Step((self.cluster.handle(node, event),))

    def may_append(self, node: Node) -> bool:
        """Whether the node leads, and has room for an entry. The core may still refuse it."""
        return node.state.is_leader and node.state.last_log_index < self.bounds.entries

    def has_lost_data(self, state: State) -> bool:
        """Whether a database was wiped, copied or recovered. That happens once on each path."""
        for node in self.cluster.nodes_of(state):
            is_replaced = node.state.incarnation != node.state.node_id
            if is_replaced or node.copy is not None or node.lost_saves is not None:
                return True
        return False
