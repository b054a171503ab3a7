"""From the body of a request to a proposal, and to the answer.

permissions -> valid values -> expected indexes -> propose -> 200, 202 or a problem
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from datetime import timedelta
from http import HTTPStatus
from typing import Any

from django.core.exceptions import ValidationError
from django.http import Http404, HttpRequest
from django.utils.functional import cached_property
from django.utils.translation import gettext as _
from rest_framework.request import Request
from rest_framework.response import Response

from .. import history, permissions
from ..approvals import requests
from ..conf.translation import localized_message
from ..exceptions import AwaitingApprovalError, ConflictError, InvalidCommandError
from ..live import wait_until_applied
from ..live.cache import latest
from ..schema import MASK, Conditional, declared
from ..schema.text import is_doubtful_duration
from ..state_machine import Origin
from ..writing import delivery, gate
from ..writing.consequences import Effects
from ..writing.plan import ChangePlan
from ..writing.schedule_changes import Cancellation
from . import answers, etags, inputs, problems
from .base import SettingsView, uncached
from .fields import StrictSerializer
from .parsing import content_of
from .problems import Problem

Expecting = tuple[dict[str, int], HTTPStatus]
"""The expected index of each name, and the status for a conflict: 412 with If-Match, else 409."""
Warnings = Mapping[str, Sequence[str]]


class WritingView(SettingsView):
    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> Any:
        with ExitStack() as self._until_answered:
            return super().dispatch(request, *args, **kwargs)

    def read(self, shape: type[StrictSerializer], sent: Any) -> dict[str, Any]:
        """`without_approval` holds for every change that this request makes."""
        found = shape.read(sent)
        if "without_approval" in found:
            if not permissions.may_skip_approval(self.request.user):
                detail = _("You may not change settings without approval. Nothing was changed.")
                raise Problem(HTTPStatus.FORBIDDEN, "permission_denied", detail)
            self._until_answered.enter_context(gate.without_approval(found["without_approval"]))
        return found

    @cached_property
    def body(self) -> dict[str, Any]:
        """The fields of the body, checked and converted by the handler's serializer."""
        return self.read(self.handler.body, content_of(self.request))

    @cached_property
    def note(self) -> dict[str, Any]:
        """Who makes the change, why and when, as `proposals.propose` takes it."""
        sent = self.query if issubclass(self.handler.query, inputs.CommentSerializer) else self.body
        keys = sent.keys() & {"comment", "request_id", "apply_at", "expires_at"}
        return {"user": self.request.user, "origin": Origin.API, **{key: sent[key] for key in keys}}

    # -- permissions

    def require_own(self, name: str) -> None:
        """For the setting in the URL: raise Http404, or Problem 403."""
        self.require_known(name)
        self.require_changeable([name])

    def require_changeable(self, names: Collection[str]) -> None:
        """Raise Problem 403 with the names that the user may not change, or 400 if unknown."""
        self.require_visible(names)
        user = self.request.user
        refused = sorted(n for n in names if not permissions.may_change(user, declared()[n]))
        if refused:
            detail = _("You may not change: %s. Nothing was changed.") % ", ".join(refused)
            raise Problem(HTTPStatus.FORBIDDEN, "permission_denied", detail, names=refused)

    def require_all_changeable(self, names: Collection[str]) -> None:
        """Raise Problem 403 for names that the user did not choose, without naming hidden ones."""
        if all(map(self.may_view, names)):
            self.require_changeable([name for name in names if name in declared()])
        if not permissions.may_change_all(self.request.user, names):
            detail = _("It concerns settings that you may not change. Nothing was changed.")
            raise Problem(HTTPStatus.FORBIDDEN, "permission_denied", detail)

    def require_visible(self, names: Collection[str]) -> None:
        """Raise Problem 400 with the names that are not declared, or hidden from the user."""
        unknown = [name for name in names if name not in declared() or not self.may_view(name)]
        if unknown:
            raise problems.invalid({name: [_("There is no such setting.")] for name in unknown})

    # -- answers

    def submit(
        self,
        plan: ChangePlan,
        conflict_status: HTTPStatus = HTTPStatus.CONFLICT,
        warnings: Warnings | None = None,
    ) -> Response:
        """Propose valid values. The answer has these warnings besides those about the plan."""
        _validate_names(plan)
        times = {key: self.note.get(key, getattr(plan, key)) for key in ("apply_at", "expires_at")}
        plan = replace(plan, apply_at=times["apply_at"], expires_at=times["expires_at"])
        # On a retry the change is already applied, so its effects would be computed wrongly.
        is_retry = delivery.earlier_answer(self.note.get("request_id"))
        effects = None if is_retry else plan.effects(self.request.user)
        try:
            return self.written(plan.propose(**self.note).index, effects, warnings)
        except ConflictError as error:
            raise _conflict(error, plan.expected, conflict_status) from error

    def cancel(self, plan: Cancellation) -> Response:
        effects = plan.effects()
        return self.written(plan.propose(**self.note).index, effects)

    def preview(self, plan: ChangePlan | Cancellation, **about: Any) -> Response:
        """Answer a dry run."""
        effects = plan.dry_run(self.request.user)
        changes = answers.ChangedSerializer(sorted(effects.differences), many=True).data
        return Response({"dry_run": True, "changes": changes, **about, **effects.as_data()})

    def written(
        self, index: int, effects: Effects | None = None, warnings: Warnings | None = None
    ) -> Response:
        """Answer 200 for a change that is applied here, 202 for one that is stored for later."""
        data: dict[str, Any] = {"index": index, "request_id": self.note.get("request_id")}
        data |= effects.as_data() if effects else {}
        for name, texts in (warnings or {}).items():
            data.setdefault("warnings", {}).setdefault(name, []).extend(texts)
        if self.note.get("apply_at"):
            return uncached({**data, "schedule_id": index}, HTTPStatus.ACCEPTED)
        return uncached(data)

    def once(self, respond: Callable[[], Response]) -> Response:
        """Return the response. A retry of a change that took effect gets the original one.

        This is for requests whose check depends on the current values: a retry would be refused
        because of its own change.
        """
        try:
            return respond()
        except (Problem, Http404, InvalidCommandError) as refusal:
            answer = delivery.earlier_answer(self.note.get("request_id"))
            if answer is None or getattr(refusal, "status_code", None) == HTTPStatus.FORBIDDEN:
                raise
            return self.written(answer.index)

    def handle_exception(self, exc: Exception) -> Response:
        if not isinstance(exc, AwaitingApprovalError):
            return super().handle_exception(exc)
        data = {"index": exc.number, "request_id": self.note.get("request_id")}
        data |= Effects([], requests.consequences_of(exc.number, self.request.user)).as_data()
        return uncached({**data, "change_request": exc.number}, HTTPStatus.ACCEPTED)


