"""Makes overlapping temporary values behave as editors expect: the longer one continues afterwards.

This applies only where the admin asks for it. Programs keep the simple rule that a later value ends
the earlier one. `state_machine.setting_values` explains `nests`, `encloses` and `returns`.
"""

from __future__ import annotations

from dataclasses import replace

from ...live.setting_state import SettingState
from ...node.node import get_node
from ...state_machine import NEST_VERSION
from ..forecasting.trial import Present
from .plan import ChangePlan
from .schedule_changes import Replacement, typed_reason


def nested(plan: ChangePlan, present: Present) -> ChangePlan:
    """Adapt `plan` so that it interrupts longer temporary values, and shorter ones interrupt it.

    While any member runs an earlier release, the plan does not nest, and its consequences warn of
    the values that it cuts short.
    """
    if plan.expires_at is None:
        return plan
    states = [present.setting_state_of(name) for name in plan.names]
    if _only_moves_end(plan, states):
        return _as_edit(plan, states, present)
    return _with_nesting(plan, states)


def as_correction(interruption: ChangePlan, present: Present) -> ChangePlan | None:
    """Turn a `nested` plan into one that replaces the value in force instead of interrupting it.

    A temporary change that starts now and ends before the value in force is ambiguous: that value
    may be a mistake, which must not come back. Return None if the plan is not ambiguous.
    """
    end = interruption.expires_at
    is_edit = isinstance(interruption, Replacement)
    if end is None or interruption.apply_at or is_edit or not interruption.nests:
        return None
    states = [present.setting_state_of(name) for name in interruption.names]
    later_ends = {}
    for state in states:
        if state.end and state.end.at > end.timestamp():
            later_ends[state.name] = state.end
    if not later_ends:
        return None
    edit = _as_edit(replace(interruption, nests=False, encloses=()), states, present)
    if isinstance(edit, Replacement):
        return edit
    # The existing ends must stay in the schedule for their other settings. Copy the values that
    # they would restore into the new end.
    rows = {row.schedule_id: row for row in present.schedule}
    returns = {}
    for name, later_end in later_ends.items():
        row = rows[later_end.schedule_id]
        returns[name] = (row.values[name], row.interrupts.get(name, 0))
    return replace(interruption, returns=returns)


def _with_nesting(plan: ChangePlan, states: list[SettingState]) -> ChangePlan:
    """Set `nests` if the plan lies within a longer value, and `encloses` for the shorter ones."""
    start = plan.apply_at.timestamp() if plan.apply_at else 0.0
    end = plan.expires_at.timestamp() if plan.expires_at else 0.0
    replaced = plan.replaces if isinstance(plan, Replacement) else ()
    periods = {}
    for state in states:
        periods.update(_periods(state))

    nests = False
    shorter_ids = []
    for schedule_id, (other_start, other_end) in periods.items():
        if schedule_id in replaced or (other_start, other_end) == (start, end):
            continue
        if other_start <= start and end <= other_end:
            nests = True
        # Running values are not enclosed: a change that starts now replaces a running value that
        # ends sooner, as a correction.
        is_running = not other_start
        if not is_running and start <= other_start and other_end <= end:
            shorter_ids.append(schedule_id)
    if not (nests or shorter_ids) or not get_node().all_speak(NEST_VERSION):
        return plan
    return replace(plan, nests=plan.nests or nests, encloses=tuple(sorted(shorter_ids)))


def _periods(state: SettingState) -> dict[int, tuple[float, float]]:
    """The start and the end of each temporary value, by id. A running one starts at 0."""
    periods = {end.schedule_id: (0.0, end.at) for _value, end in state.running}
    for change in state.planned:
        if change.until:
            periods[change.schedule_id] = (change.at, change.until)
    return periods


def _only_moves_end(plan: ChangePlan, states: list[SettingState]) -> bool:
    if plan.apply_at or isinstance(plan, Replacement):
        return False
    return all(state.end and plan.values.get(state.name) == state.value for state in states)


def _as_edit(plan: ChangePlan, states: list[SettingState], present: Present) -> ChangePlan:
    """Turn `plan` into an edit of the running temporary change, if both have the same settings.

    A new end time for the running value is an edit, not an interruption.
    """
    ids = {state.index for state in states}
    for row in present.schedule:
        if ids == {row.schedule_id} and row.values.keys() == {*plan.names}:
            return _with_nesting(Replacement.of(plan, ids, typed_reason(row.note)), states)
    return plan
