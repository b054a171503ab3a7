"""Decides when an entry is committed (Raft §5.3, §5.4.2), and the outcome of a proposal.

A leader commits an entry once a majority of the voters has stored it *and* the entry is of the
leader's own term. All earlier entries are committed with it. Figure 8 of the paper shows how a
committed entry could be lost without the second condition.
"""

from __future__ import annotations

from enum import Enum

from ..exceptions import InvariantViolatedError
from .events import ApplyCommit
from .log import LogView
from .roles import become_follower
from .state import Leader, NodeState
from .step_context import StepContext


class Outcome(Enum):
    """What this node knows now about a proposal that was accepted."""

    PENDING = "pending"
    APPLIED = "applied"
    LOST = "lost"
    COMPACTED = "compacted"
    """The entry is compacted away. Query the state machine, which remembers recent requests."""


def advance_commit_index(context: StepContext) -> None:
    """Commit the highest index that a majority stores, if it is of the current term (§5.4.2)."""
    if context.state.commit_index == context.state.last_log_index:
        return
    index = majority_match_index(context.state, context.leader)
    # From first_index on, all entries in the leader's log are of its own term.
    if index <= context.state.commit_index or index < context.leader.first_index:
        return
    context.update(commit_index=index)


def majority_match_index(state: NodeState, leader: Leader) -> int:
    """The highest index that a majority of the voters is known to have stored.

    The leader counts itself only if it is a voter: it may be replicating its own removal (thesis
    §4.2.2).
    """
    voters = state.configuration.voters
    indexes = [
        state.last_log_index if node_id == state.node_id else leader.progress[node_id].match_index
        for node_id in voters
    ]
    indexes.sort(reverse=True)
    return indexes[state.configuration.majority - 1]


def agrees_at(context: StepContext, index: int, term: int) -> bool:
    """Whether our log matches the leader's through `index`, where the leader's entry has `term`.

    Every later leader has the entries committed here (Leader Completeness, §5.4.3). A leader that
    lacks one belongs to another cluster, and InvariantViolatedError is raised.
    """
    our_term = context.term_at(index)
    if index > context.state.commit_index:
        return our_term == term
    if our_term not in (term, None):  # None: compacted here
        raise InvariantViolatedError(
            f"Entry {index} is committed here with term {our_term}, but the leader has it with "
            f"term {term}. This database belongs to another cluster, or most of the others were "
            "lost."
        )
    return True


def follow_commit_index(context: StepContext, index: int) -> None:
    """Adopt the leader's commit_index, but never decrease ours."""
    if index > context.state.commit_index:
        context.update(commit_index=index)


def apply_commit(context: StepContext, event: ApplyCommit) -> None:
    """Commit through the event's entry if it is stored here: earlier ones then match too (§5.3)."""
    is_same_log = event.generation == context.state.configuration.generation
    if is_same_log and context.term_at(event.index) == event.term:
        follow_commit_index(context, event.index)


def step_down_if_removed(context: StepContext) -> None:
    """Step down once the entry that removed this leader is committed (thesis §4.2.2)."""
    configuration = context.state.configuration
    if (
        context.state.node_id in configuration.voters
        or configuration.index > context.state.commit_index
    ):
        return
    become_follower(context, context.state.current_term)


def outcome_of(state: NodeState, log: LogView, index: int, term: int) -> Outcome:
    """Return the outcome of the command accepted at `index` in `term`, as far as known here.

    The command was applied if the entry applied at `index` has this term. It was lost if that entry
    has another term.
    """
    if index > state.commit_index:
        return Outcome.PENDING
    stored_term = log.term_at(index)
    if stored_term is None:
        return Outcome.COMPACTED
    if stored_term != term:
        return Outcome.LOST
    return Outcome.APPLIED if index <= state.last_applied else Outcome.PENDING
