"""Adds values to the list in a rule such as "customer is one of 7, 12: on", and removes them."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from django.db.models import Model

from ...exceptions import ConflictError, InvalidCommandError, noop
from ...history.states import current_state
from ...history.timeline_text import PLAIN, Wording
from ...live.attribute_checks import check_attributes
from ...live.cache import latest
from ...live.setting_state import SettingState, setting_state_of
from ...schema import Conditional
from ...schema.conditions import Clause, Condition
from ...schema.conditions.comparisons import text_of
from ...schema.conditions.conditional import EXACT, SHARE, WAFFLE_COOKIE
from ...schema.conditions.operators import NAMING
from ...schema.strict_json import reworded
from ...state_machine import Answer
from ..answering.from_python import write_from_python
from ..answering.options import SettingOptions, check_options
from ..answering.outcomes import Writable
from ..answering.stored_change import StoredChange
from ..building.command_builder import Author, expectations, known_setting
from ..forecasting.consequences import Effects
from ..sending.delivery import read_latest
from .plan import ChangePlan
from .rollout_rules import RolloutRules

logger = logging.getLogger("raft_config")

MAX_ATTEMPTS: Final = 100
"""This can be high, because each conflict means that another edit has succeeded."""


@dataclass(frozen=True)
class ListEdit(Writable):
    """The plan for an edit of a list. A retry is recognised even if others have edited it since."""

    plan: ChangePlan
    attribute: str
    values: Sequence[Any]
    adds: bool

    @property
    def names(self) -> list[str]:
        return self.plan.names

    def trial_to_log(self) -> Callable[[], Effects] | None:
        return self.plan.trial_to_log()

    def effects(self, reader: Any = None, wording: Wording = PLAIN) -> Effects:
        return self.plan.effects(reader, wording)

    def make(self, author: Author) -> Answer:
        return self.plan.make(author)

    def contradicts(self, stored: StoredChange) -> bool:
        """Compare only the edited values: the plan has the whole list as it is now."""
        (name,) = self.names
        if name not in stored.names:
            return True
        result = _as_conditional(stored.state_of(name))
        return _lacks_edit(result, self.attribute, self.values, adds=self.adds)


def edit_list(
    name: str, attribute: str, values: Sequence[Any], options: SettingOptions, *, adds: bool
) -> bool:
    """Add or remove `values`, and return whether the flag changed."""
    check_options("add_to_flag" if adds else "remove_from_flag", options, SettingOptions)
    if not known_setting(name).is_flag:
        raise InvalidCommandError(noop("%(name)s is not a flag."), name=name)
    if not (str(attribute).isidentifier() and values):
        raise TypeError(f'Give an attribute and its values, as in ("{name}", "customer", 7).')
    attribute = attribute.lower()
    check_attributes({name: Conditional(value=False, when={attribute: True})})
    for value in values:
        _check_value(value)

    author_options: dict[str, Any] = dict(options)
    expected_index = author_options.pop("expected_index", None)
    author = Author(**author_options)

    def make_plan() -> ListEdit | None:
        read_latest(name, author.timeout_seconds)
        state = current_state(name)
        if expected_index is not None:
            (expected,) = expectations({name: expected_index}).values()
            if state.index != expected:
                raise ConflictError((name,))
        return _plan_list_edit(state, attribute, values, adds=adds)

    attempts = MAX_ATTEMPTS if expected_index is None else 1
    answer = _write_despite_conflicts(make_plan, author, attempts)
    if adds:
        edited = _as_conditional(setting_state_of(name, latest().stored))
        _log_earlier_exceptions(name, edited, attribute, values)
    return answer.index != 0


def _write_despite_conflicts(
    make_plan: Callable[[], ListEdit | None], author: Author, attempts: int
) -> Answer:
    for _ in range(attempts - 1):
        try:
            return write_from_python(make_plan, author)
        except ConflictError:  # noqa: PERF203 - each attempt is a whole write
            author = author.after_conflict()
    return write_from_python(make_plan, author)


def _plan_list_edit(
    state: SettingState, attribute: str, values: Sequence[Any], *, adds: bool
) -> ListEdit | None:
    """None if the list needs no edit. Raises InvalidCommandError if the edit would not last."""
    if state.problem:
        raise state.problem
    if rules := RolloutRules.of(state):
        plan = _plan_during_rollout(rules, attribute, values, adds=adds)
    else:
        plan = _plan_edit(state, attribute, values, adds=adds)
    if not adds:
        edited = plan.values.get(state.name, _as_conditional(state))
        _refuse_if_still_listed(state.name, edited, attribute, values)
    later_values = _later_values(state, plan)
    is_undone = any(_undoes(later, attribute, values, adds=adds) for later in later_values)
    if not plan.is_empty:
        _refuse_if_not_lasting(state, plan, is_undone=is_undone)
        return ListEdit(plan, attribute, values, adds)
    if is_undone:
        problem = "The list of %s needs no edit now, but a scheduled change will alter that."
        logger.warning(problem, state.name)
    return None


def _plan_edit(
    state: SettingState, attribute: str, values: Sequence[Any], *, adds: bool
) -> ChangePlan:
    current = _as_conditional(state)
    edit = _add_to_lists if adds else _remove_from_lists
    edited = edit(current, attribute, values)
    if edited == current:
        return ChangePlan({})
    return ChangePlan({state.name: edited}, expected={state.name: state.index})


def _plan_during_rollout(
    rules: RolloutRules, attribute: str, values: Sequence[Any], *, adds: bool
) -> ChangePlan:
    """Edit only the lists that are not steps of the roll-out, so that it goes on."""
    other = Conditional(None, rules.other)
    absorbed = Conditional(None, rules.absorbed)
    step_lists = _lists_that_turn_on(Conditional(None, rules.own), attribute).values()
    outside_steps = [value for value in values if not _is_in_any(step_lists, value)]
    if adds:
        new_other = _remove_from_lists(other, attribute, values, gives=False)
        new_other = _add_to_lists(new_other, attribute, outside_steps)
        new_absorbed = absorbed
    elif len(outside_steps) < len(values):
        problem = noop(
            "A step of the roll-out of %(name)s lists one of these values. To keep it out, add a "
            "rule in the admin."
        )
        raise InvalidCommandError(problem, name=rules.state.name)
    else:
        new_other = _remove_from_lists(other, attribute, values)
        new_absorbed = _remove_from_lists(absorbed, attribute, values)
    if new_other == other and new_absorbed == absorbed:
        return ChangePlan({})
    return rules.plan(new_other.cases, new_absorbed.cases)


def _check_value(value: Any) -> None:
    is_several = isinstance(value, Iterable) and not isinstance(value, str)
    if value is None or value == "" or isinstance(value, Model) or is_several:
        raise TypeError(
            "Give each value as the attribute has it, such as an id or, for a user or a group, the "
            f"name; not {type(value).__name__}. For several, write *ids."
        )


def _as_conditional(state: SettingState) -> Conditional:
    return state.conditional or Conditional(state.value)


def _later_values(state: SettingState, plan: ChangePlan) -> list[Conditional]:
    """The values that temporary values will restore, and those that scheduled changes will set."""
    returning = []
    if not plan.returns:  # otherwise the plan makes its edit in the returning value too
        returning = [end.returns for _temporary, end in state.running]
    scheduled = [change.sets for change in state.planned]
    return [_as_conditional(later) for later in (*returning, *scheduled)]


def _undoes(later: Conditional, attribute: str, values: Sequence[Any], *, adds: bool) -> bool:
    """Whether the future value `later` lacks this edit, and so would undo it."""
    is_same_for_everybody = all(value == later.value for _text, value in later.cases)
    if is_same_for_everybody:  # a launch, or the end of a beta: no list matters after that
        return False
    return _lacks_edit(later, attribute, values, adds=adds)


def _lacks_edit(flag: Conditional, attribute: str, values: Sequence[Any], *, adds: bool) -> bool:
    if adds:
        return _add_to_lists(flag, attribute, values) != flag
    return bool(_listed_values(flag, attribute, values))


def _refuse_if_not_lasting(state: SettingState, plan: ChangePlan, *, is_undone: bool) -> None:
    if state.end and not plan.expires_at:  # the plan would make the temporary value permanent
        problem = noop("%(name)s has a temporary value. Change its list after that has ended.")
        raise InvalidCommandError(problem, name=state.name)
    if is_undone:
        problem = noop(
            "A scheduled change of %(name)s would undo this edit of its list. Make the same edit "
            "in the scheduled change first, or cancel it."
        )
        raise InvalidCommandError(problem, name=state.name)


def _refuse_if_still_listed(
    name: str, edited: Conditional, attribute: str, values: Sequence[Any]
) -> None:
    """Refuse to remove a value within a range like 10.0.0.0/8: others would lose the flag too."""
    if listed := _listed_values(edited, attribute, values):
        problem = noop(
            "%(value)s is part of a range in the list of %(name)s, so it cannot be removed by "
            "itself. Edit the rule instead."
        )
        raise InvalidCommandError(problem, name=name, value=text_of(listed[0], is_exact=True))


def _log_earlier_exceptions(
    name: str, edited: Conditional, attribute: str, values: Sequence[Any]
) -> None:
    for text, condition, is_on in edited.rules:
        clause = _list_in(condition, attribute)
        if clause and is_on:
            return
        may_hold = clause is None or any(map(clause.lookup.include, values))
        if may_hold and not is_on:
            problem = "%s stays off for a listed %s if its earlier rule “%s” holds."
            logger.warning(problem, name, attribute, text)


def _list_in(condition: Condition, attribute: str) -> Clause | None:
    """The condition's clause, if it is the only one and lists values of `attribute`; else None."""
    clause, *others = condition.clauses
    is_list = clause.attribute == attribute and clause.operator in NAMING
    return clause if is_list and not others else None


