"""Turns the body of a request into a plan, and the plan's outcome into a response.

permissions -> valid values -> expected indexes -> write -> 200, 202 or a problem

A dry run takes the same steps, but answers with a preview instead of writing.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from http import HTTPStatus
from typing import Any

from django.core.exceptions import ValidationError
from django.db import Error as DatabaseFailure
from django.http import HttpRequest
from django.utils.functional import cached_property
from django.utils.translation import gettext as _
from rest_framework.exceptions import APIException, UnsupportedMediaType
from rest_framework.request import Request
from rest_framework.response import Response

from .. import history, permissions
from ..approvals import requests
from ..conf.translation import localized_message
from ..exceptions import ConflictError, OutcomeUnknownError
from ..exchange import json_values
from ..history.states import current_state
from ..live import wait_until_applied
from ..live.cache import latest
from ..schema import MASK, Conditional, declared
from ..state_machine import Origin
from ..writing.admitting import gate
from ..writing.answering.outcomes import WriteOutcome, write
from ..writing.building.command_builder import Author
from ..writing.forecasting.consequences import Consequence
from ..writing.forecasting.dry_runs import catch_up_or_warn
from ..writing.planning.list_edits import ListEdit, current_edit
from ..writing.planning.plan import ChangePlan
from ..writing.planning.schedule_changes import Cancellation
from ..writing.sending.delivery import catch_up_to_plan
from ..writing.sending.recorded_writes import recording_writes
from . import answers, etags, inputs, problems
from .base import SettingsView, uncached
from .fields import StrictSerializer
from .parsing import parse_body, unparsed_body
from .problems import Problem

logger = logging.getLogger("raft_config")

PlanMaker = Callable[[], ChangePlan | Cancellation | None]


class WritingView(SettingsView):
    _dry_run_warnings: Sequence[Consequence] | None = None
    """None until a dry run has tried to catch up; not empty if that has failed."""

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> Any:
        with ExitStack() as self._until_answered, recording_writes() as self._writes:
            return super().dispatch(request, *args, **kwargs)

    def handle_exception(self, exc: Exception) -> Response:
        if isinstance(exc, DatabaseFailure) and self._writes:
            logger.warning("The database failed after a change: %s", exc)
            exc = OutcomeUnknownError(self._writes[0].request_id)
        return super().handle_exception(exc)

    def read(self, serializer_class: type[StrictSerializer], data: Any) -> dict[str, Any]:
        """Validate the input. `without_approval` applies to every change of this request."""
        validated = serializer_class.read(data)
        if "without_approval" in validated:
            if not permissions.may_skip_approval(self.request.user):
                detail = _("You may not change settings without approval. Nothing was changed.")
                raise Problem(HTTPStatus.FORBIDDEN, "permission_denied", detail)
            self._until_answered.enter_context(gate.without_approval(validated["without_approval"]))
        return validated

    @cached_property
    def body(self) -> dict[str, Any]:
        """The fields of the body, checked and converted by the handler's serializer."""
        return self.read(self.handler.body, parse_body(self.request))

    @property
    def _write_options(self) -> Mapping[str, Any]:
        """The query or the body: the one that has the comment and the other options of a write."""
        if issubclass(self.handler.query, inputs.CommentSerializer):
            return self.query
        return self.body

    @cached_property
    def author(self) -> Author:
        comment = self._write_options.get("comment", "")
        request_id = self._write_options.get("request_id")
        return Author(self.request.user, comment, Origin.API, request_id)

    @property
    def is_dry_run(self) -> bool:
        return bool(self._write_options.get("dry_run"))

    def _refuse_dry_run_in_body(self) -> None:
        """The body of a DELETE is ignored, so `dry_run` there would make the change for real."""
        try:
            body = parse_body(self.request)
            is_dry_run = isinstance(body, Mapping) and bool(body.get("dry_run"))
        except UnsupportedMediaType:  # as from `curl -d`, without a Content-Type
            is_dry_run = b"dry_run" in unparsed_body(self.request)
        except APIException:  # a client may send any other body
            return
        if is_dry_run:
            problem = _("With DELETE, send it in the URL: ?dry_run=true.")
            raise problems.invalid({"dry_run": [problem]})

    # -- permissions

    def require_known_and_changeable(self, name: str) -> None:
        """Raise Http404 or Problem 403 unless the user may change the setting in the URL."""
        self.require_known(name)
        self.require_changeable([name])

    def require_changeable(self, names: Collection[str]) -> None:
        """Raise Problem 403 with the names that the user may not change, or 400 if unknown."""
        self.require_visible(names)
        user = self.request.user
        refused = sorted(
            name for name in names if not permissions.may_change(user, declared()[name])
        )
        if refused:
            detail = _("You may not change: %s. Nothing was changed.") % ", ".join(refused)
            raise Problem(HTTPStatus.FORBIDDEN, "permission_denied", detail, names=refused)

    def require_all_changeable(self, names: Collection[str]) -> None:
        """Raise Problem 403 unless the user may change all of these settings.

        This is for names that the user did not send, so the error does not name hidden settings.
        """
        if all(map(self.may_view, names)):
            self.require_changeable([name for name in names if name in declared()])
        if not permissions.may_change_all(self.request.user, names):
            detail = _("It concerns settings that you may not change. Nothing was changed.")
            raise Problem(HTTPStatus.FORBIDDEN, "permission_denied", detail)

    def require_visible(self, names: Collection[str]) -> None:
        """Raise Problem 400 with the names that are not declared, or hidden from the user."""
        errors = {}
        for name in names:
            if name not in declared() or not self.may_view(name):
                errors[name] = [_("There is no such setting.")]
        if errors:
            raise problems.invalid(errors)

    # -- responses

    def submit(
        self,
        make_plan: Callable[[], ChangePlan | Cancellation],
        conflict_status: HTTPStatus = HTTPStatus.CONFLICT,
    ) -> Response:
        """Make the change and answer. For a dry run, only check it and show what it would do."""
        if self.is_dry_run:
            self.catch_up()
            plan = make_plan()
            if isinstance(plan, ChangePlan):
                plan = self._prepare(plan)
            plan.validate()
            self._check_expected(plan, conflict_status)
            return self.preview(plan)
        if self.request.method == "DELETE":
            self._refuse_dry_run_in_body()
        outcome = self.write(make_plan, conflict_status)
        return self.outcome_response(outcome)

    def submit_edit(self, name: str, plan_edit: Callable[[], ListEdit]) -> Response:
        """Like `submit`, for an edit of a part of one value. It may have nothing to do."""
        if self.is_dry_run:
            self.catch_up()
            edit = plan_edit()
            edit.validate()
            return self.preview(edit)
        outcome = self.write(lambda: current_edit(name, plan_edit, self.author))
        return self.outcome_response(outcome)

    def write(self, make_plan: PlanMaker, status: HTTPStatus = HTTPStatus.CONFLICT) -> WriteOutcome:
        """Write the plan. `status` is the HTTP status to use for a conflict."""
        expected: dict[str, int] = {}

        def checked_plan() -> ChangePlan | Cancellation | None:
            plan = make_plan()
            if not isinstance(plan, ChangePlan):
                return plan
            expected.update(plan.expected)
            return self._prepare(plan)

        try:
            outcome = write(checked_plan, self.author, lambda plan: plan.effects(self.request.user))
        except ConflictError as error:
            raise _conflict(error, expected, status) from error
        if outcome.is_retry:  # a retry builds no plan, so no permission was checked yet
            self.require_all_changeable(outcome.names)
        return outcome

    def _prepare(self, plan: ChangePlan) -> ChangePlan:
        """Check the plan's names, and add the start and the end that the client has sent."""
        _validate_names(plan)
        times = self._write_options.keys() & {"apply_at", "expires_at"}
        return replace(plan, **{key: self._write_options[key] for key in times})

    def _check_expected(self, plan: ChangePlan | Cancellation, status: HTTPStatus) -> None:
        """For a dry run: raise the conflict that the state machine would find."""
        may_be_behind = bool(self._dry_run_warnings)
        if may_be_behind or isinstance(plan, Cancellation):
            return
        loaded = latest()
        changed = [name for name, index in plan.expected.items() if loaded.index_of(name) != index]
        if changed:
            raise _conflict(ConflictError(sorted(changed)), plan.expected, status)

    def catch_up(self) -> None:
        """Apply the latest changes. Call this before reading the values that a plan depends on."""
        if not self.is_dry_run:
            catch_up_to_plan(self.author.request_id)
        elif self._dry_run_warnings is None:
            self._dry_run_warnings = catch_up_or_warn()

    def preview(self, plan: ChangePlan | Cancellation, **extra: Any) -> Response:
        """Answer a dry run."""
        effects = plan.dry_run(self.request.user)
        effects.consequences.extend(self._dry_run_warnings or ())
        changes = answers.ChangedSerializer(sorted(effects.differences), many=True).data
        data = {"dry_run": True, "changes": changes, **extra, **effects.as_data()}
        return Response(data)

    def outcome_response(self, outcome: WriteOutcome) -> Response:
        """Answer 200 for a change that is applied here, 202 for one that is stored for later."""
        index = outcome.index
        pending = {}
        if outcome.waiting:
            outcome = WriteOutcome(index, requests.consequences_of(index, self.request.user))
            pending = {"change_request": index}
        elif outcome.schedule_id:
            pending = {"schedule_id": outcome.schedule_id}
        data = {"index": index, "request_id": self.author.request_id, **outcome.as_data()}
        return uncached(data | pending, HTTPStatus.ACCEPTED if pending else HTTPStatus.OK)


