"""What this node knows about the cluster, from its own database alone."""

from __future__ import annotations

from dataclasses import dataclass

from django.db import Error as DatabaseFailure

from ...conf import get_config
from ...core.configuration import Member
from ...core.state import UNKNOWN_VERSION, Follower, Leader, NodeState
from ...core.step_context import allowed_silence, last_contact_time
from ...node.copies import Standing
from ...node.journal import IDLE_SECONDS
from ...node.node import Node, get_node
from ...storage.journal_tables import SAMPLE_SECONDS
from ...storage.local.version_file import version_file_of
from ...storage.summary import NodeSummary

LATEST_SAMPLES = 3
LATE_SHARE = 0.5
"""A driver that is late by more than this fraction of an election timeout can cause an election."""
DRIVER_SECONDS = LATEST_SAMPLES * SAMPLE_SECONDS
"""A driver that was not seen for this long is not running."""


@dataclass(frozen=True, slots=True)
class MemberStatus:
    """One member. Only the leader knows the optional fields, once that member has answered."""

    node_id: str
    address: str
    is_voter: bool
    is_leader: bool
    is_self: bool
    match_index: int | None
    lag_entries: int | None
    last_contact_seconds: float | None
    """Time since its last answer to the leader, or since the election if there was none."""
    is_up: bool | None


@dataclass(frozen=True, slots=True)
class ClusterStatus:
    """What this node knows. Indexes are those of log entries, from 1."""

    node_id: str
    role: str
    term: int
    leader_id: str | None
    commit_index: int
    last_applied: int
    last_log_index: int
    snapshot_index: int
    halted_by: str
    members: tuple[MemberStatus, ...]
    may_lead: bool
    """False while this node does not answer at its own URL, since peers could not reach it."""
    drained: bool
    version: int
    """The protocol version."""
    values_hash: int
    leader_since: float | None
    """When this node last saw the leader change or disappear; None if that was long ago."""
    heard_seconds: float | None
    """Time since the leader's last message; None without a leader, and on the leader itself."""
    hears_leader: bool
    """Another node leads, and its heartbeats arrive in time; so a majority reaches that node."""
    log_entries: int
    log_bytes: int
    snapshot_bytes: int
    driver_age_seconds: float | None
    """Time since the driver was last seen; None if it never was."""
    lateness_seconds: float
    """The driver's maximum delay in the last half minute."""
    is_late: bool
    """Whether the driver was late enough for a leader to lose its leadership."""
    disagreement: str
    """The node whose values were found to differ from the others'; "" if there is none."""
    next_change_in_seconds: float | None = None
    """Time until the next scheduled change; negative if it is overdue, None if there is none."""
    is_sealed: bool = False
    """A move between engines has stopped changes."""
    contact_at: float | None = None
    """The last contact with a leader or, as leader, a majority. Later changes may be missing."""
    standing: str = Standing.ORIGINAL.value
    """"original", "copy", or "unproven" while it is not known whether the database is a copy."""

    @property
    def is_driven(self) -> bool:
        """Whether a driver (raft_node, raft_tick or Celery) is running for this node."""
        age = self.driver_age_seconds
        return age is not None and age < DRIVER_SECONDS


def read() -> ClusterStatus:
    """The status from this node's own database; no other node is queried."""
    node = get_node()
    return from_summary(node, node.summary())


