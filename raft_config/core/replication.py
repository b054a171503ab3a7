"""Replication of the log with AppendEntries (Raft §5.3).

The leader names the entry before the new ones. A follower stores them only if it has that entry
too, with the same term; by induction the two logs are then equal up to there. Otherwise the leader
goes back until it finds an entry that both have.

Each peer is sent one batch at a time, and what is proposed meanwhile goes into the next one.
Heartbeats do not wait for that.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import cast

from ..exceptions import InvariantViolatedError
from .commit import agrees_at, follow_commit_index
from .effects import Accepted, Refusal, Refused, Reply, Send
from .election import hears_leader
from .events import Fetch, Propose
from .log import Entry
from .messages import AppendEntries, AppendEntriesResponse, Rest
from .roles import accept_leader
from .snapshot import send_chunk
from .state import Leader, Progress
from .step_context import StepContext, is_waking


def propose(context: StepContext, event: Propose) -> None:
    """As leader, append the commands, or refuse them. Nothing of a refused proposal is stored."""
    refusal = _refusal_of(context, event)
    if refusal is not None:
        context.effects.append(Refused(refusal, context.state.leader_id))
        return
    state = context.state
    first = state.last_log_index + 1
    context.append(
        [
            Entry(index=first + offset, term=state.current_term, command=command)
            for offset, command in enumerate(event.commands)
        ]
    )
    context.effects.append(Accepted(first, state.current_term, state.configuration.generation))


def _refusal_of(context: StepContext, event: Propose) -> Refusal | None:  # noqa: PLR0911 - one for each reason
    state = context.state
    limits = context.settings
    if not isinstance(state.role, Leader):
        return Refusal.NOT_LEADER
    if state.role.transfer is not None:
        return Refusal.TRANSFERRING
    if is_waking(state, limits, context.now):
        return Refusal.WAKING
    if event.version > state.configuration.agreed_version:
        return Refusal.UNSUPPORTED
    if any(len(command) > limits.max_command_bytes for command in event.commands):
        return Refusal.TOO_LARGE
    waiting = state.last_log_index - state.commit_index
    if waiting + len(event.commands) > limits.max_uncommitted_entries:
        return Refusal.OVERLOADED
    return None if event.commands else Refusal.EMPTY


# -- the leader's side


def replicate(context: StepContext) -> None:
    """Send each peer what it lacks: entries, or the new commit_index."""
    state = context.state
    for peer, progress in context.leader.progress.items():
        lacks_entries = progress.next_index <= state.last_log_index
        is_due = lacks_entries or progress.sent_commit < state.commit_index
        if is_due and _is_ready(context, progress):
            _send_append(context, peer, progress)


def send_heartbeats(context: StepContext) -> None:
    """Send a heartbeat to each peer, with the entries that were not acknowledged in time."""
    if not context.leader.progress:
        return
    state = context.state
    for peer, progress in context.leader.progress.items():
        if state.is_resting and progress.match_index == state.last_log_index:
            heartbeat = Rest(
                term=state.current_term,
                last_log_index=state.last_log_index,
                last_log_term=state.last_log_term,
                interval_ms=round(1000 * state.rest_seconds),
            )
            context.send(peer, heartbeat)
        else:
            _send_append(context, peer, progress)
    interval = context.settings.heartbeat_interval_seconds
    context.set_role(replace(context.leader, heartbeat_deadline=context.now + interval))


def answer_fetch(context: StepContext, event: Fetch) -> None:
    """As leader, reply with the peer's next append or chunk, even if it is already in flight.

    The reply is only a copy, and the peer's progress is unchanged. So a peer that stops fetching,
    or loses this reply, still gets everything without a delay.

    The reply counts as a heartbeat, but needs no write. So a leader whose own heartbeats are
    overdue does not reply: otherwise a leader that cannot store anything would remain leader for as
    long as a peer keeps fetching.
    """
    role = context.state.role
    is_working = isinstance(role, Leader) and hears_leader(context)
    if not is_working:
        return
    progress = context.leader.progress.get(event.node_id)
    if progress is None:
        return
    _send_append(context, event.node_id, replace(progress, awaiting_deadline=0.0))
    # Turn that request into a reply, and restore the peer's progress.
    request = cast("Send", context.effects.pop())
    context.effects.append(Reply(request.envelope))
    context.set_role(role)


def _is_ready(context: StepContext, progress: Progress) -> bool:
    """Whether to send entries or a chunk: the peer is answering, and none is in flight."""
    retry = context.settings.append_retry_seconds
    awaits_answer = context.is_running(progress.awaiting_deadline, retry)
    return context.is_recent(progress.contact_at) and not awaits_answer


def _send_append(context: StepContext, peer: str, progress: Progress) -> None:
    """Send the next entries or chunk to a peer that is ready, otherwise only a heartbeat."""
    is_ready = _is_ready(context, progress)
    prev_log_index = progress.next_index - 1
    prev_log_term = context.term_at(prev_log_index)
    if prev_log_term is None and is_ready:
        send_chunk(context, peer, progress)
        return
    if prev_log_term is None:
        # That entry is compacted away here. Index 0 matches every log, and acknowledges nothing.
        prev_log_index, prev_log_term = 0, 0
    state = context.state
    entries = context.entries_from(progress.next_index) if is_ready else ()
    context.send(
        peer,
        AppendEntries(
            term=state.current_term,
            prev_log_index=prev_log_index,
            prev_log_term=prev_log_term,
            entries=entries,
            leader_commit=state.commit_index,
        ),
    )
    # The peer commits only as far as this message proves that the logs match. It learns of the rest
    # later.
    sent_commit = min(state.commit_index, prev_log_index + len(entries))
    if entries:
        deadline = context.now + context.settings.append_retry_seconds
        progress = replace(progress, awaiting_deadline=deadline, snapshot=None)
    context.set_progress(
        peer, replace(progress, sent_commit=max(progress.sent_commit, sent_commit))
    )


def handle_append_entries_response(
    context: StepContext, sender: str, message: AppendEntriesResponse
) -> None:
    """Update the peer's match_index and next_index from its response (§5.3)."""
    progress = context.leader.progress[sender]
    if message.match_index > context.state.last_log_index:
        raise InvariantViolatedError(
            f"Node {sender} acknowledged index {message.match_index}, "
            f"past the leader's last, {context.state.last_log_index}."
        )
    match_index, next_index = progress.match_index, progress.next_index
    if message.success:
        match_index = max(match_index, message.match_index)
        next_index = max(next_index, match_index + 1)
    elif message.prev_log_index == next_index - 1:  # else: late, for an earlier request
        agreed, _ = _floor_of_term(context, message.hint_index, message.hint_term)
        # Go back by at least one entry, but not before those that the peer has acknowledged.
        prev_log_index = min(agreed, message.hint_index, next_index - 2)
        next_index = max(match_index, prev_log_index) + 1
    has_moved = (match_index, next_index) != (progress.match_index, progress.next_index)
    context.set_progress(
        sender,
        replace(
            progress,
            match_index=match_index,
            next_index=next_index,
            contact_at=context.now,
            awaiting_deadline=0.0 if has_moved else progress.awaiting_deadline,
        ),
    )


