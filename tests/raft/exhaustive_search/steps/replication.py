"""A leader sends a heartbeat, with the entries or the chunk that each peer lacks."""

from __future__ import annotations

from collections.abc import Iterator

from raft_config.core.effects import Effect
from raft_config.core.events import Tick

from ..node import Action, Node, RunningNode
from .kind import StepKind


class Replication(StepKind):
    def sending_events(self, leader: Node) -> Iterator[Action]:
        yield Heartbeat()


class Heartbeat(Action):
    text = "timer"
    is_heartbeat = True

    def run(self, node: RunningNode) -> list[Effect]:
        return node.step(Tick())
