"""A command names the rules that it removes."""

from __future__ import annotations

from enum import Enum

import pytest
from django import forms

from raft_config import Conditional, Setting, config

from .conftest import run

STAFF = "This removes a rule of MAX_ITEMS: staff: 50"
SHARE = "This removes a rule of MAX_ITEMS: 10 %: 30"


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("set MAX_ITEMS 20 --when superuser 60", [STAFF, SHARE]),
        ("set MAX_ITEMS 20 --when staff 60", [SHARE]),
        ("set MAX_ITEMS 20 --when staff 60 --apply-at 2099-01-01", [SHARE]),
        ("set MAX_ITEMS 20 --for-everybody", [STAFF, SHARE]),
        ("reset MAX_ITEMS", [STAFF, SHARE]),
        ("set MAX_ITEMS 25", []),
        ("set MAX_ITEMS 25 --apply-at 2099-01-01", []),
    ],
)
def test_only_the_rules_that_go_are_named(command, expected):
    config.MAX_ITEMS = Conditional(20, {"staff": 50, "10 %": 30})
    ended = run(*command.split())
    assert ended.code == 0
    assert [line for line in ended.lines if "removes" in line] == expected


def test_removed_rule_of_a_password_is_masked(update_raft_config):
    password = Setting("none", type=lambda: forms.CharField(widget=forms.PasswordInput))
    update_raft_config(SETTINGS={"KEY": password})
    config.KEY = Conditional("live", {"staff": "sandbox", "10 %": "trial"})
    ended = run("set", "KEY", "live", "--when", "10 %", "trial")
    assert ended.lines[2:] == ["This removes a rule of KEY: staff: ********"]


def test_removed_rule_is_named_even_if_its_value_cannot_be_read(update_raft_config):
    def declare(members):
        provider = Enum("Provider", {name: name for name in members})
        update_raft_config(SETTINGS={"PAY": Setting(provider.cash)})

    declare(["cash", "card"])
    assert run("set", "PAY", "cash", "--when", "staff", "card").code == 0
    declare(["cash"])
    assert "This removes a rule of PAY: staff: " in run("set", "PAY", "cash", "--for-everybody").out


@pytest.mark.parametrize(("kept", "removed"), [("11", "12"), ("12", "11"), ("13", "12")])
def test_one_of_two_equal_shares_is_named(kept, removed):
    config.MAX_ITEMS = Conditional(10, [("33 %", 11), ("33 %", 12)])
    ended = run("set", "MAX_ITEMS", "10", "--when", "33 %", kept)
    assert ended.lines[2:] == [f"This removes a rule of MAX_ITEMS: 33 %: {removed}"]


@pytest.mark.parametrize(
    ("before", "after", "removed"),
    [
        ([11, 11, 12], [11, 12], [11]),
        ([11, 11, 12], [12], [11, 11]),
        ([12, 11, 11], [11], [12, 11]),
        ([11, 12], [12, 11], []),
        ([11, 12], [13, 14], []),
    ],
)
def test_arms_of_a_split_are_named_as_often_as_they_go(before, after, removed):
    config.MAX_ITEMS = Conditional(10, [("25 %", value) for value in before])
    rules = [word for value in after for word in ("--when", "25 %", str(value))]
    ended = run("set", "MAX_ITEMS", "10", *rules)
    expected = [f"This removes a rule of MAX_ITEMS: 25 %: {value}" for value in removed]
    assert ended.lines[2:] == expected


def test_rule_is_named_although_a_similar_one_replaces_it():
    config.MAX_ITEMS = Conditional(10, {"10 %": 50})
    ended = run("set", "MAX_ITEMS", "10", "--when", "20 %", "50")
    assert ended.lines[2:] == ["This removes a rule of MAX_ITEMS: 10 %: 50"]