# -- the follower's side


def handle_append_entries(context: StepContext, sender: str, message: AppendEntries) -> None:
    """Store the new entries, and answer how far our log now equals the leader's (§5.3)."""
    if not accept_leader(context, sender, message.term, message.leader_commit):
        context.reply(_refusal(context, message))
        return
    prev_log_index = message.prev_log_index
    if not agrees_at(context, prev_log_index, message.prev_log_term):
        context.reply(_refusal(context, message))
        return
    new_entries = _without_known(context, message.entries)
    if new_entries:
        context.append(new_entries)  # truncates our log at the first conflict (§5.3)
    # Our entries after this message's last one may differ from the leader's: do not commit them.
    last_new_index = prev_log_index + len(message.entries)
    follow_commit_index(context, min(message.leader_commit, last_new_index))
    context.reply(
        AppendEntriesResponse(
            term=context.state.current_term,
            success=True,
            match_index=last_new_index,
            prev_log_index=message.prev_log_index,
        ),
    )


def _without_known(context: StepContext, entries: Sequence[Entry]) -> Sequence[Entry]:
    """Drop the leading entries that we already have with the same term.

    A late, shorter AppendEntries must not truncate acknowledged entries (§5.3).
    """
    known = 0
    while known < len(entries) and agrees_at(context, entries[known].index, entries[known].term):
        known += 1
    if known:
        _require_equal(context, entries[:known])
    return entries[known:]


def _require_equal(context: StepContext, entries: Sequence[Entry]) -> None:
    """Raise InvariantViolatedError if we have a different entry with the same index and term.

    A leader never creates two such entries (Log Matching, §5.3), unless its database was replaced
    by an older copy.
    """
    stored = context.log.entries(
        entries[0].index,
        max_entries=len(entries),
        max_bytes=sum(entry.size_bytes for entry in entries),
    )
    for ours, theirs in zip(stored, entries, strict=False):  # none, if they are compacted here
        if ours.command != theirs.command:
            raise InvariantViolatedError(
                f"Entry {ours.index} of term {ours.term} differs from that of the leader, "
                f"whose database may be an older copy."
            )


def _refusal(context: StepContext, message: AppendEntries) -> AppendEntriesResponse:
    hint_index, hint_term = _floor_of_term(context, message.prev_log_index, message.prev_log_term)
    return AppendEntriesResponse(
        term=context.state.current_term,
        success=False,
        prev_log_index=message.prev_log_index,
        hint_index=hint_index,
        hint_term=hint_term,
    )


def _floor_of_term(context: StepContext, index: int, term: int) -> tuple[int, int]:
    """Our last entry at or below `index` whose term is at most `term`: its index and term."""
    state = context.state
    if state.last_log_index <= index and state.last_log_term <= term:
        return state.last_log_index, state.last_log_term
    return context.log.floor_of_term(min(index, state.last_log_index), term)
