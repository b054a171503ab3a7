"""Past and scheduled changes, prepared for display. All strings have secrets masked."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cached_property
from itertools import groupby
from typing import Any, Final, Literal

from django.utils.html import escape, format_html
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from .. import permissions
from ..approvals import requests
from ..history import records
from ..history.change_summary import summarize
from ..history.comments import ROLLOUT_ACTIONS, comment_in_words, expected_sentences
from ..history.comparison import Side, side_of
from ..history.forecast import forecast
from ..history.timeline_text import PLAIN
from ..live.setting_state import SettingState, state_in
from ..node.node import get_node
from ..schema import (
    Setting,
    declared,
    display,
    display_text,
    labels_of,
    present_names,
    setting_of,
    shorten,
    stored_name_of,
)
from ..schema.differences import MAX_SHORTENED, NEW, OLD, SAME, Part, difference, shortened
from ..schema.files import StoredFile, file_preview
from ..schema.formatting import written_text
from ..state_machine import (
    ROLLOUTS,
    ChangeRequest,
    Command,
    Note,
    Origin,
    State,
    Value,
    is_internal,
)
from ..state_machine.state import Plan, Scheduled
from ..state_machine.switching import changed_text
from ..writing.admitting.gate import WITHOUT_APPROVAL
from ..writing.planning.undo import can_undo_schedule_change, is_too_late_to_undo
from .differences import HtmlStyle
from .rule_lines import RuleLine, compare_rules
from .switched_off import is_missed
from .times import in_words, moment, with_weekday, with_zone
from .wording import MAX_NAMED

ORIGINS: Final[Mapping[str, Any]] = {
    Origin.ADMIN: gettext_lazy("admin"),
    Origin.API: gettext_lazy("API"),
    Origin.CLI: gettext_lazy("command line"),
    Origin.PYTHON: gettext_lazy("Python"),
    Origin.SCHEDULE: gettext_lazy("schedule"),
    Origin.EXPIRY: gettext_lazy("end of a temporary change"),
    Origin.ROLLOUT: gettext_lazy("roll-out"),
    Origin.GUARD: gettext_lazy("guard of a roll-out"),
    Origin.IMPORT: gettext_lazy("import"),
    Origin.MAINTENANCE: gettext_lazy("maintenance"),
}
"""Where a change came from, in words."""

RowKind = Literal["made", "planned", "cancelled", "running", "interrupted", "request"]

MAX_QUOTED: Final = 80
MAX_STEPS: Final = 20
"""The most settings that one row of the history lists; an import may change thousands."""


@dataclass(frozen=True)
class Step:
    """One setting before and after a change.

    `old` and `new` are formatted lazily: a value may be long, and few pages show it in full.
    """

    name: str
    texts: tuple[str | None, str | None] = field(repr=False)
    """The encoded values behind `old` and `new`. Templates must never show them."""
    _display: Callable[[str | None], str]
    style: HtmlStyle
    is_temporary: bool = False
    is_expiry: bool = False

    @cached_property
    def old(self) -> str:
        return self._display(self.texts[0])

    @cached_property
    def new(self) -> str:
        return self._display(self.texts[1])

    @property
    def title(self) -> str:
        """The name as HTML, after the setting's label if it has one."""
        setting = setting_of(self.name)
        if setting is None or not setting.label:
            return escape(self.name)
        return format_html('{} <code class="raft-code">{}</code>', setting.label, self.name)

    @property
    def is_change(self) -> bool:
        return self.texts[0] != self.texts[1]

    @property
    def has_rules(self) -> bool:
        """Whether the old or the new value has conditions or is switched off."""
        return any(state.is_off or state.conditional for state in self._states)

    @cached_property
    def _states(self) -> list[SettingState]:
        return [state_in(self.name, text) for text in self.texts]

    @cached_property
    def _sides(self) -> list[Side]:
        return [side_of(self.name, state.value_text, self.style.write) for state in self._states]

    @property
    def was_off(self) -> bool:
        return self._states[0].is_off

    @property
    def is_off(self) -> bool:
        return self._states[1].is_off

    @property
    def is_missed(self) -> bool:
        """Whether a switch-off keeps visitors from getting the new value."""
        return is_missed(self._states[1])

    @cached_property
    def rule_lines(self) -> list[RuleLine]:
        """Each rule, marked with what happens to it; [] if neither value has rules to show."""
        old, new = self._sides
        return compare_rules(old, new) if old.rules or new.rules else []

    @cached_property
    def old_rule_lines(self) -> list[RuleLine]:
        """The rules before the change, unmarked."""
        old, _new = self._sides
        return compare_rules(old, old) if old.rules else []

    @property
    def needs_summary(self) -> bool:
        """Whether `marked` says something about the rules that is hard to see in `rule_lines`."""
        if not (self.has_rules and self.is_change):
            return False
        before, after = self._states
        if before.is_off or after.is_off or before.rollout != after.rollout:
            return True
        old, new = self._sides
        if old.salt and new.salt and old.salt != new.salt:
            return True
        changed = [line for line in self.rule_lines if line.kind != "same"]
        return not changed or any(line.length > self.style.width for line in changed)

    @property
    def columns(self) -> tuple[list[Part], list[Part]]:
        """The parts of the difference in two columns: the old value and the new one."""
        if self.has_rules:  # `marked` says what differs
            return [Part(SAME, self.old)], [Part(SAME, self.new)]
        parts = difference(self.old, self.new)
        old = [part for part in parts if part.kind != NEW]
        new = [part for part in parts if part.kind != OLD]
        return old, new

    @property
    def cells(self) -> tuple[list[Part], list[Part]]:
        """Like `columns`, but without the value that a switch-off keeps: `marked` shows that."""

        def cell(parts: list[Part], text: str | None) -> list[Part]:
            state = state_in(self.name, text)
            if state.is_off and state.setting:
                return [Part(SAME, PLAIN.served(state))]
            return parts

        old, new = self.columns
        old_text, new_text = self.texts
        return cell(old, old_text), cell(new, new_text)

    @property
    def short_old(self) -> str:
        before, _after = self._states
        return _summary_of_lists(before, MAX_QUOTED) or shorten(self.old, MAX_QUOTED)

    @property
    def stays(self) -> str:
        """The value to show if the step leaves it unchanged."""
        _before, after = self._states
        return _summary_of_lists(after, self.style.width) or shorten(self.new, self.style.width)

    @property
    def short_new(self) -> list[Part]:
        """The new value for a list, with differences marked: two long values may begin alike."""
        _before, after = self._states
        if summary := _summary_of_lists(after, MAX_SHORTENED):
            return [Part(NEW, summary)]
        parts = [Part(NEW, self.new)] if self.has_rules else self.columns[1]
        return list(shortened(parts))

    @property
    def marked(self) -> str:
        """What happens, as a sentence in HTML."""
        return summarize(
            self.name,
            *self.texts,
            self.style,
            is_temporary=self.is_temporary,
            is_expiry=self.is_expiry,
        )


