"""Builds a plan from the arguments of a Python call, and carries it out."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

from ..exceptions import ConflictError
from ..live.tracebacks import hides_secrets
from ..schema.strict_json import plain_value
from ..state_machine import Answer, Origin
from .answering.from_python import PlanOptions, write_from_python
from .building.command_builder import Author
from .planning.plan import ChangePlan, plan_switch, propose_plan
from .sending.delivery import earlier_answer, read_latest


@hides_secrets
def propose(
    values: Mapping[str, Any],
    *,
    reset: Sequence[str] = (),
    expected: Mapping[str, int] | None = None,
    request_id: object = None,
    timeout_seconds: float | None = None,
    user: object = "",
    comment: object = "",
    origin: str = Origin.PYTHON,
    apply_at: datetime | None = None,
    expires_at: datetime | None = None,
    switch: Mapping[str, bool] | None = None,
) -> Answer:
    """Set `values` and reset the names in `reset` in one entry, and wait until it is applied here.

    `expected` maps a name to the index that last set it (0 if it is not set). `switch` maps a name
    to whether it is switched off from now on (see `plan.plan_switch`). `DeclaredConfig` explains
    the other arguments.

    ValidationError (with an error_dict by name), InvalidCommandError, NotLeaderError,
    UnavailableError, EntryLostError and ConflictError guarantee that nothing was changed.
    AwaitingApprovalError means that the change has become a request. After OutcomeUnknownError,
    retry with its request id.
    """
    # A single name would be read as a sequence of letters, and a generator can be read only once.
    reset = (reset,) if isinstance(reset, str) else tuple(reset)
    plan = ChangePlan(
        values,
        reset,
        expected=expected or {},
        switch=switch or {},
        apply_at=apply_at,
        expires_at=expires_at,
    )
    return write_from_python(
        lambda: plan, Author(user, comment, origin, request_id, timeout_seconds)
    )


def switch(name: str, options: PlanOptions, *, off: bool) -> int:
    return propose_plan(lambda: plan_switch(name, off=off), options).index


@hides_secrets
def compare_and_set(name: str, old_value: Any, new_value: Any, options: PlanOptions) -> bool:
    def make_plan() -> ChangePlan:
        # A retry: the first attempt has already compared the values.
        if earlier_answer(options.get("request_id")):
            return ChangePlan({name: new_value})
        current_value, index = read_latest(name, options.get("timeout_seconds"))
        if plain_value(current_value) != plain_value(old_value):
            raise ConflictError((name,))
        return ChangePlan({name: new_value}, expected={name: index})

    try:
        propose_plan(make_plan, options)
    except ConflictError:
        return False
    return True
