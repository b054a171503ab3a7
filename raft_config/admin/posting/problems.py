"""Error messages for the pages: why an action failed or may have failed, and what to do."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from http import HTTPStatus
from typing import Any, Final

from django.core.exceptions import NON_FIELD_ERRORS, ValidationError
from django.utils.functional import Promise
from django.utils.translation import gettext_lazy as _

from ...conf.translation import localized_message
from ...exceptions import (
    CommandError,
    ConflictError,
    HistoryUnavailableError,
    OutcomeUnknownError,
    RaftConfigError,
)
from ...permissions import viewable
from ...schema import labels_of
from ...writing.forecasting.later_values import FROM_TIME
from ...writing.sending.delivery import catch_up_to_plan
from ..showing.wording import WORDING


@dataclass(frozen=True, slots=True)
class PageProblem:
    """A message at the top of a page."""

    headline: str | Promise
    detail: str | Promise
    advice: str | Promise
    status: int
    is_cluster_problem: bool = False
    """Whether the cluster could not answer. The page then shows its state instead of `detail`."""


class PageError(Exception):
    """Raised when a page cannot be shown. `problem` is shown instead."""

    def __init__(self, problem: PageProblem) -> None:
        super().__init__(problem.headline)
        self.problem = problem


def not_stored(
    detail: str | Promise, advice: str | Promise, status: int = HTTPStatus.OK
) -> PageProblem:
    return PageProblem(_("Nothing was stored."), detail, advice, status)


INVALID: Final = not_stored("", _("Please correct what is marked below."))
OUTDATED: Final = not_stored(
    _("This page is out of date."),
    _("Check what is below, and save again."),
    HTTPStatus.BAD_REQUEST,
)
"""For invalid hidden fields: the page is from another release, or the request was handcrafted."""
CHANGED_MEANWHILE: Final = not_stored(
    _("Something that this page showed has changed since you opened it."),
    _("Below is what would be changed now. Check it, and press the button again."),
    HTTPStatus.CONFLICT,
)
ANOTHER_ROLLOUT: Final = not_stored(
    _("The roll-out that this page showed is over, and another one is under way."),
    _("Check what is below, and press the button again."),
    HTTPStatus.CONFLICT,
)
LOST_SECRET: Final = not_stored(
    _("This node cannot decrypt the secret that you typed."),
    _("Press “Continue”, and enter it again."),
    HTTPStatus.BAD_REQUEST,
)
LOGGED_OUT: Final = PageProblem(
    _("Nothing was stored, because your session has ended."),
    "",
    _("Log in again, in the new tab that the link opens. Then come back and press “Continue”."),
    HTTPStatus.FORBIDDEN,
)
NEW_LOGIN: Final = PageProblem(
    _("Nothing was stored yet, because you have logged in since you opened this page."),
    "",
    _("What you typed is still here. Press “Continue”, check it, and save again."),
    HTTPStatus.FORBIDDEN,
)
NOT_SAVED_YET: Final = not_stored("", _("Check what is below, and press the button again."))
"""For a form that is redisplayed after a login, which the user might think was saved."""
FORBIDDEN: Final = PageProblem(
    _("You may not do this."),
    "",
    _("Ask an administrator for the permission."),
    HTTPStatus.FORBIDDEN,
)
OUTCOME_UNKNOWN: Final = PageProblem(
    _("It is not known yet whether this was stored."),
    "",  # the error mentions a request id, which the page resends automatically
    _("Submit the form again, unchanged. The change is applied only once."),
    HTTPStatus.SERVICE_UNAVAILABLE,
)


def message_of(error: RaftConfigError) -> str:
    """The error's message in the user's language, with labels in place of setting names."""
    labels = {
        key: labels_of(str(fact).split(", "))
        for key, fact in error.facts.items()
        if key in ("name", "names")
    }
    return localized_message(error, **labels)


def problem_of(error: RaftConfigError, *, has_input: bool) -> PageProblem:
    """The message for an error of `propose`. `has_input`: the page shows what was typed."""
    if isinstance(error, OutcomeUnknownError):
        return OUTCOME_UNKNOWN
    advice = _("What you typed is still below.") if has_input else ""
    problem = not_stored(message_of(error), advice)
    if isinstance(error, ConflictError):
        return replace(problem, status=HTTPStatus.CONFLICT)
    if isinstance(error, CommandError):
        return problem
    return replace(problem, status=HTTPStatus.SERVICE_UNAVAILABLE, is_cluster_problem=True)


def require_current() -> None:
    """Catch up with the leader. If that fails, raise PageError with the message for the error."""
    try:
        catch_up_to_plan()
    except RaftConfigError as error:
        headline = _("This node cannot confirm that its values are current.")
        advice = _("Reload this page in a moment.")
        problem = PageProblem(headline, message_of(error), advice, HTTPStatus.SERVICE_UNAVAILABLE)
        raise PageError(problem) from error


def with_lost_files_advice(problem: PageProblem) -> PageProblem:
    """Add the advice to choose the files again, for a page that cannot carry the uploads."""
    return replace(problem, advice=f"{problem.advice} {_('Choose your files again.')}")


def not_found(detail: str) -> PageError:
    """The page for something that does not exist, or that this user may not see."""
    advice = _("Go back to the list, and look for it there.")
    return PageError(PageProblem(_("There is no such page."), detail, advice, HTTPStatus.NOT_FOUND))


def bad_request(advice: str) -> PageProblem:
    """The message for an invalid URL, which no page links to."""
    return PageProblem(_("This cannot be shown."), "", advice, HTTPStatus.BAD_REQUEST)


@contextmanager
def error_page_if_forgotten() -> Iterator[None]:
    """Within the block, turn HistoryUnavailableError into a page that explains it."""
    try:
        yield
    except HistoryUnavailableError as error:
        if error.index < error.oldest_index:
            headline = _("This is older than the history.")
            status = HTTPStatus.GONE
        else:
            headline = _("There is no such entry.")
            status = HTTPStatus.NOT_FOUND
        advice = _("Choose a point between index %(oldest)d and index %(newest)d.") % {
            "oldest": error.oldest_index,
            "newest": error.newest_index,
        }
        raise PageError(PageProblem(headline, "", advice, status)) from error


def visible_errors(error: ValidationError, user: Any) -> Iterator[tuple[str, str]]:
    """Yield (setting name or "", message) pairs, without revealing hidden settings."""
    if not hasattr(error, "error_dict"):
        yield "", " ".join(error.messages)
        return
    visible = viewable(user)
    for name, errors in error.error_dict.items():
        text = " ".join(map(_in_words, errors))
        if name == NON_FIELD_ERRORS:
            yield "", text
        elif name in visible:
            yield name, text
        else:
            yield "", str(_("It conflicts with a setting that you may not see."))


def _in_words(error: ValidationError) -> str:
    """The message of a single error, with its time written as on the other pages."""
    if error.code == FROM_TIME and error.params:
        return error.message % {"time": WORDING.time(error.params["at"])}
    return error.messages[0]
