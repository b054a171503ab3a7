"""How far a node has to catch up: the `Lag` that it keeps from one step to the next.

For most nodes that is only reported. A new database must not campaign until it has the entries up
to its lag (`NodeState.is_replaying`), so a lag that is too low is unsafe. One that is too high
keeps the node out of service, and may leave its cluster without a leader.

An index means something only within one generation. But a node that has stored nothing follows any
leader, so it may hear of one log, and then receive another: a backup was restored while it joined.
"""

from __future__ import annotations

from .messages import AppendEntries, Rest
from .state import Lag, NodeState
from .step_context import StepContext


def lag_after(context: StepContext, before: NodeState) -> Lag | None:
    """The lag of a node that does not lead: the earliest, even across a change of role."""
    earlier = before.lag
    latest = context.state.lag
    if earlier is None:
        return latest
    if before.configuration.is_unknown and latest is not None:
        # Either may be of the log that this node will receive, so the higher one is safe.
        return max(earlier, latest, key=lambda lag: lag.index)
    if before.is_replaying and _has_all_that_is_committed(context):
        return None  # the lag was of another generation, whose log was longer
    return earlier


def _has_all_that_is_committed(context: StepContext) -> bool:
    """Whether the request of this step shows that a new database has caught up."""
    state = context.state
    request = context.request
    if request is None or not isinstance(request.message, AppendEntries | Rest):
        return False
    message = request.message
    # A leader that rests sends no other heartbeat, and has committed its whole log.
    committed = message.last_log_index if isinstance(message, Rest) else message.leader_commit
    is_same_log = request.generation == state.configuration.generation
    # A leader knows the commit index only once it has committed an entry of its term (Raft §8).
    is_of_this_term = context.term_at(committed) == state.current_term
    is_applied = committed == state.last_applied
    # Safety rests on this alone: older entries may name an earlier database as the only voter.
    has_joined = state.has_applied_its_joining
    return is_same_log and is_of_this_term and is_applied and has_joined
