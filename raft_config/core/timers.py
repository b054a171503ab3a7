"""The timestamps that a heartbeat changes: deadlines, and when this node last heard from another.

They need not be stored. A node that forgets them campaigns or steps down too early, which is safe
(Raft §5.6: timing never affects safety). So a runtime may keep them in memory, and store nothing
while a cluster is idle.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from .events import Event, Receive, Tick
from .messages import AppendEntries, AppendEntriesResponse
from .state import Follower, Leader, NodeState, Role


def timers_of(role: Role) -> tuple[float, ...]:
    """The timers of a role; 0.0 for a leader that has not been heard from yet."""
    if isinstance(role, Leader):
        contacts = [each.contact_at for each in role.progress.values()]
        return role.heartbeat_deadline, *contacts
    if isinstance(role, Follower):
        return role.election_deadline, role.heard_at or 0.0
    return (role.election_deadline,)


def with_timers(state: NodeState, timers: Sequence[float]) -> NodeState:
    """Replace the timers. They must come from the same role, with the same peers."""
    role = state.role
    if isinstance(role, Leader):
        progress = {
            peer: replace(each, contact_at=contact_at)
            for (peer, each), contact_at in zip(role.progress.items(), timers[1:], strict=True)
        }
        role = replace(role, heartbeat_deadline=timers[0], progress=progress)
    elif isinstance(role, Follower):
        heard_at = None if role.heard_at is None else timers[1]
        role = replace(role, election_deadline=timers[0], heard_at=heard_at)
    else:
        role = replace(role, election_deadline=timers[0])
    return state.with_changes(role=role)


def differ_in_timers_only(before: NodeState, after: NodeState) -> bool:
    """Whether nothing else has changed between two states."""
    timers = timers_of(after.role)
    if type(after.role) is not type(before.role) or len(timers) != len(timers_of(before.role)):
        return False
    return with_timers(before, timers) == after


def is_heartbeat(event: Event, state: NodeState) -> bool:
    """Whether the event will probably change only the timers of a node in this state."""
    if not isinstance(event, Receive):
        return isinstance(event, Tick)
    message = event.envelope.message
    if isinstance(message, AppendEntries):
        return not message.entries and message.leader_commit <= state.commit_index
    if isinstance(message, AppendEntriesResponse) and isinstance(state.role, Leader):
        progress = state.role.progress.get(event.envelope.sender)
        return progress is not None and message.match_index <= progress.match_index
    return False