def _lists_that_turn_on(conditional: Conditional, attribute: str) -> dict[int, Clause]:
    """Map the position of each rule that turns the flag on for a list of values to its clause."""
    lists = {}
    for position, (_text, condition, value) in enumerate(conditional.rules):
        clause = _list_in(condition, attribute)
        if clause and value is True:
            lists[position] = clause
    return lists


def _listed_values(conditional: Conditional, attribute: str, values: Sequence[Any]) -> list[Any]:
    """The items of `values` for which a list turns the flag on."""
    lists = _lists_that_turn_on(conditional, attribute).values()
    return [value for value in values if _is_in_any(lists, value)]


def _is_in_any(lists: Iterable[Clause], value: Any) -> bool:
    return any(clause.lookup.include(value) for clause in lists)


def _remove_from_lists(
    current: Conditional, attribute: str, values: Sequence[Any], *, gives: bool = True
) -> Conditional:
    """Remove `values` from the lists whose rule sets the flag to `gives`. Drop emptied rules."""
    cases = []
    for text, condition, value in current.rules:
        clause = _list_in(condition, attribute)
        if clause is None or value is not gives:
            cases.append((text, value))
            continue
        kept = clause.lookup.without(values)
        if kept == clause.operands:
            cases.append((text, value))
        elif kept:
            cases.append((reworded(text, str(replace(clause, operands=kept))), value))
    return replace(current, when=cases)


