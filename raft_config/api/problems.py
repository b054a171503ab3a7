"""The format of every error response: `application/problem+json` (RFC 9457).

    {"type": "about:blank", "title": "Conflict", "status": 409,
     "code": "conflict", "detail": "...", "names": ["MAX_ITEMS"], "actual": {"MAX_ITEMS": 57}}

`code` is for programs and never changes; `detail` is for people. The other fields depend on the
code. An error response never echoes a value, because the value might be a secret.
"""

from __future__ import annotations

from collections.abc import Mapping
from http import HTTPStatus
from typing import Any, Final

from django.core.exceptions import PermissionDenied, ValidationError
from django.db import Error as DatabaseFailure
from django.http import Http404
from django.utils.translation import gettext_lazy as _
from rest_framework import exceptions as drf

from .. import exceptions
from ..conf.translation import localized_message
from ..schema import declared

CONTENT_TYPE: Final = "application/problem+json"

RETRY_AFTER_SECONDS: Final = 1
"""Roughly the duration of an election."""

INVALID_SECRET: Final = _("This is not a valid value for the setting.")


class Problem(drf.APIException):
    def __init__(
        self,
        status: int,
        code: str,
        detail: Any,
        *,
        retry_after_seconds: int | None = None,
        **facts: Any,
    ) -> None:
        super().__init__(str(detail), code)
        self.status_code = status
        self.code = code
        self.facts = facts
        self.headers: dict[str, str] = {}
        if retry_after_seconds is not None:
            self.headers["Retry-After"] = str(retry_after_seconds)

    def body(self) -> dict[str, Any]:
        return {
            "type": "about:blank",
            "title": HTTPStatus(self.status_code).phrase,
            "status": self.status_code,
            "code": self.code,
            "detail": str(self.detail),
            **self.facts,
        }


def invalid(errors: Mapping[str, Any]) -> Problem:
    """Return Problem 400 with all errors, by the name of the setting or of the field."""
    texts = {name: _flatten(messages) for name, messages in errors.items()}
    detail = _("Nothing was changed. Correct the fields in `errors`.")
    return Problem(HTTPStatus.BAD_REQUEST, "invalid", detail, errors=texts)


def _flatten(detail: Any) -> list[str]:
    """Flatten the errors of Django REST framework, which are nested like the value."""
    sentences = []
    if isinstance(detail, Mapping):
        for key, inner in detail.items():
            sentences += [f"{key}: {sentence}" for sentence in _flatten(inner)]
    elif isinstance(detail, list | tuple):
        for inner in detail:
            sentences += _flatten(inner)
    else:
        sentences.append(str(detail))
    return sentences


_CLUSTER_ERRORS: Final[Mapping[type[Exception], tuple[int, str, bool]]] = {
    # status, code, whether the same request may succeed in a moment
    exceptions.NotLeaderError: (503, "no_leader", True),
    exceptions.UnavailableError: (503, "unavailable", True),
    exceptions.EntryLostError: (503, "entry_lost", True),
    exceptions.PeerUnavailableError: (503, "peer_unavailable", True),
    exceptions.StaleReadError: (503, "stale", True),
    exceptions.OutcomeUnknownError: (504, "outcome_unknown", True),
    exceptions.PeerRejectedError: (502, "peer_rejected", False),
    exceptions.NotPendingError: (404, "not_found", False),
    exceptions.ApprovalRefusedError: (403, "permission_denied", False),
    exceptions.StaleRequestError: (409, "stale_request", False),
    exceptions.ConflictError: (409, "conflict", False),
    exceptions.UnsupportedCommandError: (409, "unsupported", False),
    exceptions.InvalidCommandError: (400, "invalid", False),
    exceptions.HistoryUnavailableError: (410, "history_forgotten", False),
}

_FACTS: Final = ("request_id", "leader_id", "names", "oldest_index", "newest_index")
"""The attributes of our exceptions that are copied into the response, for programs to use."""


def problem_for(error: Exception) -> Problem | None:
    """Return the `Problem` for an error, or None for an unexpected, internal error."""
    if isinstance(error, Problem):
        return error
    if isinstance(error, exceptions.RaftConfigError):
        return _cluster_problem(error)
    if isinstance(error, Http404):
        error = drf.NotFound()
    elif isinstance(error, PermissionDenied):
        error = drf.PermissionDenied()
    elif isinstance(error, DatabaseFailure):
        detail = _("The database of this node does not answer; try again in a moment.")
        return Problem(503, "database", detail, retry_after_seconds=RETRY_AFTER_SECONDS)
    return _drf_problem(error) if isinstance(error, drf.APIException) else None


def _cluster_problem(error: exceptions.RaftConfigError) -> Problem | None:
    for kind in type(error).__mro__:
        if kind in _CLUSTER_ERRORS:
            status, code, may_succeed = _CLUSTER_ERRORS[kind]
            facts = {name: getattr(error, name) for name in _FACTS if hasattr(error, name)}
            retry = RETRY_AFTER_SECONDS if may_succeed else None
            return Problem(
                status, code, localized_message(error), retry_after_seconds=retry, **facts
            )
    return None


def _drf_problem(error: drf.APIException) -> Problem:
    if isinstance(error, drf.ValidationError) and isinstance(error.detail, dict):
        return invalid(error.detail)
    wait = getattr(error, "wait", None)
    retry_after_seconds = None if wait is None else max(1, round(wait))
    if isinstance(error.detail, str):
        code = str(error.get_codes())
        detail: Any = error.detail
    else:
        code = error.default_code
        detail = error.default_detail
    problem = Problem(error.status_code, code, detail, retry_after_seconds=retry_after_seconds)
    if header := getattr(error, "auth_header", None):
        problem.headers["WWW-Authenticate"] = header
    return problem


def messages_by_name(
    error: ValidationError | exceptions.InvalidImportError,
) -> dict[str, list[str]]:
    """Return the messages by setting name. Those about a secret are replaced: they may echo it."""
    if isinstance(error, exceptions.InvalidImportError):
        return {name: [problem] for name, problem in error.problems.items()}
    if not hasattr(error, "error_dict"):
        return {"": error.messages}
    secrets = {name for name, setting in declared().items() if setting.is_secret}
    return {
        name: [str(INVALID_SECRET)] if name in secrets else messages
        for name, messages in error.message_dict.items()
    }
