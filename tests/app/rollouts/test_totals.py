"""A step's share is the total of the new value, or the roll-out does not start."""

import pytest

from raft_config import Conditional, Setting, config, rollouts
from raft_config.exceptions import InvalidCommandError

FRENCH = {"language is fr": 5}


@pytest.fixture(autouse=True)
def _site(set_raft_config, transactional_db):
    set_raft_config(SETTINGS={"FEE": Setting(5)})


def start(rules, *steps):
    config.FEE = Conditional(5, rules)
    rollouts.start("FEE", 8, [(step, "1d") for step in steps])


def reached():
    return {number for number in range(500) if config.context(user=f"u{number}").FEE == 8}


@pytest.mark.parametrize(
    ("rules", "steps", "rule"),
    [
        ({"10 %": 8, **FRENCH}, ["20 %"], "10 %"),
        ({"10 %": 8, **FRENCH}, ["staff", "20 %"], "10 %"),
        ({"10 %": 8}, ["language is de and 20 %"], "10 %"),
        ({}, ["10 %", "language is de and 20 %"], "10 %"),
    ],
)
def test_share_that_would_add_to_a_step_is_named(rules, steps, rule):
    problem = f"The step “{steps[-1]}” would reach more .*: “{rule}”"
    with pytest.raises(InvalidCommandError, match=problem):
        start(rules, *steps)
    assert rollouts.status("FEE") is None


@pytest.mark.parametrize("rules", [{**FRENCH, "10 %": 8}, {"10 %": 7, **FRENCH}])
def test_last_share_and_that_of_another_value_do_not_add_to_it(rules):
    start(rules, "20 %")
    assert 80 < len(reached()) < 120


@pytest.mark.parametrize("step", ["staff", "100 %", "20 % of language"])
def test_step_without_a_share_of_the_same_thing_can_start(step):
    start({"10 %": 8, **FRENCH}, step)
    assert rollouts.status("FEE").rollout.steps[0].condition == step


@pytest.mark.usefixtures("shares_may_add_up")
def test_rollout_that_an_earlier_release_has_started_keeps_its_visitors():
    start({"10 %": 8, **FRENCH}, "20 %", "50 %")
    first = reached()
    rollouts.next_step("FEE")
    assert len(first) > 120
    assert first < reached()
