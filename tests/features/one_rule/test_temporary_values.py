"""The edit of a rule during a temporary value holds now, and after its end."""

from datetime import timedelta

import pytest
from django.contrib.auth.models import User
from django.utils import timezone

from raft_config import Conditional, approvals, config, proposals, rollouts
from raft_config.exceptions import InvalidCommandError, StaleRequestError
from raft_config.history.states import current_state
from tests.app.approvals.conftest import filed
from tests.app.cli.conftest import run

from .conftest import parsed, written


def in_hours(number):
    return timezone.now() + timedelta(hours=number)


def now_and_later(name="LIMIT"):
    state = current_state(name)
    return written(state), written(state.end.returns)


@pytest.fixture
def paused():
    """Plan a is off for two hours."""
    config.LIMIT = Conditional(9, parsed("plan is b: 1"))
    config.set(
        "LIMIT", Conditional(9, parsed("plan is a: 0; plan is b: 1")), expires_at=in_hours(2)
    )
    return current_state("LIMIT").end


def test_one_entry_edits_both_values_and_keeps_the_end(paused):
    index = config.meta.index
    assert config.set_rule("LIMIT", "plan is c", 0)
    assert config.meta.index == index + 1
    assert config.remove_rule("LIMIT", "plan is b")
    assert not config.set_rule("LIMIT", "plan is c", 0)
    assert now_and_later() == ("plan is a: 0; plan is c: 0", "plan is c: 0")
    end = current_state("LIMIT").end
    assert end.at == paused.at
    proposals.end_now(end.schedule_id)
    assert written() == "plan is c: 0"


def test_command_names_the_new_id(paused):
    lines = run("set-rule", "LIMIT", "plan is c", 0).lines
    new_id = current_state("LIMIT").end.schedule_id
    assert f"Set (index {new_id})" in lines
    assert any(f"is no longer {paused.schedule_id}" in line for line in lines)


@pytest.mark.usefixtures("paused")
def test_temporary_rule_can_be_made_lasting_or_be_removed():
    assert config.set_rule("LIMIT", "plan is a", 0)
    assert now_and_later() == ("plan is a: 0; plan is b: 1", "plan is b: 1; plan is a: 0")
    assert config.remove_rule("LIMIT", "plan is a")
    assert now_and_later() == ("plan is b: 1", "plan is b: 1")


def test_undo_restores_both_values(paused):
    before = now_and_later()
    config.set_rule("LIMIT", "plan is c", 0)
    config.revert(config.meta.index)
    assert now_and_later() == before
    assert current_state("LIMIT").end.at == paused.at


@pytest.mark.usefixtures("paused")
def test_retry_makes_the_edit_once():
    config.set_rule("LIMIT", "plan is c", 0, request_id="once")
    config.set_rule("LIMIT", "plan is c", 2)
    index = config.meta.index
    assert config.set_rule("LIMIT", "plan is c", 0, request_id="once")
    assert config.meta.index == index


@pytest.mark.usefixtures("paused")
def test_place_may_name_a_rule_that_only_one_of_the_values_has():
    with pytest.raises(InvalidCommandError, match=r"value that returns .* “plan is b”"):
        config.set_rule("LIMIT", "staff", 2, place="above plan is a")
    config.set_rule("LIMIT", "staff", 1, place="above plan is a")
    assert now_and_later() == ("staff: 1; plan is a: 0; plan is b: 1", "plan is b: 1; staff: 1")


def test_removal_of_a_share_with_two_sizes_says_to_end_the_temporary_one():
    config.LIMIT = Conditional(9, {"10 %": 1})
    end_id = config.set("LIMIT", Conditional(9, {"50 %": 1}), expires_at=in_hours(2))
    with pytest.raises(InvalidCommandError, match="end the temporary value first"):
        config.remove_rule("LIMIT", "50 %")
    proposals.end_now(end_id)
    assert config.remove_rule("LIMIT", "10 %")


