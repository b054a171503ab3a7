"""A leader steps down, a pre-vote fails, or a heartbeat overtakes the entries."""

from __future__ import annotations

from collections.abc import Iterator

from raft_config.core.effects import Effect
from raft_config.core.events import Tick

from ..node import Action, Node, RunningNode
from ..reductions import MUCH_LATER, NOW
from .kind import StepKind


class Timeouts(StepKind):
    def events(self, node: Node) -> Iterator[Action]:
        yield TimeOut()

    def sending_events(self, leader: Node) -> Iterator[Action]:
        yield SecondHeartbeat()


class TimeOut(Action):
    text = "timer, after a long silence"

    def run(self, node: RunningNode) -> list[Effect]:
        node.step(Tick(), now=MUCH_LATER)
        return []  # its requests for a pre-vote are lost


class SecondHeartbeat(Action):
    """The leader still awaits the answers to the first, so the second has no entries."""

    text = "timer, twice"
    is_heartbeat = True

    def run(self, node: RunningNode) -> list[Effect]:
        node.step(Tick())
        return node.step(Tick(), now=NOW + node.settings.heartbeat_interval_seconds)
