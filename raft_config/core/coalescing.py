"""Which messages may be delayed, so that several are handled together or a link stays free.

Raft works with messages that are late or lost, so delaying or dropping one is always safe. A
mistake here could only make the cluster slower.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TypeGuard

from .messages import AppendEntries, AppendEntriesResponse, InstallSnapshot, Message
from .state import NodeState

LARGE_BYTES = 16 * 1024
"""With more data than this, a message may still be on a slow link when the leader repeats it."""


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


def is_large(message: Message) -> TypeGuard[AppendEntries | InstallSnapshot]:
    """Whether the message carries more than LARGE_BYTES of entries, or of a snapshot."""
    if isinstance(message, AppendEntries):
        return sum(entry.size_bytes for entry in message.entries) > LARGE_BYTES
    return isinstance(message, InstallSnapshot) and len(message.data) > LARGE_BYTES


def as_heartbeat(message: AppendEntries | InstallSnapshot) -> AppendEntries:
    """The heartbeat to send in place of this message, so that the peer still hears its leader."""
    if isinstance(message, AppendEntries):
        return replace(message, entries=())
    # Index 0 matches every log, so the peer acknowledges nothing and commits nothing.
    return AppendEntries(
        term=message.term,
        prev_log_index=0,
        prev_log_term=0,
        entries=(),
        leader_commit=message.meta.last_included_index,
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
