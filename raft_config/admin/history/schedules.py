"""The scheduled changes, and cancelling one."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from typing import Any

from django.contrib import messages
from django.core.exceptions import PermissionDenied, ValidationError
from django.http import HttpRequest, HttpResponseBase, HttpResponseRedirect
from django.utils.translation import gettext as _

from ...exceptions import NotPendingError, RaftConfigError
from ...live.writing import proposals
from ...live.writing.plan import plan_cancel
from ..base import PageAdmin
from ..changes import ChangeRow, scheduled_rows, stored_values
from ..forms.why_and_when import CommentForm
from ..outlook import WORDING, missing_driver
from ..problems import PageError, PageProblem, not_found
from ..saving import SavingView

logger = logging.getLogger("raft_config")


class ScheduledPages(PageAdmin):
    """To cancel a scheduled change, a user must be allowed to change each of its settings."""

    def page(self, request: HttpRequest) -> HttpResponseBase:
        """What is pending, the next one first."""
        return self.render(
            request,
            "schedules",
            _("Scheduled changes"),
            # The end of a temporary change does nothing if its settings were all changed since.
            plans=[
                plan
                for plan in scheduled_rows(stored_values(), request.user)
                if plan.kind != "expiry" or any(step.is_change for step in plan.steps)
            ],
            missing_driver=missing_driver(),
        )

    def cancel(self, request: HttpRequest, schedule_id: int) -> HttpResponseBase:
        """Ask for confirmation; on POST, cancel."""
        rows = scheduled_rows(stored_values(), request.user)
        plan = next((each for each in rows if each.is_pending and each.index == schedule_id), None)
        if plan is not None:
            if not plan.can_cancel:
                raise PermissionDenied
            return Cancellation(self, request, plan).respond()
        form = CommentForm(request.POST or None)
        if form.is_valid() and proposals.earlier_answer(form.request_id("cancel", schedule_id)):
            # A retry that had worked.
            messages.success(request, _("Cancelled the scheduled change."))
            return HttpResponseRedirect(self.url("changelist"))
        raise _not_pending()


class Cancellation(SavingView):
    """One request to the page that cancels a pending change."""

    def __init__(self, page: PageAdmin, request: HttpRequest, plan: ChangeRow) -> None:
        super().__init__(page, request)
        self.plan = plan
        self.names = [step.name for step in plan.steps]

    def submit(self) -> HttpResponseBase:
        request_id = self.form.request_id("cancel", self.plan.index)
        return self.save(self._cancel, self.names, request_id)

    def _cancel(self, **options: Any) -> str:
        proposals.cancel_schedule(self.plan.index, **options)
        names = ", ".join(self.names)
        logger.info("User %.300r cancelled a change of %s", options["user"], names)
        return _("Cancelled the scheduled change of %s.") % names

    def refused(self, error: RaftConfigError | ValidationError) -> HttpResponseBase:
        if isinstance(error, NotPendingError):
            raise _not_pending() from error
        return super().refused(error)

    def next_url(self, names: Sequence[str]) -> str:
        is_from_list = "list" in self.request.GET
        return super().next_url(names) if is_from_list else self.page.url("changelist")

    def show(self, problem: PageProblem | None = None) -> HttpResponseBase:
        title, plan = _("Cancel a scheduled change"), self.plan
        effects = plan_cancel(plan.index).effects(self.request.user, WORDING)
        return self.render(
            "cancel",
            title,
            problem,
            plan=plan,
            consequences=[each for each in effects.consequences if each.is_warning],
            review=self.review_of(self.names),
        )


def _not_pending() -> PageError:
    return not_found(
        _("There is no such scheduled change. It may have been applied or cancelled already.")
    )