def _add_to_lists(current: Conditional, attribute: str, values: Sequence[Any]) -> Conditional:
    current = _remove_from_lists(current, attribute, values, gives=False)
    lists = _lists_that_turn_on(current, attribute)
    new: dict[str, str] = {}  # keyed by the form that is compared, to avoid duplicates
    for value in values:
        if not _is_in_any(lists.values(), value):
            new[text_of(value, is_exact=attribute in EXACT)] = text_of(value, is_exact=True)
    if not new:
        return current
    cases = list(current.cases)
    if lists:
        position = min(lists)
        clause = Clause(attribute, "is one of", (*lists[position].operands, *new.values()))
        text, _value = cases[position]
        cases[position] = (reworded(text, str(clause)), True)
    else:
        # Insert the rule after the editors' own exceptions, but before the first rule that picks
        # visitors at random.
        position = _first_random_rule(current)
        clause = Clause(attribute, "is one of", tuple(new.values()))
        cases.insert(position, (str(clause), True))
    return replace(current, when=cases)


def _first_random_rule(conditional: Conditional) -> int:
    """The position of the first rule that picks visitors at random, or else the number of rules."""
    for position, (_text, condition, _value) in enumerate(conditional.rules):
        if condition.attributes & {SHARE, WAFFLE_COOKIE}:
            return position
    return len(conditional.rules)
