"""A leader begins a transfer to any node, or gives it up."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from raft_config.core.effects import Effect
from raft_config.core.events import Event, Tick, TransferLeadership

from ..node import Action, Node, RunningNode
from ..reductions import LONG_AGO
from .kind import StepKind


class Transfers(StepKind):
    def events(self, node: Node) -> Iterator[Event | Action]:
        if not node.state.is_leader:
            return
        yield from map(TransferLeadership, self.bounds.node_ids)
        if node.state.role.transfer is not None:
            yield GiveUp()


class GiveUp(Action):
    text = "timer, and the transfer has taken too long"

    def run(self, node: RunningNode) -> list[Effect]:
        node.change_role(transfer=replace(node.state.role.transfer, deadline=LONG_AGO))
        return node.step(Tick())
