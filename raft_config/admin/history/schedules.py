"""The scheduled changes, and the pages that edit, cancel, end or keep one."""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from typing import Any

from django.contrib import messages
from django.core.exceptions import PermissionDenied, ValidationError
from django.core.paginator import Paginator
from django.http import HttpRequest, HttpResponseBase, HttpResponseRedirect
from django.utils.translation import gettext as _

from ... import permissions
from ...exceptions import InvalidCommandError, NotPendingError, RaftConfigError
from ...history.forecast import timeline_of
from ...history.states import current_states
from ...history.timeline_text import gaps_in_words
from ...node.node import get_node
from ...schema import labels_of
from ...state_machine import Scheduled
from ...writing import delivery
from ...writing.consequences import ConsequenceKind
from ...writing.schedule_changes import Cancellation, find_scheduled, is_end, plan_end
from ..base import PageAdmin
from ..carried_input import fields_of
from ..change_preview import WORDING, missing_driver
from ..changes import coming_step, named, scheduled_rows, stored_values
from ..csrf import accepts_continuation
from ..forms.why_and_when import CommentForm
from ..offers import CHOSEN_OFFER
from ..plan_review import PlanReview
from ..problems import PageError, PageProblem, bad_request, message_of, not_found
from ..saving import SavingView
from ..settings.plan_editor import PlanEditor
from ..times import with_zone

logger = logging.getLogger("raft_config")

PAGE_SIZE = 50


class ScheduledPages(PageAdmin):
    """To change a plan in any way, a user must be allowed to change each of its settings."""

    def page(self, request: HttpRequest) -> HttpResponseBase:
        """What is pending, the next one first."""
        stored = stored_values()
        # The end of a temporary change does nothing if its settings were all changed since.
        rows = [
            row
            for row in scheduled_rows(stored, request.user)
            if row.kind != "expiry" or any(step.is_change for step in row.steps)
        ]
        pages = Paginator(rows, PAGE_SIZE).get_page(request.GET.get("page"))
        names = sorted({step.name for row in pages for step in row.steps})
        shown = {row.index for row in pages}
        now, notes = get_node().clock(), dict[int, list[str]]()
        for state in current_states(names, stored).values():
            timeline = timeline_of(state, now)
            for plan in (plan for plan in timeline.plans if plan.schedule_id in shown):
                if note := gaps_in_words(plan, timeline.gaps(plan), WORDING):
                    notes.setdefault(plan.schedule_id, []).append(note)
        return self.render(
            request,
            "schedules",
            _("Scheduled changes"),
            plans=[(row, notes.get(row.index, ()) if row.is_pending else ()) for row in pages],
            pages=pages,
            page_numbers=pages.paginator.get_elided_page_range(pages.number),
            missing_driver=missing_driver(),
        )

    @accepts_continuation
    def edit(self, request: HttpRequest, schedule_id: int) -> HttpResponseBase:
        """The editor, with the values and times of the plan."""
        return self._once(
            request, lambda: PlanEditor(self, request, _changeable(request, schedule_id))
        )

    @accepts_continuation
    def cancel(self, request: HttpRequest, schedule_id: int) -> HttpResponseBase:
        """Cancel a change after a confirmation; or its end, which keeps the value for good."""
        form = CommentForm(request.POST or None)
        if form.is_valid() and delivery.earlier_answer(form.request_id("cancel", schedule_id)):
            # A retry that had worked.
            messages.success(request, _("Cancelled the scheduled change."))
            return HttpResponseRedirect(self.url("changelist"))
        return CancelPage(self, request, _changeable(request, schedule_id)).respond()

    @accepts_continuation
    def end(self, request: HttpRequest, schedule_id: int) -> HttpResponseBase:
        """End a temporary value now, after a confirmation."""
        return self._once(request, lambda: self._review_of_end(request, schedule_id))

    def _review_of_end(self, request: HttpRequest, schedule_id: int) -> PlanReview:
        title = _("End now: %s") % named(_changeable(request, schedule_id).values)
        try:
            plan = plan_end(schedule_id)
        except (InvalidCommandError, NotPendingError) as error:
            raise PageError(bad_request(message_of(error))) from error
        return PlanReview(self, request, title, _("End now"), "", lambda: plan)

    def _once(self, request: HttpRequest, build: Callable[[], SavingView]) -> HttpResponseBase:
        """Respond with the page, unless this very form was saved: its plan is gone then."""
        form, request_id = CommentForm(request.POST or None), ""
        # An offer may have more to schedule, so its first answer does not say that all is done.
        if form.is_valid() and CHOSEN_OFFER not in request.POST:
            typed = sorted(field for field in fields_of(request.POST) if field[0] != "comment")
            request_id = form.request_id(request.path, typed)
        if delivery.earlier_answer(request_id):
            messages.success(request, _("This change is saved already."))
            return HttpResponseRedirect(self.url("changelist"))
        page = build()
        page.fixed_request_id = request_id
        return page.respond()


class CancelPage(SavingView):
    """One request to the page that cancels a pending change."""

    def __init__(self, page: PageAdmin, request: HttpRequest, row: Scheduled) -> None:
        super().__init__(page, request)
        self.plan, self.is_end = Cancellation(row.schedule_id, row.values), is_end(row)
        self.due_at = row.apply_at

    def submit(self) -> HttpResponseBase:
        request_id = self.form.request_id("cancel", self.plan.schedule_id)
        return self.save(self._cancel, self.plan.names, request_id)

    def _cancel(self, **options: Any) -> str:
        self.plan.propose(**options)
        names = ", ".join(self.plan.names)
        logger.info("User %.300r cancelled a change of %s", options["user"], names)
        if self.is_end:
            return _("The value of %s is no longer temporary.") % labels_of(self.plan.names)
        return _("Cancelled the scheduled change of %s.") % labels_of(self.plan.names)

    def refused(self, error: RaftConfigError | ValidationError) -> HttpResponseBase:
        if isinstance(error, NotPendingError):
            raise _not_pending() from error
        return super().refused(error)

    def next_url(self, names: Sequence[str]) -> str:
        is_from_list = "list" in self.request.GET
        return super().next_url(names) if is_from_list else self.page.url("changelist")

    def show(self, problem: PageProblem | None = None) -> HttpResponseBase:
        differences, consequences = self.plan.effects(self.request.user, WORDING)
        keep = _("Keep for good: %s") % named(self.plan.names)
        return self.render(
            "cancel",
            keep if self.is_end else _("Cancel a scheduled change"),
            problem,
            is_end=self.is_end,
            due_at=with_zone(self.due_at),
            steps=[coming_step(*difference) for difference in differences],
            consequences=[
                effect for effect in consequences if effect.kind is not ConsequenceKind.CANCELS
            ],
            review=self.review_of(self.plan.names),
        )


def _changeable(request: HttpRequest, schedule_id: int) -> Scheduled:
    """The scheduled change. Raises PageError if the user sees none of it, or PermissionDenied."""
    try:
        row = find_scheduled(schedule_id)
    except NotPendingError as error:
        raise _not_pending() from error
    if not any(permissions.may_see(request.user, name) for name in row.values):
        raise _not_pending()
    if not permissions.may_change_all(request.user, row.values):
        raise PermissionDenied
    return row


def _not_pending() -> PageError:
    return not_found(
        _("There is no such scheduled change. It may have been applied or cancelled already.")
    )