def _validate_names(plan: ChangePlan) -> None:
    errors: dict[str, list[str]] = {}
    if plan.is_empty:
        errors[""] = [_("There is nothing to change.")]
    for name in (*plan.values, *plan.reset):
        if name in plan.values and name in plan.reset:
            errors[name] = [_("It cannot be both set and reset.")]
        elif declared()[name].is_from_environment and not plan.stops:
            text = _("The environment variable %s of this node decides it. Change it there.")
            errors[name] = [text % declared()[name].env]
    if errors:
        raise problems.invalid(errors)


def _conflict(error: ConflictError, expected: Mapping[str, int], status: HTTPStatus) -> Problem:
    loaded = latest()
    names = [name for name in expected if name in error.names]
    if not names:
        names = list(error.names)
    code = "precondition_failed" if status == HTTPStatus.PRECONDITION_FAILED else "conflict"
    expected_indexes = {name: expected[name] for name in names if name in expected}
    actual_indexes = {name: loaded.index_of(name) for name in names}
    return Problem(
        status,
        code,
        localized_message(error),
        names=names,
        expected=expected_indexes,
        actual=actual_indexes,
    )


def clean_values(
    raw: Mapping[str, Any], when: Mapping[str, Sequence[Mapping[str, Any]]]
) -> dict[str, Any]:
    """The values with their conditions, by name. Raises Problem 400."""
    values: dict[str, Any] = {}
    errors = {name: [_("Send its value for everybody, too.")] for name in when.keys() - raw}

    def clean(name: str, sent: Any) -> Any:
        setting = declared()[name]
        if not setting.is_secret and sent == setting.to_json(latest().values[name]):
            return setting.from_json(sent)
        if setting.kind.stored == "timedelta" and json_values.is_sent_back(
            current_state(name), sent
        ):
            return setting.from_json(sent)
        return setting.clean_json(sent)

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
    return values


