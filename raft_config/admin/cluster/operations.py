"""Cluster operations: show the effect on the quorum, confirm, and write an audit entry.

    GET  transfer/?node_id=b    the plan, and the button that does it
    POST transfer/?node_id=b    plans it again, and performs it if the plan is the same

`cluster.operate.operations` does the work. These pages cannot force an operation that it refuses.
"""

from __future__ import annotations

import logging
from dataclasses import dataclass, replace
from functools import partial
from http import HTTPStatus
from typing import Any, Final

from django.contrib import messages
from django.core.exceptions import PermissionDenied
from django.db import Error as DatabaseFailure
from django.http import HttpRequest, HttpResponseBase, HttpResponseRedirect
from django.utils.functional import Promise
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from ... import permissions
from ...cluster.operate import operations
from ...cluster.operate.executor import note_event
from ...cluster.operate.plans import Operation
from ...conf.translation import localized_message
from ...exceptions import InvalidCommandError, MembershipError, RaftConfigError
from ...node.node import get_node
from ...writing.building.command_builder import username_of
from ..base import PageAdmin
from ..posting.csrf import is_confirmation
from ..posting.database_failures import OPERATION_FAILED
from ..posting.problems import CHANGED_MEANWHILE, PageProblem
from ..review.fingerprints import fingerprint_of, is_as_shown

logger = logging.getLogger("raft_config")


@dataclass(frozen=True, slots=True)
class OperationLabels:
    name: str
    title: str | Promise
    button: str | Promise
    done: str | Promise
    """The success message. It omits how many nodes are up, because the page has newer figures."""
    inputs: tuple[str, ...] = ()
    """The fields that the user must fill in: node_id, address."""
    is_destructive: bool = False
    promote: bool = True


ACTIONS: Final = {
    labels.name.replace("_", "-"): labels
    for labels in (
        OperationLabels(
            "transfer",
            gettext_lazy("Transfer leadership"),
            gettext_lazy("Transfer"),
            gettext_lazy("Leadership was transferred."),
        ),
        OperationLabels(
            "add",
            gettext_lazy("Add a learner"),
            gettext_lazy("Add it"),
            gettext_lazy("Node %(node)s is a member now."),
            ("node_id", "address"),
            promote=False,
        ),
        OperationLabels(
            "promote",
            gettext_lazy("Make a learner a voter"),
            gettext_lazy("Promote"),
            gettext_lazy("Node %(node)s is a voter now."),
        ),
        OperationLabels(
            "remove",
            gettext_lazy("Remove a node"),
            gettext_lazy("Remove it"),
            gettext_lazy("Node %(node)s was removed."),
            is_destructive=True,
        ),
        OperationLabels(
            "set_url",
            gettext_lazy("Change an address"),
            gettext_lazy("Change it"),
            gettext_lazy("The address of node %(node)s was changed."),
            ("address",),
        ),
        OperationLabels(
            "snapshot",
            gettext_lazy("Take a snapshot"),
            gettext_lazy("Take it"),
            gettext_lazy("Node %(node)s has taken a snapshot."),
        ),
        OperationLabels(
            "drain",
            gettext_lazy("Drain a node"),
            gettext_lazy("Drain it"),
            gettext_lazy("Node %(node)s is drained: it does not lead."),
        ),
        OperationLabels(
            "undrain",
            gettext_lazy("End a drain"),
            gettext_lazy("Let it lead again"),
            gettext_lazy("Node %(node)s may lead again."),
        ),
    )
}
"""The actions by the last part of their URL."""


def operate(page: PageAdmin, action: OperationLabels, request: HttpRequest) -> HttpResponseBase:
    """Show what the operation would do, and perform it on a confirmed POST."""
    if not permissions.operates(request.user):
        raise PermissionDenied
    operation = Operation(
        action.name,
        node_id=request.GET.get("node_id", "").strip(),
        address=request.GET.get("address", "").strip().rstrip("/"),
        promote=action.promote,
        user=username_of(request.user),
    )
    is_complete = all(getattr(operation, name) for name in action.inputs)
    url = get_node().config.url
    context: dict[str, Any] = {"action": action, "operation": operation, "own_url": url}
    show = partial(page.render, request, "operate", str(action.title), **context)
    if not is_complete:
        return show(plan=None)
    try:
        plan = operations.plan(operation)
    except (RaftConfigError, DatabaseFailure) as error:
        return show(problem=_operation_problem(error, is_preview=True))
    fingerprint = fingerprint_of(plan.text)
    if not is_confirmation(request):
        return show(plan=plan, fingerprint=fingerprint)
    would_act = not (plan.refusal or plan.is_done)
    if would_act and not is_as_shown(request, fingerprint):
        return show(plan=plan, fingerprint=fingerprint, problem=CHANGED_MEANWHILE)
    try:
        _perform(operation)
    except (RaftConfigError, DatabaseFailure) as error:
        return show(problem=_operation_problem(error, is_preview=False))
    messages.success(request, str(action.done) % {"node": operation.node_id})
    return HttpResponseRedirect(page.url("changelist"))


def _perform(operation: Operation) -> None:
    try:
        result = operations.perform(operation)
        _audit(operation, result.text)
    except (RaftConfigError, DatabaseFailure) as error:
        text = _("Failed: %s") % error
        _audit(operation, text)
        note_event(get_node(), operation, text)
        raise


def _operation_problem(
    error: RaftConfigError | DatabaseFailure, *, is_preview: bool
) -> PageProblem:
    cause = localized_message(error)
    if isinstance(error, (MembershipError, InvalidCommandError)):
        return PageProblem(_("Nothing was changed."), cause, "", HTTPStatus.CONFLICT)
    if is_preview:
        return PageProblem(_("Nothing was changed."), cause, "", HTTPStatus.SERVICE_UNAVAILABLE)
    return replace(OPERATION_FAILED, detail=cause)


def _audit(operation: Operation, text: str) -> None:
    facts = {"user": operation.user, "operation": operation.name, "subject": operation.node_id}
    logger.info("%s by %s: %s", operation.name, operation.user, text, extra=facts)
