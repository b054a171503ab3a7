"""One node as an immutable value, and what the real core makes of it in one event.

The search ends only because different paths lead to equal states. So a node must not remember the
time, or count its saves: see `reduced`.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum

from raft_config.core.configuration import Member, initial_configuration
from raft_config.core.effects import Effect, Reply, Send
from raft_config.core.events import Event, Receive, Tick
from raft_config.core.log import Entry, SnapshotMeta
from raft_config.core.messages import Envelope, PreVoteResponse
from raft_config.core.pipeline import perform
from raft_config.core.settings import RaftSettings
from raft_config.core.state import PROTOCOL_VERSION, Follower, Leader, NodeState, new_node
from raft_config.memory import MemoryStorage

from .bounds import Bounds
from .symmetry import HashableDict

LONG_AGO = 0.0
NOW = 100.0
MUCH_LATER = 200.0


class Action(Enum):
    """What happens to a node, besides the core's own events."""

    CAMPAIGN = "timer, and the pre-vote succeeds"
    TIME_OUT = "timer, after a long silence"
    HEARTBEAT = "timer"
    SECOND_HEARTBEAT = "timer, twice"
    FLUSH = "the relaxed saves reach the disk"
    RESTART = "restart"


@dataclass(frozen=True, slots=True)
class Node:
    """The content of a node's storage."""

    state: NodeState
    entries: tuple[Entry, ...] = ()
    """The log after the snapshot."""
    applied: bytes = b""
    """The state machine: all commands that it has applied."""
    snapshot: SnapshotMeta | None = None
    snapshot_bytes: bytes = b""
    chunks: bytes = b""
    """What has arrived of the leader's snapshot."""
    flushed: tuple[NodeState, bytes] | None = None
    """The state and the chunks that a restart would find. None in a search without restarts."""
    under_way: frozenset[Envelope] = frozenset()
    """Requests that no heartbeat repeats: a candidate's, and the last ones of a removed leader.

    They can arrive until this node's term or role changes.
    """


def empty_node(node_id: str, bounds: Bounds) -> Node:
    founders = bounds.node_ids[:-1] if bounds.additions else bounds.node_ids
    members = []
    if node_id in founders:
        members = [Member(founder, version=PROTOCOL_VERSION) for founder in founders]
    state = new_node(node_id, initial_configuration(members))
    return RunningNode(Node(state), bounds).frozen()


def reduced(state: NodeState) -> NodeState:
    """Reset the timers, and drop the fields that cannot affect a vote, a log or a commit."""
    return without_bookkeeping(with_timers_reset(state))


def with_timers_reset(state: NodeState) -> NodeState:
    """Set each timer so that it forbids nothing. Safety must not depend on clocks (Raft §5.6).

    Each deadline has passed, no voter protects a leader, and a leader has just heard from all its
    peers. Where a timer would make a real node wait or refuse, the search leaves out the step, or
    loses the message. `Bounds.timeouts` adds what a timer makes a node do instead.
    """
    role = state.role
    if isinstance(role, Leader):
        progress = HashableDict()
        for peer, known in role.progress.items():
            progress[peer] = replace(known, contact_at=NOW, awaiting_deadline=LONG_AGO)
        role = replace(role, heartbeat_deadline=LONG_AGO, progress=progress)
    elif isinstance(role, Follower):
        role = replace(role, election_deadline=LONG_AGO, heard_at=None)
    else:
        role = replace(role, election_deadline=LONG_AGO)
    return state.with_changes(role=role, peer_saves=HashableDict(state.peer_saves))


def without_bookkeeping(state: NodeState) -> NodeState:
    """Drop three fields that would only tell apart nodes that behave alike.

    - `sent_commit` decides whether a leader sends before its next heartbeat, which is always due.
    - `lag` is only reported.
    - `durable_saves` exposes an older copy of a database. It is sent only with an incarnation, and
      these nodes have none, because no database is replaced here.
    """
    role = state.role
    if isinstance(role, Leader):
        progress = HashableDict()
        for peer, known in role.progress.items():
            progress[peer] = replace(known, sent_commit=0)
        role = replace(role, progress=progress)
    else:
        role = replace(role, lag=None)
    return state.with_changes(role=role, durable_saves=0)


