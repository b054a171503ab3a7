"""Scheduled changes: the list, a setting's timeline, and editing, cancelling, ending or keeping."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from django.http import Http404
from django.utils.translation import gettext as _
from rest_framework.request import Request
from rest_framework.response import Response

from .. import history
from ..history import states
from ..history.timeline_text import timeline_data, timeline_in_words
from ..live.cache import latest
from ..writing.planning.plan import ChangePlan
from ..writing.planning.schedule_changes import (
    Cancellation,
    plan_cancel,
    plan_edit,
    plan_end,
    plan_keep,
)
from . import answers, inputs, problems, writes
from .base import SettingsView, uncached
from .openapi import conditional_read, operation
from .writes import WritingView


class SchedulesView(SettingsView):
    @conditional_read("schedules", answers.SchedulesSerializer)
    def get(self, _request: Request) -> Response:
        """List the scheduled changes of settings that the user may see, the next one first."""
        index = latest().version
        rows = []
        for change in history.scheduled():
            visible = {name: text for name, text in change.values.items() if self.may_view(name)}
            if visible:
                rows.append(replace(change, values=visible))
        data = answers.SchedulesSerializer({"index": index, "schedules": rows}).data
        return self.conditional_response(data, index)


class TimelineView(SettingsView):
    @operation("timeline", answers.TimelineSerializer, 404, query=inputs.ReadQuery)
    def get(self, _request: Request, name: str) -> Response:
        """Show from when until when visitors get which value, if nobody changes anything."""
        self.require_known(name)
        index = latest().version
        timeline = states.timeline(name)
        text = timeline_in_words(timeline)
        spans = timeline_data(timeline)
        return uncached({"index": index, "name": name, "text": text, "timeline": spans})


class ScheduleWritingView(WritingView):
    def change(
        self, schedule_id: int, plan_for: Callable[[int], ChangePlan | Cancellation]
    ) -> Response:
        """Write, if the user may change every setting of this scheduled change."""

        def make_plan() -> ChangePlan | Cancellation:
            self.catch_up()
            names = plan_cancel(schedule_id).names
            if not any(map(self.may_view, names)):
                raise Http404
            self.require_all_changeable(names)
            return plan_for(schedule_id)

        return self.submit(make_plan)


class ScheduleView(ScheduleWritingView):
    @operation("cancel", answers.WrittenSerializer, 404, query=inputs.WriteQuery)
    def delete(self, _request: Request, schedule_id: int) -> Response:
        """Cancel the scheduled change. The user must be allowed to change every setting in it."""
        return self.change(schedule_id, plan_cancel)

    @operation("edit_schedule", answers.WrittenSerializer, 404, body=inputs.EditScheduleSerializer)
    def patch(self, _request: Request, schedule_id: int) -> Response:
        """Replace the scheduled change in one entry. What is left out stays unchanged."""
        raw_values = self.body.get("values", {})
        times: dict[str, Any] = {
            key: self.body[key] for key in self.body.keys() & {"apply_at", "expires_at"}
        }
        if not (raw_values or times):
            raise problems.invalid({"": [_("There is nothing to change.")]})
        self.require_changeable(raw_values)
        values = writes.clean_values(raw_values, self.body.get("when", {}))
        return self.change(schedule_id, lambda id_: plan_edit(id_, values, **times))


class EndView(ScheduleWritingView):
    @operation("end_now", answers.WrittenSerializer, 404, body=inputs.RequestNoteSerializer)
    def post(self, _request: Request, schedule_id: int) -> Response:
        """End a running temporary value now: the earlier value returns."""
        return self.change(schedule_id, plan_end)


class KeepView(ScheduleWritingView):
    @operation("keep_for_good", answers.WrittenSerializer, 404, body=inputs.RequestNoteSerializer)
    def post(self, _request: Request, schedule_id: int) -> Response:
        """Keep a running temporary value for good."""
        return self.change(schedule_id, plan_keep)