def from_summary(node: Node, summary: NodeSummary) -> ClusterStatus:
    """Like `read`, for a caller that has the summary already."""
    state = summary.state
    now = node.clock()
    timeout = node.config.timing.election_timeout_seconds
    silence = allowed_silence(state, node.config.timing, now)
    heard_seconds = None
    if isinstance(state.role, Follower) and state.role.heard_at and state.leader_id:
        heard_seconds = max(0.0, now - state.role.heard_at)
    lateness_seconds = 0.0
    if summary.driven_at is not None:
        # The version file has the driver's exact age, but a command may not have opened it yet.
        version_file_of(node.config).follow(state.incarnation)
        lateness_seconds = _driver_lateness(node, now)
    members = tuple(
        _member_status(member, state, now, silence) for member in state.configuration.members
    )
    # Ignore an alarm about a node that has since been removed: nothing would ever clear it.
    disagreement = summary.disagreement if summary.disagreement in state.configuration.by_id else ""
    next_change_in_seconds = None
    if summary.next_change_at is not None:
        next_change_in_seconds = summary.next_change_at - now
    return ClusterStatus(
        node_id=state.node_id,
        role=state.role.name,
        term=state.current_term,
        leader_id=state.leader_id,
        commit_index=state.commit_index,
        last_applied=state.last_applied,
        values_hash=summary.values_hash,
        last_log_index=state.last_log_index,
        snapshot_index=state.snapshot_index,
        halted_by=summary.halted_by,
        members=members,
        may_lead=state.may_lead,
        drained=state.drained,
        version=state.version,
        leader_since=summary.leader_since,
        heard_seconds=heard_seconds,
        hears_leader=heard_seconds is not None and heard_seconds < silence,
        log_entries=summary.log_entries,
        log_bytes=summary.log_bytes,
        snapshot_bytes=summary.snapshot_bytes,
        driver_age_seconds=_driver_age(node, summary.driven_at, now),
        lateness_seconds=lateness_seconds,
        is_late=lateness_seconds > LATE_SHARE * timeout,
        disagreement=disagreement,
        next_change_in_seconds=next_change_in_seconds,
        contact_at=last_contact_time(state, now) or summary.lost_contact_at,
        standing=node.copies.standing(state, may_query=False).value,
        is_sealed=summary.is_sealed,
    )


def is_single_site() -> bool:
    """Whether no other node is configured or has joined. Pages and commands then omit Raft."""
    config = get_config()
    if config.is_in_cluster:
        return False
    try:
        # Nobody can join a node that has no URL.
        return not config.url or len(get_node().state.configuration.members) <= 1
    except DatabaseFailure:  # the caller's own query will report it
        return True


def is_copy() -> bool:
    """Whether this database may be a copy of another site's, as on staging. Sends no request."""
    return get_node().copies.is_copy()


def _driver_lateness(node: Node, now: float) -> float:
    """Return the driver's maximum delay in its latest samples, in seconds."""
    samples = [sample for sample in node.journal.tables.samples(now) if sample.ticks]
    delays = []
    for sample in samples[-LATEST_SAMPLES:]:
        # An idle node stores a sample only once a minute, so a late one could stay among the latest
        # for a long time. Ignore late samples once they are old.
        is_recent = now - sample.at < DRIVER_SECONDS
        if is_recent or not sample.late_ticks:
            delays.append(sample.lateness_seconds)
    return max(delays, default=0.0)


def _driver_age(node: Node, driven_at: float | None, now: float) -> float | None:
    """Return the seconds since a driver was last seen, on this machine or in the database."""
    here = version_file_of(node.config).driver_age()
    if driven_at is None:
        return here
    if here is not None and driven_at <= now - here:
        return here  # the last sample came from this machine's driver, whose exact age is known
    anywhere = max(0.0, now - driven_at - IDLE_SECONDS)
    return anywhere if here is None else min(here, anywhere)


def _member_status(member: Member, state: NodeState, now: float, silence: float) -> MemberStatus:
    is_self = member.node_id == state.node_id
    match_index = last_contact = None
    is_up: bool | None = None
    if is_self:
        match_index = state.last_log_index
        is_up = True
    elif isinstance(state.role, Leader) and member.node_id in state.role.progress:
        progress = state.role.progress[member.node_id]
        if progress.version != UNKNOWN_VERSION:  # before the first answer, match_index is a guess
            match_index = progress.match_index
        last_contact = max(0.0, now - progress.contact_at)
        is_up = abs(now - progress.contact_at) < silence  # the clock may have been set back
    return MemberStatus(
        node_id=member.node_id,
        address=member.address,
        is_voter=member.voter,
        is_leader=member.node_id == state.leader_id,
        is_self=is_self,
        match_index=match_index,
        lag_entries=None if match_index is None else state.last_log_index - match_index,
        last_contact_seconds=last_contact,
        is_up=is_up,
    )
