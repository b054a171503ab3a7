"""Sends an operation from any node to the responsible node, and retries until the timeout."""

from __future__ import annotations

import time
from dataclasses import asdict, replace

from ...conf import ETCD, url_problem
from ...exceptions import InvalidCommandError, NotLeaderError, UnavailableError, noop
from ...node.node import Node, get_node
from ...transport.calls import read_reply
from ...writing.sending.leader_client import Attempts
from .executor import answer_here, note_event, query_quorum
from .plans import NODE_OPERATIONS, PLANS, Operation, OperationPlan

MIN_ATTEMPT_SECONDS = 0.5


def plan(operation: Operation, *, timeout_seconds: float | None = None) -> OperationPlan:
    """What the operation would do. Raises UnavailableError, NotLeaderError, PeerError."""
    return _send_with_retries(
        operation, only_plan=True, force=False, timeout_seconds=timeout_seconds
    )


def perform(
    operation: Operation, *, force: bool = False, timeout_seconds: float | None = None
) -> OperationPlan:
    """Perform the operation. `force` overrides a refusal where that is safe.

    Raises MembershipError (refused, nothing was done), InvalidCommandError, and the errors of
    `plan`.
    """
    result = _send_with_retries(
        operation, only_plan=False, force=force, timeout_seconds=timeout_seconds
    )
    if result.index and operation.node_id != get_node().node_id:
        # The caller will query this node next.
        get_node().wait_until_applied(result.index, MIN_ATTEMPT_SECONDS)
    return result


def _send_with_retries(
    operation: Operation, *, only_plan: bool, force: bool, timeout_seconds: float | None
) -> OperationPlan:
    check(operation)
    node = get_node()
    state = node.state
    node.copies.require_original(state)
    if timeout_seconds is None:
        timeout_seconds = 2 * node.config.write_timeout_seconds
    first_leader = state.leader_id

    def attempt(seconds: float) -> OperationPlan:
        nonlocal operation
        if operation.name == "transfer" and not operation.node_id and first_leader:
            # If the leader has changed, the transfer has succeeded. Make the new leader the target,
            # so that a retry does not transfer leadership a second time.
            leader_id = node.state.leader_id
            if leader_id not in (None, first_leader):
                operation = replace(operation, node_id=str(leader_id))
        seconds = max(MIN_ATTEMPT_SECONDS, seconds)
        return _attempt(node, operation, only_plan=only_plan, force=force, seconds=seconds)

    # Retrying is safe: if an earlier attempt succeeded, the next one reports `is_done`.
    attempts = Attempts(node, time.monotonic() + timeout_seconds)
    try:
        result = attempts.run(attempt)
    except NotLeaderError as error:
        if error.leader_id is None and node.state.configuration.voters:  # not while it is joining
            raise _no_leader_error(node) from error
        raise
    if attempts.may_be_done and result.is_done and not only_plan:
        note_event(node, operation, result.text)
    return result


def _attempt(
    node: Node, operation: Operation, *, only_plan: bool, force: bool, seconds: float
) -> OperationPlan:
    node.wake()
    state = node.lead_if_alone()
    responsible_id = state.leader_id
    if operation.name in NODE_OPERATIONS:
        is_member = operation.node_id in state.configuration.by_id
        responsible_id = operation.node_id if is_member else node.node_id
    if responsible_id is None or responsible_id in (node.node_id, ETCD):
        return answer_here(node, operation, only_plan=only_plan, force=force)
    payload = {**asdict(operation), "only_plan": only_plan, "force": force}
    url = node.address_of(responsible_id)
    reply = node.transport.call(responsible_id, url, "operate", payload, seconds)
    answer = read_reply(OperationPlan, responsible_id, reply)
    if not (only_plan or answer.is_done):
        note_event(node, operation, answer.text)
    return answer


def _no_leader_error(node: Node) -> UnavailableError:
    """Return the error for a cluster without a leader. It says how many voters are up."""
    view = query_quorum(node)
    sentence = noop(
        "There is no leader: %(up)d of %(voters)d voters are up, and %(needed)d are needed. Start "
        "more nodes. `raft_doctor` says what is wrong with each."
    )
    if view.spare >= 0:
        sentence = noop(
            "There is no leader, though %(up)d of %(voters)d voters are up. Try again in a moment. "
            "If this lasts, run `raft_doctor` on each node: it says why."
        )
    return UnavailableError(
        sentence,
        up=len(view.up_voters),
        voters=len(view.configuration.voters),
        needed=view.configuration.majority,
    )


def check(operation: Operation) -> None:
    """Raise InvalidCommandError if the operation is malformed."""
    if operation.name not in PLANS:
        raise InvalidCommandError(noop("There is no operation %(name)r."), name=operation.name)
    if operation.name in ("add", "set_url"):
        problem = url_problem(operation.address)
        if problem:
            raise InvalidCommandError(noop("The URL %(problem)s"), problem=problem)
