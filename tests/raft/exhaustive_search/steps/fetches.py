"""A node fetches its next message from another, which may no longer lead."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from raft_config.core.effects import Effect
from raft_config.core.events import Fetch

from ..node import Action, Node, RunningNode
from ..reductions import NOW
from .kind import StepKind


class Fetches(StepKind):
    def events(self, node: Node) -> Iterator[Fetch]:
        if not node.state.is_leader:
            yield from map(Fetch, self.bounds.node_ids)

    def sending_events(self, leader: Node) -> Iterator[Action]:
        yield from map(FetchInTime, self.bounds.node_ids)


@dataclass(frozen=True)
class FetchInTime(Action):
    """A leader whose heartbeat is overdue would not answer."""

    text = "{node_id} fetches its next message"
    node_id: str

    def run(self, node: RunningNode) -> list[Effect]:
        node.change_role(heartbeat_deadline=NOW)
        return node.step(Fetch(self.node_id))
