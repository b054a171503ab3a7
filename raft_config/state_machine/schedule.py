"""A separate type for each of the four kinds of rows in the schedule.

All four are stored as `Scheduled`, so that snapshots, renames and key rotation treat them alike.
Code outside the state machine calls `read_scheduled` to tell them apart.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from .requests import ChangeRequest
from .state import Note, Scheduled
from .string_enum import Origin


@dataclass(frozen=True, slots=True)
class PlannedChange:
    """A scheduled change, applied at `apply_at`. With `expires_at` it will be temporary."""

    schedule_id: int
    texts: Mapping[str, str | None]
    """The encoded values by name; None resets a setting."""
    apply_at: float
    expires_at: float | None
    note: Note
    interrupts: Collection[str] = ()
    """The settings in which it interrupts a longer temporary value; see `setting_values`."""


@dataclass(frozen=True, slots=True)
class TemporaryEnd:
    """The end of the temporary change that was made by the entry at index `schedule_id`."""

    schedule_id: int
    texts: Mapping[str, str | None]
    """The values to restore. A setting that was changed in the meantime is skipped."""
    apply_at: float
    note: Note
    interrupts: Mapping[str, int] = field(default_factory=dict)
    """For each setting, the id of the interrupted value's end, or 0; see `setting_values`."""


@dataclass(frozen=True, slots=True)
class ChangePart:
    """A part of a change that is too large for one entry. By itself it never takes effect."""

    schedule_id: int
    texts: Mapping[str, str | None]
    note: Note


Pending = PlannedChange | TemporaryEnd | ChangeRequest | ChangePart


def is_end(stored: Scheduled) -> bool:
    """Whether the row is the end of a temporary value."""
    return bool(stored.end_of) and isinstance(read_scheduled(stored), TemporaryEnd)


def is_planned(stored: Scheduled) -> bool:
    """Whether the row is a `PlannedChange`."""
    return not (stored.end_of or stored.is_request or stored.note.origin == Origin.PART)


def is_request(stored: Scheduled) -> bool:
    """Whether the row is a request for approval. This does not decode it."""
    return stored.is_request


def is_missed(stored: Scheduled, now: float) -> bool:
    """Whether the row is a temporary change whose end has passed before it could start."""
    if stored.is_request or stored.expires_at is None:
        return False
    return stored.expires_at <= now


def read_scheduled(stored: Scheduled) -> Pending:
    """Convert a row of the schedule to the type that it stands for."""
    if stored.is_request:
        return ChangeRequest.of(stored)
    if stored.note.origin == Origin.PART:
        return ChangePart(stored.schedule_id, stored.values, stored.note)
    if stored.end_of:
        return TemporaryEnd(
            stored.schedule_id, stored.values, stored.apply_at, stored.note, stored.interrupts
        )
    return PlannedChange(
        stored.schedule_id,
        stored.values,
        stored.apply_at,
        stored.expires_at,
        stored.note,
        tuple(stored.interrupts),
    )
