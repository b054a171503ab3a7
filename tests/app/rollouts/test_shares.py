"""Which steps of a roll-out the guard can watch, and the chance that each visitor has."""

from __future__ import annotations

import json

import pytest

from raft_config import Conditional
from raft_config.live.rollout import Rollout, Step
from raft_config.live.visitor.visitors import Visitor
from raft_config.rollouts.shares import (
    chance_of,
    suggested_conditions,
    unwatched_steps,
    watched_case,
)
from raft_config.schema.conditions.conditional import parse_condition


def unwatched(steps, before=(), **options):
    text = json.dumps({"type": "int", "value": 0, "if": [*before, [steps[0], 1]]})
    rollout = Rollout("id", "", None, tuple(Step(condition, 60) for condition in steps), **options)
    return unwatched_steps(rollout, text)


@pytest.mark.parametrize(
    ("before", "steps", "numbers"),
    [
        ([], ["10 %", "50 % of tenant"], []),
        ([], ["staff", "10 %", "100 %"], [1, 3]),
        ([], ["10 %", "staff", "language is de and 100 %", "50 %"], [2, 3]),
        ([["60 %", 2]], ["10 %", "40 %"], [2]),
        ([["10 %", 2]], ["100 %"], [1]),
        ([["60 % of tenant", 2]], ["40 %"], []),
    ],
)
def test_steps_without_two_groups_are_named(before, steps, numbers):
    found = [warning.partition(". ")[0] for warning in unwatched(steps, before)]
    assert found == [f"Nothing watches the visitors of step {n} ({steps[n - 1]})" for n in numbers]


def test_rollout_without_a_guard_says_so_once():
    (sentence,) = unwatched(["staff", "10 %"], has_guard=False)
    assert sentence.startswith("The roll-out has no guard")


@pytest.mark.parametrize(("language", "chance"), [("de", 0.5), ("en", 0.25)])
def test_earlier_share_changes_the_chance_only_of_those_for_whom_it_is_meant(language, chance):
    earlier = [
        parse_condition(condition) for condition in ("language is de and 50 %", "20 % of tenant")
    ]
    assert chance_of(Visitor(language=language), parse_condition("25 %"), earlier) == chance


@pytest.mark.parametrize(
    ("rules", "suggested"),
    [
        ({}, ["staff", "10 %", "50 %"]),
        ({"staff": "new", "20 %": "new"}, ["50 %"]),
        ({"80 %": "new"}, ["staff", "80 %"]),
        ({"40 %": "other"}, ["staff", "6 %", "30 %"]),
        ({"40 % of tenant": "other"}, ["staff", "10 %", "50 %"]),
        ({"100 %": "other"}, []),
    ],
)
def test_suggested_steps_fit_the_present_rules(rules, suggested):
    assert suggested_conditions(Conditional("old", rules), "new") == suggested


def test_share_of_another_value_is_not_watched():
    assert watched_case([("10 %", "other"), ("staff", "new")]) is None


def test_chance_is_certain_if_a_share_exceeds_what_is_left():
    assert chance_of(Visitor(), parse_condition("50 %"), [parse_condition("60 %")]) == 1
