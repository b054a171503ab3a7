"""The editor of a scheduled change or a running temporary value. Saving replaces it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from django.contrib import messages
from django.http import HttpRequest, HttpResponseBase, HttpResponseRedirect
from django.utils.translation import gettext as _

from ...schema import Setting, declared
from ...state_machine import Scheduled, Value
from ...writing.plan import ChangePlan
from ...writing.schedule_changes import plan_edit, planned_states, planned_times, reason_of
from ..base import PageAdmin
from ..changes import named
from ..forms.conditions import ConditionsForm
from ..forms.settings import SettingsForm
from ..forms.vocabulary import vocabulary
from ..forms.why_and_when import Period
from ..problems import PageProblem
from .details import SettingDetails, details_of
from .editor import Editor, Target


class ValuesForm(SettingsForm):
    """For a secret, and for a plan of several settings. Their conditions stay as planned."""

    has_editors = True


class PlanEditor(Editor):
    """The form of a setting's own page, with the plan's values, rules, times and reason."""

    def __init__(self, page: PageAdmin, request: HttpRequest, row: Scheduled) -> None:
        settings = {name: setting for name, setting in declared().items() if name in row.values}
        super().__init__(page, request, Target(_("Edit the plan: %s") % named(settings), settings))
        self.schedule_id, self.reason = row.schedule_id, reason_of(row.note)
        self.planned = {
            name: Value(state.value_text, row.schedule_id)
            for name, state in planned_states(row).items()
            if state.value_text is not None
        }
        has_rules = [setting.is_secret for setting in settings.values()] == [False]
        form_class = ConditionsForm if has_rules else ValuesForm
        self.form = form_class(self.editable, self.planned, request.POST or None)
        self.form.preset(Period(*planned_times(row)))
        self.form.initial["comment"] = self.reason

    def _plan(self) -> tuple[ChangePlan, Period]:
        typed, period = self.form.plan(), self.form.period
        has_same_reason = self.form.cleaned_data["comment"] in ("", self.reason)
        if typed.is_empty and period == self.form.preset_period and has_same_reason:
            return typed, Period()
        start, end = period
        plan = plan_edit(
            self.schedule_id, typed.values, reset=typed.reset, apply_at=start, expires_at=end
        )
        return plan, period

    def _nothing_to_save(self) -> HttpResponseBase:
        messages.info(self.request, _("Nothing was changed."))
        return HttpResponseRedirect(self.next_url([]))

    def _details(self, settings: Mapping[str, Setting[Any]]) -> Iterable[SettingDetails]:
        return details_of(settings, self.planned, self.request.user).values()

    def show(self, problem: PageProblem | None = None) -> HttpResponseBase:
        builder = vocabulary(self.request) if isinstance(self.form, ConditionsForm) else {}
        return self.render("plan_editor", self.target.title, problem, rows=self.rows(), **builder)