def test_share_has_the_same_visitors_after_the_end():
    config.set("LIMIT", Conditional(8, {"10 %": 1}, salt="other"), expires_at=in_hours(2))
    config.set_rule("LIMIT", "50 %", 1)
    users = [User(username=f"user{number}") for number in range(20)]
    now, later = (
        [reader.context(user=user).LIMIT == 1 for user in users]
        for reader in (config, config.at(in_hours(3)))
    )
    assert now == later
    assert any(now)


def test_flag_stays_switched_off():
    config.set("FLAG", Conditional(False, {"plan is a": True}), expires_at=in_hours(2))
    config.switch_off("FLAG")
    config.set_rule("FLAG", "plan is b", value=True)
    for reader in (config, config.at(in_hours(3))):
        assert not reader.context(plan="b").FLAG
    config.resume("FLAG")
    assert now_and_later("FLAG") == ("plan is a: 1; plan is b: 1", "plan is b: 1")


@pytest.mark.usefixtures("paused")
def test_scheduled_base_value_follows_the_edit_but_scheduled_rules_stop_it():
    config.set("LIMIT", 7, apply_at=in_hours(4))
    config.set_rule("LIMIT", "plan is c", 0)
    later = config.at(in_hours(5))
    assert [later.context(plan=plan).LIMIT for plan in "abc"] == [7, 1, 0]
    config.set("LIMIT", Conditional(6, parsed("plan is b: 1; plan is c: 0")), apply_at=in_hours(6))
    with pytest.raises(InvalidCommandError, match="would undo this edit"):
        config.set_rule("LIMIT", "plan is d", 0)


@pytest.mark.usefixtures("paused")
def test_scheduled_rules_must_have_the_edit_even_of_a_temporary_rule():
    config.set("LIMIT", Conditional(6, parsed("plan is b: 1; plan is c: 0")), apply_at=in_hours(6))
    assert config.set_rule("LIMIT", "plan is c", 0)
    for value in (0, 3):
        with pytest.raises(InvalidCommandError, match="would undo this edit"):
            config.set_rule("LIMIT", "plan is a", value)
    assert config.remove_rule("LIMIT", "plan is a")


def test_edit_is_refused_during_two_temporary_values_or_a_rollout_below_one(paused):
    config.set("LIMIT", 5, expires_at=in_hours(1))
    rollouts.start("FLAG", True, [("10 %", "9h")])
    config.set("FLAG", Conditional(False), expires_at=in_hours(1))
    for name, value in (("LIMIT", 0), ("FLAG", True)):
        with pytest.raises(InvalidCommandError, match="overlaps another one or a roll-out"):
            config.set_rule(name, "plan is c", value)
    assert current_state("LIMIT").end.returns.end == paused


def test_edit_is_refused_if_other_settings_have_the_same_end():
    config.update({"LIMIT": 5, "FLAG": True}, expires_at=in_hours(1))
    with pytest.raises(InvalidCommandError, match="together with other settings"):
        config.set_rule("LIMIT", "staff", 1)


@pytest.fixture
def requested():
    for name in ("ada", "bob"):
        User.objects.create(username=name, is_staff=True, is_superuser=True)
    approve(filed(config.set, "APPROVED", 5, expires_at=in_hours(2)))
    return filed(config.set_rule, "APPROVED", "staff", 1)


def approve(number):
    approvals.approve(number, user=User.objects.get(username="bob"))


def test_approval_makes_both_edits(requested):
    assert now_and_later("APPROVED") == ("", "")
    approve(requested)
    assert now_and_later("APPROVED") == ("staff: 1", "staff: 1")


def test_approval_does_not_bring_back_an_end_that_was_removed(requested):
    approve(filed(proposals.keep_for_good, current_state("APPROVED").end.schedule_id))
    with pytest.raises(StaleRequestError):
        approve(requested)
    assert current_state("APPROVED").end is None
