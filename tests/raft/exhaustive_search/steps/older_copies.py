"""Any one database is copied at any moment, and the copy replaces it at any later one."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

from raft_config.core.effects import Effect
from raft_config.core.messages import Envelope
from raft_config.core.state import NodeState

from ..bounds import OlderCopy
from ..node import REST_SECONDS, STOPPED, Action, Node, RunningNode, settings_of
from ..reductions import LONG_AGO, NOW, with_progress
from ..state import NODES, State, Step
from .kind import StepKind


class OlderCopies(StepKind):
    def steps(self, state: State) -> Iterator[Step]:
        if not self.has_lost_data(state):
            for node in state[NODES]:
                yield self.step(node, MakeCopy())

    def events(self, node: Node) -> Iterator[Action]:
        if node.copy is not None:
            yield from map(RestoreCopy, self._ages(node.copy.state))

    def _ages(self, copy: NodeState) -> list[float]:
        """One age in seconds for each span of time in which the core treats the copy alike."""
        if self.bounds.fresh_copy:
            return [0.0]
        ages = [NOW - LONG_AGO]
        if copy.is_leader and copy.is_resting:
            # See `step_context.allowed_silence`: during a rest, and just after one.
            timeout = settings_of(self.bounds).election_timeout_seconds
            ages += [REST_SECONDS, REST_SECONDS + 1.5 * timeout]
        return ages

    def hears(self, node: Node, envelope: Envelope) -> bool:
        if node.state.incarnation == STOPPED:
            return False
        if node.lost_saves and self.bounds.older_copy is OlderCopy.HEARS_THE_AWARE:
            known_saves = envelope.saves.get(node.state.incarnation, 0)
            return known_saves >= node.lost_saves.start
        return True


class MakeCopy(Action):
    text = "the database is copied"

    def run(self, node: RunningNode) -> list[Effect]:
        copy = replace(node.loaded, under_way=frozenset())
        node.replacement = replace(node.loaded, copy=copy)
        return []


@dataclass(frozen=True)
class RestoreCopy(Action):
    text = "the copy replaces the database, {age:g} s after it was made"
    age: float

    def run(self, node: RunningNode) -> list[Effect]:
        copy = node.loaded.copy
        lost_saves = range(copy.state.durable_saves + 1, node.state.durable_saves + 1)
        if not lost_saves:  # no worse than a restart
            node.replacement = replace(copy, lost_saves=lost_saves)
        elif node.bounds.older_copy is OlderCopy.WITH_THE_FILE:
            node.stop()  # as `DatabaseStorage._rollback_in` makes it
        else:
            node.replacement = replace(copy, state=self._aged(copy.state), lost_saves=lost_saves)
        return []

    def _aged(self, state: NodeState) -> NodeState:
        if not state.is_leader:
            return state
        role = with_progress(state.role, contact_at=NOW - self.age)
        if role.transfer is not None:
            transfer = replace(role.transfer, deadline=role.transfer.deadline - self.age)
            role = replace(role, transfer=transfer)
        return state.with_changes(role=role)
