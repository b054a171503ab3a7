"""`step`: everything that happens to a node goes through this function.

    event --> its handler --> as leader: serve the peers --> new state and effects

The same state, event, time and jitter always give the same result. A step raises only
InvariantViolatedError. If it does, nothing from that step may be stored: a node that stops is
better than one that breaks a safety rule.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from . import (
    commit,
    effects,
    election,
    events,
    membership,
    messages,
    read_index,
    replay,
    replication,
    rest,
    snapshot,
    transfer,
)
from .effects import Effect
from .events import AllowLeadership, Applied, Drain, Event, Receive, TakeSnapshot, Tick
from .fencing import is_known_database, is_outdated, learn_saves, refusal_of, require_saves
from .log import LogView
from .messages import Envelope, PreVoteResponse, Rejected, Rejection
from .roles import become_follower
from .settings import RaftSettings
from .state import Follower, Leader, NodeState
from .step_context import StepContext


def step(
    state: NodeState,
    event: Event,
    *,
    log: LogView,
    settings: RaftSettings,
    now: float,
    jitter: float,
) -> tuple[NodeState, list[Effect]]:
    """Return the state after the event, and what the runtime must do; see `effects` for when.

    `now` is in seconds, of any clock. `jitter` in [0, 1) varies the election timeout (Raft §5.2).
    """
    context = StepContext(state, log, settings, now, jitter)
    if state.is_resting:
        rest.wake_for(context, event)
    if isinstance(event, _APPENDING) and context.state.is_leader:
        # A leader whose database is an older copy may have forgotten entries of this very term. If
        # it appended others with the same index and term, no node would notice (Raft §5.3).
        election.check_quorum(context, context.leader)
    _EVENTS[type(event)](context, event)
    if isinstance(context.state.role, Leader):
        _serve_peers(context)
    else:
        lag = replay.lag_after(context, state)
        if lag != context.state.lag:
            context.set_role(replace(context.state.role, lag=lag))
    if context.state.commit_index > context.state.last_applied and not isinstance(event, Applied):
        apply_limit = context.state.last_applied + settings.max_apply_entries
        context.effects.append(effects.Apply(min(context.state.commit_index, apply_limit)))
    context.effects.extend(effects.notifications_between(state, context.state))
    if effects.must_be_durable(state, context.state, context.effects):
        context.count_durable_save()
    return context.state, context.effects


def next_deadline(state: NodeState) -> float:
    """When the next Tick is due; an earlier one changes nothing."""
    role = state.role
    if not isinstance(role, Leader):
        return role.election_deadline
    return role.heartbeat_deadline if role.progress else math.inf


def _serve_peers(context: StepContext) -> None:
    """What a leader does after every event: commit what it can, and send what each peer lacks."""
    commit.advance_commit_index(context)
    membership.bind_members(context)
    membership.promote_learners(context)
    commit.advance_commit_index(context)  # a single voter commits at once
    rest.continue_rest(context)
    replication.replicate(context)
    transfer.continue_transfer(context)
    commit.step_down_if_removed(context)


# -- events


def _tick(context: StepContext, event: Tick) -> None:
    role = context.state.role
    if not isinstance(role, Leader):
        had_leader = context.state.leader_id is not None
        election.check_election_timeout(context, role)
        if had_leader:  # only once: an unreachable node must not keep the others awake
            rest.wake_others_if_stranded(context, event)
        return
    if not election.check_quorum(context, role):
        return
    interval = max(context.state.rest_seconds, context.settings.heartbeat_interval_seconds)
    if not context.is_running(role.heartbeat_deadline, interval):
        rest.rest_if_quiet(context)
        replication.send_heartbeats(context)


def _allow_leadership(context: StepContext, event: AllowLeadership) -> None:
    if event.allowed != context.state.may_lead:
        context.update(may_lead=event.allowed)
    if not event.allowed:
        _stop_leading(context)


def _drain(context: StepContext, event: Drain) -> None:
    if event.drained != context.state.drained:
        context.update(drained=event.drained)
    if event.drained:
        _stop_leading(context)


def _stop_leading(context: StepContext) -> None:
    if not isinstance(context.state.role, Follower):
        become_follower(context, context.state.current_term)


def _take_snapshot(context: StepContext, event: TakeSnapshot) -> None:
    snapshot.take_snapshot(context, keeps_entries=event.keeps_entries)


def _receive(context: StepContext, event: Receive) -> None:
    envelope = event.envelope
    refusal = refusal_of(context.state, envelope)
    if refusal is None:
        incarnation = context.state.incarnation
        require_saves(context.state, incarnation, envelope.saves.get(incarnation, 0))
        if not isinstance(envelope.message, messages.RequestTerm | messages.RequestTermResponse):
            learn_saves(context, envelope)
    handle_request = _REQUESTS.get(type(envelope.message))
    if handle_request is None:
        if refusal is None:
            _receive_response(context, envelope)
        elif refusal is not Rejection.WRONG_INCARNATION:
            context.effects.append(_rejected(envelope, refusal))
        return
    context.request = envelope
    if refusal is None:
        handle_request(context, envelope.sender, envelope.message)
    else:
        context.reply(Rejected(context.state.current_term, refusal))


def _rejected(envelope: Envelope, reason: Rejection) -> Effect:
    return effects.PeerRejected(envelope.sender, envelope.sender_incarnation, reason)


def _receive_response(context: StepContext, envelope: Envelope) -> None:
    message = envelope.message
    if isinstance(message, Rejected) or not is_known_database(context.state, envelope):
        # An unknown database may have forgotten votes and entries: its answer must not count.
        is_too_far = isinstance(message, Rejected) and message.reason is Rejection.TERM_TOO_FAR
        reason = Rejection.TERM_TOO_FAR if is_too_far else Rejection.WRONG_INCARNATION
        context.effects.append(_rejected(envelope, reason))
    elif message.term > context.state.current_term:
        become_follower(context, message.term)
    elif isinstance(message, _VOTES) and is_outdated(context.state, envelope):
        return  # the voter may have an older copy of its database, and have voted twice
    elif message.term == context.state.current_term:
        _note_identity(context, envelope)
        _RESPONSES[type(message)](context, envelope.sender, message)
    elif isinstance(message, PreVoteResponse):  # a voter in an older term may grant it
        election.handle_pre_vote_response(context, envelope.sender, message)
    # Any other response is from an earlier term, such as a late vote, and is dropped (§5.1).


def _note_identity(context: StepContext, envelope: Envelope) -> None:
    """As leader, record the incarnation and protocol version in the peer's response."""
    role = context.state.role
    progress = role.progress.get(envelope.sender) if isinstance(role, Leader) else None
    if progress is not None and progress.version != envelope.version:
        progress = replace(
            progress, incarnation=envelope.sender_incarnation, version=envelope.version
        )
        context.set_progress(envelope.sender, progress)


