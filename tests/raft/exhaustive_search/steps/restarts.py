"""A node loses some or all of its relaxed saves, as in a power cut."""

from __future__ import annotations

from collections.abc import Iterator

from raft_config.core.effects import Effect

from ..node import Action, Node, RunningNode
from .kind import StepKind


class Restarts(StepKind):
    def events(self, node: Node) -> Iterator[Action]:
        yield Flush()
        yield Restart()


class Flush(Action):
    text = "the relaxed saves reach the disk"

    def run(self, node: RunningNode) -> list[Effect]:
        node.flush()
        return []


class Restart(Action):
    text = "restart"

    def run(self, node: RunningNode) -> list[Effect]:
        node.crash()
        return []
