"""A leader begins to rest, also without a follower that lags. Any node wakes up."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from raft_config.core.effects import Effect
from raft_config.core.events import Tick, Wake

from ..node import Action, Node, RunningNode
from ..reductions import LONG_AGO
from .kind import StepKind
from .timeouts import SecondHeartbeat


class Resting(StepKind):
    def events(self, node: Node) -> Iterator[Wake]:
        yield Wake()

    def sending_events(self, leader: Node) -> Iterator[Action]:
        yield QuietHeartbeat()
        # A leader that a proposal wakes sends a heartbeat ahead of the entry.
        if not leader.state.is_resting:
            yield SecondHeartbeat()


class QuietHeartbeat(Action):
    text = "timer, after a quiet time in which the peers that lag were silent"
    is_heartbeat = True

    def run(self, node: RunningNode) -> list[Effect]:
        progress = dict(node.state.role.progress)
        for peer, known in progress.items():
            if known.match_index < node.state.last_log_index:
                progress[peer] = replace(known, contact_at=LONG_AGO)
        node.change_role(progress=progress)
        node.state = node.state.with_changes(quiet_since=LONG_AGO)
        return node.step(Tick())
