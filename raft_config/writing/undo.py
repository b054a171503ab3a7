"""Undoes one entry, so that its settings get back the timelines that they had before it.

    the entry                               its undo
    set a value, or ended one               sets the earlier value, with its end if it had one
    scheduled a change                      cancels that change
    edited or cancelled a scheduled change  schedules the original again, with its comment
    started a scheduled change early        sets the earlier value, and schedules the change again
    made a temporary value permanent        gives it its end again, with the value to restore

Where that is not enough, as for an entry that replaced two scheduled changes, a warning says what
differs.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import Any

from django.utils.timezone import get_current_timezone
from django.utils.translation import gettext as _

from .._time import datetime_at
from ..exceptions import HistoryUnavailableError, InvalidCommandError, noop
from ..history.comments import UNDOES
from ..history.records import under_present_names
from ..live.setting_state import state_in
from ..node.node import get_node
from ..state_machine import NEST_VERSION, Note, Plan, Scheduled, State, is_end
from .consequences import ConsequenceKind
from .earlier_state import StateBeforeEntry
from .gate import names_that_wait
from .plan import ChangePlan, plan_fields
from .rescheduling import RemovedChange, Rescheduling
from .reverts import changed_since, plan_revert
from .schedule_changes import Cancellation, Replacement, datetime_of, plan_of_states, reason_of


def plan_undo(index: int, earlier: StateBeforeEntry | None = None) -> ChangePlan | Cancellation:
    """Plan to undo the entry at `index`. Raises HistoryUnavailableError, InvalidCommandError."""
    earlier = earlier or StateBeforeEntry(index)
    plan, entry = _undo_of(earlier), earlier.entry
    if entry and isinstance(plan, ChangePlan):
        changed = (*plan.values, *plan.reset)
        # The approver has to know that the request is an undo.
        if not plan.stops and names_that_wait(changed, plan.switch):
            return replace(plan, summary=undo_in_words(entry.note))
    return plan


def can_undo(index: int, user: Any = None) -> bool:
    """Whether `user` can undo this entry, and doing so would fully restore the earlier timeline."""
    try:
        undo = plan_undo(index)
    except (HistoryUnavailableError, InvalidCommandError):
        return False
    if isinstance(undo, ChangePlan):
        is_allowed = undo.limited_to(user).names == undo.names
        if undo.is_empty or undo.unreadable or not is_allowed:
            return False
    if not undo.earlier:
        return True
    kinds = {consequence.kind for consequence in undo.effects().consequences}
    return ConsequenceKind.NOT_RESTORED not in kinds


class _BeforeScheduleChange(StateBeforeEntry):
    """The state before an entry that changed only the schedule. It makes no queries."""

    def __init__(self, planned: Plan, present: State) -> None:
        rows = (replace(row, values=under_present_names(row.values)) for row in planned.replaced)
        self.index = planned.index
        self.now = get_node().clock()
        self.present = present
        self.planned = replace(planned, replaced=tuple(rows))
        self.made = []


def can_come_back(planned: Plan, present: State) -> bool:
    """Like `can_undo`, for an entry that edited or cancelled a scheduled change.

    It makes no queries, so it can be called for each entry of a list.
    """
    own = _pending(present.scheduled.get(planned.index), present)
    earlier = _BeforeScheduleChange(planned, present)
    if _replaced_by(earlier, own):
        return True
    return own is not None and is_end(own) and _has_only_added_an_end(earlier)


def is_too_late_to_undo(planned: Plan) -> bool:
    """Whether the entry's values have expired, or a permanent change that it replaced is due."""
    now = get_node().clock()
    has_expired = planned.expires_at is not None and planned.expires_at <= now
    return has_expired or any(_is_in_force_for_good(row, now) for row in planned.replaced)


def _is_in_force_for_good(row: Scheduled, now: float) -> bool:
    return not is_end(row) and row.expires_at is None and row.apply_at <= now


def undo_in_words(note: Note) -> str:
    """The comment for the undo of the entry with this note."""
    return _(UNDOES) % made_at(note)


