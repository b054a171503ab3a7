"""Clients of the simulated cluster: they read, write, plan, give up and try again.

A client has one operation under way. It asks any node; a node that does not lead passes the
request on, once. An answer can be lost; then the client asks another node under the same request
id. What a client never learned is recorded as unknown, not as failed. Times in the history are
step numbers, which are unique.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from raft_config.core.commit import Outcome, outcome_of
from raft_config.core.effects import Accepted, Effect, Refusal, Refused
from raft_config.core.events import ApplyCommit, Propose, Wake
from raft_config.core.messages import Envelope, RequestTermResponse
from raft_config.core.read_index import ReadRound
from raft_config.exceptions import NotLeaderError, RolledBackError
from raft_config.memory import MemoryNode
from raft_config.state_machine import Answer, AnyCommand, Command, Value, encode_command

from .linearizability import Operation
from .plans import PLANNED, Plans
from .world import SimNode, World

MAX_ATTEMPTS = 6


@dataclass(slots=True)
class Request:
    """One operation of a client, through all its attempts."""

    client: int
    request_id: str
    kind: str
    key: str
    argument: Any
    command: bytes
    invoked_at: int
    attempt: int = 1
    is_done: bool = False


@dataclass(slots=True)
class Waiter:
    """A request that a node has taken on: until its index is applied there."""

    request: Request
    attempt: int
    index: int
    term: int = 0
    generation: str = ""


@dataclass(slots=True)
class Waiting:
    """Who waits at one node. All of it is gone when its process dies."""

    writes: list[Waiter] = field(default_factory=list)
    rounds: dict[str, tuple[ReadRound, Request, int, SimNode]] = field(default_factory=dict)
    reads: list[Waiter] = field(default_factory=list)


class Clients:
    """All clients of a world, and the history of what they saw."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.keys = [f"K{number}" for number in range(world.knobs.keys)]
        self.history: list[Operation] = []
        self.plans = Plans(world)
        self.seen: dict[tuple[int, str], tuple[Any, int]] = {}
        """What each client last saw of a key: value, and the index that set it."""
        self.under_way: list[Request] = []
        self.waiting: dict[str, tuple[int, Waiting]] = {}
        self._written = 0
        self._requests = 0
        world.after_step.append(self._observe)
        world.on_term = self._hear_term
        for client in range(world.knobs.clients):
            world.schedule(world.rng.random(), self._begin, client)

    # -- the client's side

    def _begin(self, client: int) -> None:
        if self.world.is_calm:
            return
        # In a world that rests, all clients pause together: for three intervals out of four.
        interval = self.world.knobs.settings.rest_interval_seconds
        if interval and (into := self.world.now % (4 * interval)) > interval:
            pause = 4 * interval - into + self.world.rest_rng.random() * interval
            self.world.schedule(pause, self._begin, client)
            return
        rng = self.world.rng
        key = rng.choice(self.keys)
        kind = self.plans.draw(rng.choice(("read", "read", "write", "write", "cas")))
        request = self._make(client, kind, key)
        self.under_way.append(request)
        self._attempt(request)

    def _make(self, client: int, kind: str, key: str) -> Request:
        self._requests += 1
        request_id = f"{client}-{self._requests}"
        command: AnyCommand = Command(request_id)
        argument: Any = None
        if kind in PLANNED:
            self._written += 1
            seen = self.seen.get((client, key), (None, 0))
            command, kind, argument = self.plans.make(kind, request_id, key, self._written, seen)
        elif kind != "read":
            command, argument = self._change(request_id, client, kind, key)
        return Request(
            client, request_id, kind, key, argument, encode_command(command), self.world.steps
        )

    def _change(self, request_id: str, client: int, kind: str, key: str) -> tuple[AnyCommand, Any]:
        self._written += 1
        new = self._written if self.world.rng.random() < 0.9 else None
        change = Command(
            request_id,
            values={} if new is None else {key: json.dumps(new)},
            reset=(key,) if new is None else (),
        )
        if kind != "cas":
            return change, new
        old, index = self.seen.get((client, key), (None, 0))
        return replace(change, expected={key: index}), (old, new)

    def _attempt(self, request: Request) -> None:
        rng = self.world.rng
        node_id = rng.choice(list(self.world.nodes))
        self.world.schedule(
            rng.random() * 0.02, self._arrive, (request, request.attempt, node_id, True)
        )
        timeout = self.world.knobs.client_timeout_seconds * (0.5 + rng.random())
        self.world.schedule(timeout, self._time_out, (request, request.attempt))

    def _time_out(self, argument: tuple[Request, int]) -> None:
        request, attempt = argument
        if request.is_done or request.attempt != attempt:
            return
        self.world.counts["client timeouts"] += 1
        self.retry(request)

    def retry(self, request: Request) -> None:
        """Try again through another node, under the same request id, or give up not knowing."""
        if request.attempt >= MAX_ATTEMPTS or self.world.is_calm:
            self._finish(request, None, returned_at=None)
            return
        request.attempt += 1
        self.world.counts["retries"] += 1
        self._attempt(request)

    def _finish(
        self, request: Request, result: Any, returned_at: int | None, index: int = 0
    ) -> None:
        request.is_done = True
        self.under_way.remove(request)
        self.history += self.plans.operations(request, result, returned_at, index)
        self.world.counts["unknown" if returned_at is None else request.kind + "s"] += 1
        self.world.schedule(self.world.rng.random() * 0.1, self._begin, request.client)

    def give_up_all(self) -> None:
        """At the end of the faults: the outcome of what has no answer yet is unknown."""
        for request in list(self.under_way):
            self._finish(request, None, returned_at=None)

    # -- the way to the leader

    def _arrive(self, argument: tuple[Request, int, str, bool]) -> None:
        request, attempt, node_id, may_forward = argument
        sim = self.world.nodes.get(node_id)
        if request.is_done or request.attempt != attempt or sim is None or not sim.is_up:
            return
        if self.world.now < sim.paused_until:
            self.world.schedule(sim.paused_until - self.world.now, self._arrive, argument)
            return
        if request.kind == "read":
            if sim.node.state.is_resting:
                self.world.handle(sim, Wake())
            if not sim.is_up:
                return
            self._ask_index(request, attempt, sim, may_forward=may_forward)
        else:
            self._propose(request, attempt, sim, may_forward=may_forward)

    def _propose(self, request: Request, attempt: int, sim: SimNode, *, may_forward: bool) -> None:
        for effect in self.world.handle(sim, Propose((request.command,))):
            if isinstance(effect, Accepted):
                waiter = Waiter(request, attempt, effect.index, effect.term, effect.generation)
                self._waiting(sim).writes.append(waiter)
                self._observe(sim, ())
            elif isinstance(effect, Refused):
                self._count_refusal(effect)
                if effect.refusal is Refusal.WAKING:
                    again = (request, attempt, sim.node_id, may_forward)
                    self.world.schedule(self.world.knobs.delay_seconds, self._arrive, again)
                if effect.refusal is Refusal.NOT_LEADER and effect.leader_id and may_forward:
                    self._forward(request, attempt, sim, effect.leader_id)

    def _forward(self, request: Request, attempt: int, sim: SimNode, leader_id: str) -> None:
        if (sim.node_id, leader_id) not in self.world.cut_links:
            self.world.counts["forwarded"] += 1
            delay = self.world.knobs.delay_seconds
            self.world.schedule(delay, self._arrive, (request, attempt, leader_id, False))

    def _count_refusal(self, effect: Refused) -> None:
        if effect.refusal is not Refusal.NOT_LEADER:
            self.world.counts[f"refused: {effect.refusal.name.lower()}"] += 1

    # -- linearizable reads: the index from the leader, the value from the node asked

    def _ask_index(
        self,
        request: Request,
        attempt: int,
        origin: SimNode,
        *,
        may_forward: bool,
        leader: SimNode | None = None,
    ) -> None:
        asked = leader or origin
        try:
            read = ReadRound(asked.node.state, f"{request.request_id}/{attempt}/{self.world.steps}")
        except NotLeaderError as error:
            if error.leader_id and may_forward:
                self._forward_read(request, attempt, origin, error.leader_id)
            return
        self._waiting(asked).rounds[read.read_id] = (read, request, attempt, origin)
        for envelope in (*read.requests(), *read.requests()):  # the others, too
            asked.send(envelope)
        self._settle_round(asked, read.read_id)

    def _forward_read(
        self, request: Request, attempt: int, origin: SimNode, leader_id: str
    ) -> None:
        leader = self.world.nodes.get(leader_id)
        if leader is None or (origin.node_id, leader_id) in self.world.cut_links:
            return

        def arrive(_: object) -> None:
            is_up = leader.is_up and self.world.is_current(leader)
            is_awaited = not request.is_done and request.attempt == attempt
            if is_up and is_awaited and self.world.now >= leader.paused_until:
                self._ask_index(request, attempt, origin, may_forward=False, leader=leader)

        self.world.counts["forwarded"] += 1
        self.world.schedule(self.world.knobs.delay_seconds, arrive, None)

    def _hear_term(self, sim: SimNode, envelope: Envelope) -> None:
        assert isinstance(envelope.message, RequestTermResponse)
        read_id = envelope.message.read_id
        if read_id in self._waiting(sim).rounds:
            self._waiting(sim).rounds[read_id][0].handle_response(envelope)
            self._settle_round(sim, read_id)

    def _settle_round(self, sim: SimNode, read_id: str) -> None:
        read, *asked = self._waiting(sim).rounds[read_id]
        if read.is_confirmed and self._remembers(sim, read):
            self._hand_index(sim, *asked, read.index)
        if read.is_confirmed or read.is_deposed:
            del self._waiting(sim).rounds[read_id]

    def _remembers(self, sim: SimNode, read: ReadRound) -> bool:
        try:
            read.require_known_saves(lambda: sim.node.state)
        except RolledBackError:
            return False
        return True

    def _hand_index(
        self, leader: SimNode, request: Request, attempt: int, origin: SimNode, index: int
    ) -> None:
        def arrive(_: object) -> None:
            if origin.is_up and self.world.is_current(origin):
                self._waiting(origin).reads.append(Waiter(request, attempt, index))
                self._observe(origin, ())

        if origin is leader:
            arrive(None)
        elif (leader.node_id, origin.node_id) not in self.world.cut_links:
            self.world.schedule(self.world.knobs.delay_seconds, arrive, None)

    # -- the node's side: answers

    def _waiting(self, sim: SimNode) -> Waiting:
        boots, found = self.waiting.get(sim.node_id, (-1, Waiting()))
        if boots != sim.boots:
            found = Waiting()
            self.waiting[sim.node_id] = (sim.boots, found)
        return found

    def _observe(self, sim: SimNode, _effects: Sequence[Effect]) -> None:
        """After a step of a node: answer those that waited there for it."""
        waiting = self._waiting(sim)
        if waiting.writes:
            waiting.writes = [
                write for write in waiting.writes if not self._settle(sim.node, write)
            ]
        if waiting.reads:
            applied = sim.node.state.last_applied
            ready = [read for read in waiting.reads if read.index <= applied]
            waiting.reads = [read for read in waiting.reads if read.index > applied]
            for read in ready:
                self._answer_read(sim.node, read)

    def _settle(self, node: MemoryNode, waiter: Waiter) -> bool:
        storage = node.storage
        outcome = outcome_of(storage.state, storage.log, waiter.index, waiter.term)
        if outcome is Outcome.PENDING:
            return False
        if outcome is Outcome.APPLIED and waiter.index in storage.results:
            self._answer_write(waiter, storage.results[waiter.index])
            self._tell_of_commit(waiter)
        elif outcome is Outcome.LOST:
            self.world.counts["entries lost"] += 1
        return True

    def _tell_of_commit(self, waiter: Waiter) -> None:
        """Any node may have passed the request on, and hears then what became of it; even late."""
        rng = self.world.rng
        sim = rng.choice(list(self.world.nodes.values()))

        def arrive(_: object) -> None:
            if sim.is_up and self.world.is_current(sim) and self.world.now >= sim.paused_until:
                self.world.handle(sim, ApplyCommit(waiter.index, waiter.term, waiter.generation))

        self.world.schedule(rng.random() ** 4, arrive, None)

    def _answer_write(self, waiter: Waiter, answer: Answer) -> None:
        self.world.invariants.check_acknowledged(waiter.index)
        request = waiter.request
        took_effect = not answer.conflicts

        def arrive(_: object) -> None:
            if not request.is_done:
                if took_effect and request.kind == "write":
                    index = answer.index if request.argument is not None else 0
                    self.seen[request.client, request.key] = (request.argument, index)
                self._finish(request, took_effect, returned_at=self.world.steps, index=answer.index)

        self._reply(arrive)

    def _answer_read(self, node: MemoryNode, waiter: Waiter) -> None:
        request = waiter.request
        found: Value | None = node.storage.machine.values.get(request.key)  # type: ignore[attr-defined]
        value = (json.loads(found.text), found.index) if found else (None, 0)

        def arrive(_: object) -> None:
            if not request.is_done:
                self.seen[request.client, request.key] = value
                self._finish(request, value[0], returned_at=self.world.steps)

        self._reply(arrive)

    def _reply(self, arrive: Any) -> None:
        rng = self.world.rng
        if self.world.is_calm or rng.random() >= self.world.knobs.loss:
            self.world.schedule(rng.random() * 0.02, arrive, None)
