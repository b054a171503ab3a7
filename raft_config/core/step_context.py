"""A step in progress: the state so far and the effects so far.

Seen from outside, a step is a pure function. Inside, the rules share one `StepContext`, so that
each sees what the earlier ones did: an entry appended in a step can be sent in the same step. The
context only keeps the state consistent with the log; the rules of the paper are in the modules that
use it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from ..exceptions import InvariantViolatedError
from .effects import Append, Effect, Reply, Send
from .log import Entry, LogView
from .messages import Envelope, Message, Request, Response
from .settings import RaftSettings
from .state import Follower, Leader, NodeState, Progress, Role

NO_INDEX = -1


class StepContext:
    """What one step works on; discarded when the step ends."""

    __slots__ = (
        "appended",
        "effects",
        "jitter",
        "log",
        "now",
        "request",
        "settings",
        "state",
        "tail_index",
        "tail_term",
    )

    def __init__(
        self, state: NodeState, log: LogView, settings: RaftSettings, now: float, jitter: float
    ) -> None:
        self.state = state
        self.log = log
        self.settings = settings
        self.now = now
        self.jitter = jitter
        self.request: Envelope | None = None
        """The peer's request that this step answers, if any."""
        self.effects: list[Effect] = []
        self.appended: tuple[Entry, ...] = ()
        self.tail_index = state.last_log_index
        self.tail_term = state.last_log_term
        """Index and term of the last stored entry, until `append` replaces it."""

    # -- the state

    def update(self, **changes: Any) -> None:
        self.state = self.state.with_changes(**changes)

    def set_role(self, role: Role) -> None:
        self.state = self.state.with_changes(role=role)

    @property
    def leader(self) -> Leader:
        """The role of this node, which must be leader."""
        role = self.state.role
        if not isinstance(role, Leader):
            raise InvariantViolatedError(
                f"Node {self.state.node_id} acted as leader, but is not the leader."
            )
        return role

    def set_progress(self, node_id: str, progress: Progress) -> None:
        role = self.leader
        self.set_role(replace(role, progress={**role.progress, node_id: progress}))

    def set_rest(self, seconds: float) -> None:
        """Rest with this time between heartbeats; 0 wakes up."""
        self.update(rest_seconds=seconds, rest_changed_at=self.now, quiet_since=None)

    def count_durable_save(self) -> None:
        """Increment `durable_saves`, and put the new count into this step's outgoing messages."""
        self.update(durable_saves=self.state.durable_saves + 1)
        saves = saves_known_to(self.state)
        for position, effect in enumerate(self.effects):
            if isinstance(effect, (Send, Reply)):
                envelope = replace(effect.envelope, saves=saves)
                self.effects[position] = replace(effect, envelope=envelope)

    # -- time: it affects liveness, never safety

    def is_running(self, deadline: float, length: float) -> bool:
        """Whether a timer that was set for at most `length` seconds has not expired yet.

        A deadline further away than `length` was set before the clock was set back. It counts as
        expired, or it could delay an election for hours.
        """
        return self.now < deadline <= self.now + length

    def is_recent(self, instant: float | None) -> bool:
        """Whether `instant` is less than an election timeout ago.

        The difference counts in both directions: the clock may have been set back since.
        """
        if instant is None:
            return False
        return abs(self.now - instant) < self.settings.election_timeout_seconds

    def is_within_silence(self, instant: float | None) -> bool:
        """Whether a node that was last heard at `instant` counts as up: see `allowed_silence`."""
        allowed = allowed_silence(self.state, self.settings, self.now)
        return instant is not None and abs(self.now - instant) < allowed

    def next_election_deadline(self) -> float:
        """When a timeout that starts now ends: after one to two election timeouts (Raft §5.2)."""
        return self.now + self.settings.election_timeout_seconds * (1 + self.jitter)

    # -- the log, including what this step appends

    def term_at(self, index: int) -> int | None:
        """The term of the entry at `index`, or None if it is compacted away or past the end."""
        if index == self.state.last_log_index:
            return self.state.last_log_term
        if index > self.state.last_log_index:
            return None
        if self.appended and index >= self.appended[0].index:
            return self.appended[index - self.appended[0].index].term
        if index == self.tail_index:
            return self.tail_term
        return self.log.term_at(index)

    def entries_from(self, start: int) -> tuple[Entry, ...]:
        """The next batch to send from `start`, within the limits on entries and bytes."""
        if start > self.state.last_log_index:
            return ()
        max_entries = self.settings.max_batch_entries
        if not self.appended or start < self.appended[0].index:
            stored = self.log.entries(
                start, max_entries=max_entries, max_bytes=self.settings.max_batch_bytes
            )
            if self.appended:
                stored = [entry for entry in stored if entry.index < self.appended[0].index]
            return tuple(stored)
        pending = self.appended[start - self.appended[0].index :]
        return within_bounds(pending, max_entries, self.settings.max_batch_bytes)

    def append(self, entries: Sequence[Entry]) -> None:
        """Store consecutive entries, after deleting all from the first one's index onwards."""
        first = entries[0].index
        own_last = self.appended[-1].index if self.appended else 0
        if first <= max(self.state.commit_index, own_last):
            raise InvariantViolatedError(
                f"Entry {first} would replace one that must stay (commit_index is "
                f"{self.state.commit_index}, last appended in this step: {own_last})."
            )
        if first > self.state.last_log_index + 1:
            raise InvariantViolatedError(
                f"Entry {first} does not follow the last one, {self.state.last_log_index}."
            )
        configuration = self.state.configuration
        previous = self.state.previous_configuration
        if configuration.index >= first:
            configuration = previous
        for entry in entries:
            if entry.configuration is not None:
                previous, configuration = configuration, entry.configuration
        if first <= self.tail_index:
            self.tail_index = NO_INDEX
        self.appended = (*self.appended, *entries)
        self.effects.append(Append(tuple(entries)))
        self.update(
            last_log_index=entries[-1].index,
            last_log_term=entries[-1].term,
            configuration=configuration,
            previous_configuration=previous,
        )

    # -- the peers

    def peers(self) -> list[str]:
        """The ids of all other members."""
        return [
            node_id for node_id in self.state.configuration.by_id if node_id != self.state.node_id
        ]

    def send(self, recipient: str, message: Request) -> None:
        """Send a request to a peer, once this step is stored."""
        member = self.state.configuration.by_id.get(recipient)
        incarnation = member.incarnation if member else ""
        self.effects.append(Send(envelope_from(self.state, recipient, incarnation, message)))

    def reply(self, message: Response) -> None:
        """Answer the request, once this step is stored.

        The recipient is taken from the request: our own configuration may be out of date.
        """
        if self.request is None:
            raise InvariantViolatedError("There is no request to answer.")
        recipient, incarnation = self.request.sender, self.request.sender_incarnation
        envelope = envelope_from(self.state, recipient, incarnation, message)
        if self.state.configuration.is_unknown:  # not a member yet
            envelope = replace(envelope, generation=self.request.generation)
        self.effects.append(Reply(envelope))


