"""Refuses a change after which a scheduled plain value would end a temporary rule early.

A plain value is not about rules, but it ends the temporary value that it outlasts. If that value
is nothing but a rule, a launch would lift a ban. The admin asks its editor instead.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator

from django.utils.timezone import get_current_timezone

from ..._time import MAX_TIMESTAMP, datetime_at
from ...exceptions import InvalidCommandError, noop
from ...history.forecast import Span, Timeline
from ...history.states import may_be_scheduled, states_during
from ...live.cache import latest
from ...live.setting_state import SettingState
from ...schema.conditions import parse_condition
from ...schema.conditions.order import Rule
from ...schema.sameness import is_same
from ...state_machine import Command, has_conditions
from ...state_machine.kept_rules import keeps_rules
from .trial import Present, run_trial


def refuse_ending_rules_early(command: Command, names: Collection[str]) -> None:
    """Raise InvalidCommandError. `command` must use the present names of the settings."""
    if not may_be_scheduled(names):
        return
    stored = latest().stored
    until = command.expires_at or MAX_TIMESTAMP  # MySQL knows no infinity
    states = states_during(names, stored, command.apply_at or 0, until)
    for name, state in states.items():
        if not _may_have_temporary_rules(state, command):
            continue
        trial = run_trial(command, name, Present(stored, needs_timelines=False))
        # An overlap that is there already was confirmed by an editor.
        confirmed = {plain.start: until for plain, until in _cuts(trial.without, state.lasting)}
        for plain, until in _cuts(trial.timeline, state.lasting):
            if until <= confirmed.get(plain.start, 0):
                continue
            if plain.schedule_id == trial.schedule_id:
                problem = noop(
                    "This would end a temporary rule of %(name)s early. Schedule the value until "
                    "%(end)s, when that rule ends, and again from then on. Or let the rule end "
                    "when the value begins."
                )
            else:
                problem = noop(
                    "The scheduled change %(id)d would end this temporary rule of %(name)s early. "
                    "First let that change end at %(end)s, and schedule its value again from then "
                    "on. Then give the rule the same end."
                )
            # Other messages drop the fraction of a second, but this advice needs the exact time.
            end = datetime_at(until, get_current_timezone()).isoformat()
            raise InvalidCommandError(problem, name=name, id=plain.schedule_id, end=end)


def _may_have_temporary_rules(state: SettingState, command: Command) -> bool:
    """A quick test, which saves a calendar of offers a trial for each."""
    own_text = command.values[state.name]
    if command.expires_at and not keeps_rules(own_text):
        temporary: list[str | None] = [own_text]
    else:  # a value that lasts at least as long is only interrupted
        until = command.expires_at or math.inf
        temporary = [value.text for value, end in state.running if end.at < until]
        temporary += [other.sets.text for other in state.planned if (other.until or 0) < until]
    return bool(temporary) and any(map(has_conditions, [state.lasting.text, *temporary]))


def _cuts(timeline: Timeline, lasting: SettingState) -> Iterator[tuple[Span, float]]:
    """Each plain value that ends temporary rules early, and the end that those should have."""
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
                yield gap, temporary.until
                break


def _permanent_at(span: Span, timeline: Timeline, lasting: SettingState) -> SettingState:
    """The permanent value when `span` starts."""
    for other in timeline.plans:
        if other.start and not other.until and other.start <= (span.start or 0):
            lasting = other.state
    return lasting


def _exceptions(state: SettingState, base_value: object) -> list[tuple[str, object]]:
    """The rules, except those that make no difference, as for the testers of a launch."""
    exceptions: list[Rule] = []
    for text, value in reversed(state.cases):
        rule = Rule(parse_condition(text), value)
        is_shield = any(rule.competes_with(later, _may_be_list) for later in exceptions)
        if is_shield or not is_same(value, base_value):
            exceptions.insert(0, rule)
    return [(str(rule.condition), rule.value) for rule in exceptions]


def _may_be_list(attribute: str) -> bool:
    return attribute != "user"
