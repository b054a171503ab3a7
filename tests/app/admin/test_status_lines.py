"""The status line of a setting in each state: its words, its colour and its buttons."""

from __future__ import annotations

from datetime import timedelta
from typing import NamedTuple

import pytest
import time_machine
from django.contrib.auth.models import Permission, User
from django.utils import timezone

from raft_config import Conditional, Setting, config, proposals, rollouts
from raft_config.admin.settings.details import load_details
from raft_config.admin.settings.summary import Summary
from raft_config.admin.showing.changes import stored_values
from raft_config.exceptions import AwaitingApprovalError
from raft_config.schema import MASK, declared
from raft_config.writing.forecasting.trial import Present
from raft_config.writing.planning.overlaps import as_edit_of_end
from raft_config.writing.planning.plan import ChangePlan

from ...support.rollouts import Supervisor, visit

HALF = [("50 %", "1h")]
ADA = User(username="ada", is_superuser=True)


class Status(NamedTuple):
    text: str
    tone: str
    button: str | None
    needs_attention: bool = False


def summary_of(name, user=ADA):
    details = load_details({name: declared()[name]}, stored_values(), user)
    return Summary(details[name])


def line_of(summary):
    return "".join(piece.text for piece in summary.line_pieces)


def status_of(name, user=ADA):
    summary = summary_of(name, user)
    line = line_of(summary)
    text = f"{line} · {summary.more}" if summary.more else line
    text = text.replace("\N{NO-BREAK SPACE}", " ")
    button = summary.action.label if summary.action else None
    return Status(text, summary.tone, button, summary.needs_attention)


def buttons_of_facts(summary):
    return [[button.label for button in fact.buttons] for fact in summary.offered_facts]


def user_with(codename):
    user = User.objects.create(username="eve", is_staff=True)
    user.user_permissions.add(Permission.objects.get(codename=codename))
    return user


def in_days(days):
    return timezone.now() + timedelta(days=days)


# -- values and switches


def test_flag_says_who_has_it_and_can_be_switched_off_only_while_somebody_does():
    assert status_of("OPEN") == Status("On for everybody", "plain", "Change")
    assert summary_of("OPEN").switch.label == "Switch off"

    config.OPEN = False
    assert status_of("OPEN") == Status("Off for everybody", "plain", "Change")
    assert summary_of("OPEN").switch is None

    config.OPEN = Conditional(False, {"staff": True})
    assert status_of("OPEN") == Status("On for staff", "some", "Switch off")

    config.switch_off("OPEN")
    assert status_of("OPEN") == Status("Switched off for everybody", "stopped", "Resume")


def test_flag_that_is_scheduled_to_be_on_can_be_switched_off_in_advance():
    config.OPEN = False
    config.set("OPEN", True, apply_at=in_days(1))
    summary = summary_of("OPEN")
    assert (line_of(summary), summary.switch.label) == ("Off", "Switch off")


def test_flag_that_is_temporarily_off_can_be_switched_off_before_it_returns():
    config.set("OPEN", False, expires_at=in_days(1))
    assert summary_of("OPEN").switch.label == "Switch off"


def test_switch_off_is_still_named_beside_a_scheduled_change_that_makes_no_difference():
    config.LIMIT = Conditional(10, {"staff": 50})
    config.set("LIMIT", Conditional(10), apply_at=in_days(1))
    config.switch_off("LIMIT")

    text = "10 for everybody · its conditions are switched off"
    assert status_of("LIMIT") == Status(text, "stopped", "Resume")


def test_secret_shows_only_its_mask(update_raft_config):
    update_raft_config(SETTINGS={"KEY": Setting("open sesame", secret=True)})
    assert status_of("KEY") == Status(MASK, "plain", "Change")


def test_viewer_gets_no_button_in_any_state():
    config.switch_off("OPEN")
    config.LIMIT = Conditional(10, {"staff": 50})
    config.set("LOOSE", 2, expires_at=in_days(1))
    viewer = user_with("view_storedvalue")

    for name in ("OPEN", "LIMIT", "LOOSE", "SITE_NAME"):
        assert summary_of(name, viewer).action is None, name


# -- temporary values


def test_temporary_value_has_buttons_only_for_those_who_may_change_all_its_settings():
    config.update({"LIMIT": 20, "SITE_NAME": "Sale"}, expires_at=in_days(1))

    of_all = summary_of("LIMIT")
    assert of_all.action.label == "End now"
    assert buttons_of_facts(of_all) == [["Edit", "Keep 20 for good"]]

    of_one = summary_of("LIMIT", user_with("change_group_orders"))
    assert of_one.action.label == "Change"
    assert buttons_of_facts(of_one) == [[]]


def test_temporary_value_leaves_the_main_button_to_its_rules_or_to_a_switch_off():
    config.update({"LIMIT": Conditional(20, {"staff": 50}), "OPEN": False}, expires_at=in_days(1))
    config.switch_off("OPEN")

    for name, label in (("LIMIT", "Give everybody 20"), ("OPEN", "Resume")):
        summary = summary_of(name)
        assert (summary.action.label, summary.end_now) == (label, None)
        assert "End now" in buttons_of_facts(summary)[0]


def test_interrupted_temporary_value_says_so_and_has_its_own_button_to_end_it():
    config.set("LIMIT", 20, expires_at=in_days(9))
    shorter = ChangePlan({"LIMIT": 50}, expires_at=in_days(3))
    as_edit_of_end(shorter, Present()).propose()

    summary = summary_of("LIMIT")
    values = [fact.text.partition(" until ")[0] for fact in summary.facts]

    assert dict(zip(values, buttons_of_facts(summary), strict=True)) == {
        "50": ["Edit", "Keep 50 for good"],
        "20, interrupted now, goes on": ["Edit", "End now", "Keep 20 for good"],
    }


