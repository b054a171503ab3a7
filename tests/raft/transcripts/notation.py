"""How messages and states are written in the transcripts. README.md explains the notation."""

from __future__ import annotations

from raft_config.core import Configuration, NodeState, messages
from raft_config.core.log import Entry
from raft_config.core.state import Candidate, Leader, PreCandidate
from raft_config.memory import MemoryStorage


def message_text(message: messages.Message) -> str:
    details = [f"term {message.term}", *_details(message)]
    return f"{type(message).__name__}({', '.join(details)})"


def _details(message: messages.Message) -> list[str]:  # noqa: PLR0911 - one for each message
    match message:
        case messages.RequestVote(transfer=True):
            return [f"last {message.last_log_index}.{message.last_log_term}", "transfer"]
        case messages.RequestPreVote() | messages.RequestVote():
            return [f"last {message.last_log_index}.{message.last_log_term}"]
        case messages.PreVoteResponse(removed=True):
            return ["granted" if message.vote_granted else "refused", "you were removed"]
        case messages.PreVoteResponse() | messages.RequestVoteResponse():
            return ["granted" if message.vote_granted else "refused"]
        case messages.AppendEntries():
            return [
                f"prev {message.prev_log_index}.{message.prev_log_term}",
                f"[{', '.join(map(_entry_text, message.entries))}]",
                f"commit {message.leader_commit}",
            ]
        case messages.AppendEntriesResponse(success=True):
            return [f"match {message.match_index}"]
        case messages.AppendEntriesResponse():
            return ["refused", f"hint {message.hint_index}.{message.hint_term}"]
        case messages.InstallSnapshot(meta=meta):
            end = message.offset + len(message.data)
            return [
                f"through {meta.last_included_index}.{meta.last_included_term}",
                f"bytes {message.offset} to {end} of {meta.size_bytes}",
            ]
        case messages.InstallSnapshotResponse():
            return ["installed" if message.installed else f"next byte {message.next_offset}"]
        case messages.Rest():
            return [
                f"last {message.last_log_index}.{message.last_log_term}",
                f"next in {message.interval_ms / 1000:g} s",
            ]
        case messages.Rejected():
            return [message.reason.value]
    return []


def _entry_text(entry: Entry) -> str:
    content = "members" if entry.configuration else entry.command.decode() or "no-op"
    position = f"{entry.index}.{entry.term}"
    # The command of a prepared entry is only its position.
    return position if content == position else f"{position} {content}"


def facts_of(storage: MemoryStorage) -> dict[str, str]:
    """What a transcript shows of a node: a phrase for each subject."""
    state = storage.state
    facts = {
        "role": _role_text(state),
        "term": f"term {state.current_term}",
        "vote": f"voted for {state.voted_for or 'nobody'}",
        "log": log_text(storage),
        "members": _members_text(state.configuration),
        "commit": f"commit {state.commit_index}",
        "applied": f"applied {state.last_applied}",
        "rest": "resting" if state.is_resting else "awake",
    }
    if isinstance(state.role, PreCandidate | Candidate) and len(state.role.votes) > 1:
        facts["votes"] = f"has the votes of {' '.join(sorted(state.role.votes))}"
    if isinstance(state.role, Leader):
        if state.role.transfer:
            facts["role"] = f"leader, transferring to {state.role.transfer.target}"
        for peer, progress in state.role.progress.items():
            facts[f"match of {peer}"] = f"match[{peer}] {progress.match_index}"
            if progress.next_index != progress.match_index + 1:
                facts[f"next of {peer}"] = f"next[{peer}] {progress.next_index}"
    return facts


def summary_of(storage: MemoryStorage) -> str:
    facts = facts_of(storage)
    return f"{facts['role']:16} {facts['term']:8} {facts['commit']:10} {facts['log']}"


def log_text(storage: MemoryStorage) -> str:
    log = storage.log
    words = [str(entry.term) for entry in log.kept]
    if log.base_index:
        words.insert(0, f"(snapshot through {log.base_index}.{log.base_term})")
    return f"log {' '.join(words) or 'empty'}"


def _role_text(state: NodeState) -> str:
    if state.leader_id and not state.is_leader:
        return f"follower of {state.leader_id}"
    return state.role.name.replace("_", "-")


def _members_text(configuration: Configuration) -> str:
    names = [
        member.node_id if member.voter else f"({member.node_id})"
        for member in configuration.members
    ]
    return f"members {' '.join(names)}"
