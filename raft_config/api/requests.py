"""Requests for approval: listing them, and answering one."""

from __future__ import annotations

from typing import Any

from django.http import Http404
from rest_framework.request import Request
from rest_framework.response import Response

from ..approvals import requests
from ..live.cache import latest
from ..state_machine import CancelSchedule, ChangeRequest, Command, RequestStatus
from ..writing.outcomes import write
from ..writing.trial import Present
from . import answers, inputs
from .base import SettingsView, uncached
from .openapi import conditional_read, operation
from .writes import WritingView


class ChangeRequestsView(SettingsView):
    @conditional_read("change_requests", answers.ChangeRequestsSerializer)
    def get(self, request: Request) -> Response:
        """List the open requests about settings that the user may see, oldest first."""
        index, user = latest().version, request.user
        found = [
            change_request
            for change_request in requests.open_requests()
            if requests.visible_names(user, change_request)
        ]
        data = {"index": index, "change_requests": _rows(user, found)}
        return self.conditional_response(answers.ChangeRequestsSerializer(data).data, index)


class ChangeRequestView(WritingView):
    @conditional_read("change_request", answers.ChangeRequestSerializer, 404)
    def get(self, request: Request, number: int) -> Response:
        """Show the request, also after it was closed."""
        index, (row,) = latest().version, _rows(request.user, [_visible(request.user, number)])
        return self.conditional_response(answers.ChangeRequestSerializer(row).data, index)

    @operation("answer", answers.WrittenSerializer, 404, body=inputs.AnswerSerializer)
    def post(self, request: Request, number: int) -> Response:
        """Approve or decline somebody else's request, or withdraw your own."""
        _visible(request.user, number)
        statuses = {
            "approve": RequestStatus.APPROVED,
            "decline": RequestStatus.DECLINED,
            "withdraw": RequestStatus.WITHDRAWN,
        }
        status = statuses[self.body["answer"]]
        outcome = write(
            lambda: requests.plan_answer(number, status, self.author),
            self.author,
            lambda plan: plan.effects(request.user),
            may_wait=False,
        )
        return uncached({**outcome.as_data(), "request_id": self.author.request_id})


def _visible(user: Any, number: int) -> ChangeRequest:
    found = requests.find_request(number)
    if found is None or not requests.visible_names(user, found):
        raise Http404
    return found


def _rows(user: Any, found: list[ChangeRequest]) -> list[dict[str, Any]]:
    outdated = requests.outdated_reasons(
        [change_request for change_request in found if change_request.status == RequestStatus.OPEN],
        user,
    )
    present = Present()
    return [
        _row(user, change_request, outdated.get(change_request.number, ""), present)
        for change_request in found
    ]


def _row(user: Any, request: ChangeRequest, outdated: str, present: Present) -> dict[str, Any]:
    names, command = requests.visible_names(user, request), request.command
    is_current = request.status == RequestStatus.OPEN and not outdated
    effects = requests.effects_of_request(request, user, present=present) if is_current else None
    return {
        "number": request.number,
        "status": request.status,
        "note": request.note,
        "deadline": request.deadline,
        "values": {name: text for name, text in request.texts.items() if name in names},
        "switch": {name: off for name, off in request.switch.items() if name in names},
        **_schedule_fields(command),
        "outdated": outdated or None,
        "consequences": [consequence.as_data() for consequence in effects.consequences]
        if effects
        else [],
        "can_approve": is_current and requests.may_approve(user, request),
        "answer": request.answer and {"note": request.answer},
    }


def _schedule_fields(command: Command | CancelSchedule) -> dict[str, Any]:
    """The fields that say what the requested command does to the schedule."""
    if isinstance(command, CancelSchedule):
        return {"apply_at": None, "expires_at": None, "cancels": command.schedule_id}
    fields = {"apply_at": command.apply_at, "expires_at": command.expires_at, "cancels": None}
    if command.replaces:
        return {**fields, "replaces": command.replaces}
    return fields
