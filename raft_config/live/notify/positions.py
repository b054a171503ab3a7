"""How far each target has got, and whether this database may send at all."""

from __future__ import annotations

import json
import uuid
from contextlib import suppress
from dataclasses import asdict, dataclass, fields, replace

from ...conf.options import Target
from ...exceptions import ConflictError, RaftConfigError
from ...node.node import Node
from ...state_machine import BOOKMARKS, MUTED, REWRITE_VERSION, Bookmark
from ...storage.home import home_of, place_of, set_home
from ..writing.proposals import send


@dataclass(frozen=True, slots=True)
class Position:
    """The record of one target. Times are seconds since the epoch."""

    index: int
    """The target has had the history up to here."""
    busy_until: float = 0.0
    """Nobody else sends before then: a process is sending, or the last attempt has failed."""
    failures: int = 0
    problem: str = ""
    """What went wrong, without the address; "" during an attempt."""
    stored_at: int = 0
    """The index of the entry that has stored this record; 0 if there is none."""


def positions(node: Node) -> dict[str, Position]:
    """By the name of the target; a new target has none."""
    known = {each.name for each in fields(Position)}  # a later release may store more
    found = {}
    for name, value in node.storage.values(BOOKMARKS + t.name for t in node.config.notify).items():
        stored = {key: each for key, each in json.loads(value.text).items() if key in known}
        found[name.removeprefix(BOOKMARKS)] = Position(**stored, stored_at=value.index)
    return found


def store(target: Target, position: Position, timeout_seconds: float | None = None) -> Position:
    """Replace the record at `stored_at`. Raises ConflictError if it is gone, and as `send`."""
    text = json.dumps({key: each for key, each in asdict(position).items() if key != "stored_at"})
    command = Bookmark(uuid.uuid4().hex, BOOKMARKS + target.name, text, position.stored_at)
    return replace(position, stored_at=send(command, timeout_seconds).index)


def begin(node: Node, timeout_seconds: float | None = None) -> None:
    """Let new targets begin at the end of the history.

    Each change calls this first, or one from a deploy script would count as the past. If it fails,
    the change is tried all the same.
    """
    known = positions(node)
    new = [each for each in node.config.notify if each.name not in known]
    if not new or not node.all_speak(REWRITE_VERSION) or node.copies.was_copied():
        return
    alias = node.config.database
    if node.state.is_alone and not home_of(alias):  # made by an earlier release
        set_home(alias, place_of(alias))
    with suppress(RaftConfigError):
        for target in new:
            with suppress(ConflictError):  # another process was faster
                store(target, Position(node.storage.version()), timeout_seconds)


def unmute(node: Node) -> None:
    """Believe an operator that this site is the one to send. Raises as `send`."""
    if node.state.is_alone:
        set_home(node.config.database, place_of(node.config.database))
    node.copies.require_original()
    for mark in node.storage.values([MUTED]).values():
        send(Bookmark(uuid.uuid4().hex, MUTED, None, mark.index))
