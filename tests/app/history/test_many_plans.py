"""A setting may have a plan for each day of a year."""

from __future__ import annotations

import random

from raft_config.history.forecast import timeline_in
from raft_config.live.setting_state import SettingState
from raft_config.state_machine import Note, Scheduled, State


def timeline_with(periods):
    plans = {
        number: Scheduled(number, start, {"FEE": f'{{"type":"int","value":{value}}}'}, Note(), end)
        for number, (value, start, end) in enumerate(periods, 1)
    }
    return timeline_in(State(scheduled=plans), "FEE", now=1)


def test_the_gaps_of_a_plan_are_the_parts_of_its_time_with_another_value():
    chance = random.Random(1)
    for _ in range(100):
        periods = [
            (chance.randrange(3), start, chance.choice([None, start + chance.randint(1, 5)]))
            for start in chance.choices(range(2, 10), k=6)
        ]
        timeline = timeline_with(periods[1:])
        for plan in (timeline.changes[0], *timeline_with(periods).plans):
            parts = list(filter(None, (s.during(plan.start, plan.until) for s in timeline.changes)))
            parts = parts if plan.until else parts[:1]
            expected = [part for part in parts if part.state.text != plan.state.text]
            assert timeline.gaps(plan) == expected, periods


def test_each_plan_is_compared_only_with_what_happens_during_its_time(monkeypatch):
    timeline = timeline_with((day, 10 * day, 10 * day + 5) for day in range(1, 366))
    compared = []
    monkeypatch.setattr(SettingState, "has_value_of", lambda *two: compared.append(two) or True)

    assert not any(timeline.gaps(plan) for plan in timeline.plans)
    assert len(compared) == 365
