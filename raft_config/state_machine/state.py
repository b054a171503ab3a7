"""What the commands act on. All of it is replicated, and part of each snapshot.

Values are JSON texts. Each has the index of the entry that set it, which a compare-and-set names.
Answers to recent requests are kept so that a retry with the same request id has no second effect
and gets the first answer. Scheduled changes and the history are kept here too, so they outlive the
log and are the same on every node.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TypeVar

REMEMBERED_ENTRIES = 10_000
"""A retry is recognised until this many entries were applied after the first attempt."""

HISTORY_ENTRIES = 10_000
"""The history holds the changes made by this many entries, the most recent ones."""

NOT_PENDING = "schedule"
"""The conflict that answers a `CancelSchedule` whose change was already made or cancelled."""

SEAL = "raft_config:engine"
"""While this name is set, all other commands are refused: the settings move to another engine.

It is also the conflict that answers those commands. The colon keeps it apart from settings."""

MACHINES = "raft_config:machines"
"""The value of this name lists the project's state machines that have applied a command."""

Key = TypeVar("Key")
Content = TypeVar("Content")


@dataclass(frozen=True, slots=True)
class Note:
    """Who changed something, when, from where and why. Shown to people; no rule depends on it."""

    changed_at: float = 0.0
    """Seconds since the epoch, by the clock of the node that received the change."""
    user: str = ""
    origin: str = ""
    """"admin", "api", "cli", "python", "schedule", "expiry" or "import"."""
    node: str = ""
    """The node that received the change."""
    comment: str = ""


NO_NOTE = Note()


@dataclass(frozen=True, slots=True)
class Value:
    """The JSON text of a setting, and the index of the entry that set it."""

    text: str
    index: int


@dataclass(frozen=True, slots=True)
class Answer:
    """The result of a request: the index of its entry, and the names that were in conflict."""

    index: int
    conflicts: tuple[str, ...] = ()
    result: str = ""
    """What a state machine of the project returned or raised, as JSON; "" for None."""


@dataclass(frozen=True, slots=True)
class Scheduled:
    """A change that is made at `apply_at`; `schedule_id` is the index of the entry that planned it.

    With `expires_at` the change will be temporary. With a `guard` this is the end of a temporary
    change, the one made at index `guard`: each value that is still the temporary one returns to
    what it was before.
    """

    schedule_id: int
    apply_at: float
    values: Mapping[str, str | None]
    note: Note
    expires_at: float | None = None
    guard: int = 0


@dataclass(frozen=True, slots=True)
class Record:
    """One changed setting in the history: JSON texts, or None where it was not set."""

    index: int
    name: str
    old: str | None
    new: str | None
    note: Note


@dataclass(frozen=True, slots=True)
class Changes:
    """What one command changes. None resets a name, or removes a scheduled change.

    A repeated request changes nothing. Its answer is the first one, with that entry's index.
    """

    answer: Answer
    values: Mapping[str, Value | None] = field(default_factory=dict)
    records: tuple[Record, ...] = ()
    scheduled: Mapping[int, Scheduled | None] = field(default_factory=dict)


@dataclass(slots=True)
class State:
    """What `apply` reads: the whole state, or at least all that the command refers to."""

    values: dict[str, Value] = field(default_factory=dict)
    answered: dict[str, Answer] = field(default_factory=dict)
    scheduled: dict[int, Scheduled] = field(default_factory=dict)
    machines: dict[str, bytes] = field(default_factory=dict)
    """The snapshots of the project's own state machines; only in a snapshot."""

    @property
    def used_machines(self) -> list[str]:
        """The project's state machines that have applied a command."""
        value = self.values.get(MACHINES)
        return json.loads(value.text) if value is not None else []

    def apply_changes(self, request_id: str, index: int, changes: Changes) -> None:
        """Make the changes of the entry at `index`, and remember the answer to its request."""
        _merge(self.values, changes.values)
        _merge(self.scheduled, changes.scheduled)
        if changes.answer.index == index:
            self.answered.pop(request_id, None)  # keeps the answers in the order of the log
            self.answered[request_id] = changes.answer


def _merge(kept: dict[Key, Content], changed: Mapping[Key, Content | None]) -> None:
    for key, content in changed.items():
        if content is None:
            kept.pop(key, None)
        else:
            kept[key] = content