@dataclass
class JoiningMachine:
    """Joins its commands, so that one that is lost, repeated or out of order shows."""

    applied: bytes

    def apply(self, _index: int, command: bytes) -> None:
        self.applied += command

    def snapshot(self) -> bytes:
        return self.applied

    def restore(self, data: bytes) -> None:
        self.applied = data


class RunningNode(MemoryStorage):
    """A `Node`, loaded into the storage that the simulator uses too."""

    def __init__(self, node: Node, bounds: Bounds) -> None:
        super().__init__(node.state, JoiningMachine(node.applied))
        if node.snapshot is not None:
            keep_from = node.snapshot.last_included_index + 1
            self.log.store_snapshot(node.snapshot, node.snapshot_bytes, keep_from)
        self.log.kept = list(node.entries)
        self._chunks = node.chunks
        if node.flushed is not None:
            self.durable_state, self._durable_chunks = node.flushed
        self.under_way = node.under_way
        self.bounds = bounds
        # A command has three bytes, so a snapshot with one command has two chunks.
        self.settings = RaftSettings(
            max_batch_entries=bounds.batch, trailing_entries=0, snapshot_chunk_bytes=2
        )

    def frozen(self) -> Node:
        flushed = None
        if self.bounds.restarts:
            flushed = (reduced(self.durable_state), self._durable_chunks)
        return Node(
            state=reduced(self.state),
            entries=tuple(self.log.kept),
            applied=self.machine.snapshot(),
            snapshot=self.log.snapshot,
            snapshot_bytes=self.log.snapshot_bytes,
            chunks=self._chunks,
            flushed=flushed,
            under_way=self.under_way,
        )

    def handle(self, event: Event | Action) -> list[Envelope]:
        """Return the answer to a request, or the requests of a heartbeat.

        What a leader sends between heartbeats is lost, because a heartbeat has those entries too.
        """
        before = self.state
        effects = self.effects_of(event)
        after = self.state
        if after.current_term != before.current_term or after.role.name != before.role.name:
            self.under_way = frozenset()
        if not after.is_leader:
            self.under_way = self.under_way.union(envelopes_of(effects, Send))
        if event in (Action.HEARTBEAT, Action.SECOND_HEARTBEAT):
            return envelopes_of(effects, Send)
        return envelopes_of(effects, Reply)

    def effects_of(self, event: Event | Action) -> list[Effect]:
        match event:
            case Action.CAMPAIGN:
                return self._campaign()
            case Action.TIME_OUT:
                self._step(Tick(), now=MUCH_LATER)  # its requests for a pre-vote are lost
            case Action.HEARTBEAT:
                return self._step(Tick())
            case Action.SECOND_HEARTBEAT:
                # The leader still awaits the answers to the first, so the second has no entries.
                self._step(Tick())
                return self._step(Tick(), now=NOW + self.settings.heartbeat_interval_seconds)
            case Action.FLUSH:
                self.durable_state = self.state
                self._durable_chunks = self._chunks
            case Action.RESTART:
                self.crash()
            case _:
                return self._step(event)
        return []

    def _step(self, event: Event, now: float = NOW) -> list[Effect]:
        return perform(self, event, settings=self.settings, now=now, jitter=0.0)

    def _campaign(self) -> list[Effect]:
        """Grant each pre-vote. A refusal only prevents an election, so safety must not need it."""
        term = self.state.current_term
        granted = PreVoteResponse(term, candidate_term=term, vote_granted=True)
        requests = envelopes_of(self._step(Tick()), Send)
        if self.state.is_leader:  # the only voter asks nobody
            return []
        effects = []
        for request in requests:
            answer = replace(
                request, sender=request.recipient, recipient=request.sender, message=granted
            )
            effects += self._step(Receive(answer))
        return effects


def envelopes_of(effects: list[Effect], kind: type[Send | Reply]) -> list[Envelope]:
    return [effect.envelope for effect in effects if isinstance(effect, kind)]
