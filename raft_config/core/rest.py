"""A cluster that has nothing to do rests: heartbeats come every few seconds.

    awake --nothing has happened for a rest interval--> resting --work, or silence--> awake

The leader decides. Its heartbeats are then `Rest` messages, and a follower that gets one waits
longer for the next. CockroachDB, TiKV and Dragonboat do the same with their idle Raft groups.

If a resting leader dies, no node notices for a while. So a node that needs the leader wakes up, and
wakes the others. They then behave as if they had just heard from the leader: a live leader has an
election timeout to send a heartbeat, and a dead one is replaced as fast as usual. A follower that
is merely cut off from the leader therefore gets no votes, because the others have woken the leader
and heard from it.

Only timing changes, so safety does not depend on any of this (Raft §5.6).
"""

from __future__ import annotations

from dataclasses import replace

from . import events
from .election import check_quorum, may_campaign
from .fencing import is_known_database, refusal_of
from .messages import AppendEntries, RequestPreVote, RequestVote, Rest, WakeUp, WakeUpResponse
from .replication import handle_append_entries, send_heartbeats
from .state import Follower, Leader, NodeState
from .step_context import StepContext, longest_silence

# -- the leader's side


def rest_if_quiet(context: StepContext) -> None:
    """Before a heartbeat: begin to rest if nothing has happened for a rest interval."""
    state = context.state
    settings = context.settings
    if state.is_resting or not _may_rest(context):
        return
    if state.quiet_since is None:
        context.update(quiet_since=context.now)
        return
    is_quiet = abs(context.now - state.quiet_since) >= settings.rest_interval_seconds
    if is_quiet and not _has_just_lost_a_follower(context):
        context.set_rest(settings.rest_interval_seconds)


def _has_just_lost_a_follower(context: StepContext) -> bool:
    """Whether a follower that is down would count as up under a rest's longer allowed silence."""
    return any(
        abs(context.now - progress.contact_at) < longest_silence(context.settings)
        for progress in context.leader.progress.values()
        if not context.is_recent(progress.contact_at)
    )


def continue_rest(context: StepContext) -> None:
    """After each event: end the rest if there is work, or else postpone the next heartbeat."""
    if context.state.quiet_since is None and not context.state.is_resting:
        return
    if _may_rest(context):
        _postpone_heartbeat(context)
    elif context.state.is_resting:
        wake(context)
    else:
        context.update(quiet_since=None)


def _may_rest(context: StepContext) -> bool:
    """Whether all responsive followers are up to date."""
    state = context.state
    role = context.leader
    settings = context.settings
    if settings.rest_interval_seconds <= settings.heartbeat_interval_seconds:
        return False
    if not role.progress or role.transfer is not None:
        return False
    if state.last_applied != state.last_log_index:
        return False
    return all(
        progress.match_index == state.last_log_index
        for progress in role.progress.values()
        if context.is_recent(progress.contact_at)
    )


def _postpone_heartbeat(context: StepContext) -> None:
    """Delay the next heartbeat, once every live follower has answered since the rest began."""
    state = context.state
    role = context.leader
    contacts = {
        peer: progress.contact_at
        for peer, progress in role.progress.items()
        if context.is_within_silence(progress.contact_at)
    }
    oldest = min(contacts.values(), default=context.now)
    is_announced = state.is_resting and oldest > (state.rest_changed_at or 0.0)
    if is_announced and state.configuration.is_majority([state.node_id, *contacts]):
        deadline = max(role.heartbeat_deadline, oldest + state.rest_seconds)
        context.set_role(replace(role, heartbeat_deadline=deadline))


# -- the follower's side


def handle_rest(context: StepContext, sender: str, message: Rest) -> None:
    """Handle `Rest` as a heartbeat, then rest too if this node has the leader's whole log."""
    index = message.last_log_index
    heartbeat = AppendEntries(
        term=message.term,
        prev_log_index=index,
        prev_log_term=message.last_log_term,
        entries=(),
        leader_commit=index,
    )
    handle_append_entries(context, sender, heartbeat)
    state = context.state
    if state.current_term == message.term and state.commit_index == state.last_log_index == index:
        seconds = message.interval_ms / 1000
        deadline = context.now + seconds + context.settings.election_timeout_seconds
        context.set_role(Follower(deadline, sender, heard_at=context.now))
        context.set_rest(seconds)


# -- waking


def wake_for(context: StepContext, event: events.Event) -> None:
    """Before a resting node handles an event: wake up if the event needs a leader."""
    state = context.state
    role = context.state.role
    # After too long a silence a leader steps down instead of waking up. Its database may be an
    # older copy, which has forgotten entries of the current term.
    if isinstance(role, Leader) and not check_quorum(context, role):
        return
    if isinstance(event, events.Receive):
        envelope = event.envelope
        if (
            isinstance(envelope.message, WakeUp | RequestPreVote | RequestVote)
            # A node that was removed or wiped asks for votes forever, so ignore it.
            and envelope.sender in state.configuration.by_id
            and is_known_database(state, envelope)
            and refusal_of(state, envelope) is None
        ):
            wake(context, tell_all=False)  # the sender wakes the other followers itself
    elif isinstance(event, events.Tick):
        longest = state.rest_seconds + 2 * context.settings.election_timeout_seconds
        if isinstance(role, Follower) and not context.is_running(role.election_deadline, longest):
            wake(context)
    elif not isinstance(event, events.Applied | events.ApplyCommit | events.TakeSnapshot):
        wake(context)


def wake(context: StepContext, *, tell_all: bool = True) -> None:
    """End the rest: a leader sends heartbeats, and a follower asks for them."""
    role = context.state.role
    context.set_rest(0.0)
    if isinstance(role, Leader):
        send_heartbeats(context)
        return
    context.set_role(replace(role, election_deadline=context.next_election_deadline()))
    _send_wake_ups(context, tell_all=tell_all)


def is_stranded(state: NodeState) -> bool:
    """Whether this member knows no leader, and cannot campaign, which would wake the others."""
    is_member = state.node_id in state.configuration.by_id
    return is_member and state.leader_id is None and not may_campaign(state)


def wake_others_if_stranded(context: StepContext, _event: events.Event) -> None:
    """Wake the others, or a learner returning to a resting cluster would wait for a heartbeat."""
    if context.settings.rest_interval_seconds and is_stranded(context.state):
        _send_wake_ups(context, tell_all=True)


def _send_wake_ups(context: StepContext, *, tell_all: bool) -> None:
    state = context.state
    for peer in context.peers():
        if tell_all or peer == state.leader_id:
            context.send(peer, WakeUp(state.current_term))


def handle_wake_up(context: StepContext, _sender: str, _message: WakeUp) -> None:
    """Just reply: `wake_for` has already woken this node."""
    context.reply(WakeUpResponse(context.state.current_term))
