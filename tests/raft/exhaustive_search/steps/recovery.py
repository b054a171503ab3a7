"""Any one member begins a new generation, as after a lost majority. The others go on as before."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import TYPE_CHECKING

from raft_config.core.configuration import Configuration, Member
from raft_config.core.effects import Effect
from raft_config.core.log import Entry, SnapshotMeta
from raft_config.core.state import node_with_snapshot
from raft_config.state_machine import digest_of

from ..node import NEW_DATABASE, Action, Node, RunningNode
from ..safety import History, history_of, with_history
from ..state import HISTORY, NODES, State, Step
from .kind import StepKind

if TYPE_CHECKING:
    from ..cluster import Cluster

RECOVERED_GENERATION = "recovered generation"


class Recovery(StepKind):
    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self.recovery_of = cache(self.recovery_of)

    def steps(self, state: State) -> Iterator[Step]:
        if self.has_lost_data(state):
            return
        for node in state[NODES]:
            if self.cluster.values[node].state.configuration.members:
                yield self.recovery_of(node, state[HISTORY])

    def recovery_of(self, node: int, histories: int) -> Step:
        """In the new generation, all that the survivor has stored counts as committed."""
        values = self.cluster.values
        transition = self.cluster.handle(node, Recover())
        before = values[node]
        after = values[transition.after]
        term = after.state.current_term
        compacted = history_of(values[histories], before).committed[: before.state.snapshot_index]
        kept = (*compacted, *before.entries, Entry(after.state.snapshot_index, term))
        history = History(committed=kept, commit_terms=(term,) * len(kept))
        both = with_history(values[histories], after, history)
        return Step((transition,), history=self.cluster.number(both))


class Recover(Action):
    """As `recovery._continue_alone`, without the two entries that note it in the history."""

    text = "raft_recover"

    def run(self, node: RunningNode) -> list[Effect]:
        node_id = node.state.node_id
        index = node.state.last_log_index + 1
        term = node.state.current_term + 1
        survivor = Member(node_id, incarnation=NEW_DATABASE)
        alone = Configuration((survivor,), index, generation=RECOVERED_GENERATION)
        state = node_with_snapshot(node_id, alone, incarnation=NEW_DATABASE, index=index, term=term)
        state = state.with_changes(version=node.bounds.version)

        commands = [entry.command for entry in node.log.kept]
        data = node.log.snapshot_bytes + b"".join(commands)
        snapshot = SnapshotMeta(index, term, alone, len(data), digest_of(data))
        recovered = Node(state, applied=data, snapshot=snapshot, snapshot_bytes=data)
        node.replacement = RunningNode(recovered, node.bounds).frozen()
        return []
