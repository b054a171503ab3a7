"""The RPCs of Raft as frozen values, named as in figures 2 and 13 of the paper.

Responses may be late, duplicated or reordered, so each repeats what the receiver needs to match it
with its request. `term` is always the sender's current term. An `Envelope` names the sender and the
recipient. `transport.wire` turns messages into bytes.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum

from .log import Entry, SnapshotMeta


@dataclass(frozen=True, slots=True)
class RequestPreVote:
    """Asks for a vote in the term after `term`, without changing any state (thesis §9.6)."""

    term: int
    last_log_index: int
    last_log_term: int


@dataclass(frozen=True, slots=True)
class PreVoteResponse:
    """Whether the voter would vote for the sender; `candidate_term` repeats the request's term."""

    term: int
    candidate_term: int
    vote_granted: bool
    removed: bool = False
    """A committed entry has removed the candidate from the cluster."""


@dataclass(frozen=True, slots=True)
class RequestVote:
    """Raft §5.2. The candidate is the sender."""

    term: int
    last_log_index: int
    last_log_term: int
    transfer: bool = False
    """The leader asked for this election, so voters do not protect that leader (thesis §3.10)."""


@dataclass(frozen=True, slots=True)
class RequestVoteResponse:
    """A vote in `term`, or the refusal of one."""

    term: int
    vote_granted: bool


@dataclass(frozen=True, slots=True)
class AppendEntries:
    """Raft §5.3. Without entries it is a heartbeat. The leader is the sender."""

    term: int
    prev_log_index: int
    prev_log_term: int
    entries: tuple[Entry, ...]
    leader_commit: int


@dataclass(frozen=True, slots=True)
class AppendEntriesResponse:
    """On success the follower's log equals the leader's through `match_index`, and is stored.

    A refusal repeats the request's `prev_log_index`. The hint is the follower's last entry at or
    below that index whose term is at most `prev_log_term`, so that one refusal skips a whole term.
    """

    term: int
    success: bool
    match_index: int = 0
    prev_log_index: int = 0
    hint_index: int = 0
    hint_term: int = 0


@dataclass(frozen=True, slots=True)
class InstallSnapshot:
    """A chunk of a snapshot, from `offset` on (Raft §7)."""

    term: int
    meta: SnapshotMeta
    offset: int
    data: bytes

    @property
    def done(self) -> bool:
        return self.offset + len(self.data) >= self.meta.size_bytes


@dataclass(frozen=True, slots=True)
class InstallSnapshotResponse:
    """`next_offset` is the next byte to send. `installed` means that no more are needed."""

    term: int
    last_included_index: int
    digest: str
    next_offset: int
    installed: bool


@dataclass(frozen=True, slots=True)
class TimeoutNow:
    """Start an election now: the leader transfers leadership to you (thesis §3.10)."""

    term: int


@dataclass(frozen=True, slots=True)
class TimeoutNowResponse:
    """The request arrived. Whether the target campaigns shows in its next messages."""

    term: int


@dataclass(frozen=True, slots=True)
class RequestTerm:
    """A leader requests a peer's term to confirm a read (thesis §6.4). Changes nothing."""

    term: int
    read_id: str


@dataclass(frozen=True, slots=True)
class RequestTermResponse:
    """The response to the request with the same `read_id`."""

    term: int
    read_id: str


@dataclass(frozen=True, slots=True)
class Rest:
    """A resting leader's heartbeat: its log is committed, and the next comes in `interval_ms`.

    The response is an `AppendEntriesResponse`.
    """

    term: int
    last_log_index: int
    last_log_term: int
    interval_ms: int


@dataclass(frozen=True, slots=True)
class WakeUp:
    """Stop resting: the sender needs a leader, or the leader's heartbeat is overdue."""

    term: int


@dataclass(frozen=True, slots=True)
class WakeUpResponse:
    """The request arrived. The real answer is the leader's next heartbeat."""

    term: int


class Rejection(Enum):
    """Why a node rejects a whole message."""

    WRONG_INCARNATION = "wrong_incarnation"
    """The message was meant for a different database from the one that this node has now."""
    OTHER_GENERATION = "other_generation"
    """Sender and receiver belong to different generations: see `Configuration.generation`."""
    TERM_TOO_FAR = "term_too_far"
    """The sender's term is further ahead than elections could have brought it."""


@dataclass(frozen=True, slots=True)
class Rejected:
    """The response to a request that the receiver must not act on."""

    term: int
    reason: Rejection


Request = (
    RequestPreVote
    | RequestVote
    | AppendEntries
    | InstallSnapshot
    | TimeoutNow
    | RequestTerm
    | Rest
    | WakeUp
)
Response = (
    PreVoteResponse
    | RequestVoteResponse
    | AppendEntriesResponse
    | InstallSnapshotResponse
    | TimeoutNowResponse
    | RequestTermResponse
    | WakeUpResponse
    | Rejected
)
Message = Request | Response


@dataclass(frozen=True, slots=True)
class Envelope:
    """A message with its sender and recipient. An incarnation of "" is not known yet."""

    sender: str
    sender_incarnation: str
    recipient: str
    recipient_incarnation: str
    version: int
    """The highest protocol version that the sender speaks."""
    message: Message
    generation: str = ""
    """The sender's `Configuration.generation`. A node that is joining repeats the request's."""
    saves: Mapping[str, int] = field(default_factory=dict, hash=False)
    """How many durable saves each member has made, as far as the sender knows: see `fencing`."""
