"""The editor of a scheduled change or a running temporary value. Saving replaces it."""

from __future__ import annotations

import time
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from http import HTTPStatus
from typing import Any, Final

from django.contrib import messages
from django.http import HttpRequest, HttpResponseBase, HttpResponseRedirect, QueryDict
from django.utils.translation import gettext as _

from ... import history
from ...forms.shown import Shown, dump_shown
from ...history.timeline_text import timeline_in_words
from ...schema import Setting, declared
from ...state_machine import Scheduled, Value, is_end
from ...writing.planning.plan import ChangePlan
from ...writing.planning.schedule_changes import (
    plan_edit,
    planned_states,
    planned_times,
    typed_reason,
)
from ..base import PageAdmin
from ..forms.condition_field import IF, row_numbers
from ..forms.conditions import ConditionsForm
from ..forms.settings import EditorForm
from ..forms.vocabulary import vocabulary
from ..forms.why_and_when import Period
from ..posting.problems import PageProblem, not_stored
from ..review.change_preview import ChangePreview
from ..showing.changes import short_labels
from ..showing.wording import MAX_NAMED, WORDING
from .details import SettingDetails, load_details, offers_rules
from .editor import Editor, EditorScope

SEEN_SCHEDULE_ID: Final = "plan"
"""The hidden field with the id of the scheduled change that the user saw; 0 if it is gone."""
SEEN_REASON: Final = "plan_reason"
"""The hidden field with the reason that the comment was filled in with."""


class ValuesForm(EditorForm):
    """For a secret, or a scheduled change of several settings. Conditions stay as scheduled."""

    has_editors = True


