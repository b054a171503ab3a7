"""The state of a setting in one line, and the one action that goes with it."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property, partial
from typing import Any, Literal, NamedTuple

from django.utils.text import capfirst
from django.utils.translation import gettext as _

from ...history.forecast import Span, Timeline, timeline_of
from ...history.timeline_text import (
    Segment,
    Wording,
    changes_in_words,
    gaps_in_words,
    timeline_bar_segments,
)
from ...live.setting_state import SettingState, state_in
from ...node.node import get_node
from ...rollouts.progress import RolloutStatus
from ...schema import Conditional, Setting, display
from ...schema.conditions.summary import audiences
from ...state_machine import CancelSchedule, ChangeRequest, Note, Origin
from ...writing.planning.schedule_changes import typed_reason
from ..showing.bylines import author_of, sentences_of_request
from ..showing.list_labels import Piece, labelled_audience, marked_audience, pieces_of
from ..showing.switched_off import is_missed, missed_changes, missed_in_words
from ..showing.wording import BRIEF
from .details import SettingDetails

Tone = Literal["plain", "some", "moving", "waiting", "stopped"]
"""The colour of the status marker. The text beside it conveys the same without colour."""


class RowButton(NamedTuple):
    """A button in a setting's row. `_action.html` maps each kind to its URL."""

    kind: Literal["switch-off", "give", "resume", "end", "request", "rollout", "page"]
    label: str
    number: int = 0


class ScheduleButton(NamedTuple):
    """A button that acts on a scheduled change."""

    route: Literal["edit", "cancel", "end"]
    label: str


class Fact(NamedTuple):
    """A pending request, scheduled change or running temporary value of a setting."""

    text: str
    action: RowButton | None
    comment: str = ""
    user: str = ""
    schedule_id: int = 0
    """The number of the scheduled change, which `buttons` act on."""
    buttons: tuple[ScheduleButton, ...] = ()
    warning: str = ""


