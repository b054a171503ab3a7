"""A node in memory: step, save, then send.

It does the same as a node with a database (lock, load, step, save, commit, send), without the lock
and the database.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable
from typing import Any, Protocol

from ..core import raft
from ..core.commit import Outcome, outcome_of
from ..core.configuration import Member, initial_configuration
from ..core.effects import Accepted, Effect, Notification, Refused, Reply, Send, error_for
from ..core.events import Event, MembershipChange, Propose, Receive, Tick, Wake
from ..core.messages import Envelope
from ..core.pipeline import perform
from ..core.settings import RaftSettings
from ..core.state import PROTOCOL_VERSION, NodeState, new_node
from ..exceptions import EntryLostError, InvariantViolatedError, OutcomeUnknownError
from .storage import MemoryStateMachine, MemoryStorage, StateMachine

Listener = Callable[[str, Notification], None]
"""Called with a node's id and a notification: a new role, leader or configuration."""

MembersProvider = Callable[[], Iterable[Member | str]]
"""A function without arguments that returns the first members, as ids or `Member` values."""


class Network(Protocol):
    """What a node needs from outside: the time, and a way to reach its peers."""

    now: float

    def send(self, envelope: Envelope) -> None:
        """Send a message to its recipient. It may be lost."""

    def forward(self, sender: str, leader_id: str, commands: tuple[bytes, ...]) -> Accepted:
        """Propose the commands on `leader_id`, which must not forward. Raises ProposalError."""


class MemoryNode:
    """A node that steps and saves each event, and only then sends messages.

    `members` are the first members: ids, `Member` values, or a callable that returns them. Every
    founding node must get the same members. Without `members` the node is a single-node cluster.
    With an empty list it waits until an existing cluster adds it.
    """

    def __init__(
        self,
        node_id: str,
        network: Network,
        *,
        members: MembersProvider | Iterable[Member | str] | None = None,
        settings: RaftSettings | None = None,
        machine: StateMachine | None = None,
        incarnation: str = "",
        jitter: Callable[[], float] = random.random,
        listener: Listener | None = None,
    ) -> None:
        self.node_id = node_id
        self.network = network
        self.settings = settings or RaftSettings()
        self.jitter = jitter
        self.listener = listener
        if members is None:
            members = [node_id]
        elif callable(members):
            members = members()
        configuration = initial_configuration(
            member if isinstance(member, Member) else Member(member, version=PROTOCOL_VERSION)
            for member in members
        )
        deadline = network.now + self.settings.election_timeout_seconds * jitter()
        state = new_node(
            node_id, configuration, incarnation=incarnation, election_deadline=deadline
        )
        self.storage: MemoryStorage = MemoryStorage(state, machine or MemoryStateMachine())

    @property
    def state(self) -> NodeState:
        return self.storage.state

    @property
    def is_leader(self) -> bool:
        """Whether this node is the leader, as far as it knows."""
        return self.state.is_leader

    # -- the node's operations

    def tick(self) -> float:
        """Do the timed work that is due, and return the time of the next tick."""
        self.handle(Tick())
        return raft.next_deadline(self.state)

    def receive(self, envelope: Envelope) -> None:
        """Handle a message. A response, if there is one, is sent through the network."""
        self.handle(Receive(envelope))

    def propose(self, *commands: bytes) -> Ticket:
        """Send commands to the leader, from any node. Raises ProposalError if none was stored."""
        if self.is_leader or self.state.leader_id is None:
            accepted = self.accept(commands)
        else:
            if self.state.is_resting:
                self.handle(Wake())
            accepted = self.network.forward(self.node_id, self.state.leader_id, commands)
        return Ticket(self, accepted.index + len(commands) - 1, accepted.term)

    def accept(self, commands: tuple[bytes, ...]) -> Accepted:
        """Append commands to the log of this node. Raises ProposalError if it is not the leader."""
        return self._answer(self.handle(Propose(commands)))

    def change_members(self, change: MembershipChange) -> Ticket:
        """Propose an AddLearner, Promote, Remove or ChangeAddress. Call it on the leader.

        Raises MembershipError or ProposalError.
        """
        accepted = self._answer(self.handle(change))
        return Ticket(self, accepted.index, accepted.term)

    def handle(self, event: Event) -> list[Effect]:
        """Step and save an event, and only then send."""
        effects = perform(
            self.storage,
            event,
            settings=self.settings,
            now=self.network.now,
            jitter=self.jitter(),
        )
        self._send(effects)
        return effects

    def _send(self, effects: Iterable[Effect]) -> None:
        for effect in effects:
            if isinstance(effect, (Send, Reply)):
                self.network.send(effect.envelope)
            elif self.listener is not None and isinstance(effect, Notification):
                self.listener(self.node_id, effect)

    def _answer(self, effects: Iterable[Effect]) -> Accepted:
        for effect in effects:
            if isinstance(effect, Accepted):
                return effect
            if isinstance(effect, Refused):
                raise error_for(effect, self.state.current_term)
        raise InvariantViolatedError("A proposal was neither accepted nor refused.")


class Ticket:
    """A proposal that the leader has accepted, and that will be applied or lost."""

    def __init__(self, node: MemoryNode, index: int, term: int) -> None:
        self.node = node
        self.index = index
        self.term = term

    @property
    def outcome(self) -> Outcome:
        """The proposal's outcome, as far as the node where it was proposed knows."""
        storage = self.node.storage
        return outcome_of(storage.state, storage.log, self.index, self.term)

    @property
    def is_done(self) -> bool:
        return self.outcome is not Outcome.PENDING

    def result(self) -> Any:
        """What the state machine returned. Raises EntryLostError or OutcomeUnknownError."""
        outcome = self.outcome
        if outcome is Outcome.LOST:
            raise EntryLostError(self.index, self.term)
        if outcome is Outcome.APPLIED:
            return self.node.storage.results.get(self.index)
        raise OutcomeUnknownError
