"""Builds a plan from the arguments of a Python call, and carries it out."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from ..exceptions import ConflictError, InvalidCommandError
from ..live.cache import latest
from ..live.tracebacks import hides_secrets
from ..schema.strict_json import plain_value
from ..state_machine import Answer
from .answering.options import SettingOptions, ValueOptions
from .building.command_builder import expectations
from .planning.plan import ChangePlan, plan_switch, propose_plan
from .planning.reverts import changed_since
from .sending.delivery import earlier_answer, read_latest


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