def made_at(note: Note) -> str:
    """Format the note's time with date and time zone, as a comment is read later and elsewhere."""
    with suppress(ValueError, OverflowError):  # the clock of the note's node was far off
        return f"{datetime_at(note.changed_at, get_current_timezone()):%Y-%m-%d %H:%M %Z}"
    return ""


def _undo_of(earlier: StateBeforeEntry) -> ChangePlan | Cancellation:
    index = earlier.index
    own = _pending(earlier.present.scheduled.get(index), earlier.present)
    if row := _replaced_by(earlier, own):
        return _plan_again(row, own, earlier)
    if own and not is_end(own):
        has_replaced = earlier.planned and earlier.planned.replaced
        return Cancellation(
            index, own.values, earlier.timelines(own.values if has_replaced else ())
        )
    if own and _has_only_added_an_end(earlier):
        return Cancellation(index, own.values)
    plan = plan_revert(index, earlier)
    if earlier.planned and not earlier.made:
        problem = noop(
            "Index %(index)d changed only the schedule, and that cannot be undone any more. Set "
            "or schedule the value that you want."
        )
        raise InvalidCommandError(problem, index=index)
    end = earlier.planned.expires_at if earlier.planned else None
    if end and end <= earlier.now and _makes_temporary_value_permanent(plan):
        problem = noop(
            "That temporary value is over, and so is the one before it. Set the value that you "
            "want."
        )
        raise InvalidCommandError(problem)
    return _with_removed_changes(plan, earlier)


def _with_removed_changes(revert: ChangePlan, earlier: StateBeforeEntry) -> ChangePlan:
    """Add the scheduled changes that the entry removed when it set its values, if possible."""
    replaced = earlier.planned.replaced if earlier.planned else ()
    rows = [row for row in replaced if not is_end(row) and not _is_back(row, earlier)]
    if revert.is_empty or not rows:
        return revert
    if any(_is_in_force_for_good(row, earlier.now) for row in rows):
        problem = noop(
            "That change replaced a scheduled one, which would be in force by now. Set the value "
            "that you want."
        )
        raise InvalidCommandError(problem)
    if names_that_wait(revert.names, {}):  # one approval cannot cover several entries
        return revert
    removed = {}
    for row in rows:
        is_to_come = row.apply_at > earlier.now
        is_covered = row.values.keys() <= set(revert.names)
        if is_to_come and is_covered and not _is_lost(row, earlier.state):
            removed[row.schedule_id] = RemovedChange(row, _plan_again(row, None, earlier))
    if not removed:
        return revert
    return Rescheduling(**plan_fields(revert), removed=removed)


def _has_only_added_an_end(earlier: StateBeforeEntry) -> bool:
    """Whether the entry only added an end to values that would have been restored anyway.

    An example is an interrupted temporary value that got its end back.
    """
    if earlier.made or not (planned := earlier.planned):
        return False
    returning = {name: text for row in planned.replaced for name, text in row.values.items()}
    is_removal = any(row.schedule_id not in earlier.present.scheduled for row in planned.replaced)
    return not is_removal and planned.values.items() <= returning.items()


def _makes_temporary_value_permanent(plan: ChangePlan) -> bool:
    return any(one.kind is ConsequenceKind.WAS_TEMPORARY for one in plan.effects().consequences)


def _pending(row: Scheduled | None, state: State) -> Scheduled | None:
    """A copy of `row` with only the settings that it still applies to; None if there are none."""
    if row is None or not (values := state.still_wanted(row)):
        return None
    return replace(row, values=values)


