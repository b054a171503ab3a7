"""The editor of a scheduled change or a running temporary value. Saving replaces it."""

from __future__ import annotations

from typing import Any

from django.http import HttpRequest, HttpResponseBase
from django.utils.translation import gettext as _

from ...schema import declared
from ...state_machine import Scheduled, Value
from ...writing.plan import ChangePlan
from ...writing.schedule_changes import plan_edit, planned_states, planned_times
from ..base import PageAdmin
from ..changes import named
from ..forms.why_and_when import Period
from ..problems import PageProblem
from .editor import Editor, Target


class PlanEditor(Editor):
    """Its form has the values and times of the plan, in place of those that are in force."""

    def __init__(self, page: PageAdmin, request: HttpRequest, row: Scheduled) -> None:
        settings = {name: setting for name, setting in declared().items() if name in row.values}
        super().__init__(page, request, Target(_("Edit the plan: %s") % named(settings), settings))
        self.schedule_id = row.schedule_id
        planned = {
            name: Value(state.value_text, row.schedule_id)
            for name, state in planned_states(row).items()
            if state.value_text is not None
        }
        self.form = self.form_class(self.editable, planned, request.POST or None)
        self.form.preset(Period(*planned_times(row)))

    def _plan(self) -> tuple[ChangePlan, Period]:
        typed, period = self.form.plan(), self.form.period
        if typed.is_empty and period == self.form.preset_period:
            return typed, Period()
        start, end = period
        plan = plan_edit(
            self.schedule_id, typed.values, reset=typed.reset, apply_at=start, expires_at=end
        )
        return plan, period

    def render(
        self, template: str, title: str, problem: PageProblem | None, **context: Any
    ) -> HttpResponseBase:
        lead = _("Saving replaces the plan. It keeps its conditions, if it has any.")
        return super().render(template, title, problem, lead=lead, edits_plan=True, **context)