# -- roll-outs


def test_rollout_of_a_text_shows_its_step_and_can_be_stopped_from_the_list():
    stop = "Give everybody Shop"
    rollouts.start("SITE_NAME", "Bakery", HALF)
    running = "Rolling out Bakery: 50 %, step 1 of 1"
    assert status_of("SITE_NAME") == Status(running, "moving", stop)

    rollouts.pause("SITE_NAME")
    assert status_of("SITE_NAME") == Status("Roll-out paused: 50 %, step 1 of 1", "waiting", stop)


def test_step_that_the_guard_holds_leads_to_the_reason_until_it_is_switched_off():
    rollouts.start("LIMIT", 20, HALF)
    visit("LIMIT", range(100), fails=lambda limit: limit == 20, status=404)
    Supervisor().poll()
    held = "Rolling out 20: 50 %, step 1 of 1 · the step waits"
    assert status_of("LIMIT") == Status(held, "waiting", "See why", needs_attention=True)

    config.switch_off("LIMIT")
    status = status_of("LIMIT")
    assert status.text == "10 for everybody · its conditions are switched off"
    assert status.button == "Resume"


def test_take_back_by_a_person_is_named_for_a_week_and_needs_no_attention():
    rollouts.start("LIMIT", 20, HALF)
    rollouts.take_back("LIMIT", user="bob")

    with time_machine.travel(in_days(6)):
        text = "Taken back by bob · 10 for everybody"
        assert status_of("LIMIT") == Status(text, "stopped", "See why")
        assert not summary_of("LIMIT").is_plain
    with time_machine.travel(in_days(8)):
        assert status_of("LIMIT") == Status("10 for everybody", "plain", "Change")


def test_take_back_by_the_guard_needs_attention():
    rollouts.start("LIMIT", 20, HALF)
    visit("LIMIT", range(100), fails=lambda limit: limit == 20)
    Supervisor().poll()

    text = "Taken back by the guard · 10 for everybody"
    assert status_of("LIMIT") == Status(text, "stopped", "See why", needs_attention=True)


# -- requests for approval


def test_request_asks_the_approver_for_an_answer_but_not_its_author(update_raft_config, admin_user):
    update_raft_config(SETTINGS={"LIMIT": Setting(10, approval=True)})
    with pytest.raises(AwaitingApprovalError):
        config.set("LIMIT", 20, user=admin_user, comment="More")

    text = "10 · admin requests 20"
    assert status_of("LIMIT", admin_user) == Status(text, "waiting", "See the request")
    assert status_of("LIMIT") == Status(text, "waiting", "Approve or decline", needs_attention=True)


def test_request_to_cancel_a_change_is_not_shown_as_one_for_its_value(
    update_raft_config, admin_user
):
    config.LIMIT = Conditional(10, {"staff": 50})
    scheduled = config.set("LIMIT", Conditional(20), apply_at=in_days(1))
    update_raft_config(SETTINGS={"LIMIT": Setting(10, approval=True)})
    with pytest.raises(AwaitingApprovalError):
        proposals.cancel_schedule(scheduled, user=admin_user, comment="Too many")

    text = "50 for staff, else 10 · admin requests a change"
    assert status_of("LIMIT") == Status(text, "waiting", "Approve or decline", needs_attention=True)


# -- environment variables


def test_environment_variable_hides_stored_states_that_have_no_effect(
    update_raft_config, monkeypatch
):
    config.set("LIMIT", Conditional(20, {"staff": 50}), expires_at=in_days(1))
    config.set("LIMIT", 30, apply_at=in_days(2))
    config.switch_off("LIMIT")
    monkeypatch.setenv("SHOP_LIMIT", "7")
    update_raft_config(SETTINGS={"LIMIT": Setting(10, env="SHOP_LIMIT")})

    summary = summary_of("LIMIT")
    details = summary.details

    assert (summary.is_plain, summary.is_plain_now, summary.action) == (True, True, None)
    assert (details.value, details.rules, details.is_off) == ("7", [], False)
    assert not summary.needs_attention
    assert details.reason == (
        "The environment variable SHOP_LIMIT fixes the value, so it cannot be changed here."
    )


def test_rollout_behind_a_variable_is_not_shown_as_running(update_raft_config, monkeypatch):
    rollouts.start("LIMIT", 20, HALF)
    monkeypatch.setenv("SHOP_LIMIT", "7")
    update_raft_config(SETTINGS={"LIMIT": Setting(10, env="SHOP_LIMIT")})

    summary = summary_of("LIMIT")
    assert (line_of(summary), summary.is_plain, summary.action) == ("7 for everybody", True, None)


def test_only_a_stored_value_behind_a_variable_is_called_overridden(
    update_raft_config, monkeypatch
):
    config.update({"LIMIT": 20, "LOOSE": 2})
    monkeypatch.setenv("SHOP_LIMIT", "7")
    fixed = Setting(10, env="SHOP_LIMIT")
    update_raft_config(SETTINGS={"LIMIT": fixed, "NEVER_STORED": fixed, "LOOSE": Setting(1)})

    overridden = {name: summary_of(name).details.overridden_value for name in declared()}

    assert overridden == {"LIMIT": "20", "NEVER_STORED": "", "LOOSE": ""}
