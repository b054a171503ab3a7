"""Tracks a scheduled change, which gets a new id whenever it is edited and when it starts."""

from __future__ import annotations

from ...history import records
from ...state_machine import FIRE_PREFIX, Scheduled
from ..sending import delivery


def find_successor(schedule_id: int) -> Scheduled | None:
    """The scheduled change or running temporary value that `schedule_id` has become, if any."""
    schedule = records.whole_state().scheduled
    current_id: int | None = schedule_id
    while current_id is not None and current_id not in schedule:
        current_id = _next_id(current_id)
    return next((row for row in records.scheduled() if row.schedule_id == current_id), None)


def _next_id(schedule_id: int) -> int | None:
    """The index of the entry that started or replaced a row which has left the schedule."""
    if started := delivery.earlier_answer(f"{FIRE_PREFIX}{schedule_id}"):
        return started.index if started.index > schedule_id else None
    # Use the newest record: earlier ones may only have changed the values that an end restores.
    for record in records.plans(after_index=schedule_id):
        if any(row.schedule_id == schedule_id for row in record.replaced):
            return record.index
    return None
