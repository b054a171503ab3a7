"""The base view of the pages that save settings: it proposes, and reports the result."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from http import HTTPStatus
from typing import Any, Final, NamedTuple
from urllib.parse import urlencode

from django.contrib import messages
from django.core.exceptions import PermissionDenied, ValidationError
from django.http import HttpRequest, HttpResponseBase, HttpResponseRedirect
from django.utils.html import format_html
from django.utils.translation import gettext as _

from .. import permissions
from ..conf.translation import localized_message
from ..exceptions import AwaitingApprovalError, RaftConfigError
from ..history.states import timeline
from ..history.timeline_text import timeline_in_words
from ..models import Change, ScheduledChange, StoredValue
from ..schema import label_of, setting_of
from ..state_machine import Origin
from ..writing import gate
from ..writing.command_builder import username_of
from ..writing.consequences import ConsequenceKind, if_muted
from ..writing.plan import ChangePlan
from .base import PageAdmin
from .change_preview import WORDING, ChangePreview
from .csrf import is_confirmation
from .forms.why_and_when import CommentForm
from .problems import INVALID, PageProblem, not_stored, problem_of, visible_errors
from .unanswered_saves import saving

logger = logging.getLogger("raft_config")


WITHOUT_APPROVAL: Final = "_without_approval"
"""The name of the button that skips the approval in an emergency."""


class Review(NamedTuple):
    """What a page has to say about a change that needs a reason."""

    needing_approval: Sequence[str]
    """The labels of the settings that need an approval as well."""
    may_skip: bool


class SavingView:
    """One request to a page with a form. A save that fails shows the page again, as it was sent."""

    origin: str = Origin.ADMIN
    asks_for_reason = True
    """False if the page never requires a comment, even for a setting with `review`."""
    fixed_request_id = ""
    """For a page whose subject is gone after a save, so that a retry cannot derive the id again."""

    def __init__(self, page: PageAdmin, request: HttpRequest) -> None:
        self.page = page
        self.request = request
        self.form = CommentForm(request.POST or None)

    @property
    def is_confirmed(self) -> bool:
        """Whether the form was sent to be acted on, and not only to be shown again."""
        return bool(self.request.POST) and is_confirmation(self.request)

    def respond(self) -> HttpResponseBase:
        if not self.is_confirmed:
            return self.show()
        if not self.form.is_valid():
            return self.show(replace(INVALID, status=HTTPStatus.BAD_REQUEST))
        return self.submit()

    def submit(self) -> HttpResponseBase:
        """Act on the valid form."""
        raise NotImplementedError

    def show(self, problem: PageProblem | None = None) -> HttpResponseBase:
        raise NotImplementedError

    def render(
        self, template: str, title: str, problem: PageProblem | None, **context: Any
    ) -> HttpResponseBase:
        context.setdefault("form", self.form)
        return self.page.render(self.request, template, title, problem=problem, **context)

    def review_of(self, names: Sequence[str]) -> Review | None:
        """None unless one of these settings is declared with `review` or `approval`."""
        settings = filter(None, map(setting_of, names))
        if not (
            self.asks_for_reason and any(setting.review or setting.approval for setting in settings)
        ):
            return None
        waiting = gate.needing_approval(names)
        may_skip = bool(waiting) and permissions.may_skip_approval(self.request.user)
        return Review(list(map(label_of, waiting)), may_skip)

    def has_reason(self, names: Sequence[str]) -> bool:
        """Whether the form has a comment or needs none. If one is missing, add an error."""
        if self.form.cleaned_data["comment"] or not self.review_of(names):
            return True
        self.form.add_error("comment", _("Give the reason for this change."))
        return False

    def refused(self, error: RaftConfigError | ValidationError) -> HttpResponseBase:
        """The page after an error of `propose`."""
        if not isinstance(error, ValidationError):
            return self.show(problem_of(error))
        errors = visible_errors(error, self.request.user)
        detail = " ".join(f"{label_of(name)}: {text}" if name else text for name, text in errors)
        advice = _("These values are not valid today. Change the settings by hand.")
        return self.show(not_stored(detail, advice))

    def next_url(self, names: Sequence[str]) -> str:
        """The URL to redirect to after these settings were saved."""
        return self.page.list_url(self.request, names[0] if names else "")

    def save(
        self, propose: Callable[..., str], names: Sequence[str], request_id: str
    ) -> HttpResponseBase:
        """Call `propose`, then redirect; or show the page again with the error.

        `propose` gets `user`, `comment`, `origin` and `request_id`, and returns the success
        message.
        """
        if not self.is_confirmed:  # it may have come without a valid CSRF token
            raise PermissionDenied
        request_id = self.fixed_request_id or request_id
        if not self.has_reason(names):
            return self.show(INVALID)
        is_emergency = WITHOUT_APPROVAL in self.request.POST
        if is_emergency and not permissions.may_skip_approval(self.request.user):
            raise PermissionDenied
        user, comment = username_of(self.request.user), self.form.cleaned_data["comment"]
        try:
            with (
                saving(self.request, names, request_id),
                gate.without_approval(comment) if is_emergency else nullcontext(),
            ):
                done = propose(
                    user=user, comment=comment, origin=self.origin, request_id=request_id
                )
        except AwaitingApprovalError as waiting:
            text = _("Nothing is changed yet: a second person has to approve your request.")
            text = localized_message(waiting) if waiting.is_repeated else text
            url = self.page.link(StoredValue, "request", number=waiting.number)
            link = format_html(
                '{} <a href="{}">{}</a>', text, url, _("Request %d") % waiting.number
            )
            messages.warning(self.request, link if url else text)
        except (RaftConfigError, ValidationError) as error:
            return self.refused(error)
        else:
            messages.success(self.request, done)
        for consequence in if_muted():
            messages.warning(self.request, consequence.text)
        return HttpResponseRedirect(self.next_url(names))

    def save_plan(
        self,
        preview: ChangePreview,
        request_id: str,
        effect: str = "",
        afterwards: Sequence[ChangePlan] = (),
    ) -> HttpResponseBase:
        """Propose the plan. The message says what has changed, with a link to undo it."""
        names, period = preview.plan.names, preview.period

        def propose(**options: Any) -> str:
            index = preview.plan.propose(**options).index
            user = options["user"]
            logger.info("User %.300r changed %s at index %d", user, ", ".join(names), index)
            outcome, warnings = effect, preview.warnings
            if afterwards and self._schedule_all(afterwards, options):
                outcome = " ".join(timeline_in_words(timeline(name), WORDING) for name in names)
                warnings = preview.warnings_except(
                    ConsequenceKind.CUT_SHORT,
                    ConsequenceKind.OVERWRITTEN,
                    ConsequenceKind.END_DROPPED,
                )
            for warning in warnings:
                messages.warning(self.request, warning)
            if period.apply_at:
                text, undo = _("Scheduled: %s."), _("Cancel")
                url = self.page.link(ScheduledChange, "cancel", schedule_id=index)
            else:
                text, undo = _("Saved: %s."), _("Undo")
                url = self.page.link(Change, "revert", index=index)
            if url and (query := self.page.list_query(self.request)):
                url += f"?{urlencode({'list': query})}"
            # A value may end with a full stop of its own.
            saved = f"{text % '; '.join(preview.lines()).removesuffix('.')} {outcome}".strip()
            if not url:
                return saved
            return format_html('{} <a class="raft-undo" href="{}">{}</a>', saved, url, undo)

        return self.save(propose, names, request_id)

    def _schedule_all(self, plans: Sequence[ChangePlan], options: Mapping[str, Any]) -> bool:
        """Propose what follows a change that is saved. Return False, and say so, if that fails."""
        try:
            for number, plan in enumerate(plans):
                plan.propose(**{**options, "request_id": f"{options['request_id']}-{number}"})
        except (RaftConfigError, ValidationError) as error:
            text = _("The change is saved, but the other value may not go on afterwards: %s")
            messages.error(self.request, text % localized_message(error))
            return False
        return True
