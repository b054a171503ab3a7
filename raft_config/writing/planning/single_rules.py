"""Sets or removes one rule of a setting, and leaves its other rules as they are."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

from django.core.exceptions import ValidationError

from ...exceptions import InvalidCommandError, SchemaError, noop
from ...history.states import current_state
from ...live.attribute_checks import check_attributes
from ...live.setting_state import SettingState
from ...live.tracebacks import hides_secrets
from ...schema import Conditional
from ...schema.conditions import Condition, parse_condition
from ...schema.conditions.checks import is_same_condition
from ...schema.resolution import clean_each
from ...schema.sameness import is_same
from ...schema.strict_json import validation_error
from ..answering.options import Options
from ..building.command_builder import Author, changeable_setting, require_room
from ..forecasting.consequences import ConsequenceKind
from .list_edits import ListEdit, edit_from_python, refuse_if_not_lasting
from .plan import ChangePlan, plan_fields
from .rollout_rules import Case, RolloutRules

REMOVED: Final = object()
"""Stands for the value of a rule that is to be removed. None may be a rule's value."""


@hides_secrets
def edit_rule(name: str, condition: str, value: Any, options: Options) -> bool:
    """Return whether the setting changed."""
    require_rules(name)
    return edit_from_python(name, partial(plan_rule, name, condition, value), Author(**options))


def require_rules(name: str) -> None:
    """Raise InvalidCommandError unless the setting's rules can be edited one by one."""
    if changeable_setting(name).is_secret:  # "Nothing to do" would reveal a value
        problem = noop("%(name)s is secret, so it can only be set as a whole.")
        raise InvalidCommandError(problem, name=name)


def plan_rule(name: str, text: str, value: Any) -> ListEdit:
    """Raises ValidationError, or InvalidCommandError if the edit is refused or would not last."""
    require_rules(name)
    state = current_state(name)
    if state.problem:
        problem = noop("The stored value of %(name)s cannot be read. Set its whole value instead.")
        raise InvalidCommandError(problem, name=name)
    condition = _parsed(name, text)
    if value is not REMOVED:
        alone = {name: Conditional(state.value, {text: value})}
        require_room(alone)
        cleaned, _encoded = clean_each(alone)[name]
        ((text, value),) = cleaned.cases

    def lacks_edit(other: SettingState) -> bool:
        return not is_same(_edited(name, other.cases, condition, value), list(other.cases))

    if not lacks_edit(state):
        plan = ChangePlan({})
        if value is REMOVED:  # a misspelt attribute must not pass for "there is no such rule"
            check_attributes({name: Conditional(None, {text: None})})
    elif rollout := RolloutRules.of(state):
        plan = _plan_during_rollout(rollout, condition, value)
    else:
        edited = replace(state.whole, when=_edited(name, state.cases, condition, value))
        plan = ChangePlan({name: edited}, expected={name: state.index})
    if not plan.is_empty or any(lacks_edit(end.returns) for _temporary, end in state.running):
        refuse_if_not_lasting(state, plan, is_undone=_is_undone(state, plan))
    plan_again = partial(plan_rule, name, text, value)
    return ListEdit(**plan_fields(plan), plan_again=plan_again, lacks_edit=lacks_edit)


def _parsed(name: str, text: str) -> Condition:
    if not isinstance(text, str):
        raise TypeError(f'Give the condition as a string, such as "staff", not {text!r}.')
    try:
        return parse_condition(text)
    except SchemaError as error:
        raise ValidationError({name: validation_error(error)}) from None


def _edited(name: str, cases: Sequence[Case], condition: Condition, value: Any) -> list[Case]:
    """A rule keeps its place and its spelling. A new one goes last."""
    positions = _positions(cases, condition)
    if len(positions) > 1:  # as in "33 %: red; 33 %: blue"
        problem = noop("%(name)s has several rules for “%(rule)s”. Set all of its rules instead.")
        raise InvalidCommandError(problem, name=name, rule=str(condition))
    position = positions[0] if positions else len(cases)
    text = cases[position][0] if positions else str(condition)
    rule = [] if value is REMOVED else [(text, value)]
    return [*cases[:position], *rule, *cases[position + 1 :]]


def _positions(cases: Sequence[Case], condition: Condition) -> list[int]:
    conditions = enumerate(parse_condition(text) for text, _value in cases)
    return [position for position, other in conditions if is_same_condition(condition, other)]


def _plan_during_rollout(rules: RolloutRules, condition: Condition, value: Any) -> ChangePlan:
    name = rules.state.name
    if _positions(rules.own, condition):
        problem = noop("“%(rule)s” is a step of the roll-out of %(name)s. Take that back first.")
        raise InvalidCommandError(problem, name=name, rule=str(condition))
    other = _edited(name, rules.other, condition, value)
    return rules.plan(other, _edited(name, rules.absorbed, condition, REMOVED))


def _is_undone(state: SettingState, plan: ChangePlan) -> bool:
    if plan.is_empty or not state.planned:
        return False
    kinds = {consequence.kind for consequence in plan.effects().consequences}
    return ConsequenceKind.EDIT_UNDONE in kinds
