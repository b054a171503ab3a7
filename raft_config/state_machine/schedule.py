"""The four things that are stored as a scheduled change, each with a type of its own.

They share one form, `Scheduled`, so that snapshots, renames and new keys treat them all alike. Code
outside the state machine calls `read_scheduled` to tell them apart.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from .requests import ChangeRequest
from .state import Note, Scheduled
from .string_enum import Origin


@dataclass(frozen=True, slots=True)
class PlannedChange:
    """A change that is made at `apply_at`. With `expires_at` it will be temporary."""

    schedule_id: int
    texts: Mapping[str, str | None]
    """None resets a setting."""
    apply_at: float
    expires_at: float | None
    note: Note
    interrupts: Collection[str] = ()
    """The settings whose longer temporary value goes on after this one."""


@dataclass(frozen=True, slots=True)
class TemporaryEnd:
    """The end of the temporary change that the entry at `schedule_id` has made."""

    schedule_id: int
    texts: Mapping[str, str | None]
    """The values to restore. A setting that was changed in the meantime is skipped."""
    apply_at: float
    note: Note
    interrupts: Mapping[str, int] = field(default_factory=dict)
    """As for a planned change, each with the id of that value's end, or 0 if there is none."""


@dataclass(frozen=True, slots=True)
class ChangePart:
    """A part of a change that is too large for one entry. By itself it never takes effect."""

    schedule_id: int
    texts: Mapping[str, str | None]
    note: Note


Pending = PlannedChange | TemporaryEnd | ChangeRequest | ChangePart


def is_end(stored: Scheduled) -> bool:
    """Whether the row is the end of a temporary value."""
    return isinstance(read_scheduled(stored), TemporaryEnd)


def read_scheduled(stored: Scheduled) -> Pending:
    """Convert a row of the schedule to the type that it stands for."""
    if stored.is_request:
        return ChangeRequest.of(stored)
    if stored.note.origin == Origin.PART:
        return ChangePart(stored.schedule_id, stored.values, stored.note)
    what = stored.schedule_id, stored.values, stored.apply_at
    if stored.end_of:
        return TemporaryEnd(*what, stored.note, stored.interrupts)
    return PlannedChange(*what, stored.expires_at, stored.note, (*stored.interrupts,))
