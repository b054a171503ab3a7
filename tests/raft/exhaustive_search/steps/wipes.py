"""Any one database is wiped. The node comes back under its id, with a new incarnation."""

from __future__ import annotations

from collections.abc import Iterator

from raft_config.core.configuration import Configuration
from raft_config.core.effects import Effect

from ..bounds import Wipe
from ..node import Action, Node, RunningNode, first_members
from ..state import NODES, State, Step
from .kind import StepKind


class Wipes(StepKind):
    def steps(self, state: State) -> Iterator[Step]:
        if self.has_lost_data(state):
            return
        nodes = self.cluster.nodes_of(state)
        for node_id, number in zip(self.bounds.node_ids, state[NODES], strict=True):
            if not self._may_wipe(node_id, nodes):
                continue
            yield self.step(number, WipeWithJoin())
            # A node that has founded a cluster alone has no PEERS.
            if self.bounds.founders == self.bounds.node_ids:
                yield self.step(number, WipeWithPeers())

    def _may_wipe(self, node_id: str, nodes: list[Node]) -> bool:
        if self.bounds.wipe is Wipe.AT_ANY_TIME:
            return True
        states = [node.state for node in nodes]
        committed = [state.configuration_at(state.commit_index) for state in states]
        if not any(_has_incarnation(members, node_id) for members in committed):
            return False
        if self.bounds.wipe is Wipe.ONCE_COMMITTED:
            return True
        others = [state for state in states if state.node_id != node_id]
        return all(_has_incarnation(state.configuration, node_id) for state in others)


def _has_incarnation(members: Configuration | None, node_id: str) -> bool:
    if members is None or node_id not in members.by_id:
        return False
    return members.by_id[node_id].incarnation != ""


class WipeWithJoin(Action):
    text = "the database is wiped, and the node has JOIN"

    def run(self, node: RunningNode) -> list[Effect]:
        node.begin_again(Configuration())
        return []


class WipeWithPeers(Action):
    text = "the database is wiped, and the node has PEERS"

    def run(self, node: RunningNode) -> list[Effect]:
        node.begin_again(first_members(node.bounds))
        return []
