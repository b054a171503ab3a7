"""Which changes in the history were temporary, and when they were due to end.

The entry that sets a temporary value also writes a `Plan` with its end time. Releases up to 0.3.0
wrote no `Plan` when a scheduled temporary value started; see `_started_schedule_ids`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from ..live.setting_state import SettingState, before_and_after, state_in
from ..models import AnsweredRequest, PlanRecord
from ..schema import present_name
from ..state_machine import FIRE_PREFIX, Origin, Plan, Record, is_end
from ..storage.rows import iter_plans
from . import records
from .records import Change, database, plan_at, recent, under_present_names

SEARCHED_PLANS: Final = 200
"""How many recent temporary values `were_temporary` considers, across all settings."""

SEARCHED_CHANGES: Final = 100
"""How many recent changes of one setting `were_temporary` searches."""


def scheduled_end_times(changes: Iterable[Record]) -> dict[int, float]:
    """Map the index of each change that started a scheduled temporary value to its end time."""
    started = {change.index for change in changes if change.origin == Origin.SCHEDULE}
    end_times = _recorded_end_times(started)
    schedule_ids = _started_schedule_ids(started - end_times.keys())
    planned_end_times = _recorded_end_times(schedule_ids.values())
    for index, schedule_id in schedule_ids.items():
        if schedule_id in planned_end_times:
            end_times[index] = planned_end_times[schedule_id]
    return end_times


def _recorded_end_times(indexes: Collection[int]) -> dict[int, float]:
    rows = PlanRecord.objects.using(database()).filter(index__in=list(indexes))
    end_times = rows.values_list("index", "expires_at")
    return {index: end_time for index, end_time in end_times if end_time is not None}


def _started_schedule_ids(indexes: Collection[int]) -> dict[int, int]:
    """Map the index of each entry that applied a scheduled change to the id of that change.

    The id is part of the entry's request id, which a node keeps for `REMEMBERED_ENTRIES` entries.
    """
    answers = AnsweredRequest.objects.using(database()).filter(index__in=list(indexes))
    schedule_ids = {}
    for index, request_id in answers.values_list("index", "request_id"):
        # A program can give its own change the origin "schedule".
        if request_id.startswith(FIRE_PREFIX):
            number = request_id.removeprefix(FIRE_PREFIX)
            if number.isdecimal():
                schedule_ids[index] = int(number)
    return schedule_ids


def find_end_id(change: Record) -> int:
    """The schedule id of the end of the value that `change` set; 0 if the value was permanent.

    The id is the index of the change, unless the change resumed an earlier temporary value.
    """
    plan = plan_at(change.index)
    if plan is None:
        return change.index if scheduled_end_times([change]) else 0
    end = _end_in(plan, change)
    return end.schedule_id if end else 0


def end_times(changes: Sequence[Record], plans: Iterable[Plan]) -> list[float | None]:
    """When the value of each change was due to end. `plans` are the records of their entries.

    One entry can have several ends, and permanent values too: an undo gives each value its own.
    """
    by_index = {plan.index: plan for plan in plans}
    unrecorded = scheduled_end_times(change for change in changes if change.index not in by_index)
    times = []
    for change in changes:
        plan = by_index.get(change.index)
        end = _end_in(plan, change) if plan else None
        times.append(end.at if end else unrecorded.get(change.index))
    return times


class _End(NamedTuple):
    schedule_id: int
    at: float


def _end_in(plan: Plan, change: Record) -> _End | None:
    """The end that the entry of `plan` gave to the value of `change`."""
    if plan.is_cancelled or plan.expires_at is None:
        return None
    name = present_name(change.name)
    if name in under_present_names(plan.values):
        return _End(plan.schedule_id, plan.expires_at)
    # `replaced` has the other ends that apply again. After an early end it also has the end that
    # was removed, which restores the very value that the change has set.
    new = state_in(name, change.new)
    for row in filter(is_end, plan.replaced):
        restored = under_present_names(row.values)
        if name in restored and not state_in(name, restored[name]).has_value_of(new):
            return _End(row.schedule_id, row.apply_at)
    return None


def replaces_temporary_value(change: Record) -> bool:
    """Whether the value before `change` was set as a temporary one."""
    name = present_name(change.name)
    for earlier in records.changes(names=[name], before_index=change.index, limit=SEARCHED_CHANGES):
        old, new = before_and_after(earlier)
        if old.is_off == new.is_off:  # switching off and resuming set no value
            return bool(find_end_id(earlier))
    return False


def temporary_changes() -> list[Plan]:
    """The latest records that scheduled a temporary value or made one permanent, newest first."""
    rows = PlanRecord.objects.using(database()).filter(expires_at__isnull=False)
    return list(iter_plans(rows[:SEARCHED_PLANS]))


def were_temporary(texts: Mapping[str, str], plans: Iterable[Plan]) -> set[str]:
    """The settings whose value in `texts` was temporary the last time that they had it.

    `plans` is the result of `temporary_changes`. A setting is queried only if `plans` contains its
    value.
    """
    made_permanent = set()
    candidates = set()
    for plan in plans:
        if plan.is_cancelled:
            made_permanent.add(plan.schedule_id)
            continue
        for name, text in under_present_names(plan.values).items():
            if name in texts and state_in(name, text).has_value_of(state_in(name, texts[name])):
                candidates.add(name)

    temporary_names = set()
    for name in candidates:
        change = _last_change_to(state_in(name, texts[name]))
        if change is None:
            continue
        end_id = find_end_id(change)
        if end_id and end_id not in made_permanent:
            temporary_names.add(name)
    return temporary_names


def _last_change_to(wanted: SettingState) -> Change | None:
    """The last change that set this value. Switching off and resuming do not count."""
    for change in recent(wanted.name, SEARCHED_CHANGES):
        old, new = before_and_after(change)
        if new.has_value_of(wanted) and old.is_off == new.is_off:
            return change
    return None
