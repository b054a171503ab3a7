"""Makes the edit of one rule in a list of rules, or refuses because its result is not clear."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cache, cached_property
from typing import Any, Final, NoReturn

from django.core.exceptions import ValidationError
from django.utils.translation import gettext as _

from ...exceptions import InvalidCommandError, noop
from ...live.inspecting.attribute_checks import (
    check_attributes,
    evaluated_example,
    example_attributes,
)
from ...live.visitor.attributes import ATTRIBUTES
from ...schema import Conditional, shorten
from ...schema.conditions import Condition, parse_condition
from ...schema.conditions.checks import is_same_condition
from ...schema.conditions.named_users import names_single_users
from ...schema.conditions.order import IsList, Rule, is_variant
from ...schema.sameness import is_same
from .rollout_rules import Case

REMOVED: Final = object()
"""Stands for the value of a rule that is to be removed. None may be a rule's value."""

MAX_QUOTED: Final = 300


@dataclass(frozen=True)
class RuleEdit:
    name: str
    condition: Condition
    value: Any
    place: str | Condition = ""
    """Either "first", "last", the condition of the rule that is to follow, or "" for no choice."""
    is_list: IsList = field(default_factory=lambda: cache(_has_several_values))

    @cached_property
    def rule(self) -> Rule:
        return Rule(self.condition, self.value)

    def applied_to(self, cases: Sequence[Case]) -> list[Case]:
        """A rule keeps its spelling, and its place unless another is given."""
        position = self._position_in(cases)
        others = [case for index, case in enumerate(cases) if index != position]
        if self.value is REMOVED:
            if position is None:
                self.refuse_variants(cases)
            return others
        rules = [Rule(parse_condition(text), value) for text, value in others]
        self._refuse_adding_up(rules)
        text = str(self.condition)
        old = None
        if position is not None:
            old_text, old_value = cases[position]
            old = Rule(parse_condition(old_text), old_value)
            if old.condition.share == self.condition.share:
                text = old_text
        chosen = self._chosen_position(others)
        if chosen is None:
            chosen = self._usual_position(rules) if position is None else position
            self._require_clear_order(rules, chosen, old)
        others.insert(chosen, (text, self.value))
        return others

    def rule_in(self, cases: Sequence[Case]) -> Case | None:
        position = self._position_in(cases)
        return None if position is None else cases[position]

    def _position_in(self, cases: Sequence[Case]) -> int | None:
        """Find the rule to edit. A share that gives the same value is this rule in any size."""
        positions = positions_of(self.condition, cases)
        for position in (*positions, *positions_of(self.condition, cases, any_size=True)):
            _text, value = cases[position]
            if is_same(value, self.value):
                positions = [position] if position in positions else [*positions, position]
                break
        # After "80 %: red; 20 %: blue", "20 %: red" may resize red, or put an end to blue.
        if len(positions) > 1:
            problem = noop(
                "%(name)s has several rules that “%(rule)s” may mean. Set all of its rules instead."
            )
            self._refuse(problem)
        return positions[0] if positions else None

    def refuse_variants(self, cases: Sequence[Case]) -> None:
        for text, _value in cases:
            if is_variant(self.condition, parse_condition(text)):
                problem = noop(
                    "%(name)s has no rule “%(rule)s”, but its visitors may still match "
                    "“%(other)s”. If they should not, edit or remove that rule."
                )
                self._refuse(problem, other=text)

    def check_attributes(self) -> None:
        check_attributes({self.name: Conditional(None, {str(self.condition): None})})

    def _refuse_adding_up(self, rules: Sequence[Rule]) -> None:
        for other in rules:
            if self.rule.adds_to(other, self.is_list):
                problem = noop(
                    "“%(rule)s” would reach more visitors than it says: “%(other)s” gives the same "
                    "value of %(name)s, and shares add up. Remove that rule first, or set all of "
                    "the rules together."
                )
                self._refuse(problem, other=other.condition)

    def _chosen_position(self, others: Sequence[Case]) -> int | None:
        if isinstance(self.place, Condition):
            # During a temporary value, only one of the two values may have that rule.
            return min(positions_of(self.place, others), default=None)
        return {"first": 0, "last": len(others)}.get(self.place)

    def _usual_position(self, rules: Sequence[Rule]) -> int:
        if self.condition.share:
            return len(rules)
        position = 0
        for next_position, other in enumerate(rules, start=1):
            if other.is_exception_to(self.rule) or self.rule.may_follow(other):
                position = next_position
        if names_single_users(self.condition):
            return position
        for other in rules[position:]:
            is_covered = self.rule.is_exception_to(other) and is_same(self.value, other.value)
            if other.condition.share or is_covered:
                break
            position += 1
        return position

    def _require_clear_order(self, rules: Sequence[Rule], position: int, old: Rule | None) -> None:
        rivals = []
        for index, other in enumerate(rules):
            if not self.rule.competes_with(other, self.is_list):
                continue
            precedes = position <= index
            is_clear = self.rule.may_precede(other) if precedes else self.rule.may_follow(other)
            if old and old.competes_with(other, self.is_list):
                was_chosen = not (old.may_precede(other) or old.may_follow(other))
                is_clear = is_clear or precedes or was_chosen
            if not is_clear:
                rivals.append(index)
        if rivals:
            self.check_attributes()  # a mistake in the rule matters more than its place
            self._ask_for_place(rules, rivals)

    def _ask_for_place(self, rules: Sequence[Rule], positions: Sequence[int]) -> NoReturn:
        rivals = [rules[position] for position in positions]
        below = positions[-1] + 1
        earlier = {rule.condition for rule in rules[:below]}  # "above" finds the first of two
        later = [rule for rule in rules[below:] if self.rule.may_precede(rule)]
        later = [rule for rule in later if rule.condition not in earlier]
        facts = {
            "others": "; ".join(str(rival.condition) for rival in rivals),
            "above": f"above {rivals[0].condition}" if positions[0] else "first",
            "below": f"above {later[0].condition}" if later else "last",
        }
        if any(self.rule.is_exception_to(rival) for rival in rivals):
            text = _(
                "“%(rule)s” is never reached after “%(others)s”. To let it win, give the place "
                "“%(above)s”."
            )
            raise ValidationError({self.name: text % self._quoted(facts)})
        problem = noop(
            "A visitor may match both “%(rule)s” and “%(others)s”, and the first matching rule of "
            "%(name)s decides. Give the place “%(above)s” if “%(rule)s” is to win, or else "
            "“%(below)s”."
        )
        if any(rival.is_exception_to(self.rule) for rival in rivals):
            problem = noop(
                "“%(others)s” gives another value of %(name)s to some visitors of “%(rule)s”. "
                "Remove that first, or give the place “%(below)s” to keep it as an exception."
            )
        self._refuse(problem, **facts)

    def _refuse(self, problem: str, **facts: object) -> NoReturn:
        raise InvalidCommandError(problem, name=self.name, **self._quoted(facts))

    def _quoted(self, facts: dict[str, Any]) -> dict[str, str]:
        facts = {"rule": self.condition, **facts}
        return {key: shorten(str(fact), MAX_QUOTED) for key, fact in facts.items()}


def positions_of(
    condition: Condition, cases: Sequence[Case], *, any_size: bool = False
) -> list[int]:
    return [
        position
        for position, (text, _value) in enumerate(cases)
        if is_same_condition(condition, parse_condition(text), any_size=any_size)
    ]


def _has_several_values(attribute: str) -> bool:
    """Whether the attribute is a list, as far as an example shows."""
    if attribute in ATTRIBUTES:
        return attribute == "group"
    example = (example_attributes() or {}).get(attribute)
    return isinstance(evaluated_example(attribute, example), list | tuple | set | frozenset)
