"""The views for the forms of a roll-out: the review before its start, and its buttons."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from django.contrib import messages
from django.core.exceptions import PermissionDenied, ValidationError
from django.http import HttpRequest, HttpResponseBase
from django.template.response import TemplateResponse
from django.utils.translation import gettext as _

from ...exceptions import CommandError, ConflictError, RaftConfigError
from ...live.cache import latest
from ...rollouts import changes
from ...rollouts.guard import GuardOutcome
from ...rollouts.progress import status
from ...schema import display, label_of
from ...writing.answering.outcomes import WriteOutcome
from ...writing.forecasting.consequences import ConsequenceKind
from ...writing.planning.plan import ChangePlan
from ...writing.sending.delivery import catch_up
from ..base import PageAdmin
from ..forms.rollouts import ActionForm, StartForm
from ..forms.vocabulary import vocabulary
from ..forms.why_and_when import Period
from ..posting.carried_input import posted_fields
from ..posting.problems import ANOTHER_ROLLOUT, INVALID, NOT_SAVED_YET, PageProblem, visible_errors
from ..posting.saving import SavingView
from ..review.change_preview import ChangePreview
from ..review.fingerprints import REVIEWED
from ..showing.changes import stored_values
from .details import SettingDetails, load_details, named_setting
from .rollout_section import rollout_section, timeline_steps


def _details(request: HttpRequest) -> SettingDetails:
    name, setting = named_setting(request, for_visitors=True)
    return load_details({name: setting}, stored_values(), request.user)[name]


def progress(page: PageAdmin, request: HttpRequest) -> HttpResponseBase:
    """The part of the page that refreshes itself."""
    context = {"opts": page.opts, **rollout_section(_details(request))}
    headers = {"Cache-Control": "no-store"}
    return TemplateResponse(request, "raft_config/admin/_progress.html", context, headers=headers)


class RolloutPage(SavingView):
    """Handles one request to the roll-out page of `?name=...`."""

    form: ActionForm | StartForm

    def __init__(self, page: PageAdmin, request: HttpRequest) -> None:
        super().__init__(page, request)
        self.details = details = _details(request)
        self.name = details.name
        self.action = request.POST.get("action")
        if self.action is None:
            self.form = StartForm(details.state, details.setting, request.POST or None)
        else:
            self.form = ActionForm(request.POST, auto_id="act_%s")
        self.is_stop = self.action in (changes.PAUSE, changes.TAKE_BACK)
        self.asks_for_reason = not self.is_stop

    def respond(self) -> HttpResponseBase:
        if self.is_confirmed and not self.details.can_edit:
            raise PermissionDenied
        if self.action == changes.TAKE_BACK and not self.is_confirmed:  # after a new login
            return self.show(
                replace(NOT_SAVED_YET, detail=_("The roll-out is not taken back yet."))
            )
        return super().respond()

    def submit(self) -> HttpResponseBase:
        form = self.form
        sent = {key: value for key, value in form.cleaned_data.items() if key != "comment"}
        request_id = form.request_id(sent)
        needs_review = self.action is None or self._overrules_guard or REVIEWED in self.request.POST
        if needs_review and (response := self._respond_unless_reviewed(request_id)):
            return response
        return self.save(self._latest_plan, [self.name], request_id)

    def _respond_unless_reviewed(self, request_id: str) -> HttpResponseBase | None:
        """Show the review page, unless it was confirmed and would still be the same."""
        is_reviewed = REVIEWED in self.request.POST
        if is_reviewed:
            response = self.respond_to_retry(request_id) or self.catch_up([self.name], request_id)
            if response:
                return response
        try:
            preview = self._build_preview()
        except (ValidationError, CommandError, ConflictError) as error:
            return self.respond_to_retry(request_id) or self.handle_error(error)
        show = partial(self._ask_before_finishing if self.action else self._review, preview)
        if not is_reviewed:
            return show(None)
        if response := self.respond_if_changed(self._fingerprint(preview), request_id, show):
            return response
        return None if self.validate_reason([self.name]) else show(INVALID)

    def _build_preview(self) -> ChangePreview:
        plan = self._plan()
        if plan.expected[self.name] != latest().index_of(self.name):  # saving would fail
            raise ConflictError((self.name,))
        period = Period(plan.apply_at, plan.expires_at)
        return ChangePreview(plan, period, stored_values(), self.request.user)

    def _fingerprint(self, preview: ChangePreview) -> str:
        """Of the guard's note, only the verdict counts: its figures change all the time."""
        current = self.details.rollout
        return preview.fingerprint(current.verdict.outcome if current else None)

    @property
    def _overrules_guard(self) -> bool:
        """Whether the action gives everybody a value that the guard has not found harmless yet."""
        current = self.details.rollout
        if self.action != changes.NEXT or current is None or self.details.is_off:
            return False
        if current.index != self.form.cleaned_data["index"]:  # saving reports the conflict
            return False
        if not (current.rollout.is_at_last_step and current.rollout.has_guard):
            return False
        return current.verdict.outcome not in (GuardOutcome.PASSES, GuardOutcome.UNWATCHED)

    def _ask_before_finishing(
        self, preview: ChangePreview, problem: PageProblem | None
    ) -> HttpResponseBase:
        said_by_page = ConsequenceKind.ROLLOUT
        return self.render(
            "rollout_finish",
            _("Finish the roll-out of %s?") % label_of(self.name),
            problem,
            fingerprint=self._fingerprint(preview),
            consequences=[note for note in preview.consequences if note.kind is not said_by_page],
            review=self.review_requirements([self.name]),
            typed=self._reviewed_fields(),
            back_url=self.next_url([self.name]),
            **rollout_section(self.details),
        )

    def _reviewed_fields(self) -> list[tuple[str, str]]:
        """The hidden fields with which a review page sends the same form again, confirmed."""
        left_out = {*self.form.carries(), "comment"}
        return posted_fields(self.request.POST, but=left_out)

    def report_saved(self, outcome: WriteOutcome) -> None:
        if self.action:
            messages.success(self.request, f"{label_of(self.name)}: {status(self.name)}")
        else:
            self.warn(outcome)
            messages.success(
                self.request, _("The roll-out of %s has started.") % label_of(self.name)
            )

    def _latest_plan(self) -> ChangePlan:
        catch_up()
        return self._plan()

    @property
    def _rollout_to_stop(self) -> str:
        """For a pause or a take-back, the id of the roll-out. They work at any step of it."""
        return self.form.cleaned_data["rollout_id"] if self.is_stop else ""

    def _plan(self) -> ChangePlan:
        sent = self.form.cleaned_data
        if self._rollout_to_stop:
            return changes.plan_action(self.name, sent["action"], rollout_id=self._rollout_to_stop)
        if self.action:
            return changes.plan_action(self.name, sent["action"], expected_index=sent["index"])
        return changes.plan_rollout(
            self.name,
            sent["value"],
            sent["steps"],
            guard=sent["guard"],
            min_requests=sent["min_requests"],
            expected_index=sent["index"],
        )

    def _review(self, preview: ChangePreview, problem: PageProblem | None) -> HttpResponseBase:
        return self.render(
            "rollout_review",
            _("Review: roll-out of %s") % label_of(self.name),
            problem,
            fingerprint=self._fingerprint(preview),
            value=display(self.details.setting, self.form.cleaned_data["value"]),
            timeline=timeline_steps(preview.plan.rollouts[self.name].steps, time.time()),
            consequences=preview.consequences,
            review=self.review_requirements([self.name]),
            typed=self._reviewed_fields(),
        )

    def handle_error(self, error: RaftConfigError | ValidationError) -> HttpResponseBase:
        if isinstance(error, ConflictError) and self._rollout_to_stop:
            return self.show(ANOTHER_ROLLOUT)
        if not isinstance(error, ValidationError):
            return super().handle_error(error)
        for _name, text in visible_errors(error, self.request.user):
            self.form.add_error(None, text)
        return self.show(INVALID)

    def next_url(self, _names: Sequence[str]) -> str:
        return f"{self.page.url('edit')}?{self.request.GET.urlencode()}#rollout"

    def show(self, problem: PageProblem | None = None) -> HttpResponseBase:
        request = self.request
        details = _details(request) if request.POST else self.details  # a save may have changed it
        context = rollout_section(details)
        if details.can_edit:
            context |= vocabulary(request)
            if request.POST:
                context["acting" if self.action else "starting"] = self.form
        return self.render("rollout", _("Roll-out of %s") % label_of(self.name), problem, **context)
