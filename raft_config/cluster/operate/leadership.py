"""Transferring leadership, draining a node before its driver stops, and ending a drain."""

from __future__ import annotations

import logging
import time
import uuid
from contextlib import suppress
from weakref import WeakKeyDictionary

from ...conf import ETCD
from ...core.effects import Refused, error_for
from ...core.events import Drain, TransferLeadership
from ...core.state import Leader
from ...exceptions import MembershipError, ProposalError, UnavailableError, noop
from ...node.node import Node
from ...node.runtime import CANNOT_TAKE_PART
from ...storage.local.version_file import version_file_of

logger = logging.getLogger("raft_config")

POLL_SECONDS = 0.01

LEADERLESS_SECONDS = 5.0
"""How long a drained node leaves the election to the others."""

STOPPED = "driver stopped"
RESUMED = "driver resumed"
"""Journal events that distinguish a drain by a stopping driver from one by an operator."""

_DRIVER_ID = uuid.uuid4().hex
"""Identifies this driver.

A worker's child processes share the id, because they may still tick after the worker has started to
shut down.
"""

_missed_resumes: dict[str, float] = {}
"""When a driver started while its database was down, by alias. Child processes inherit this."""

_leaderless_since: WeakKeyDictionary[Node, tuple[int, float]] = WeakKeyDictionary()
"""For a drained node without a leader: its last entry's term, and when this process noticed."""


def transfer_to(node: Node, target: str | None = None) -> None:
    """Transfer leadership to `target` or the most up-to-date voter; wait until another node leads.

    Raises MembershipError or UnavailableError if this node remains the leader.
    """
    _, effects = node.process(TransferLeadership(target))
    for effect in effects:
        if isinstance(effect, Refused):
            raise error_for(effect, node.state.current_term)
    # The core abandons a transfer after one election timeout. Allow extra time for the new leader
    # to contact this node.
    deadline = time.monotonic() + 3 * node.config.timing.election_timeout_seconds
    while time.monotonic() < deadline:
        state = node.state
        if state.leader_id not in (None, node.node_id):
            return
        if isinstance(state.role, Leader) and state.role.transfer is None:
            break
        node.tick()
        time.sleep(POLL_SECONDS)
    if node.state.is_leader:
        raise UnavailableError(
            noop("Node %(target)s did not take over, so node %(node)s remains the leader."),
            target=target or "with the most complete log",
            node=node.node_id,
        )


def prepare_to_stop(node: Node) -> None:
    """Transfer leadership and drain the node until another driver runs. Called on SIGTERM.

    Without this, the other nodes would wait for an election timeout before they elect a new leader.
    If no other voter can take over, this node leads until its process ends.
    """
    with suppress(*CANNOT_TAKE_PART):  # a node that cannot take part cannot lead anyway
        state = node.state
        if state.is_only_voter or state.drained:
            return
        if state.is_leader:
            try:
                transfer_to(node)
            except (MembershipError, ProposalError) as error:
                logger.warning("%s", error)
                return
        node.process(Drain(drained=True))
        node.journal.note(STOPPED, subject=_DRIVER_ID)


def resume(node: Node) -> None:
    """End the node's drain, if any. Called when a driver starts.

    Otherwise a deployment that drains each node in turn, and forgets to undrain them, would leave a
    cluster in which no node may lead.
    """
    try:
        if node.state.drained:
            _end_drain(node)
    except CANNOT_TAKE_PART:  # after a reboot, the database may start later than the driver
        _missed_resumes[node.config.database] = time.monotonic()


def resume_if_missed(node: Node) -> None:
    """End the drain that `resume` could not end. Raises the errors of the database."""
    started_at = _missed_resumes.get(node.config.database)
    if started_at is None:
        return
    if node.state.drained:
        # If another process has driven the node since then, the drain is a newer one: keep it.
        age = version_file_of(node.config).driver_age()
        if age is None or time.monotonic() - age < started_at:
            _end_drain(node)
    _missed_resumes.pop(node.config.database, None)


def resume_after_other_driver(node: Node) -> None:
    """End the drain that another driver began when it stopped. Raises the errors of the database.

    In a rolling deployment the old driver stops after the new one has started.
    """
    last_seen = node.latest.seen
    if last_seen is None or not last_seen.drained:
        return
    event = node.journal.tables.latest_event(STOPPED, RESUMED, "operator")
    if event is not None and event.kind == STOPPED and event.subject != _DRIVER_ID:
        _end_drain(node)


def resume_if_leaderless(node: Node) -> None:
    """End a drain that may be keeping the cluster without a leader. Raises the database's errors.

    The others may be drained too. Or they lack an entry that this node has, so that it cannot vote
    for them. Then only this node can be elected.
    """
    state = node.latest.seen
    if state is None or not state.drained or state.leader_id or node.config.engine == ETCD:
        _leaderless_since.pop(node, None)
        return
    now = node.monotonic()
    term, since = _leaderless_since.setdefault(node, (state.last_log_term, now))
    if term != state.last_log_term:  # there was a leader while another process drove the node
        _leaderless_since[node] = (state.last_log_term, now)
    elif now - since > LEADERLESS_SECONDS:
        del _leaderless_since[node]
        _end_drain(node)
        logger.warning("Node %s has ended its drain, because it has no leader.", node.node_id)


def _end_drain(node: Node) -> None:
    node.process(Drain(drained=False))
    node.journal.note(RESUMED)
