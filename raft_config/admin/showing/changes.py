"""The rows of the history and the schedule, limited to what a user may see."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import lru_cache
from itertools import groupby
from typing import Any, Final, Literal

from ... import permissions
from ...approvals import requests
from ...history import records
from ...history.comparison import past_side_of
from ...history.forecast import forecast
from ...history.temporary_values import end_times
from ...live.setting_state import state_in
from ...node.node import get_node
from ...schema import labels_of
from ...state_machine import ROLLOUTS, ChangeRequest, Origin, State, Value, is_internal
from ...state_machine.state import Plan, Scheduled
from ...state_machine.switching import changed_text
from ...storage.rows import whole_schedule
from ...writing.planning.undo import can_undo_schedule_change, is_too_late_to_undo
from ..review.differences import HtmlStyle
from ..review.value_steps import ValueStep, coming_step, proposed_step, step_of
from .bylines import Byline, author_of, author_of_change, sentences_for, sentences_of_request
from .times import moment, with_weekday, with_zone
from .wording import MAX_NAMED

RowKind = Literal["made", "planned", "cancelled", "running", "interrupted", "request"]

MAX_STEPS: Final = 20
"""The most settings that one row of the history lists; an import may change thousands."""


@dataclass(frozen=True, slots=True)
class ChangeRow:
    """What one log entry changed, scheduled or cancelled, limited to what the user may see."""

    kind: RowKind
    index: int
    author: Byline
    steps: Sequence[ValueStep]
    may_change: bool = False
    """Whether the user may undo the change or, if it is still pending, cancel it."""
    starts_at: datetime | None = None
    """None if the entry only scheduled or cancelled the end of a temporary value."""
    ends_at: datetime | None = None
    is_pending: bool = False
    """Whether the change is currently in the schedule."""
    more: int = 0
    """How many changed settings are left out of `steps`."""
    is_edit: bool = False
    """Whether the entry replaced another scheduled change."""
    can_undo: bool = False
    """Whether the user can revert its values, or restore the scheduled change that it replaced."""
    starts_rollout: bool = False
    """Whether it is a scheduled roll-out, which cannot be edited."""

    @property
    def is_over(self) -> bool:
        """Whether the change was temporary and has expired."""
        return self.ends_at is not None and self.ends_at.timestamp() <= get_node().clock()

    @property
    def is_missed(self) -> bool:
        """Whether visitors get none of its values, because the settings are switched off."""
        return all(step.is_missed for step in self.steps)

    @property
    def can_cancel(self) -> bool:
        return self.is_pending and self.may_change

    @property
    def starts(self) -> str:
        return with_weekday(self.starts_at)

    @property
    def ends(self) -> str:
        return with_weekday(self.ends_at)


@dataclass(frozen=True, slots=True)
class RequestRow(ChangeRow):
    """An entry that filed or closed a request for approval; `author` is who did so."""

    number: int = 0
    labels: str = ""
    status: str = ""
    effect: str = ""
    is_answered: bool = False
    edits: Sequence[ValueStep] = ()
    """For some of the settings in `steps`, the difference from the value that would be replaced."""

    @property
    def steps_without_edits(self) -> list[ValueStep]:
        """The settings that show only their new value."""
        edited = {step.name for step in self.edits}
        return [step for step in self.steps if step.name not in edited]


def request_rows(
    events: Iterable[tuple[int, ChangeRequest]], user: Any, only: Collection[str] | None = None
) -> Iterator[RequestRow]:
    """One row per event about settings that the user may see. `only` limits the settings."""
    for index, request in events:
        names = requests.visible_names(user, request)
        if only is not None:
            names = [name for name in names if name in only]
        if not names:
            continue
        note = request.answer or request.note
        if note.origin == Origin.EXPIRY:
            # The request ran out of time. EXPIRY would be shown as the end of a temporary value.
            note = replace(note, origin=Origin.SCHEDULE)
        expected = () if request.answer else sentences_of_request(request)
        yield RequestRow(
            kind="request",
            index=index,
            author=author_of(note, expected=expected),
            steps=[
                proposed_step(name, request.shown_texts[name], index)
                for name in names
                if name in request.texts
            ],
            number=request.number,
            labels=short_labels(names),
            status=requests.status_in_words(request),
            effect=requests.effect_in_words(request, names, with_zone),
            is_answered=request.answer is not None,
        )


def applied_rows(
    history: Sequence[records.Change], user: Any, plans: Sequence[Plan]
) -> Iterator[ChangeRow]:
    """One row per log entry in `history`. `plans` holds what those entries scheduled."""
    changeable = permissions.changeable(user)
    plan_at = {plan.index: plan for plan in plans}
    ends = dict(zip(history, end_times(history, plans), strict=True))
    # The old value of one row is the new value of the next, and a long list is slow to decode.
    style = HtmlStyle(read_side=lru_cache(maxsize=3)(past_side_of))
    for index, group in groupby(history, key=lambda change: change.index):
        changes = list(group)
        may_change = any(change.name in changeable for change in changes)
        # Undoing the end of a temporary value would make that value permanent.
        is_end = changes[0].origin == Origin.EXPIRY
        is_edit = not is_end and changes[0].origin != Origin.MAINTENANCE
        times = {ends[change] for change in changes}
        steps = []
        for change in changes[:MAX_STEPS]:
            step = step_of(change.name, change.old, change.new)
            step = replace(step, style=style, is_expiry=is_end, is_temporary=bool(ends[change]))
            if len(times) > 1:
                step = replace(step, own_end=with_weekday(moment(ends[change])))
            steps.append(step)
        yield ChangeRow(
            kind="made",
            index=index,
            author=author_of_change(changes[0]),
            steps=steps,
            may_change=may_change,
            ends_at=moment(ends[changes[0]]) if len(times) == 1 else None,
            more=len(changes[MAX_STEPS:]),
            can_undo=may_change and is_edit and not _is_too_late(plan_at.get(index), times),
        )


def _is_too_late(plan: Plan | None, ends: Collection[float | None]) -> bool:
    """An entry can be undone until the last of its values has expired."""
    last_end = None if None in ends else max(filter(None, ends))
    return plan is not None and is_too_late_to_undo(replace(plan, expires_at=last_end))


def scheduling_rows(plans: Iterable[Plan], user: Any) -> Iterator[ChangeRow]:
    """One row for each entry that scheduled a change or cancelled one."""
    present = records.whole_state()
    pending = {}
    for schedule_id, row in present.scheduled.items():
        values = present.still_wanted(row)
        if values:
            pending[schedule_id] = values
    for plan in plans:
        names = sorted(name for name in plan.values if not is_internal(name))
        yield ChangeRow(
            kind="cancelled" if plan.is_cancelled else "planned",
            index=plan.index,
            author=author_of(plan.note, expected=sentences_for(plan.values)),
            steps=[proposed_step(name, plan.values[name], plan.index) for name in names],
            may_change=permissions.may_change_all(user, pending.get(plan.index, ())),
            starts_at=moment(plan.apply_at),
            ends_at=moment(plan.expires_at),
            is_pending=plan.index in pending,
            is_edit=bool(plan.replaced),
            can_undo=_is_undoable(plan, present, user),
        )


def _is_undoable(plan: Plan, present: State, user: Any) -> bool:
    replaced = {name: None for row in plan.replaced for name in row.values}
    names = records.under_present_names(replaced)
    if not names or is_too_late_to_undo(plan):
        return False
    return permissions.may_change_all(user, names) and can_undo_schedule_change(plan, present)


def scheduled_rows(stored: Mapping[str, Value], user: Any) -> list[ChangeRow]:
    """One row per pending change: running temporary values first, then scheduled changes."""
    visible = permissions.visible_names(user)
    state = records.pending_state(stored, whole_schedule(records.database()))
    rows = []
    for firing in forecast(state.values, state.scheduled.values(), get_node().clock()):
        row = firing.scheduled
        names = sorted(name for name in firing.texts if visible is None or name in visible)
        names = [name for name in names if not is_internal(name)]
        if not (names and firing.is_pending):
            continue
        texts = dict(firing.texts)
        for name in firing.waiting:
            old_text, _new_text = texts[name]
            texts[name] = (old_text, firing.new_texts[name])
        kind: RowKind
        if firing.is_end:
            is_in_force = any(state.index_of(name) == row.schedule_id for name in names)
            kind = "running" if is_in_force else "interrupted"
            start, end = None, moment(row.apply_at)
            texts = {name: _texts_of_running(state, row, name) for name in names}
        else:
            kind = "planned"
            start, end = moment(row.apply_at), moment(row.expires_at)
        steps = [replace(coming_step(name, *texts[name]), is_temporary=bool(end)) for name in names]
        rows.append(
            ChangeRow(
                kind=kind,
                index=row.schedule_id,
                author=author_of(row.note, expected=sentences_for(row.values)),
                steps=steps,
                may_change=permissions.may_change_all(user, row.values),
                starts_at=start,
                ends_at=end,
                is_pending=True,
                starts_rollout=not firing.is_end and ROLLOUTS in row.values,
            )
        )
    return sorted(rows, key=lambda row: row.kind == "planned")


def _texts_of_running(state: State, end: Scheduled, name: str) -> tuple[str | None, str | None]:
    """The value that returns at `end`, and the temporary one; both with any switch-off."""
    stored = state.text_of(name)
    returning = state_in(name, end.values[name]).value_text
    temporary = state_in(name, state.temporary_text(end, name)).value_text
    return (
        changed_text(stored, returning, is_direct=False),
        changed_text(stored, temporary, is_direct=False),
    )


def stored_values() -> dict[str, Value]:
    """The values in the database now, by the names under which they are stored."""
    return get_node().storage.values()


def short_labels(names: Iterable[str]) -> str:
    """The labels of the first few settings, for a page title."""
    return labels_of(sorted(names), MAX_NAMED)
