"""The sentences that say what a change does, and when visitors get its values."""

from __future__ import annotations

import datetime as dt
import re

import pytest
import time_machine

from raft_config import Conditional, Setting, config, rollouts
from raft_config.admin.forms.why_and_when import Period
from raft_config.admin.review.change_preview import ChangePreview
from raft_config.admin.review.offers import offers_for
from raft_config.admin.showing.changes import stored_values
from raft_config.writing.forecasting.trial import Present
from raft_config.writing.planning.overlaps import as_edit_of_end
from raft_config.writing.planning.plan import ChangePlan, plan_switch

MIDNIGHT = dt.datetime(2030, 1, 7, tzinfo=dt.timezone.utc)
FOR_STAFF = Conditional(10, {"staff": 50})


@pytest.fixture(autouse=True)
def midnight(configured, settings, update_raft_config):
    update_raft_config(STANDBY_DRIVER=True)
    settings.TIME_ZONE = "UTC"
    with time_machine.travel(MIDNIGHT, tick=False):
        yield


def at(hour):
    return MIDNIGHT.replace(hour=hour) if hour else None


def preview_of(plan, start=None, end=None):
    return ChangePreview(plan, Period(at(start), at(end)), stored_values(), None)


def preview(start=None, end=None, **values):
    """As in the editor, a shorter temporary value only interrupts a longer one."""
    plan = ChangePlan(values, apply_at=at(start), expires_at=at(end))
    return preview_of(as_edit_of_end(plan, Present()), start, end)


def visible(text):
    """The text without the characters that isolate the direction of a value."""
    return re.sub("[\u2066-\u2069]", "", text)


def sentence(start=None, end=None, **values):
    return visible(preview(start, end, **values).sentence())


def lines(effects):
    return [visible(line) for line in effects.lines()]


def kinds(consequences):
    return [consequence.kind for consequence in consequences]


# -- what changes


def test_line_names_a_rule_that_is_added_or_removed():
    assert lines(preview(LIMIT=FOR_STAFF)) == ["LIMIT: Added staff: 50"]
    config.LIMIT = FOR_STAFF
    assert lines(preview(LIMIT=Conditional(10))) == ["LIMIT: Removed staff"]


def test_line_has_no_arrow_if_the_value_stays_the_same():
    assert lines(preview(LIMIT=10)) == ["LIMIT 10"]


def test_edit_of_a_switched_off_setting_is_neither_a_switch_off_nor_a_resume():
    config.switch_off("OPEN")
    edit = preview(OPEN=False)
    assert lines(edit) == ["OPEN on → off"]
    assert edit.sentence() == ""
    assert lines(preview_of(plan_switch("OPEN", off=False))) == ["OPEN is resumed: on"]


def test_settings_beyond_the_first_ten_are_counted(update_raft_config):
    names = "ABCDEFGHIJKL"
    update_raft_config(SETTINGS={name: Setting(1) for name in names})
    effects = preview(**dict.fromkeys(names, 2))
    assert lines(effects)[9:] == ["J 1 → 2", "and 2 more"]


# -- when it is in force


def test_only_a_change_within_the_period_is_said_to_interrupt_it():
    config.set("LIMIT", 50, apply_at=at(3), expires_at=at(4))
    assert sentence(2, 9, LIMIT=20) == (
        "In force from today 02:00 until 09:00. Another scheduled change interrupts that."
    )
    assert sentence(5, 9, LIMIT=20) == "In force from today 05:00 until 09:00. Then back to 10."


def test_value_that_is_cut_short_is_not_said_to_be_in_force():
    config.set("LIMIT", 50, apply_at=at(7))
    assert sentence(5, 9, LIMIT=20) == "Scheduled from today 05:00 until 09:00."


def test_value_of_a_switched_off_setting_is_not_said_to_be_in_force():
    config.OPEN = False
    config.switch_off("OPEN")
    assert sentence(5, OPEN=True) == "Scheduled from today 05:00."


def test_setting_that_waits_for_a_shorter_value_is_named_with_its_own_start():
    config.LIMIT = 20
    config.set("LIMIT", 40, expires_at=at(2))
    config.set("LIMIT", 15, apply_at=at(3))
    config.set("LIMIT", 50, apply_at=at(5), expires_at=at(8))
    assert sentence(5, 9, LIMIT=20, LOOSE=2) == (
        "LIMIT: In force from today 08:00 until 09:00. Then back to 15. "
        "LOOSE: In force from today 05:00 until 09:00. Then back to 1."
    )


def test_resumed_temporary_value_says_when_it_ends():
    config.OPEN = False
    config.set("OPEN", True, expires_at=at(9))
    config.switch_off("OPEN")
    resume = preview_of(plan_switch("OPEN", off=False))
    assert visible(resume.sentence()) == "In force at once, until today 09:00. Then back to “off”."


def test_missing_driver_is_mentioned_only_for_a_change_with_a_time(update_raft_config):
    update_raft_config(STANDBY_DRIVER=False)
    assert kinds(preview(5, LIMIT=20).warning_consequences) == ["not_on_time"]
    assert preview(LIMIT=20).warnings == []


# -- during a roll-out


def test_taking_back_a_rollout_is_offered_only_in_place_of_an_immediate_change():
    rollouts.start("LIMIT", 50, [("10 %", "1d")])
    (offer,) = offers_for(preview(LIMIT=8))
    assert offer.label == "Take back the roll-out of LIMIT instead"
    assert offers_for(preview(5, LIMIT=8)) == []


def test_switch_off_warns_that_a_rollout_waits():
    rollouts.start("LIMIT", 50, [("10 %", "1d")])
    switch_off = preview_of(plan_switch("LIMIT", off=True))
    assert switch_off.warnings == ["The roll-out of LIMIT waits until it is resumed."]


def test_previews_with_other_times_have_other_fingerprints():
    periods = [(1, 2), (1, 3), (2, 3), (1, None)]
    fingerprints = {preview(start, end, LIMIT=20).fingerprint() for start, end in periods}
    assert len(fingerprints) == len(periods)