def _validate_names(plan: ChangePlan) -> None:
    values, reset = plan.values, plan.reset
    errors: dict[str, list[str]] = {}
    if plan.is_empty:
        errors[""] = [_("There is nothing to change.")]
    for name in (*values, *reset):
        if name in values and name in reset:
            errors[name] = [_("It cannot be both set and reset.")]
        elif declared()[name].is_from_environment:
            text = _("The environment variable %s of this node decides it. Change it there.")
            errors[name] = [text % declared()[name].env]
    if errors:
        raise problems.invalid(errors)


def _conflict(error: ConflictError, expected: Mapping[str, int], status: HTTPStatus) -> Problem:
    loaded = latest()
    names = [name for name in expected if name in error.names]
    is_precondition = status == HTTPStatus.PRECONDITION_FAILED
    return Problem(
        status,
        "precondition_failed" if is_precondition else "conflict",
        localized_message(error),
        names=names,
        expected={name: expected[name] for name in names},
        actual={name: loaded.index_of(name) for name in names},
    )


def cleaned(
    raw: Mapping[str, Any], when: Mapping[str, Sequence[Mapping[str, Any]]]
) -> tuple[dict[str, Any], dict[str, list[str]]]:
    """The values with their conditions, and warnings, both by name. Raises Problem 400."""
    values: dict[str, Any] = {}
    warnings: dict[str, list[str]] = {}
    errors = {name: [_("Send its value for everybody, too.")] for name in when.keys() - raw}

    def clean(name: str, sent: Any) -> Any:
        setting = declared()[name]
        if setting.is_secret and sent == MASK:  # a client sends back what it read
            raise ValidationError(_("This is the mask, not a value."))
        if not setting.is_secret and sent == setting.to_json(latest().values[name]):
            return setting.from_json(sent)
        value = setting.clean_json(sent)
        if isinstance(value, timedelta) and is_doubtful_duration(sent):
            text = _(
                "%(sent)s was stored as %(stored)s (hours:minutes:seconds). Whole numbers of 1000 "
                "or more are read as microseconds, and other numbers as seconds. Send a string "
                'like "90s" or "250ms".'
            )
            facts = {"sent": sent, "stored": setting.write(value)}
            shown = dict.fromkeys(facts, MASK) if setting.is_secret else facts
            warnings.setdefault(name, []).append(text % shown)
        return value

    for name, raw_value in raw.items():
        try:
            values[name] = clean(name, raw_value)
            if name in when:
                cases = [(case["if"], clean(name, case["value"])) for case in when[name]]
                values[name] = Conditional(values[name], cases)
        except ValidationError as error:  # noqa: PERF203 - all errors are reported together
            is_hidden = declared()[name].is_secret and raw_value != MASK
            errors[name] = [str(problems.INVALID_SECRET)] if is_hidden else error.messages
    if errors:
        raise problems.invalid(errors)
    return values, warnings


# -- what a change expects


def expecting(request: Request, name: str, given: int | None) -> Expecting:
    """What a change of one setting expects, from the body and If-Match."""
    allowed = etags.required_indexes(request)
    if allowed is None:
        return {} if given is None else {name: given}, HTTPStatus.CONFLICT
    if given is not None and given not in allowed:
        raise problems.invalid({"expected": [_("contradicts If-Match.")]})
    at = latest().index_of(name)
    # The state machine makes the comparison. This node's index is used only to choose among several
    # in If-Match, because this node may be behind.
    index = given if given is not None else at if at in allowed else max(allowed)
    return {name: index}, HTTPStatus.PRECONDITION_FAILED


def expecting_version(
    request: Request, names: Collection[str], given: Mapping[str, int]
) -> Expecting:
    """The expected indexes for several settings: none may have changed since If-Match's version."""
    allowed = etags.required_indexes(request)
    if allowed is None:
        return dict(given), HTTPStatus.CONFLICT
    version = max(allowed)
    wait_until_applied(version)
    loaded = latest()
    expected = {name: loaded.index_of(name) for name in names}
    # This must come after reading `expected`: a change between the two reads is then found here,
    # and a later one is refused by the state machine.
    changed = sorted(n for n, last in history.latest(names).items() if last.index > version)
    if changed:
        raise Problem(
            HTTPStatus.PRECONDITION_FAILED,
            "precondition_failed",
            _("Changed after index %(index)d: %(names)s. Nothing was changed now.")
            % {"index": version, "names": ", ".join(changed)},
            names=changed,
            expected=dict.fromkeys(changed, version),
            actual={name: expected[name] for name in changed},
        )
    return expected | dict(given), HTTPStatus.PRECONDITION_FAILED
