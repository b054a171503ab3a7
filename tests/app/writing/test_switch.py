"""Off for everybody, and resume: in Python, and together with the other features."""

from __future__ import annotations

import asyncio
import datetime as dt
import time

import pytest
from django.contrib.auth.models import User
from django.core.exceptions import ValidationError
from django.utils import timezone, translation

from raft_config import Conditional, config, history, rollouts
from raft_config.exceptions import InvalidCommandError, InvalidImportError
from raft_config.exchange.import_export import export, plan_import
from raft_config.live.explanation import explain
from raft_config.live.visitor.visitors import Visitor
from raft_config.node.node import get_node
from raft_config.schema import Setting, display_text
from raft_config.signals import config_changed
from raft_config.writing.planning.plan import ChangePlan
from raft_config.writing.planning.reverts import plan_restore, plan_revert

SETTINGS = {
    "CHECKOUT": Setting(default=False),
    "SEARCH": Setting(default=True),
    "BANNER": Setting("Hello"),
    "HIDDEN": Setting(default=True, secret=True),
}
HALF = Conditional(False, {"staff": True, "50 %": True})
STAFF = User(username="ada", is_staff=True)


@pytest.fixture(autouse=True)
def declare(set_raft_config, tmp_path, transactional_db):
    def deploy(options=(), **declared):
        set_raft_config(
            {
                "SETTINGS": {
                    name: setting for name, setting in (SETTINGS | declared).items() if setting
                },
                "VERSION_FILE": str(tmp_path / "version"),
                **dict(options),
            }
        )

    deploy()
    return deploy


def having(name="CHECKOUT"):
    users = [STAFF, *(User(username=f"user{number}") for number in range(40))]
    return {user.username for user in users if config.context(user=user)[name]}


def soon():
    return timezone.now() + dt.timedelta(hours=1)


def make_scheduled_changes(monkeypatch):
    monkeypatch.setattr(get_node(), "clock", lambda: time.time() + 7200)
    get_node().tick()
    assert history.scheduled() == []


def test_nobody_has_the_flag_while_it_is_off_and_the_same_visitors_afterwards():
    config.CHECKOUT = HALF
    before = having()
    assert 10 < len(before) < 30
    config.switch_off("CHECKOUT", user="ada", comment="errors")
    assert (having(), config.is_switched_off("CHECKOUT")) == (set(), True)
    assert str(explain("CHECKOUT", Visitor(user=STAFF))) == "switched off for everybody"
    change = history.latest()["CHECKOUT"]
    assert (change.note.user, change.note.comment) == ("ada", "errors")
    assert display_text("CHECKOUT", change.new) == (
        "off (switched off for everybody; kept: For staff: on. For 50 % of visitors: on. Else: off)"
    )
    asyncio.run(config.aresume("CHECKOUT"))
    assert (having(), config.is_switched_off("CHECKOUT")) == (before, False)


def test_flag_that_is_on_by_default_stays_off_after_a_reset():
    config.switch_off("SEARCH")
    config.reset("SEARCH")
    assert config.SEARCH is False
    config.resume("SEARCH")
    assert (config.SEARCH, config.source("SEARCH")) == (True, "default")


def test_other_setting_has_its_value_for_everybody_else_whatever_is_scheduled(monkeypatch):
    config.BANNER = Conditional("old", {"staff": "new"})
    config.set("BANNER", Conditional("new"), apply_at=soon())
    config.switch_off("BANNER")
    assert config.context(user=STAFF).BANNER == "old"
    config.BANNER = "sorry"
    make_scheduled_changes(monkeypatch)
    assert config.context(user=STAFF).BANNER == "sorry"
    config.resume("BANNER")
    assert config.BANNER == "new"


def test_end_of_a_temporary_value_does_not_turn_it_on(monkeypatch):
    config.set("SEARCH", False, expires_at=soon())
    config.switch_off("SEARCH")
    make_scheduled_changes(monkeypatch)
    assert config.SEARCH is False
    config.resume("SEARCH")
    assert config.SEARCH is True


def test_log_says_in_english_who_does_not_get_a_new_value(caplog):
    config.CHECKOUT = HALF
    config.BANNER = "Hi"
    before = having()
    with translation.override("de"):
        config.CHECKOUT = False
    config.switch_off("CHECKOUT")
    config.CHECKOUT = False
    config.resume("CHECKOUT")
    assert having() == before
    config.switch_off("SEARCH")
    config.reset("SEARCH")
    assert [record.message for record in caplog.records if record.levelname == "WARNING"] == [
        (
            "CHECKOUT keeps its conditions, so some visitors get another value. To stop that, "
            "switch it off for everybody."
        ),
        "CHECKOUT stays switched off for everybody until it is resumed.",
        "SEARCH stays switched off for everybody until it is resumed.",
    ]


@pytest.mark.parametrize("name", ["BANNER", "HIDDEN"])
def test_plain_values_and_secrets_cannot_be_switched_off(name):
    with pytest.raises(InvalidCommandError, match=f"{name} cannot be switched off"):
        config.switch_off(name)