# -- responses that only the leader of their term uses


def _append_entries_response(
    context: StepContext, sender: str, message: messages.AppendEntriesResponse
) -> None:
    if _is_our_follower(context, sender):
        replication.handle_append_entries_response(context, sender, message)


def _install_snapshot_response(
    context: StepContext, sender: str, message: messages.InstallSnapshotResponse
) -> None:
    if _is_our_follower(context, sender):
        snapshot.handle_install_snapshot_response(context, sender, message)


def _ignore(_context: StepContext, _sender: str, _message: messages.Response) -> None:
    pass


def _is_our_follower(context: StepContext, sender: str) -> bool:
    role = context.state.role
    return isinstance(role, Leader) and sender in role.progress


_EVENTS: dict[type[Event], Callable[[StepContext, Any], None]] = {
    Tick: _tick,
    Receive: _receive,
    events.Wake: rest.wake_others_if_stranded,  # after `rest.wake_for`
    events.Fetch: replication.answer_fetch,
    Applied: snapshot.note_applied,
    TakeSnapshot: _take_snapshot,
    AllowLeadership: _allow_leadership,
    Drain: _drain,
    events.ApplyCommit: commit.apply_commit,
    events.Propose: replication.propose,
    events.TransferLeadership: transfer.transfer_leadership,
    events.AddLearner: membership.change_membership,
    events.Promote: membership.change_membership,
    events.Remove: membership.change_membership,
    events.ChangeAddress: membership.change_membership,
}

_APPENDING = events.Propose | events.MembershipChange
_VOTES = (PreVoteResponse, messages.RequestVoteResponse)

_REQUESTS: dict[type[messages.Message], Callable[[StepContext, str, Any], None]] = {
    messages.RequestPreVote: election.handle_request_pre_vote,
    messages.RequestVote: election.handle_request_vote,
    messages.AppendEntries: replication.handle_append_entries,
    messages.InstallSnapshot: snapshot.handle_install_snapshot,
    messages.TimeoutNow: transfer.handle_timeout_now,
    messages.RequestTerm: read_index.handle_request_term,
    messages.Rest: rest.handle_rest,
    messages.WakeUp: rest.handle_wake_up,
}

_RESPONSES: dict[type[messages.Message], Callable[[StepContext, str, Any], None]] = {
    messages.PreVoteResponse: election.handle_pre_vote_response,
    messages.RequestVoteResponse: election.handle_request_vote_response,
    messages.AppendEntriesResponse: _append_entries_response,
    messages.InstallSnapshotResponse: _install_snapshot_response,
    messages.TimeoutNowResponse: _ignore,  # the target's election is the real answer
    messages.RequestTermResponse: _ignore,  # `read_index.ReadRound` handles it
    messages.WakeUpResponse: _ignore,
}