@dataclass(frozen=True)
class Summary:
    """The status line and the buttons of one setting, for one user."""

    details: SettingDetails

    @cached_property
    def _wording(self) -> Wording:
        return BRIEF._replace(describe=partial(labelled_audience, self.details.user))

    @property
    def is_plain(self) -> bool:
        """Whether an input alone shows its state: one value for everybody, and nothing pending."""
        return self.details.is_fixed or (self.is_plain_now and not self.details.state.planned)

    @property
    def is_plain_now(self) -> bool:
        """Like `is_plain`, but ignores scheduled changes that have not started."""
        details = self.details
        state = details.state
        is_busy = state.end or state.requests or details.taken_back
        return details.is_fixed or not (is_busy or state.is_off or state.conditional)

    @property
    def needs_attention(self) -> bool:
        details = self.details
        is_stuck = details.rollout and details.rollout.waiting_for
        has_problem = details.problem or details.missing or self._missed_in_words
        return bool(details.to_answer or has_problem or is_stuck or self._is_by_guard)

    @cached_property
    def _missed_in_words(self) -> str:
        """What visitors miss because the setting is switched off, now and later; or ""."""
        state = self.details.state
        if not self.details.is_off:
            return ""
        parts = []
        if self._has_scheduled_value and is_missed(state):
            parts.append(_("visitors do not get the scheduled value %s") % BRIEF.quoted(state))
        if state.planned and (missed := missed_changes(self.timeline)):
            parts.append(_("visitors will not get %s") % missed_in_words(missed))
        return "; ".join(parts)

    @property
    def _has_scheduled_value(self) -> bool:
        """Whether the value is temporary, or a scheduled change has set it for good."""
        last = self.details.last
        return bool(self.details.state.end or (last and last.origin == Origin.SCHEDULE))

    @property
    def _is_by_guard(self) -> bool:
        return self.details.taken_back is not None and self.details.taken_back.origin == "guard"

    @property
    def tone(self) -> Tone:
        details = self.details
        if details.is_off or details.taken_back:
            return "stopped"
        if details.state.requests or (details.rollout and details.rollout.waiting_for):
            return "waiting"
        if details.rollout:
            return "waiting" if details.rollout.rollout.is_paused else "moving"
        return "some" if details.conditional else "plain"

    @property
    def line_pieces(self) -> list[Piece]:
        """The current state, in a few words, split so that each named list can be a link."""
        marking = BRIEF._replace(describe=partial(marked_audience, self.details.user))
        return pieces_of(self._line(marking))

    def _line(self, wording: Wording) -> str:
        details = self.details
        setting = details.setting
        if details.is_off and setting.is_flag:
            return _("Switched off for everybody")
        if details.rollout and not (details.is_off or details.is_fixed):
            return _progress(setting, details.rollout, wording)
        if details.taken_back and not details.is_fixed:
            if self._is_by_guard:
                return _("Taken back by the guard")
            return _("Taken back by %s") % details.taken_back.name
        return self._values(wording)

    def _values(self, wording: Wording) -> str:
        setting = self.details.setting
        value = self.details.state.in_force
        if isinstance(value, Conditional) and value.cases:
            return wording.value(setting, value)
        # The facts follow, as in "5 · until 18:00, then 3".
        if self.has_facts and not self.details.is_off:
            if setting.is_flag:
                return capfirst(display(setting, value))
            return wording.value(setting, value)
        if setting.is_flag:
            return _("On for everybody") if value else _("Off for everybody")
        if setting.is_secret:
            return self.details.value
        return _("%s for everybody") % wording.value(setting, value)

    @property
    def aside(self) -> str:
        """A remark that completes the line, or ""."""
        details = self.details
        if details.is_off:
            return "" if details.setting.is_flag else _("its conditions are switched off")
        if details.rollout and details.rollout.waiting_for:
            return _("the step waits")
        return self._values(self._wording) if details.taken_back and not details.is_fixed else ""

    @property
    def more(self) -> str:
        """The text after the line in the list: a request, what visitors will get, or `aside`."""
        state = self.details.state
        if state.requests:
            return self._request(self._requests[0]).text
        if self._missed_in_words:
            return self._missed_in_words
        if not self.has_facts:
            return self.aside
        no_effect = _("its scheduled changes have no effect on visitors")
        return changes_in_words(self.timeline, self._wording) or self.aside or no_effect

    @property
    def upcoming(self) -> str:
        """The line below the input of a setting that has scheduled changes."""
        if changes := changes_in_words(self.timeline, self._wording):
            return _("Scheduled: %s") % changes
        return capfirst(self.more)

    @cached_property
    def timeline(self) -> Timeline:
        return timeline_of(self.details.state, get_node().clock())

    @property
    def bar(self) -> list[Segment]:
        return timeline_bar_segments(self.timeline, self._wording)

    @property
    def has_facts(self) -> bool:
        """Whether there are facts. Cheaper than `facts`, which may format a thousand of them."""
        state = self.details.state
        if state.requests:
            return True
        if state.planned or state.end:
            return bool(self.timeline.plans)
        return False

    @cached_property
    def facts(self) -> list[Fact]:
        """The requests for approval, then the scheduled changes and temporary values."""
        state = self.details.state
        spans = self.timeline.plans if state.planned or state.end else ()
        return [*map(self._request, self._requests), *map(self._schedule_fact, spans)]

    @property
    def _requests(self) -> list[ChangeRequest]:
        """The open requests. Those that can still be approved come first."""
        outdated = self.details.outdated
        return sorted(self.details.state.requests, key=lambda request: request.number in outdated)

    @cached_property
    def _notes(self) -> dict[int, Note]:
        state = self.details.state
        running = {end.schedule_id: end.note for _value, end in state.running}
        return running | {row.schedule_id: row.note for row in state.planned}

    @property
    def offered_facts(self) -> list[Fact]:
        """The facts. A scheduled change has buttons only if the user may change all of it."""
        changeable_ids = self.details.changeable_ids
        return [
            fact if fact.schedule_id in changeable_ids else fact._replace(buttons=())
            for fact in self.facts
        ]

    def _request(self, request: ChangeRequest) -> Fact:
        details = self.details
        params = {"user": request.note.user}
        text = _("%(user)s requests a change")
        if details.name in request.texts and not isinstance(request.command, CancelSchedule):
            wanted = state_in(details.name, request.shown_texts[details.name])
            if wanted.conditional is None:
                text = _("%(user)s requests %(value)s")
                params["value"] = BRIEF.quoted(wanted, beside=details.state)
        if request.number in details.outdated:
            text = _("the request of %(user)s can no longer be approved")
        label = _("Approve or decline") if request in details.to_answer else _("See the request")
        comment = author_of(request.note, expected=sentences_of_request(request)).comment
        return Fact(text % params, RowButton("request", label, request.number), comment)

    def _schedule_fact(self, span: Span) -> Fact:
        value = self._wording.quoted(span.state, beside=self._alternative_to(span))
        params = {"value": value, **BRIEF.period(span.start, span.until)}
        edit = ScheduleButton("edit", _("Edit"))
        cancel = ScheduleButton("cancel", _("Cancel"))
        buttons = [cancel] if span.state.rollout else [edit, cancel]
        if span.start is None:
            text = _("%(value)s until %(end)s")
            if span.schedule_id != self.details.state.index:
                text = _("%(value)s, interrupted now, goes on until %(end)s")
            plain_value = self._wording.quoted(span.state)  # the text beside it has the names
            keep_label = _("Keep %s for good") % plain_value
            if value != plain_value and not span.state.conditional:
                keep_label = _("Keep this list for good")
            keep = ScheduleButton("cancel", keep_label)
            if self.end_now and self.end_now.number == span.schedule_id:
                buttons = [edit, keep]  # the status line has the button that ends it
            else:
                buttons = [edit, ScheduleButton("end", _("End now")), keep]
        elif span.until:
            text = _("%(value)s from %(start)s until %(end)s")
        else:
            text = _("%(value)s from %(start)s")
        warning = gaps_in_words(span, self.timeline.gaps(span), BRIEF)
        if not warning and (is_missed(span.state) or (span.start and span.state.is_off)):
            warning = _("Visitors get it only once the setting is resumed.")
        note = self._notes[span.schedule_id]
        return Fact(
            text=text % params,
            action=None,
            comment=typed_reason(note),
            user=note.user,
            schedule_id=span.schedule_id,
            buttons=tuple(buttons),
            warning=warning,
        )

    def _alternative_to(self, span: Span) -> SettingState | None:
        """The value that a scheduled one replaces, or the one that follows a temporary value."""
        may_have_lists = isinstance(span.state.given, list | tuple | Conditional)
        if not may_have_lists:  # for speed: there may be a thousand
            return None
        if span.start is None:
            returning = {end.schedule_id: end.returns for _value, end in self.details.state.running}
            return returning.get(span.schedule_id)
        earlier = [other for other in self.timeline.changes if (other.start or 0) < span.start]
        return earlier[-1].state if earlier else None

    @property
    def switch(self) -> RowButton | None:
        """The button that switches off or resumes. Except for a flag, it names the value."""
        details = self.details
        if details.is_off:
            return RowButton("resume", _("Resume")) if details.can_edit else None
        if not details.may_switch_off:
            return None
        if details.setting.is_flag:
            return RowButton("switch-off", _("Switch off"))
        return RowButton("give", switch_off_label(details.setting, details.state))

    @property
    def switch_beside_action(self) -> RowButton | None:
        """“See why” must not take the place of the switch, while somebody has the flag."""
        state = self.details.state
        values = [state.value, *(value for _condition, value in state.cases)]
        is_on = self.details.setting.is_flag and any(values)
        explains = self.action is not None and self.action.kind == "rollout"
        return self.switch if is_on and explains else None

    @property
    def rolled_out_value(self) -> str:
        """The value that the roll-out ends with, for the button that finishes it."""
        status = self.details.rollout
        return BRIEF.quoted(state_in(status.name, status.rollout.value)) if status else ""

    @property
    def end_now(self) -> RowButton | None:
        """The main button of a temporary value without rules. A switch-off would outlast it."""
        details = self.details
        end = details.state.end
        if end is None or details.conditional or details.is_off:
            return None
        if not (details.can_edit and end.schedule_id in details.changeable_ids):
            return None
        return RowButton("end", _("End now"), end.schedule_id)

    @property
    def action(self) -> RowButton | None:
        """The one action of the row."""
        details = self.details
        if details.to_answer:
            return self._request(details.to_answer[0]).action
        is_stuck = details.rollout and details.rollout.waiting_for
        if not details.is_off and (is_stuck or details.taken_back):
            return RowButton("rollout", _("See why"))
        is_text = isinstance(details.state.value, str) and not details.rollout
        if details.is_off or (details.conditional and not is_text):
            return self.switch
        if details.state.requests:
            return self.facts[0].action
        if self.end_now:
            return self.end_now
        return RowButton("page", _("Change")) if details.can_edit else None


def switch_off_label(setting: Setting[Any], state: SettingState) -> str:
    """The label of the switch-off button for a setting that is not a flag."""
    return _("Give everybody %s") % BRIEF.value(setting, state.value)


def _progress(setting: Setting[Any], status: RolloutStatus, wording: Wording) -> str:
    rollout = status.rollout
    value = state_in(status.name, rollout.value).value
    if rollout.is_paused:
        text = _("Roll-out paused: %(who)s, step %(number)d of %(count)d")
    elif value is True:
        text = _("Rolling out: %(who)s, step %(number)d of %(count)d")
    elif value is False:
        text = _("Turning off: %(who)s, step %(number)d of %(count)d")
    else:
        text = _("Rolling out %(value)s: %(who)s, step %(number)d of %(count)d")
    return text % {
        "value": wording.value(setting, value),
        "who": audiences([rollout.steps[rollout.step].condition], describe=wording.describe),
        "number": rollout.step + 1,
        "count": len(rollout.steps),
    }
