"""The list of requests for approval, and the page on which a request is answered."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Final

from django.contrib import messages
from django.core.exceptions import ValidationError
from django.http import HttpRequest, HttpResponseBase
from django.utils.translation import gettext as _

from ...approvals import requests
from ...exceptions import OutcomeUnknownError, RaftConfigError
from ...state_machine import CancelSchedule, ChangeRequest, RequestStatus
from ...state_machine.requests import DECISIONS
from ...writing.admitting.authors import is_author
from ...writing.answering.outcomes import WriteOutcome
from ...writing.building.command_builder import Author
from ...writing.forecasting.change_effects import effects_of
from ...writing.forecasting.consequences import ConsequenceKind, Effects
from ...writing.forecasting.differences import Difference
from ...writing.forecasting.trial import Present
from ..base import PageAdmin
from ..posting.problems import PageProblem, not_found
from ..posting.saving import SavingView
from ..review.approvers import who_can_approve
from ..review.fingerprints import fingerprint_of_effects
from ..review.value_steps import coming_step, step_of
from ..showing.bylines import author_of, sentences_of_request
from ..showing.changes import RequestRow, request_rows
from ..showing.times import with_zone
from ..showing.wording import WORDING

LAST_EVENTS: Final = 20
"""The number of recent events in which the list looks for closed requests."""


def list_page(page: PageAdmin, request: HttpRequest) -> HttpResponseBase:
    """The open requests that the user may see, and the last closed ones."""
    user = request.user
    closed = [
        (index, change_request)
        for index, change_request in requests.events(LAST_EVENTS)
        if change_request.status != RequestStatus.OPEN
    ]
    waiting = requests.open_requests()
    outdated = requests.outdated_reasons(waiting, user)
    # It is read at most once, and only if a request has names.
    present = cache(partial(Present.knowing, outdated))
    waiting_rows = []
    to_approve = 0
    for change_request in waiting:
        for row in request_rows([(change_request.number, change_request)], user):
            may_approve = requests.may_approve(user, change_request)
            why_outdated = outdated[change_request.number]
            shown = row if why_outdated else _with_edits(row, change_request, present)
            waiting_rows.append((shown, why_outdated, may_approve))
            if may_approve and not why_outdated:
                to_approve += 1
    return page.render(
        request,
        "requests",
        _("Requests"),
        to_approve=to_approve,
        waiting=waiting_rows,
        closed=list(request_rows(closed, user)),
    )


def _with_edits(
    row: RequestRow, request: ChangeRequest, present: Callable[[], Present]
) -> RequestRow:
    """Compare the requested rules and lists with those that they would replace.

    The new value alone does not show which names are added and removed.
    """
    command = request.command
    names = {step.name for step in row.steps if step.has_rules or step.is_list}
    if not names or isinstance(command, CancelSchedule):
        return row
    if (command.apply_at or 0) <= time.time():  # a late approval takes effect at once
        command = replace(command, apply_at=None)
    differences = effects_of(command, present()).differences
    edits = [step_of(*difference) for difference in differences if difference.name in names]
    return replace(row, edits=edits)


class RequestPage(SavingView):
    """Handles one HTTP request to the page of a request for approval."""

    asks_for_reason = may_wait = False

    def __init__(self, page: PageAdmin, request: HttpRequest, number: int) -> None:
        super().__init__(page, request)
        self.number = number
        self.names = requests.visible_names(request.user, self._find_request())

    def _find_request(self) -> ChangeRequest:
        change_request = requests.find_request(self.number)
        if change_request is None or not requests.visible_names(self.request.user, change_request):
            raise not_found(_("There is no such request, or you may not see it."))
        return change_request

    def submit(self) -> HttpResponseBase:
        status = self.request.POST.get("_answer")
        if status not in DECISIONS:
            return self.show()
        request_id = self.form.request_id(status, self.number)
        if status == RequestStatus.APPROVED and (response := self._check_approval(request_id)):
            return response
        make_plan = partial(
            requests.plan_answer, self.number, RequestStatus(status), Author(self.request.user)
        )
        return self.save(make_plan, self.names, request_id)

    def _check_approval(self, request_id: str) -> HttpResponseBase | None:
        """Show the page again if an approval would now have other effects than it showed."""
        if response := self.catch_up(self.names, request_id):
            return response
        change_request = self._find_request()
        if not requests.waiting_for(self.request.user, [change_request]):
            return None  # saving says why it cannot be approved
        fingerprint = fingerprint_of_effects(*self._effects(change_request))
        return self.respond_if_changed(fingerprint, request_id, self.show)

    def _effects(self, change_request: ChangeRequest) -> Effects:
        wording = WORDING._replace(time=with_zone)
        return requests.effects_of_request(change_request, self.request.user, wording)

    def handle_error(self, error: RaftConfigError | ValidationError) -> HttpResponseBase:
        # If the answer was stored after all, the request is closed and has no form to send again.
        if isinstance(error, OutcomeUnknownError):
            response = self.respond_to_retry(error.request_id)
            if response is not None:
                return response
        return super().handle_error(error)

    def report_saved(self, _outcome: WriteOutcome) -> None:
        messages.success(self.request, requests.status_in_words(self._find_request()))

    def next_url(self, _names: Sequence[str]) -> str:
        return self.page.url("requests")

    def show(self, problem: PageProblem | None = None) -> HttpResponseBase:
        change_request = self._find_request()
        user = self.request.user
        is_open = change_request.status == RequestStatus.OPEN
        (row,) = request_rows([(change_request.number, change_request)], user)
        outdated = is_open and requests.why_outdated(change_request, user)
        differences, consequences = self._effects(change_request)
        fingerprint = fingerprint_of_effects(differences, consequences)
        cancels = isinstance(change_request.command, CancelSchedule)
        has_period = any(effect.kind is ConsequenceKind.PERIOD for effect in consequences)
        before_heading, after_heading = _column_headings(change_request, differences)
        if outdated or not is_open:
            requested = requests.differences_when_filed(change_request)
            differences = [difference for difference in requested if difference.name in self.names]
            before_heading, after_heading = _("At the time"), _("Requested")
        steps = [coming_step(*difference) for difference in differences]
        if not is_open:  # its row shows the other values, but only the size of a long list
            steps = [step for step in steps if step.long_list]
            # The table names every item that differs, so the row need not repeat them.
            row = replace(row, steps=[replace(step, proposed_at=0) for step in row.steps])
        return self.render(
            "request",
            _("Request %d") % change_request.number,
            problem,
            fingerprint=fingerprint,
            row=row,
            author=author_of(change_request.note, expected=sentences_of_request(change_request)),
            is_open=is_open,
            steps=steps,
            consequences=[] if outdated else consequences,
            is_at_once=not (cancels or has_period),
            before=before_heading,
            after=after_heading,
            is_partial=self.names != change_request.names,
            deadline=with_zone(change_request.deadline),
            outdated=outdated,
            is_own=is_author(user, change_request),
            approver=who_can_approve(self.names),
            may_approve=requests.may_approve(user, change_request),
        )


def _column_headings(request: ChangeRequest, differences: Sequence[Difference]) -> tuple[str, str]:
    """The headings of the old and the new values.

    For a change that starts later, the old value is the one at that time. Another scheduled change
    may set it first, so it is not called "Now".
    """
    command = request.command
    if isinstance(command, CancelSchedule):
        if any(old != new for _name, old, new in differences):
            return _("Before it starts"), _("Scheduled, to be cancelled")
    elif command.apply_at and command.apply_at > time.time():
        return _("Without this request"), _("From %s") % WORDING.time(command.apply_at)
    return _("Now"), _("After")