# -- what a change expects


def conflict_status(request: Request) -> HTTPStatus:
    is_conditional = etags.required_indexes(request) is not None
    return HTTPStatus.PRECONDITION_FAILED if is_conditional else HTTPStatus.CONFLICT


def expected_for_one(request: Request, name: str, sent_index: int | None) -> dict[str, int]:
    """The expected index for a change of one setting, from `sent_index` and If-Match."""
    allowed = etags.required_indexes(request)
    if allowed is None:
        return {} if sent_index is None else {name: sent_index}
    if sent_index is not None and sent_index not in allowed:
        raise problems.invalid({"expected": [_("contradicts If-Match.")]})
    local_index = latest().index_of(name)
    if sent_index is not None:
        return {name: sent_index}
    # The state machine makes the comparison. This node's index is used only to choose among several
    # in If-Match, because this node may be behind.
    return {name: local_index if local_index in allowed else max(allowed)}


def expected_for_many(
    request: Request, names: Collection[str], sent_indexes: Mapping[str, int]
) -> dict[str, int]:
    """The expected indexes for several settings: none may have changed since If-Match's version."""
    allowed = etags.required_indexes(request)
    if allowed is None:
        return dict(sent_indexes)
    version = max(allowed)
    wait_until_applied(version)
    loaded = latest()
    expected = {name: loaded.index_of(name) for name in names}
    # This must come after reading `expected`: a change between the two reads is then found here,
    # and a later one is refused by the state machine.
    last_changes = history.latest(names)
    changed = sorted(name for name, change in last_changes.items() if change.index > version)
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
    return expected | dict(sent_indexes)