def test_check_of_the_project_can_stop_a_resume_but_no_switch_off(declare):
    def refuse(_values):
        raise ValidationError("Not today.")

    declare({"CLEAN": refuse})
    index = config.switch_off("SEARCH")
    with pytest.raises(ValidationError, match="Not today"):
        config.resume("SEARCH")
    with pytest.raises(ValidationError, match="Not today"):
        plan_revert(index).propose()
    with pytest.raises(InvalidImportError, match="Not today"):
        plan_import({"format": 1, "settings": {"SEARCH": {"switched_off": False}}})


def test_listeners_hear_of_both():
    heard = []

    def receiver(*, name, new_value, **_):
        heard.append((name, new_value))

    config_changed.connect(receiver)
    config.switch_off("SEARCH")
    config.resume("SEARCH")
    config_changed.disconnect(receiver)
    assert heard == [("SEARCH", False), ("SEARCH", True)]


def test_undoing_a_switch_changes_no_value_and_undoing_a_value_no_switch():
    config.CHECKOUT = Conditional(False, {"staff": True})
    widened = config.set("CHECKOUT", HALF)
    off = config.switch_off("CHECKOUT")
    plan_revert(widened).propose()
    assert having() == set()
    resumed = plan_revert(off).propose().index
    assert having() == {"ada"}
    plan_revert(resumed).propose()
    assert having() == set()


def test_restore_brings_back_the_switch_too():
    on = config.set("CHECKOUT", HALF)
    before = having()
    off = config.switch_off("CHECKOUT")
    config.CHECKOUT = Conditional(True)
    plan_restore(on).propose()
    assert having() == before
    plan_restore(off).propose()
    assert having() == set()
    assert plan_restore(off).is_empty


def test_import_switches_off_but_resumes_only_if_the_file_says_so():
    config.CHECKOUT = HALF
    before, while_on = having(), export()
    config.switch_off("CHECKOUT")
    config.switch_off("SEARCH")
    while_off = export()
    assert while_off["settings"]["SEARCH"] == {"switched_off": True}
    assert plan_import(while_on, prune=True).is_empty
    assert plan_import(while_off, prune=True).is_empty

    ChangePlan({}, reset=("CHECKOUT",), switch={"CHECKOUT": False, "SEARCH": False}).propose()
    plan_import(while_off).propose()
    assert (having(), config.SEARCH) == (set(), False)
    while_off["settings"]["CHECKOUT"]["switched_off"] = False
    plan_import(while_off).propose()
    assert having() == before


@pytest.mark.parametrize("is_off_first", [True, False])
def test_renamed_setting_stays_off(declare, monkeypatch, is_off_first):
    config.CHECKOUT = HALF
    before = having()
    if is_off_first:
        config.switch_off("CHECKOUT")
    declare(CHECKOUT=None, BASKET=Setting(default=False, renamed_from="CHECKOUT"))
    config.set("BASKET", False, apply_at=soon())
    if not is_off_first:
        config.switch_off("BASKET")
    make_scheduled_changes(monkeypatch)
    assert having("BASKET") == set()
    config.resume("BASKET")
    assert having("BASKET") == before


def test_setting_that_became_a_secret_is_masked_and_can_be_resumed(declare):
    config.BANNER = Conditional("old", {"staff": "new"})
    config.switch_off("BANNER")
    declare(BANNER=Setting("Hello", secret=True))
    shown = display_text("BANNER", history.latest()["BANNER"].new)
    assert ("old" in shown, "new" in shown, export()["settings"]) == (False, False, {})
    config.resume("BANNER")
    assert config.BANNER == "old"


def test_several_settings_are_switched_in_one_change():
    def names_at(index):
        return {change.name for change in history.changes() if change.index == index}

    names = {"CHECKOUT", "SEARCH"}
    assert names_at(config.switch_off(*names)) == names
    assert names_at(config.resume(*names)) == names
    assert names_at(asyncio.run(config.aswitch_off(*names))) == names
    assert names_at(asyncio.run(config.aresume(*names))) == names


def test_name_may_be_given_as_a_keyword():
    index = config.switch_off(name="SEARCH")
    assert config.SEARCH is False
    config.resume(name="SEARCH", expected_index=index)
    assert config.SEARCH is True


def test_several_settings_stay_on_if_the_call_is_refused():
    with pytest.raises(InvalidCommandError, match="HIDDEN"):
        config.switch_off("SEARCH", "HIDDEN")
    with pytest.raises(InvalidCommandError, match="the index of one setting"):
        config.switch_off("SEARCH", "CHECKOUT", expected_index=0)
    assert config.SEARCH is True


def test_one_undo_brings_back_a_renamed_flag_a_rollout_and_a_temporary_value(declare):
    config.set("CHECKOUT", HALF)
    declare(CHECKOUT=None, PAY=Setting(False, renamed_from="CHECKOUT"), SALE=Setting(False))
    rollouts.start("SEARCH", False, [("50 %", "1d")])
    config.set("SALE", True, expires_at=soon())
    names = ("PAY", "SEARCH", "SALE")
    visitors = [having(name) for name in names]
    scheduled = history.scheduled()
    assert all(visitors)

    index = config.switch_off(*names)
    assert not any(having(name) for name in names)
    config.revert(index)

    assert [having(name) for name in names] == visitors
    assert history.scheduled() == scheduled
