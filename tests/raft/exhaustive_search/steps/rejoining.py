"""A node whose database was wiped becomes a member again, under its id.

A leader removes it, adds its new database, and promotes it, each at any moment. After a recovery,
the nodes of the old generation may join the new one in this way.
"""

from __future__ import annotations

from collections.abc import Iterator

from raft_config.core.configuration import Configuration
from raft_config.core.effects import Effect
from raft_config.core.events import AddLearner, Event, Promote, Remove
from raft_config.core.state import NodeState

from ..node import NEW_DATABASE, Action, Node, RunningNode
from ..state import NODES, State, Step
from .kind import StepKind
from .recovery import RECOVERED_GENERATION


class Rejoining(StepKind):
    def steps(self, state: State) -> Iterator[Step]:
        if not self.has_lost_data(state):
            return
        nodes = self.cluster.nodes_of(state)
        for number, node in zip(state[NODES], nodes, strict=True):
            for event in self._events(node, nodes):
                yield self.step(number, event)

    def _events(self, node: Node, nodes: list[Node]) -> Iterator[Event | Action]:
        is_left_behind = self.bounds.recovery and node.state.incarnation != NEW_DATABASE
        if is_left_behind:
            yield JoinAgain()
        elif self.may_append(node):
            for other in nodes:
                yield from self._changes(node.state.configuration, other.state)

    def _changes(self, members: Configuration, other: NodeState) -> Iterator[Event]:
        """What a leader with these members does next about the other node."""
        node_id = other.node_id
        member = members.by_id.get(node_id)
        if member is None:
            if other.incarnation == NEW_DATABASE:
                yield AddLearner(node_id, incarnation=NEW_DATABASE, promote=False)
            if self.bounds.recovery:  # an operator adds it by hand, perhaps with its old database
                yield AddLearner(node_id, promote=False)
        elif not member.voter:
            yield Promote(node_id)
        elif other.incarnation not in (node_id, member.incarnation):
            yield Remove(node_id)


class JoinAgain(Action):
    """As `join.newcomer_state`."""

    text = "raft_recover --join"

    def run(self, node: RunningNode) -> list[Effect]:
        node.begin_again(Configuration(generation=RECOVERED_GENERATION))
        return []
