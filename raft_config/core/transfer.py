"""Transfer of leadership (thesis §3.10).

The leader stops accepting proposals, waits until the target has its whole log, and then asks it to
campaign at once. If there is no new leader within an election timeout, it continues to lead.
"""

from __future__ import annotations

from dataclasses import replace

from .effects import Refusal, Refused
from .election import campaign, may_campaign
from .events import TransferLeadership
from .messages import TimeoutNow, TimeoutNowResponse
from .roles import become_follower
from .state import Leader, Transfer
from .step_context import StepContext


def transfer_leadership(context: StepContext, event: TransferLeadership) -> None:
    role = context.state.role
    if not isinstance(role, Leader):
        context.effects.append(Refused(Refusal.NOT_LEADER, context.state.leader_id))
        return
    target = event.target or _most_complete_voter(context, role)
    if target == context.state.node_id:
        context.effects.append(Refused(Refusal.NOTHING_NEW, target))
    elif target not in context.state.configuration.voters:
        context.effects.append(Refused(Refusal.NOT_A_VOTER, context.state.node_id))
    else:
        deadline = context.now + context.settings.election_timeout_seconds
        context.set_role(replace(role, transfer=Transfer(target, deadline)))


def continue_transfer(context: StepContext) -> None:
    """Ask a target that has the whole log to campaign; give up after an election timeout."""
    role = context.leader
    if role.transfer is None:
        return
    progress = role.progress.get(role.transfer.target)
    is_running = context.is_running(
        role.transfer.deadline, context.settings.election_timeout_seconds
    )
    if progress is None or not is_running:
        context.set_role(replace(role, transfer=None))
    elif progress.match_index == context.state.last_log_index:
        _request_election(context, role, role.transfer)


def _request_election(context: StepContext, role: Leader, transfer: Transfer) -> None:
    retry = context.settings.append_retry_seconds
    if not context.is_running(transfer.retry_deadline, retry):
        context.send(transfer.target, TimeoutNow(context.state.current_term))
        transfer = replace(transfer, retry_deadline=context.now + retry)
        context.set_role(replace(role, transfer=transfer))


def handle_timeout_now(context: StepContext, sender: str, message: TimeoutNow) -> None:
    """Campaign without a pre-vote: the leader itself asks for the election."""
    if message.term > context.state.current_term:
        become_follower(context, message.term, sender)
    context.reply(TimeoutNowResponse(context.state.current_term))
    is_current = message.term == context.state.current_term and not context.state.is_leader
    if is_current and may_campaign(context.state):
        campaign(context, transfer=True)


def _most_complete_voter(context: StepContext, role: Leader) -> str:
    """The voter with the longest log, or the leader itself if no other voter answers."""
    voters = context.state.configuration.voters
    candidates = []
    for node_id, progress in role.progress.items():
        if node_id in voters and context.is_within_silence(progress.contact_at):
            candidates.append((progress.match_index, node_id))
    if not candidates:
        return context.state.node_id
    _match_index, node_id = max(candidates)
    return node_id
