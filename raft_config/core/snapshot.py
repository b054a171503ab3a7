"""Snapshots: shortening the log, and sending a snapshot to a peer (Raft §7, figure 13).

A log cannot grow forever. A snapshot holds the values as of one index, and the entries before it
can be deleted. A peer that needs deleted entries receives the snapshot instead, in chunks. The peer
replies with the next offset that it needs, so only a lost chunk is sent again, and a new leader
with the same snapshot continues where the old one stopped.
"""

from __future__ import annotations

from dataclasses import replace

from ..exceptions import InvariantViolatedError
from .commit import agrees_at, follow_commit_index
from .effects import Compact, Restore, StoreChunk
from .events import Applied
from .messages import AppendEntries, InstallSnapshot, InstallSnapshotResponse
from .roles import accept_leader
from .state import IncomingSnapshot, Leader, Progress, SnapshotTransfer
from .step_context import StepContext

MAX_TIMES_DUE = 10
"""Compaction waits while a peer receives a snapshot, until the log is this many times its limit."""

# -- compaction


def note_applied(context: StepContext, event: Applied) -> None:
    """Advance last_applied, and compact the log if a snapshot is due."""
    state = context.state
    if not state.last_applied <= event.index <= state.commit_index:
        raise InvariantViolatedError(
            f"The runtime applied entries through {event.index}, but it was asked to apply from "
            f"{state.last_applied} to {state.commit_index}."
        )
    applied_bytes = state.unsnapshotted_bytes + event.size_bytes
    context.update(last_applied=event.index, unsnapshotted_bytes=applied_bytes)
    times_due = max(
        (event.index - state.snapshot_index) // context.settings.snapshot_entries,
        applied_bytes // context.settings.snapshot_bytes,
    )
    if not event.may_compact:
        return
    # A peer with a full disk answers but stores no chunk. Waiting for it would fill our disk too.
    if times_due >= MAX_TIMES_DUE or (times_due and not _is_sending_snapshot(context)):
        take_snapshot(context)


def take_snapshot(context: StepContext, *, keeps_entries: bool = True) -> None:
    """Compact the log through last_applied. Usually a few entries stay, for followers that lag."""
    state = context.state
    index = state.last_applied
    configuration = state.configuration_at(index)
    term = context.term_at(index)
    if index <= state.snapshot_index or configuration is None or term is None:
        return
    kept = context.settings.trailing_entries if keeps_entries else 0
    keep_from = max(1, index - kept + 1)
    context.effects.append(Compact(index, term, configuration, keep_from))
    context.update(snapshot_index=index, unsnapshotted_bytes=0)


def _is_sending_snapshot(context: StepContext) -> bool:
    """Whether a peer is receiving the current snapshot, which a new one would replace."""
    role = context.state.role
    if not isinstance(role, Leader):
        return False
    return any(
        progress.snapshot is not None and context.is_recent(progress.contact_at)
        for progress in role.progress.values()
    )


# -- the leader's side


def send_chunk(context: StepContext, peer: str, progress: Progress) -> None:
    """Send the next chunk to a peer that needs entries which are compacted away."""
    meta = context.log.snapshot
    if meta is None:
        raise InvariantViolatedError("The log is compacted, but there is no snapshot.")
    transfer = progress.snapshot
    if transfer is None or transfer.meta != meta:
        transfer = SnapshotTransfer(meta)
    term = context.state.current_term
    if meta.is_abridged:
        # The runtime sees this transfer, and builds a whole snapshot. Until then, send heartbeats.
        heartbeat = AppendEntries(
            term=term,
            prev_log_index=0,
            prev_log_term=0,
            entries=(),
            leader_commit=context.state.commit_index,
        )
        context.send(peer, heartbeat)
    else:
        data = context.log.snapshot_chunk(transfer.offset, context.settings.snapshot_chunk_bytes)
        context.send(peer, InstallSnapshot(term, meta, transfer.offset, data))
    deadline = context.now + context.settings.append_retry_seconds
    context.set_progress(peer, replace(progress, snapshot=transfer, awaiting_deadline=deadline))


def handle_install_snapshot_response(
    context: StepContext, sender: str, message: InstallSnapshotResponse
) -> None:
    """Continue with the byte that the peer needs, or with the entries after the snapshot."""
    progress = replace(context.leader.progress[sender], contact_at=context.now)
    transfer = progress.snapshot
    if message.installed:
        match_index = max(progress.match_index, message.last_included_index)
        next_index = max(progress.next_index, match_index + 1)
        progress = replace(
            progress,
            match_index=match_index,
            next_index=next_index,
            snapshot=None,
            awaiting_deadline=0.0,
        )
    elif transfer is not None and _asks_for_another_chunk(message, transfer):
        transfer = replace(transfer, offset=message.next_offset)
        progress = replace(progress, snapshot=transfer, awaiting_deadline=0.0)
    context.set_progress(sender, progress)


def _asks_for_another_chunk(message: InstallSnapshotResponse, transfer: SnapshotTransfer) -> bool:
    """Whether the peer needs a chunk of this snapshot other than the one that is under way.

    A chunk that was sent twice gets two replies. If both released the next chunk, every further
    chunk would be sent twice too.
    """
    return message.digest == transfer.meta.digest and message.next_offset != transfer.offset


# -- the follower's side


def handle_install_snapshot(context: StepContext, sender: str, message: InstallSnapshot) -> None:
    """Store a chunk. The complete snapshot replaces the log and the values (figure 13)."""
    meta = message.meta
    if not accept_leader(context, sender, message.term, meta.last_included_index):
        _answer(context, message, next_offset=0)
        return
    if agrees_at(context, meta.last_included_index, meta.last_included_term):
        # Rule 6: our log contains the snapshot's last entry, so it keeps what follows.
        follow_commit_index(context, meta.last_included_index)
        _drop_incoming(context)
        _answer(context, message, next_offset=meta.size_bytes, installed=True)
        return
    incoming = context.state.incoming
    if incoming is None or incoming.meta != meta:
        incoming = IncomingSnapshot(meta)
    if message.offset == incoming.offset:
        context.effects.append(StoreChunk(message.offset, message.data))
        incoming = replace(incoming, offset=message.offset + len(message.data))
        if message.done:
            _install(context, message)
            _answer(context, message, next_offset=meta.size_bytes, installed=True)
            return
    context.update(incoming=incoming)
    _answer(context, message, next_offset=incoming.offset)


def _drop_incoming(context: StepContext) -> None:
    incoming = context.state.incoming
    if incoming and incoming.meta.last_included_index <= context.state.commit_index:
        context.update(incoming=None)


def _install(context: StepContext, message: InstallSnapshot) -> None:
    """Rules 7 and 8: discard the whole log; values and members come from the snapshot."""
    meta = message.meta
    context.effects.append(Restore(meta))
    context.update(
        last_log_index=meta.last_included_index,
        last_log_term=meta.last_included_term,
        commit_index=meta.last_included_index,
        last_applied=meta.last_included_index,
        configuration=meta.configuration,
        previous_configuration=meta.configuration,
        snapshot_index=meta.last_included_index,
        unsnapshotted_bytes=0,
        incoming=None,
    )


def _answer(
    context: StepContext,
    message: InstallSnapshot,
    *,
    next_offset: int,
    installed: bool = False,
) -> None:
    context.reply(
        InstallSnapshotResponse(
            term=context.state.current_term,
            last_included_index=message.meta.last_included_index,
            digest=message.meta.digest,
            next_offset=next_offset,
            installed=installed,
        ),
    )