def _summary_of_lists(state: SettingState, length: int) -> str:
    # The summary would not say that the setting is switched off.
    return "" if state.is_off else state.summary_of_lists(length)


@dataclass(frozen=True, slots=True)
class Author:
    """Who made a change, when, from where and why: a `Note`, prepared for display."""

    user: str
    at: datetime | None
    origin: str
    node: str
    comment: str

    @property
    def when(self) -> str:
        return in_words(self.at)

    @property
    def name(self) -> str:
        """The user's name, or the origin of the change if there was no user."""
        return self.user or self.origin_name

    @property
    def automatic_event(self) -> str:
        """What happened, if the schedule made the change; else "". `user` then scheduled it."""
        if self.origin == Origin.SCHEDULE:
            return _("Started automatically")
        if self.origin == Origin.EXPIRY:
            return _("Ended automatically")
        return ""

    @property
    def is_emergency(self) -> bool:
        """Whether the change skipped a required approval."""
        return self.comment.startswith(WITHOUT_APPROVAL)

    @property
    def reason(self) -> str:
        """The comment without the prefix WITHOUT_APPROVAL, which is not translated."""
        return self.comment.removeprefix(WITHOUT_APPROVAL)

    @property
    def origin_name(self) -> str:
        return str(ORIGINS.get(self.origin, self.origin))


@dataclass(frozen=True, slots=True)
class ChangeRow:
    """What one log entry changed, scheduled or cancelled, limited to what the user may see."""

    kind: RowKind
    index: int
    author: Author
    steps: Sequence[Step]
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

    def until(self, end: datetime | None) -> ChangeRow:
        """Return a copy of the row with this end time; None means that it is permanent."""
        steps = [replace(step, is_temporary=bool(end)) for step in self.steps]
        return replace(self, steps=steps, ends_at=end)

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
                step_of(name, None, request.texts[name]) for name in names if name in request.texts
            ],
            number=request.number,
            labels=short_labels(names),
            status=requests.status_in_words(request),
            effect=requests.effect_in_words(request, names, with_zone),
            is_answered=request.answer is not None,
        )


