"""The finish of a roll-out: the new value becomes the base value, and the steps' rules go.

A customer's own price stays, also if it equals the new price, because it matters again at the next
change. A flag's rules that give the new value go: they would keep their visitors in when somebody
turns the flag off.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from django.utils.translation import gettext as _

from ..live.rollout import Rollout, finished
from ..live.setting_state import SettingState, state_in
from ..schema import Conditional, declared
from ..schema.conditions import parse_condition
from ..schema.sameness import is_same
from ..writing.checking.rule_warnings import audiences_in_words
from ..writing.planning.rollout_rules import Case


def final_value(name: str, rollout: Rollout, present: Conditional, value: Any) -> Conditional:
    """What replaces `present`, the last step of the roll-out of `value`."""
    final = finished(present, value)
    if declared()[name].is_flag:
        return final
    return replace(final, when=[*final.cases, *_own_rules_missing_in(final, name, rollout)])


def other_audiences(state: SettingState, rollout: Rollout) -> str:
    """The visitors whom a rule keeps from getting the new value, in words; "" if there are none."""
    value = state_in(state.name, rollout.value).value
    others = [case for case in state.cases if not is_same(case[1], value)]
    return audiences_in_words(state, others)


def removal_note(state: SettingState, rollout: Rollout) -> str:
    """A sentence on the editors' own rules that the finish removes; "" if it removes none."""
    if not declared()[state.name].is_flag:
        return ""
    final = finished(state.whole, state_in(state.name, rollout.value).value)
    removed = audiences_in_words(state, _own_rules_missing_in(final, state.name, rollout))
    if not removed:
        return ""
    return _("The finish removes the rules for %s, which give the new value too.") % removed


def _own_rules_missing_in(final: Conditional, name: str, rollout: Rollout) -> Sequence[Case]:
    """`before` has all of the editors' rules, also those that a step has taken over.

    An earlier share of the new value counts as a step, because the roll-out has widened it.
    """
    remaining = {condition for condition, _value in final.cases}
    missing = []
    for condition, value in state_in(name, rollout.before).cases:
        is_share = parse_condition(condition).share is not None
        if condition not in remaining and not is_share and is_same(value, final.value):
            missing.append((condition, value))
    return missing
