"""The four changes of role (Raft figure 4), and what they do to term and vote.

The caller does what follows from the new role: ask for votes, or append the first entry of a term.
"""

from __future__ import annotations

from dataclasses import replace
from typing import cast

from ..exceptions import InvariantViolatedError
from .state import NO_CONTACT, Candidate, Follower, Lag, Leader, PreCandidate, Progress
from .step_context import StepContext, last_contact_time


def become_follower(context: StepContext, term: int, leader_id: str | None = None) -> None:
    """Follow `leader_id` in `term`, or wait for a leader. A new term clears the vote (§5.1).

    A message from a leader restarts the election timer; a higher term alone does not. Otherwise a
    candidate that cannot win could delay the election of one that can.
    """
    state = context.state
    if term < state.current_term:
        raise InvariantViolatedError(f"The term would go back from {state.current_term} to {term}.")
    if leader_id is None and not isinstance(state.role, Leader):
        deadline = state.role.election_deadline
    else:
        deadline = context.next_election_deadline()
    role = Follower(
        election_deadline=deadline,
        leader_id=leader_id,
        heard_at=context.now if leader_id is not None else None,
    )
    if term > state.current_term:
        context.update(role=role, current_term=term, voted_for=None)
    else:
        context.set_role(role)
    if state.is_resting:
        context.set_rest(0.0)
    elif state.quiet_since is not None:
        context.update(quiet_since=None)


def accept_leader(context: StepContext, sender: str, term: int, committed_index: int) -> bool:
    """Follow the sender as leader of `term`; return False if that term is over (§5.1).

    If this node has not applied `committed_index`, record that as its `Lag`: heartbeats may arrive
    although the entries do not.
    """
    state = context.state
    if term < state.current_term:
        return False
    if term == state.current_term and state.leader_id not in (None, sender):
        raise InvariantViolatedError(f"Both {sender} and {state.leader_id} lead term {term}.")
    become_follower(context, term, sender)
    if committed_index > state.last_applied:
        # The entry may have been committed at any time since the previous contact.
        previous_contact_at = last_contact_time(state, context.now) or NO_CONTACT
        lag = Lag(committed_index, previous_contact_at if state.last_applied else None)
        context.set_role(replace(cast("Follower", context.state.role), lag=lag))
    return True


def become_pre_candidate(context: StepContext) -> None:
    """Start a pre-vote, which changes neither the term nor the vote (thesis §9.6)."""
    context.set_role(
        PreCandidate(context.next_election_deadline(), frozenset({context.state.node_id}))
    )


def become_candidate(context: StepContext) -> None:
    """Begin a new term, and vote for this node (§5.2)."""
    context.update(
        role=Candidate(context.next_election_deadline(), frozenset({context.state.node_id})),
        current_term=context.state.current_term + 1,
        voted_for=context.state.node_id,
        rest_seconds=0.0,
    )


def become_leader(context: StepContext) -> None:
    """Lead the current term. next_index starts after our log, match_index at 0 (figure 2)."""
    if not isinstance(context.state.role, Candidate):
        raise InvariantViolatedError(f"A {context.state.role.name} would become leader.")
    next_index = context.state.last_log_index + 1
    context.set_role(
        Leader(
            first_index=next_index,
            heartbeat_deadline=context.now + context.settings.heartbeat_interval_seconds,
            progress={
                peer: Progress(next_index=next_index, contact_at=context.now)
                for peer in context.peers()
            },
        )
    )