def applied_rows(
    history: Iterable[records.Change], user: Any, plans: Iterable[Plan]
) -> Iterator[ChangeRow]:
    """One row per log entry in `history`. `plans` holds what those entries scheduled."""
    changeable = permissions.changeable(user)
    too_late = {plan.index for plan in plans if is_too_late_to_undo(plan)}
    for index, group in groupby(history, key=lambda change: change.index):
        changes = list(group)
        may_change = any(change.name in changeable for change in changes)
        # Undoing the end of a temporary value would make that value permanent.
        is_end = changes[0].origin == Origin.EXPIRY
        steps = [step_of(change.name, change.old, change.new) for change in changes[:MAX_STEPS]]
        yield ChangeRow(
            kind="made",
            index=index,
            author=author_of_change(changes[0]),
            steps=[replace(step, is_expiry=is_end) for step in steps],
            may_change=may_change,
            more=len(changes[MAX_STEPS:]),
            can_undo=may_change and not is_end and index not in too_late,
        )


def end_times(plans: Iterable[Plan]) -> dict[int, datetime | None]:
    """Map the index of each entry that set a temporary value at once to its end time."""
    ends = {}
    for plan in plans:
        if not (plan.is_cancelled or plan.apply_at):
            ends[plan.index] = moment(plan.expires_at)
    return ends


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
            author=author_of(plan.note, expected=_sentences_for(plan.values)),
            steps=[step_of(name, None, plan.values[name]) for name in names],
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
    scheduled = {row.schedule_id: row for row in records.scheduled()}
    state = State(dict(stored), {}, scheduled)
    rows = []
    for firing in forecast(stored, state.scheduled.values(), get_node().clock()):
        row = firing.scheduled
        names = sorted(name for name in firing.texts if visible is None or name in visible)
        names = [name for name in names if not is_internal(name)]
        if not (names and firing.is_pending):
            continue
        texts = dict(firing.texts)
        for name in firing.waiting:
            old_text, _new_text = texts[name]
            texts[name] = (old_text, row.values[name])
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
                author=author_of(row.note, expected=_sentences_for(row.values)),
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
    """The stored values by the current names of their settings."""
    stored = get_node().storage.values()
    renamed = {}
    for name in present_names().values():
        stored_name = stored_name_of(name, stored)
        if stored_name is not None:
            renamed[name] = stored[stored_name]
    return stored | renamed


def author_of(note: Note, changed_name: str = "", expected: Sequence[str] = ()) -> Author:
    """`expected` are the sentences that the app may have put before the comment."""
    comment = comment_in_words(note, changed_name, expected)
    return Author(note.user, moment(note.changed_at), note.origin, note.node, comment)


def author_of_change(change: records.Change) -> Author:
    return author_of(change.note, change.name, expected_sentences(change))


def sentences_of_request(request: ChangeRequest) -> Sequence[str]:
    """The sentences that the app may have put before the reason of a request."""
    command = request.command
    return _sentences_for(command.values) if isinstance(command, Command) else ()


def _sentences_for(names: Collection[str]) -> Sequence[str]:
    """The sentences that belong to an entry which sets these names, internal ones included."""
    return ROLLOUT_ACTIONS if ROLLOUTS in names else ()


def short_labels(names: Iterable[str]) -> str:
    """The labels of the first few settings, for a page title."""
    return labels_of(sorted(names), MAX_NAMED)


def value_display(setting: Setting[Any], value: object) -> str:
    """A value in the list. An empty secret is shown as empty, because it still has to be set."""
    if isinstance(value, StoredFile):
        return file_preview(value)
    if not value and setting.is_secret:
        return display(setting, None)
    return display(setting, value)


def step_of(name: str, old: str | None, new: str | None) -> Step:
    """The step between two encoded values. None stands for the default."""

    def shown(text: str | None) -> str:
        return _("default") if text is None else display_text(name, text)

    return Step(name, (old, new), shown, HtmlStyle())


def coming_step(name: str, old: str | None, new: str | None) -> Step:
    """Like `step_of`, for a future change: it shows the default's value, and previews images."""
    setting = declared().get(name)

    def shown(text: str | None) -> str:
        if state_in(name, text).is_off:
            return display_text(name, text)
        if text is not None:
            return written_text(name, text, value_display)
        if setting is None or setting.is_secret:
            return _("default")
        return f"{display(setting, setting.default)} ({_('default')})"

    return Step(name, (old, new), shown, HtmlStyle(value_display))
