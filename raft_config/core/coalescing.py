"""Which messages may be delayed, so that several are handled together.

Raft works with messages that are late or lost, so delaying or dropping one is always safe. A
mistake here could only make the cluster slower.
"""

from __future__ import annotations

from .messages import AppendEntries, AppendEntriesResponse, Message
from .state import NodeState


def may_be_sent_later(message: Message) -> bool:
    """Whether this is a heartbeat, or only reports a new commit_index."""
    return isinstance(message, AppendEntries) and not message.entries


def supersedes(message: Message, earlier: Message) -> bool:
    """Whether `message` makes `earlier` redundant, so that `earlier` need not be sent."""
    return (
        isinstance(message, AppendEntries)
        and isinstance(earlier, AppendEntries)
        and may_be_sent_later(earlier)
        and message.term == earlier.term
        and message.prev_log_index >= earlier.prev_log_index
        and message.leader_commit >= earlier.leader_commit
    )


def may_be_stepped_later(message: Message, state: NodeState) -> bool:
    """Whether the message only tells a leader that one more peer has its fully committed log."""
    return (
        isinstance(message, AppendEntriesResponse)
        and state.is_leader
        and message.success
        and message.term == state.current_term
        and message.match_index >= state.last_log_index
        and state.commit_index == state.last_log_index
    )
