"""A leader confirms a linearizable read, with the real `ReadRound`. Any node may then answer it.

The search follows one read at a time, which may begin at any moment. All other reads only send
their requests, so that their answers can come late, or depose a leader.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cache
from typing import TYPE_CHECKING

from raft_config.core.effects import Send
from raft_config.core.messages import Envelope, RequestTermResponse
from raft_config.core.read_index import ReadRound
from raft_config.core.state import NodeState
from raft_config.exceptions import RolledBackError

from ...simulation.invariants import require
from ..node import Node, RunningNode
from ..safety import history_of
from ..state import HISTORY, KEPT, NODES, READ, State, Step
from ..symmetry import HashableDict
from .kind import StepKind

if TYPE_CHECKING:
    from ..cluster import Cluster

FOLLOWED = "the followed read"
OTHER = "another read"


@dataclass(frozen=True, slots=True)
class Read:
    """A round lives in a process, so it outlasts whatever happens to the leader's database."""

    leader: NodeState
    """The leader's state when the read began."""
    acknowledged: int
    """The index of the last change that a client could know of when the read began."""
    answers: tuple[Envelope, ...] = ()

    def round(self) -> ReadRound:
        read_round = ReadRound(self.leader, FOLLOWED)
        for answer in self.answers:
            read_round.handle_response(answer)
        return read_round

    def __str__(self) -> str:
        read_round = self.round()
        text = f"a read at index {read_round.index}, after change {self.acknowledged}"
        verdict = "is confirmed" if read_round.is_confirmed else "waits for a majority"
        return f"{self.leader.node_id}: {text}, {verdict}"


def may_do_harm(read: Read) -> bool:
    """A read that waits for all acknowledged changes is right, so the search does not follow it."""
    return read.round().index < read.acknowledged


def without_progress(leader: NodeState) -> NodeState:
    """The progress only decides who is asked first, and can make a round ignore more answers."""
    role = replace(leader.role, progress=HashableDict(), transfer=None)
    return leader.with_changes(role=role)


class Reads(StepKind):
    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self._beginnings = cache(self._beginnings)
        self._open_requests = cache(self._open_requests)
        self._after_answer = cache(self._after_answer)
        self._check = cache(self._check)

    def requests(self, node: Node) -> list[Envelope]:
        if not node.state.is_leader:
            return []
        sends = [Send(request) for request in _all_requests(ReadRound(node.state, OTHER))]
        return RunningNode(node, self.bounds).envelopes_of(sends, Send)

    def steps(self, state: State) -> Iterator[Step]:
        if self.cluster.values[state[READ]] is None:
            for node in state[NODES]:
                yield from self._beginnings(node, state[HISTORY])
        else:
            yield from self._answers(state)

    def _beginnings(self, number: int, histories: int) -> list[Step]:
        node = self.cluster.values[number]
        if not node.state.is_leader:
            return []
        history = history_of(self.cluster.values[histories], node)
        read = Read(without_progress(node.state), history.acknowledged)
        if not may_do_harm(read):
            return []
        return [Step((), read=self.cluster.number(read))]

    def _answers(self, state: State) -> Iterator[Step]:
        """The round gets an answer of its own, or the late answer to another read.

        To keep one of its own answers for later would only confirm the read later.
        """
        cluster = self.cluster
        read = state[READ]
        leader_id = cluster.values[read].leader.node_id
        leader = state[self.bounds.node_ids.index(leader_id)]
        for request in self._open_requests(read):
            arrival = cluster.arrival(state, request)
            yield Step((arrival,))
            for answer in arrival.sent:
                yield Step((arrival,), read=self._after_answer(read, leader, answer))
        kept = cluster.values[state[KEPT]]
        if kept is not None and kept.recipient == leader_id:
            yield Step((), read=self._after_answer(read, leader, state[KEPT]))

    def _open_requests(self, read: int) -> list[int]:
        read_round = self.cluster.values[read].round()
        if read_round.is_confirmed:
            return []
        return [self.cluster.number(request) for request in _all_requests(read_round)]

    def _after_answer(self, read: int, leader: int, answer: int) -> int:
        values = self.cluster.values
        envelope = values[answer]
        is_for_a_round = isinstance(envelope.message, RequestTermResponse)
        if not is_for_a_round or not self.cluster.hears(leader, envelope):
            return read
        return self.cluster.number(_with_answer(values[read], envelope, values[leader]))

    def check(self, state: State) -> None:
        for node in state[NODES]:
            self._check(state[READ], node)

    def _check(self, read_number: int, node: int) -> None:
        """A node that may answer a confirmed read has each change that was acknowledged before."""
        read = self.cluster.values[read_number]
        if read is None:
            return
        read_round = read.round()
        state = self.cluster.values[node].state
        if read_round.is_confirmed and state.last_applied >= read_round.index:
            is_complete = state.last_applied >= read.acknowledged
            require(is_complete, "A read misses a change", state.node_id, read.acknowledged)


def _all_requests(read_round: ReadRound) -> list[Envelope]:
    """The first requests, and those that follow if they are not answered."""
    first = read_round.requests()
    later = read_round.requests()
    return first + [request for request in later if request not in first]


def _with_answer(read: Read, answer: Envelope, leader: Node) -> Read | None:
    """None if the read has failed. The order of the tests is that of `LinearizableReads.index`."""
    before = read.round()
    if before.is_confirmed:
        return read
    answered = replace(read, answers=(*read.answers, answer))
    after = answered.round()
    if vars(after) == vars(before):
        return read
    if not after.is_confirmed:
        return None if after.is_deposed else answered
    try:
        after.require_known_saves(lambda: leader.state)
    except RolledBackError:
        if not leader.lost_saves:
            raise  # a healthy node must never be taken for a copy
        return None
    return answered