class ScheduledChangeEditor(Editor):
    """The form of a setting's page, with a scheduled change's values, rules, times and reason."""

    def __init__(
        self,
        page: PageAdmin,
        request: HttpRequest,
        opened_id: int,
        names: Collection[str],
        row: Scheduled | None,
    ) -> None:
        """`row` is the current version of the scheduled change `opened_id`.

        If `row` is None, the form creates a new change.
        """
        settings = {name: setting for name, setting in declared().items() if name in names}
        title = _("Edit the scheduled change: %s") % short_labels(settings)
        super().__init__(page, request, EditorScope(title, settings))
        self.row = row
        self.current_id = str(row.schedule_id if row else 0)
        self.seen_id = request.POST.get(SEEN_SCHEDULE_ID, str(opened_id))
        self.has_started = row is not None and is_end(row)
        self.reason = typed_reason(row.note) if row else ""
        self.seen_reason = request.POST.get(SEEN_REASON, self.reason)
        self.scheduled_values = _scheduled_values(row) if row else self.stored
        all_offer_rules = all(offers_rules(name, setting) for name, setting in settings.items())
        has_rules = len(settings) == 1 and all_offer_rules
        form_class = ConditionsForm if has_rules else ValuesForm
        self.form = form_class(self.editable, self.scheduled_values, request.POST or None)
        if row is not None:
            self.form.preset(Period(*planned_times(row)))
            self.form.initial["comment"] = self.reason

    def submit(self) -> HttpResponseBase:
        if self.seen_id == self.current_id:
            return super().submit()
        if self.row is None:
            return self._show_as_new_change()
        return self._show_conflict_with(self.row)

    def _save_or_ask(self, preview: ChangePreview, request_id: str) -> HttpResponseBase:
        """A scheduled change keeps its id when it follows an edit of the rules, or a rename."""
        rewritten = self.form.changed_since_shown(self.form.plan().names)
        if self.row and rewritten:
            return self._conflict(rewritten)
        return super()._save_or_ask(preview, request_id)

    def _show_conflict_with(self, row: Scheduled) -> HttpResponseBase:
        """Ask about the edited values. Untouched fields follow the current scheduled change."""
        form = self.form
        touched = form.own_plan().names
        present = form.present()
        shown = {name: replace(seen, index=present[name].index) for name, seen in form.seen.items()}
        period = Period(*planned_times(row))
        data = self._data_for(shown, period)
        if data.get("comment") == self.seen_reason:
            data["comment"] = self.reason
        data[SEEN_REASON] = self.reason
        self.form = form.with_data(data)
        if touched and self.form.is_valid():
            return self._conflict(touched)
        self.form.ask_for_choices()
        if not touched and not form.typed_names:
            self._show_scheduled_values(period)
        advice = _("What you typed is still below. Check it, and save again.")
        return self.show(not_stored(self._describe_scheduled_change(), advice, HTTPStatus.CONFLICT))

    def _show_scheduled_values(self, period: Period) -> None:
        """Reload the currently scheduled values, but keep the typed times and comment."""
        self.form = self.form.reloaded(self.scheduled_values, period)
        self.seen_id = self.current_id
        self.seen_reason = self.reason

    def _show_as_new_change(self) -> HttpResponseBase:
        """Redisplay the form as a new change, which is compared with the current values."""
        start, end = self.form.preset_period
        if start is not None and start.timestamp() <= time.time():
            start = None
        data = self._data_for(self.form.present(), Period(start, end))
        data["conflicts"] = dump_shown({})
        # Drop empty rules: they were prefilled with the scheduled value, which would now count as
        # user input.
        for number in row_numbers(data):
            if self.form.cleaned_data.get(IF + number) == "":
                del data[IF + number]
        self.form = self.form.with_data(data)
        detail = _("This scheduled change was applied, replaced or cancelled in the meantime.")
        advice = _("What you typed is still below. Save again to make it a new change.")
        return self.show(not_stored(detail, advice, HTTPStatus.CONFLICT))

    def _data_for(self, shown: Mapping[str, Shown], period: Period) -> QueryDict:
        """The data that would have been posted if the page had shown these values and times."""
        data = self.form.posted.copy()
        for key, text in self.form.fields_for(period, has_started=self.has_started).items():
            data[key] = text
        data["shown"] = dump_shown(shown)
        data[SEEN_SCHEDULE_ID] = self.current_id
        return data

    def _describe_scheduled_change(self) -> str:
        """Describe what happened to the scheduled change, and what visitors will get now."""
        if self.has_started:
            sentences = [_("This change has started or was edited since you opened it.")]
        else:
            sentences = [_("This scheduled change was edited in the meantime.")]
        start = self.row.apply_at if self.row and not self.has_started else None
        for name in list(self.target.settings)[:MAX_NAMED]:
            sentence = timeline_in_words(history.timeline(name), WORDING, start)
            sentences.append(sentence)
        if self.reason and self.reason != self.request.POST.get(SEEN_REASON, self.reason):
            sentences.append(_("Its reason is now “%s”.") % self.reason)
        return " ".join(sentences)

    def _describe_conflict(self, names: Collection[str]) -> str:
        return self._describe_scheduled_change() if self.row else super()._describe_conflict(names)

    def _plan(self) -> tuple[ChangePlan, Period]:
        if self.row is None:
            return super()._plan()
        typed, period = self.form.plan(), self.form.period
        keeps_reason = self.form.cleaned_data["comment"] in ("", self.reason)
        if typed.is_empty and period == self.form.preset_period and keeps_reason:
            return typed, Period()
        start, end = period
        plan = plan_edit(
            self.row.schedule_id, typed.values, reset=typed.reset, apply_at=start, expires_at=end
        )
        return plan, period

    def _nothing_to_save(self) -> HttpResponseBase:
        messages.info(self.request, _("Nothing was changed."))
        return HttpResponseRedirect(self.next_url([]))

    def _details(self, settings: Mapping[str, Setting[Any]]) -> Iterable[SettingDetails]:
        all_details = load_details(settings, self.scheduled_values, self.request.user).values()
        if self.row is None:
            return all_details
        # The author of the current value is not the author of the scheduled change.
        return [replace(details, last=None) for details in all_details]

    def show(self, problem: PageProblem | None = None) -> HttpResponseBase:
        if self.has_started:
            self.form.remove_start()
        builder = vocabulary(self.request) if isinstance(self.form, ConditionsForm) else {}
        seen = {SEEN_SCHEDULE_ID: self.seen_id, SEEN_REASON: self.seen_reason}
        return self.render(
            "plan_editor",
            self.target.title,
            problem,
            rows=self.rows(),
            has_started=self.has_started,
            typed=[(name, self.form.posted.get(name, value)) for name, value in seen.items()],
            **builder,
        )


def _scheduled_values(row: Scheduled) -> dict[str, Value]:
    return {
        name: Value(state.value_text, row.schedule_id)
        for name, state in planned_states(row).items()
        if state.value_text is not None
    }
