"""Requests for approval: listing them, and answering one."""

from __future__ import annotations

from typing import Any

from django.http import Http404
from rest_framework.request import Request
from rest_framework.response import Response

from ..approvals import requests
from ..live.cache import latest
from ..state_machine import CancelSchedule, ChangeRequest, Command, RequestStatus
from ..writing.answering.outcomes import write
from ..writing.forecasting.trial import Present
from . import answers, inputs
from .base import SettingsView, uncached
from .openapi import conditional_read, operation
from .writes import WritingView


class ChangeRequestsView(SettingsView):
    @conditional_read("change_requests", answers.ChangeRequestsSerializer)
    def get(self, request: Request) -> Response:
        """List the open requests about settings that the user may see, oldest first."""
        index = latest().version
        user = request.user
        change_requests = [
            change_request
            for change_request in requests.open_requests()
            if requests.visible_names(user, change_request)
        ]
        data = {"index": index, "change_requests": _rows(user, change_requests)}
        return self.conditional_response(answers.ChangeRequestsSerializer(data).data, index)


class ChangeRequestView(WritingView):
    @conditional_read("change_request", answers.ChangeRequestSerializer, 404)
    def get(self, request: Request, number: int) -> Response:
        """Show the request, also after it was closed."""
        index = latest().version
        change_request = _visible_request_or_404(request.user, number)
        (row,) = _rows(request.user, [change_request])
        return self.conditional_response(answers.ChangeRequestSerializer(row).data, index)

    @operation("answer", answers.WrittenSerializer, 404, body=inputs.AnswerSerializer)
    def post(self, request: Request, number: int) -> Response:
        """Approve or decline somebody else's request, or withdraw your own."""
        self.catch_up()  # the request may have been filed on another node
        _visible_request_or_404(request.user, number)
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


def _visible_request_or_404(user: Any, number: int) -> ChangeRequest:
    change_request = requests.find_request(number)
    if change_request is None or not requests.visible_names(user, change_request):
        raise Http404
    return change_request


def _rows(user: Any, change_requests: list[ChangeRequest]) -> list[dict[str, Any]]:
    still_open = [request for request in change_requests if request.status == RequestStatus.OPEN]
    outdated = requests.outdated_reasons(still_open, user)
    present = Present.knowing(outdated)
    return [
        _row(user, change_request, outdated.get(change_request.number, ""), present)
        for change_request in change_requests
    ]


def _row(user: Any, request: ChangeRequest, outdated: str, present: Present) -> dict[str, Any]:
    names = requests.visible_names(user, request)
    command = request.command
    is_current = request.status == RequestStatus.OPEN and not outdated
    consequences = []
    if is_current:
        effects = requests.effects_of_request(request, user, present=present)
        consequences = [consequence.as_data() for consequence in effects.consequences]
    values = {name: text for name, text in request.shown_texts.items() if name in names}
    switch = {name: off for name, off in request.switch.items() if name in names}
    return {
        "number": request.number,
        "status": request.status,
        "note": request.note,
        "deadline": request.deadline,
        "values": values,
        "switch": switch,
        **_schedule_fields(command),
        "outdated": outdated or None,
        "consequences": consequences,
        "can_approve": is_current and requests.may_approve(user, request),
        "answer": {"note": request.answer} if request.answer else None,
    }


def _schedule_fields(command: Command | CancelSchedule) -> dict[str, Any]:
    """The fields that say what the requested command does to the schedule."""
    if isinstance(command, CancelSchedule):
        return {"apply_at": None, "expires_at": None, "cancels": command.schedule_id}
    fields = {"apply_at": command.apply_at, "expires_at": command.expires_at, "cancels": None}
    if command.replaces:
        return {**fields, "replaces": command.replaces}
    return fields
