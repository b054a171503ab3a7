"""Refuses a change after which a scheduled plain value would end a temporary rule early.

A plain value is not about rules, but it ends the temporary value that it outlasts. If that value
is nothing but a rule, a launch would lift a ban. The admin asks its editor instead.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Sequence
from typing import Any

from ...exceptions import InvalidCommandError, noop
from ...history.forecast import Span, Timeline
from ...history.states import may_be_scheduled, states_during
from ...live.cache import latest
from ...live.setting_state import SettingState
from ...schema.sameness import is_same
from ...state_machine import Command, has_conditions
from ...state_machine.kept_rules import keeps_rules
from .trial import Present, run_trial


def refuse_ending_rules_early(command: Command, names: Collection[str]) -> None:
    """Raise InvalidCommandError. `command` must use the present names of the settings."""
    if not may_be_scheduled(names):
        return
    stored = latest().stored
    states = states_during(names, stored, command.apply_at or 0, command.expires_at or math.inf)
    for name, state in states.items():
        if not _may_have_temporary_rules(state, command):
            continue
        trial = run_trial(command, name, Present(stored, needs_timelines=False))
        earlier_cuts = _cuts(trial.without, state.lasting)
        for times, plain in _cuts(trial.timeline, state.lasting).items():
            if times in earlier_cuts:
                continue
            if plain.schedule_id == trial.schedule_id:
                problem = noop(
                    "This would end a temporary rule of %(name)s early. Schedule the value until "
                    "that rule ends, and again from then on. Or give the rules that it should have."
                )
            else:
                problem = noop(
                    "The scheduled change %(id)d would end this temporary rule of %(name)s early. "
                    "Give the rule no end, or let it end when that change begins."
                )
            raise InvalidCommandError(problem, name=name, id=plain.schedule_id)


def _may_have_temporary_rules(state: SettingState, command: Command) -> bool:
    """A quick test, which saves a calendar of offers a trial for each."""
    temporary = [value.text for value, _end in state.running]
    temporary += [change.sets.text for change in state.planned]
    if command.expires_at and not keeps_rules(command.values[state.name]):
        temporary.append(command.values[state.name])
    return bool(temporary) and any(map(has_conditions, [state.lasting.text, *temporary]))


def _cuts(timeline: Timeline, lasting: SettingState) -> dict[tuple[Any, Any], Span]:
    """The plain values that end temporary rules early, by their start and the rules' own end."""
    cuts = {}
    for temporary in timeline.plans:
        if not temporary.until or temporary.keeps_rules or temporary.state.rollout:
            continue
        # A price may replace a discount that has a members' price.
        if not is_same(temporary.state.value, _permanent_at(temporary, timeline, lasting).value):
            continue
        for gap in timeline.gaps(temporary):
            base_value = gap.state.value
            rules = _exceptions(temporary.state, base_value)
            if gap.keeps_rules and not is_same(rules, _exceptions(gap.state, base_value)):
                cuts[gap.start, temporary.until] = gap
                break
    return cuts


def _permanent_at(span: Span, timeline: Timeline, lasting: SettingState) -> SettingState:
    """The permanent value when `span` starts."""
    for other in timeline.plans:
        if other.start and not other.until and other.start <= (span.start or 0):
            lasting = other.state
    return lasting


def _exceptions(state: SettingState, base_value: object) -> Sequence[tuple[str, Any]]:
    """The rules without the last ones that give `base_value`, as for the testers of a launch."""
    rules = list(state.cases)
    while rules and is_same(rules[-1][1], base_value):
        rules.pop()
    return rules
