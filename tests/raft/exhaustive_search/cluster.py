"""The steps that can follow a state of the cluster.

A step is an event on one node, or an exchange: a request arrives, and its answer arrives or is
lost. A request that is lost is a step that is not taken.

Nodes, messages and histories are given by their numbers. Many states consist of the same few
nodes, so the core and the checks run only once for the same numbers.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from itertools import combinations
from typing import NamedTuple

from raft_config.core import events
from raft_config.core.state import NodeState

from . import safety
from .bounds import Bounds
from .node import Action, RunningNode, empty_node
from .symmetry import Numbering

State = tuple[int, ...]
"""Each node, then the message that the network keeps, then the history."""

KEPT = -2
HISTORY = -1


@dataclass(frozen=True, slots=True, eq=False)
class Transition:
    """What one event does to the node at `position` of a state."""

    position: int
    event: events.Event | Action
    before: int
    after: int
    sent: tuple[int, ...] = ()
    error: Exception | None = None


class Step(NamedTuple):
    transitions: tuple[Transition, ...]
    keeps: int | None = None
    """The message that the network keeps from now on, in place of the one before."""


class Cluster:
    """The rules of one search. It has no current state: each method is given one."""

    def __init__(self, bounds: Bounds) -> None:
        self.bounds = bounds
        self.numbering = Numbering(bounds.node_ids)
        self.number = self.numbering.number
        self.values = self.numbering.values
        # Each search has its own caches, because a planted bug changes the results.
        self._local_steps = cache(self._local_steps)
        self._requests = cache(self._requests)
        self._receive = cache(self._receive)
        self._recipient = cache(self._recipient)
        self._record = cache(self._record)
        self._check_node = cache(self._check_node)
        self._check_logs = cache(self._check_logs)

    # -- where the search starts

    def first_state(self) -> State:
        nodes = [empty_node(node_id, self.bounds) for node_id in self.bounds.node_ids]
        state = tuple(map(self.number, [*nodes, None, safety.History()]))
        if self.bounds.founded:
            return self._founded(state)
        if self.bounds.prepared:
            return self._prepared(state)
        return state

    def _founded(self, state: State) -> State:
        state = self._after_event(state, "a", Action.CAMPAIGN)
        for _round in ("votes", "first entry", "commit index"):
            for _ticks, request in self._requests(state[0]):
                *_, answered = self._exchanges(state, (), request)
                state = self.take(state, answered)
        return state

    def _prepared(self, state: State) -> State:
        """Node a leads term 3, and the network keeps b's acknowledgement of two entries of term 1.

        The leader of term 2 has replaced those entries on a. This takes five nodes: among fewer,
        that leader would have needed the vote of a or b.
        """
        state = self._after_election(state, "a", voters="de")
        state = self._after_event(state, "a", events.Propose((b"2.1",)))
        arrival, *_ = self._exchanges_between(state, "a", "b")
        (acknowledgement,) = arrival.transitions[-1].sent
        state = self.take(state, Step(arrival.transitions, keeps=acknowledgement))

        state = self._after_election(state, "e", voters="cd")
        state = self._after_exchange(state, "e", "a")  # which replaces the log of a
        return self._after_election(state, "a", voters="cd")

    def _after_election(self, state: State, candidate: str, voters: str) -> State:
        state = self._after_event(state, candidate, Action.CAMPAIGN)
        for voter in voters:
            state = self._after_exchange(state, candidate, voter)
        return state

    def _after_event(self, state: State, node_id: str, event: events.Event | Action) -> State:
        node = state[self.bounds.node_ids.index(node_id)]
        return self.take(state, Step((self._handle(node, event),)))

    def _after_exchange(self, state: State, sender: str, recipient: str) -> State:
        *_, answered = self._exchanges_between(state, sender, recipient)
        return self.take(state, answered)

    def _exchanges_between(self, state: State, sender: str, recipient: str) -> Iterator[Step]:
        node = state[self.bounds.node_ids.index(sender)]
        for ticks, request in self._requests(node):
            if self.values[request].recipient == recipient:
                yield from self._exchanges(state, ticks, request)

    # -- what can happen

    def steps(self, state: State) -> Iterator[Step]:
        for node in state[:KEPT]:
            yield from self._local_steps(node)
            for ticks, request in self._requests(node):
                yield from self._exchanges(state, ticks, request)
                if self.bounds.late_message:
                    yield Step(ticks, keeps=request)
        if self.values[state[KEPT]] is not None:
            yield from self._exchanges(state, (), state[KEPT])

    def _exchanges(
        self, state: State, ticks: tuple[Transition, ...], message: int
    ) -> Iterator[Step]:
        """The message arrives. Its answer, if it has one, is lost, is kept, or arrives too."""
        arrival = self._receive(state[self._recipient(message)], message)
        yield Step((*ticks, arrival))
        for answer in arrival.sent:
            if self.bounds.late_message:
                yield Step((*ticks, arrival), keeps=answer)
            sender = ticks[-1].after if ticks else state[self._recipient(answer)]
            yield Step((*ticks, arrival, self._receive(sender, answer)))

    def _requests(self, node: int) -> list[tuple[tuple[Transition, ...], int]]:
        """Each request that can come from this node, after the tick that sends it, if any."""
        value = self.values[node]
        if not value.state.is_leader:
            envelopes = sorted(value.under_way, key=lambda envelope: envelope.recipient)
            return [((), self.number(envelope)) for envelope in envelopes]
        ticks = [self._handle(node, Action.HEARTBEAT)]
        if self.bounds.timeouts:
            ticks.append(self._handle(node, Action.SECOND_HEARTBEAT))
        return [((tick,), request) for tick in ticks for request in tick.sent]

    def _local_steps(self, node: int) -> list[Step]:
        steps = []
        for event in self._local_events(self.values[node].state):
            transition = self._handle(node, event)
            if transition.after != node or transition.error:
                steps.append(Step((transition,)))
        return steps

    def _local_events(self, state: NodeState) -> Iterator[events.Event | Action]:
        bounds = self.bounds
        if state.is_leader:
            yield from self._leader_events(state)
        elif bounds.may_campaign(state.node_id, state.current_term):
            yield Action.CAMPAIGN
        if bounds.timeouts:
            yield Action.TIME_OUT
        if bounds.restarts:
            yield Action.FLUSH
            yield Action.RESTART
        if bounds.snapshots:
            yield events.TakeSnapshot()

    def _leader_events(self, state: NodeState) -> Iterator[events.Event | Action]:
        """Every change is tried at every moment. It is up to the core to refuse it."""
        bounds = self.bounds
        yield Action.HEARTBEAT  # whose requests are all lost
        if bounds.timeouts:
            yield Action.SECOND_HEARTBEAT
        if state.last_log_index >= bounds.entries:
            return
        if bounds.proposals:
            # The core does not interpret commands, so one for each index and term is enough.
            command = f"{state.last_log_index + 1}.{state.current_term}"
            yield events.Propose((command.encode(),))
        for node_id in bounds.node_ids:
            if bounds.removals:
                yield events.Remove(node_id)
            if bounds.additions:
                yield events.AddLearner(node_id, promote=False)
                yield events.Promote(node_id)

    def _recipient(self, message: int) -> int:
        return self.bounds.node_ids.index(self.values[message].recipient)

    def _receive(self, node: int, message: int) -> Transition:
        return self._handle(node, events.Receive(self.values[message]))

    def _handle(self, node: int, event: events.Event | Action) -> Transition:
        running = RunningNode(self.values[node], self.bounds)
        position = self.bounds.node_ids.index(running.state.node_id)
        try:
            envelopes = running.handle(event)
        except Exception as error:  # noqa: BLE001 - `take` raises it, where the path is known
            return Transition(position, event, before=node, after=node, error=error)
        after = self.number(running.frozen())
        sent = tuple(map(self.number, envelopes))
        return Transition(position, event, before=node, after=after, sent=sent)

    # -- what comes of it

    def take(self, state: State, step: Step) -> State:
        parts = list(state)
        for transition in step.transitions:
            if transition.error:
                raise transition.error
            if transition.after != transition.before:
                parts[transition.position] = transition.after
                parts[HISTORY] = self._record(parts[HISTORY], transition.before, transition.after)
        if step.keeps is not None:
            parts[KEPT] = step.keeps
        return tuple(parts)

    def check(self, state: State) -> None:
        nodes = state[:KEPT]
        for node in nodes:
            self._check_node(state[HISTORY], node)
        for one, other in combinations(nodes, 2):
            self._check_logs(one, other)

    def is_within_bounds(self, state: State) -> bool:
        for node in state[:KEPT]:
            known = self.values[node].state
            if known.last_log_index > self.bounds.entries or known.current_term > self.bounds.terms:
                return False
        return True

    def _record(self, history: int, before: int, after: int) -> int:
        values = self.values
        return self.number(safety.record(values[history], values[before], values[after]))

    def _check_node(self, history: int, node: int) -> None:
        safety.check_node(self.values[history], self.values[node])

    def _check_logs(self, one: int, other: int) -> None:
        safety.check_logs(self.values[one], self.values[other])