def _replaced_by(earlier: StateBeforeEntry, own: Scheduled | None) -> Scheduled | None:
    """The row that the entry removed from the schedule, if a single change can restore it.

    That change replaces `own`, the row that the entry added. Return None unless the entry removed
    exactly one row.
    """
    planned, present = earlier.planned, earlier.present
    if not (planned and planned.replaced):
        return None
    removed = [row for id_, row in earlier.state.scheduled.items() if id_ not in present.scheduled]
    if len(removed) != 1 or not (row := _pending(removed[0], earlier.state)):
        return None
    if own:
        would_be_running = is_end(row) or (is_end(own) and row.apply_at <= earlier.now)
        is_alike = is_end(own) == would_be_running and own.values.keys() == row.values.keys()
        return row if is_alike else None
    if not planned.is_cancelled:
        # The entry ended a temporary value.
        return row if is_end(row) and not planned.expires_at else None
    return None if _is_back(row, earlier) or _is_lost(row, earlier.state) else row


def _is_back(row: Scheduled, earlier: StateBeforeEntry) -> bool:
    """Whether a later entry has scheduled the same settings for the same times."""
    return any(
        (other.apply_at, other.expires_at, other.values.keys())
        == (row.apply_at, row.expires_at, row.values.keys())
        for other in earlier.present.scheduled.values()
        if other.schedule_id > earlier.index
    )


def _is_lost(row: Scheduled, before: State) -> bool:
    """Whether a cancelled row can no longer be restored as it was."""
    # The row would be rebuilt from its values and conditions, and would lose a roll-out.
    if not is_end(row):
        return any(state_in(name, text).rollout for name, text in row.values.items())
    # The values to restore may be unreadable, because they were not updated for a new encryption
    # key or a new type.
    returning = ((name, end.values[name]) for name in row.values for end in before.ends_of(name))
    return any(state_in(name, text).problem for name, text in returning)


def _outlasts_interrupted_value(row: Scheduled, own: Scheduled, earlier: StateBeforeEntry) -> bool:
    """Whether `own` outlasts a temporary value that `row` only interrupted and that can resume."""
    before, present = earlier.state, earlier.present
    # Changes made since then to what follows the temporary value must not be lost.
    is_untouched = all(
        before.lasting_text(name) == present.lasting_text(name)
        and all(
            end.schedule_id == own.schedule_id or end in before.ends_of(name)
            for end in present.ends_of(name)
        )
        for name in row.values
    )
    outlasts = any(id_ and id_ != own.interrupts.get(name) for name, id_ in row.interrupts.items())
    return outlasts and is_untouched and not _is_lost(row, before)


def _plan_again(row: Scheduled, own: Scheduled | None, earlier: StateBeforeEntry) -> ChangePlan:
    before = earlier.state
    texts, start, end = row.values, row.apply_at, row.expires_at
    if is_end(row):
        texts, start, end = {name: before.temporary_text(row, name) for name in texts}, 0, start
    states = {name: state_in(name, text) for name, text in texts.items()}
    is_begun = start <= earlier.now
    plan = plan_of_states(states, None if is_begun else datetime_of(start), datetime_of(end))
    shorter = (before.end_before(name, [row.schedule_id]) for name in texts)
    # A shorter temporary value that has started since continues, although it is not in the earlier
    # timeline.
    waiting = [
        name for name in texts if own and earlier.present.end_before(name, [own.schedule_id])
    ]
    if get_node().all_speak(NEST_VERSION):
        encloses = tuple(sorted({end.schedule_id for end in shorter if end}))
        plan = replace(plan, nests=bool(row.interrupts or encloses or waiting), encloses=encloses)
    was_kept = earlier.planned and earlier.planned.is_cancelled
    if is_end(row) and (was_kept or (own and _outlasts_interrupted_value(row, own, earlier))):
        returns = {name: (text, row.interrupts.get(name, 0)) for name, text in row.values.items()}
        plan = replace(plan, returns=returns)
    if is_end(row) or (own and is_end(own)):  # the undo affects the values in force
        expected = {name: earlier.present.index_of(name) for name in texts}
        later = () if own else changed_since(texts, earlier.index)
        plan = replace(plan, expected=expected, changed_since=later)
    compared = {*plan.names}.difference(changed_since(waiting, earlier.index))
    plan = replace(plan, earlier=earlier.timelines(compared))
    return Replacement.of(plan, [own.schedule_id] if own else [], reason_of(row.note))
