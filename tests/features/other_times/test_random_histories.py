"""`config.at` agrees with what visitors get while the clock moves, beforehand and afterwards."""

import random
from contextlib import suppress
from datetime import timedelta

import pytest

from raft_config import Conditional, config, history, proposals
from raft_config.exceptions import InvalidCommandError

from .conftest import day

CLINICS = ("north", "south", "west")
NAMES = ("PRICE", "OPEN", "LARGE")
CONDITIONS = ("clinic is north", "clinic listed in LARGE", "50 % of clinic")
MORE_SEEDS = [pytest.param(seed, marks=pytest.mark.long) for seed in range(2, 60)]
ROUNDS = 3
DAYS_IN_A_ROUND = 4
DELAY = timedelta(seconds=0.3)
"""A node applies a change a moment after it is due."""


def values_of(reader):
    return {clinic: reader.context(clinic=clinic).get_many(*NAMES) for clinic in CLINICS}


def random_value(chance, name):
    if name == "LARGE":
        return chance.sample(CLINICS, chance.randrange(3))
    options = range(100) if name == "PRICE" else (False, True)
    if chance.random() < 0.4:
        return chance.choice(options)
    conditions = chance.sample(CONDITIONS, chance.randrange(3))
    return Conditional(
        chance.choice(options), {text: chance.choice(options) for text in conditions}
    )


def take_random_step(chance, today):
    name = chance.choice(NAMES)
    start = today + chance.randint(1, DAYS_IN_A_ROUND)
    times = {"apply_at": day(start), "expires_at": day(start + chance.randint(1, 4))}
    times = {key: moment for key, moment in times.items() if chance.random() < 0.6}
    step = chance.choice(["set"] * 7 + ["reset", "switch_off", "resume", "cancel"])
    with suppress(InvalidCommandError):
        if step == "set":
            config.set(name, random_value(chance, name), **times)
        elif step != "cancel":
            getattr(config, step)(name)
        elif rows := history.scheduled():
            proposals.cancel_schedule(chance.choice(rows).schedule_id)


@pytest.mark.parametrize("seed", [*range(2), *MORE_SEEDS])
def test_forecast_and_history_give_what_visitors_got(seed, wait_until):
    chance = random.Random(seed)
    config.FEE = 6  # the history begins
    seen = {}
    for today in range(0, ROUNDS * DAYS_IN_A_ROUND, DAYS_IN_A_ROUND):
        wait_until(day(today + 0.5))
        for _step in range(6):
            take_random_step(chance, today)
        seen[today + 0.5] = values_of(config)
        days = range(today + 1, today + DAYS_IN_A_ROUND + 1)
        expected = {number: values_of(config.at(day(number))) for number in days}
        for number in days:
            wait_until(day(number) + DELAY)
            seen[number] = values_of(config)
        assert expected == {number: seen[number] for number in days}
    wait_until(day(100))
    assert {number: values_of(config.at(day(number))) for number in seen} == seen
    assert len(set(map(repr, seen.values()))) > 2
