"""Keeps track of saves whose outcome is unknown. The save itself is `saving.SavingView.save`.

A change that the cluster did not confirm in time may still take effect. Meanwhile the lists show
the old value, as if the change had been lost. So later pages report what happened to the change.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import Final

from django.contrib import messages
from django.contrib.sessions.backends.base import UpdateError
from django.db import Error as DatabaseFailure
from django.http import HttpRequest
from django.utils.translation import gettext as _

from ... import health
from ...cluster.report import overview
from ...cluster.report.finding_types import Finding, Level
from ...cluster.report.findings import NO_QUORUM, WAITS_FOR_PEERS
from ...exceptions import (
    CommandError,
    ConflictError,
    NotPendingError,
    OutcomeUnknownError,
    RaftConfigError,
    UnavailableError,
)
from ...schema import labels_of
from ...writing.admitting import gate
from ...writing.sending import delivery

SESSION_KEY: Final = "raft_config_unanswered"
UNANSWERED: Final = "_unanswered"
"""A hidden field that marks a form as possibly saved already, in case the session is unwritable."""
NOTICE_SECONDS: Final = 600.0
"""How long pages mention a change that is still not applied."""


@contextmanager
def saving(request: HttpRequest, names: Iterable[str], request_id: str) -> Iterator[None]:
    """Wrap a proposal that changes these settings; remember it if its outcome is unknown.

    Without a quorum, raise UnavailableError immediately instead of waiting for the timeout. If the
    same request was sent before and got no answer, a failure does not prove that nothing was
    stored.
    """
    was_sent = _was_sent_before(request, request_id)
    try:
        problem = None if was_sent else cluster_problem()
        if problem is not None and problem.code in (NO_QUORUM.code, WAITS_FOR_PEERS.code):
            raise UnavailableError(problem.text)
        yield
    except (CommandError, ConflictError, NotPendingError):
        raise
    except RaftConfigError as error:
        if not was_sent and not isinstance(error, OutcomeUnknownError):
            raise
        remember(request, names, request_id)
        raise OutcomeUnknownError(request_id) from error


def _was_sent_before(request: HttpRequest, request_id: str) -> bool:
    if UNANSWERED in request.POST:
        return True
    remembered_id: str = request.session.get(SESSION_KEY, [""])[0]
    return remembered_id == request_id


def remember(request: HttpRequest, names: Iterable[str], request_id: str) -> None:
    """Record in the session that the outcome of this save is not known yet."""
    request.session[SESSION_KEY] = [request_id, labels_of(names), time.time()]
    with suppress(DatabaseFailure, UpdateError):  # sessions may be in the failed database
        request.session.save()  # Django does not save the session after a 503 response


def has_unanswered_save(request: HttpRequest) -> bool:
    """Whether this form may be a retry of a save whose outcome is unknown."""
    return UNANSWERED in request.POST or SESSION_KEY in request.session


def forget(request: HttpRequest) -> None:
    """Clear the record, because the next page shows the outcome of the last save."""
    request.session.pop(SESSION_KEY, None)


def cluster_problem() -> Finding | None:
    """The cluster's main problem, if any. Peers are queried only if this node is in doubt."""
    own_health = health.check_state()
    if own_health.is_ready and not own_health.warnings:
        return None
    cluster = overview.read(trial=False, may_write=False)
    for finding in (cluster.summary, *cluster.findings):
        if finding.level is Level.OK:
            continue
        if finding.code in overview.DOUBTS:
            return finding
        return replace(finding, text=f"{finding.text} {cluster.doubt}".strip())
    return None


def show_notices(request: HttpRequest) -> None:
    """Add a message with the current status of a change that got no answer."""
    if SESSION_KEY not in request.session:
        return
    request_id, names, sent_at = request.session[SESSION_KEY]
    answer = delivery.earlier_answer(request_id)
    if answer:
        messages.success(request, _("Your last change was stored after all: %s.") % names)
    elif delivery.earlier_answer(gate.filing_id(request_id)):
        messages.warning(request, _("Your last change is waiting for an approval: %s.") % names)
    elif time.time() - sent_at < NOTICE_SECONDS:
        text = _("It is not known yet whether your last change was stored: %s.")
        messages.warning(request, text % names)
        return
    request.session.pop(SESSION_KEY, None)