def last_contact_time(state: NodeState, now: float) -> float | None:
    """When the node last heard from its leader, or as leader from a majority; else None."""
    role = state.role
    if isinstance(role, Follower) and role.leader_id:
        return role.heard_at
    if not isinstance(role, Leader):
        return None
    # The leader has no progress for itself, and is always in contact with itself.
    contact_times = [
        role.progress[voter].contact_at if voter in role.progress else now
        for voter in state.configuration.voters
    ]
    return sorted(contact_times)[-state.configuration.majority]


def allowed_silence(state: NodeState, settings: RaftSettings, now: float) -> float:
    """For how many seconds another node may have been silent, and still count as up.

    Normally an election timeout. It is longer during a rest, and for one election timeout after a
    rest, so that the other node has time to answer.
    """
    timeout = settings.election_timeout_seconds
    if state.is_resting:
        return state.rest_seconds + timeout
    has_just_woken = (
        state.rest_changed_at is not None and abs(now - state.rest_changed_at) < timeout
    )
    return longest_silence(settings) if has_just_woken else timeout


def longest_silence(settings: RaftSettings) -> float:
    """The silence that is allowed just after a rest."""
    return settings.rest_interval_seconds + 2 * settings.election_timeout_seconds


def is_waking(state: NodeState, settings: RaftSettings, now: float) -> bool:
    """Whether this leader has rested, and lacks a recent answer from a majority.

    The leader appends nothing until a majority has answered within an election timeout, because the
    responses reveal whether its database is an older copy.
    """
    timeout = settings.election_timeout_seconds
    if not isinstance(state.role, Leader) or allowed_silence(state, settings, now) == timeout:
        return False
    progress = state.role.progress
    recent = [peer for peer in progress if abs(now - progress[peer].contact_at) < timeout]
    return not state.configuration.is_majority([state.node_id, *recent])


def envelope_from(
    state: NodeState, recipient: str, recipient_incarnation: str, message: Message
) -> Envelope:
    return Envelope(
        sender=state.node_id,
        sender_incarnation=state.incarnation,
        recipient=recipient,
        recipient_incarnation=recipient_incarnation,
        version=state.version,
        message=message,
        generation=state.configuration.generation,
        saves=saves_known_to(state),
    )


def saves_known_to(state: NodeState) -> dict[str, int]:
    """How many durable saves each member has made, as far as known here: see `fencing`."""
    saves = {**state.peer_saves}
    if state.incarnation:
        saves[state.incarnation] = state.durable_saves
    return saves


def within_bounds(entries: Sequence[Entry], max_entries: int, max_bytes: int) -> tuple[Entry, ...]:
    """The longest prefix within both bounds, but at least one entry if there is one."""
    size = 0
    for count, entry in enumerate(entries[:max_entries]):
        size += entry.size_bytes
        if size > max_bytes and count > 0:
            return tuple(entries[:count])
    return tuple(entries[:max_entries])
