"""A node hears that a command is committed, as from the leader's answer to a forwarded write.

The answer may be for any command that was ever committed, and arrive however late.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import TYPE_CHECKING

from raft_config.core.events import ApplyCommit

from ..safety import history_of
from ..state import HISTORY, NODES, State, Step
from .kind import StepKind

if TYPE_CHECKING:
    from ..cluster import Cluster


class Forwards(StepKind):
    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self._answers = cache(self._answers)

    def steps(self, state: State) -> Iterator[Step]:
        for node in state[NODES]:
            yield from self._answers(node, state[HISTORY])

    def _answers(self, number: int, histories: int) -> list[Step]:
        node = self.cluster.values[number]
        state = node.state
        history = history_of(self.cluster.values[histories], node)
        steps = []
        for entry in history.committed:
            # A leader has not forwarded the commands of its own term.
            is_own = state.is_leader and entry.term == state.current_term
            if entry.command and not is_own:
                answer = ApplyCommit(entry.index, entry.term, state.configuration.generation)
                steps.append(self.step(number, answer))
        return steps
