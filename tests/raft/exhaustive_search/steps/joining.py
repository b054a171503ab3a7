"""An empty node hears the leaders of two generations, in any order: see `starts._two_generations`.

That needs no further step. It must not campaign too early, which `safety` would notice. And it must
not wait for ever, for an entry that only the other log has.
"""

from __future__ import annotations

from raft_config.core.messages import AppendEntries

from ...simulation.invariants import require
from ..node import Node
from ..state import NODES, State
from .kind import StepKind


class Joining(StepKind):
    def check(self, state: State) -> None:
        values = self.cluster.values
        for sender in state[NODES]:
            for _ticks, request in self.cluster.requests(sender):
                if not isinstance(values[request].message, AppendEntries):
                    continue
                arrival = self.cluster.arrival(state, request)
                if _is_level_with(values[arrival.before], values[sender]):
                    after = values[arrival.after].state
                    require(not after.is_replaying, "A node replays for ever", after.node_id)


def _is_level_with(node: Node, leader: Node) -> bool:
    """Whether the leader has committed its whole log, and the node has applied all of it."""
    ours = node.state
    theirs = leader.state
    return (
        theirs.is_leader
        and ours.configuration == theirs.configuration
        and ours.current_term == theirs.current_term
        and ours.last_applied == theirs.commit_index == theirs.last_log_index
    )
