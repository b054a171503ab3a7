"""Builds a plan from the arguments of a Python call, and carries it out."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any

from ..exceptions import ConflictError, InvalidCommandError
from ..live.cache import latest
from ..live.tracebacks import hides_secrets
from ..schema.strict_json import plain_value
from ..state_machine import Answer, Origin
from .answering.from_python import write_from_python
from .answering.options import SettingOptions, ValueOptions, as_datetime, expected_indexes
from .building.command_builder import Author, expectations
from .planning.plan import ChangePlan, plan_switch, propose_plan
from .planning.reverts import changed_since
from .sending.delivery import earlier_answer, read_latest


@hides_secrets
def propose(
    values: Mapping[str, Any],
    *,
    reset: Sequence[str] = (),
    expected: Mapping[str, int] | None = None,
    expected_index: int | Answer | None = None,
    request_id: object = None,
    timeout_seconds: float | None = None,
    user: object = "",
    comment: object = "",
    origin: str = Origin.PYTHON,
    apply_at: datetime | float | None = None,
    expires_at: datetime | float | None = None,
    switch: Mapping[str, bool] | None = None,
) -> Answer:
    """Set `values` and reset the names in `reset` in one entry, and wait until it is applied here.

    `expected` maps a name to the index that last set it (0 if it is not set). `switch` maps a name
    to whether it is switched off from now on (see `plan.plan_switch`). `DeclaredConfig` explains
    the other arguments.

    ValidationError (with an error_dict by name), InvalidCommandError, NotLeaderError,
    UnavailableError, EntryLostError and ConflictError guarantee that this attempt changed nothing.
    AwaitingApprovalError means that the change has become a request. After OutcomeUnknownError,
    keep retrying with its request id.
    """
    # A single name would be read as a sequence of letters, and a generator can be read only once.
    reset = (reset,) if isinstance(reset, str) else tuple(reset)
    expected = expected_indexes("config.update", [*values, *reset], expected, expected_index)
    plan = ChangePlan(
        values,
        reset,
        expected=expected or {},
        switch=switch or {},
        apply_at=as_datetime(apply_at),
        expires_at=as_datetime(expires_at),
    )
    return write_from_python(
        lambda: plan, Author(user, comment, origin, request_id, timeout_seconds)
    )


def switch(names: Sequence[str], options: SettingOptions, *, off: bool) -> int:
    expected_index = options.pop("expected_index", None)
    if expected_index is not None and len(names) > 1:
        raise InvalidCommandError(
            "expected_index is the index of one setting. Leave it out, or name only that setting."
        )

    def make_plan() -> ChangePlan:
        plan = plan_switch(*names, off=off)
        if expected_index is None:
            return plan
        (name,) = names
        return replace(plan, expected={name: _index_of_value(name, expected_index)})

    return propose_plan(make_plan, options).index


def _index_of_value(name: str, expected_index: int | Answer) -> int:
    """The index to expect, so that `resume` also accepts the one that `switch_off` has returned.

    The state machine compares the index of the value, which a switch leaves as it is.
    """
    (index,) = expectations({name: expected_index}).values()
    loaded = latest()  # before the history is read, so that a change in between is a conflict
    is_after_value = loaded.index_of(name) < index <= loaded.version
    if is_after_value and not changed_since([name], index):
        return loaded.index_of(name)
    return index


@hides_secrets
def compare_and_set(name: str, old_value: Any, new_value: Any, options: ValueOptions) -> bool:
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
