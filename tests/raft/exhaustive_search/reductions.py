"""What the search makes a node forget after each event.

The search ends only because different paths lead to equal states. So a node must not remember the
time, and should not remember what has no effect. test_reductions.py searches without these
shortcuts, and compares.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from raft_config.core.messages import Envelope
from raft_config.core.state import Follower, Leader, NodeState

from .bounds import Bounds, OlderCopy
from .symmetry import HashableDict

if TYPE_CHECKING:
    from .node import Node

LONG_AGO = 0.0
NOW = 100.0
MUCH_LATER = 200.0


def reduced(state: NodeState, node: Node) -> NodeState:
    """The state that an event has left on this node, with all the shortcuts."""
    state = with_timers_reset(state)
    state = without_bookkeeping(state)
    # An older copy relies on the clock: it has not heard from its peers since it was made.
    if not node.lost_saves:
        state = without_silence(state)
    if not counts_saves(node):
        state = state.with_changes(durable_saves=0)
    return state.with_changes(peer_saves=HashableDict(state.peer_saves))


def with_timers_reset(state: NodeState) -> NodeState:
    """Set each timer so that it forbids nothing. Safety must not depend on clocks (Raft §5.6).

    Each deadline has passed, and no voter protects a leader. Where a timer would make a real node
    wait or refuse, the search leaves out the step, or loses the message. `steps.timeouts` adds what
    a timer makes a node do instead.
    """
    role = state.role
    if isinstance(role, Leader):
        role = with_progress(role, awaiting_deadline=LONG_AGO)
        role = replace(role, heartbeat_deadline=LONG_AGO)
        if role.transfer is not None:
            role = replace(role, transfer=replace(role.transfer, retry_deadline=LONG_AGO))
    elif isinstance(role, Follower):
        role = replace(role, election_deadline=LONG_AGO, heard_at=None)
    else:
        role = replace(role, election_deadline=LONG_AGO)
    return state.with_changes(role=role, quiet_since=None)


def without_silence(state: NodeState) -> NodeState:
    """A leader has just heard from all its peers, and no node is still waking up from a rest."""
    role = state.role
    if isinstance(role, Leader):
        role = with_progress(role, contact_at=NOW)
    return state.with_changes(role=role, rest_changed_at=None)


def without_bookkeeping(state: NodeState) -> NodeState:
    """Drop two fields that would only tell apart nodes that behave alike.

    - `sent_commit` decides whether a leader sends before its next heartbeat, which is always due.
    - `lag` is only reported. That of a new database stays: `NodeState.is_replaying` relies on it.
    """
    role = state.role
    if isinstance(role, Leader):
        role = with_progress(role, sent_commit=0)
    elif state.lag is None or state.lag.since is not None:
        role = replace(role, lag=None)
    return state.with_changes(role=role)


def counts_saves(node: Node) -> bool:
    """The count exposes an older copy. So only a copied database counts, from 0 at the copy."""
    return node.copy is not None or bool(node.lost_saves)


def reports_saves(node: Node, bounds: Bounds) -> bool:
    """Whether the peers learn the count. They need not if the file exposes the copy first."""
    return counts_saves(node) and bounds.older_copy is not OlderCopy.WITH_THE_FILE


def without_own_saves(envelope: Envelope) -> Envelope:
    if envelope.sender_incarnation not in envelope.saves:
        return envelope
    saves = dict(envelope.saves)
    del saves[envelope.sender_incarnation]
    return replace(envelope, saves=saves)


def with_progress(role: Leader, **changes: object) -> Leader:
    """The leader, with the same changes in its progress for each peer."""
    progress = HashableDict()
    for peer, known in role.progress.items():
        progress[peer] = replace(known, **changes)
    return replace(role, progress=progress)
