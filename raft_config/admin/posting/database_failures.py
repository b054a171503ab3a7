"""The messages for a database failure, and helpers for offering to resubmit the form.

Nothing in this module may depend on the settings database.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from http import HTTPStatus
from typing import Final

from django.db import Error as DatabaseFailure
from django.http import HttpRequest
from django.utils.translation import gettext_lazy as _

from ... import permissions
from ...forms.shown import load_shown
from ...schema import display, label_of
from ..forms.conditions import HAS_RULES, ConditionsForm
from ..forms.settings import EditorForm
from ..forms.why_and_when import Period
from ..showing.times import with_zone
from .problems import OUTCOME_UNKNOWN, PageProblem, not_stored

_DATABASE_FAILED: Final = _("A database error occurred. See the server's log for details.")

NOT_STORED: Final = not_stored(
    _DATABASE_FAILED,
    _("What you typed is kept on this page. Send it again in a moment."),
    HTTPStatus.SERVICE_UNAVAILABLE,
)
MAY_BE_STORED: Final = PageProblem(
    OUTCOME_UNKNOWN.headline,
    _DATABASE_FAILED,
    _("Send it again in a moment. The change is applied only once."),
    HTTPStatus.SERVICE_UNAVAILABLE,
)
OPERATION_FAILED: Final = PageProblem(
    _("The operation failed, or its outcome is unknown."),
    _DATABASE_FAILED,
    _("Check the cluster page. It is safe to repeat the operation."),
    HTTPStatus.SERVICE_UNAVAILABLE,
)
NOT_SHOWN: Final = PageProblem(
    _("This cannot be shown."),
    _DATABASE_FAILED,
    _("Reload this page in a moment."),
    HTTPStatus.SERVICE_UNAVAILABLE,
)


def posted_buttons(request: HttpRequest) -> dict[str, str]:
    """The posted buttons, which `posted_fields` omits. They identify the requested action."""
    return {name: str(request.POST[name]) for name in request.POST if name.startswith("_")}


def input_in_words(request: HttpRequest) -> list[tuple[str, str]]:
    """What the user has changed in the form, each with its label. Secrets are masked."""
    rows: list[tuple[str, str]] = []
    with suppress(DatabaseFailure):  # a project's custom field may query the database
        rows.extend(_changes_in_words(request))
    if comment := request.POST.get("comment"):
        rows.append((str(_("Comment")), comment))
    return rows


def _changes_in_words(request: HttpRequest) -> Iterator[tuple[str, str]]:
    shown = load_shown(request.POST.get("shown")) or {}
    changeable = permissions.changeable(request.user)
    settings = {name: changeable[name] for name in shown if name in changeable}
    if not settings:
        return
    has_rules = HAS_RULES in request.POST and len(settings) == 1
    form_class = ConditionsForm if has_rules else EditorForm
    form = form_class(settings, {}, request.POST)
    form.full_clean()
    plan = form.own_plan()
    for name, value in plan.values.items():
        yield label_of(name), display(settings[name], value)
    for name in plan.reset:
        yield label_of(name), str(_("Back to the default"))
    for key in Period._fields:
        if moment := form.cleaned_data.get(key):
            yield str(form[key].label), with_zone(moment.timestamp())
