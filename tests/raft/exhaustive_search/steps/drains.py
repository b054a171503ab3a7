"""A node is drained, or allowed to lead again. While it is drained, it must only follow."""

from __future__ import annotations

from collections.abc import Iterator

from raft_config.core.events import Drain
from raft_config.core.state import Follower

from ...simulation.invariants import require
from ..node import Node
from ..state import State
from .kind import StepKind


class Drains(StepKind):
    def events(self, node: Node) -> Iterator[Drain]:
        yield Drain(not node.state.drained)

    def check(self, state: State) -> None:
        for node in self.cluster.nodes_of(state):
            if node.state.drained:
                is_follower = isinstance(node.state.role, Follower)
                require(is_follower, "A drained node campaigns", node.state.node_id)
