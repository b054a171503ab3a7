"""How reviews and the history show one setting before and after a change."""

from __future__ import annotations

import pytest
from django.utils.html import strip_tags

from raft_config import Conditional, Setting
from raft_config.admin.review.value_steps import coming_step, step_of, value_display
from raft_config.schema import MASK
from raft_config.schema.showing.differences import NEW, SAME, Part
from raft_config.state_machine.switching import off_text
from raft_config.writing.building.command_builder import encoded

SETTINGS = {
    "LIMIT": Setting(10),
    "OPEN": Setting(default=True),
    "NOTE": Setting("", type="text", label="Notice"),
    "KEY": Setting("hunter2", secret=True),
}
FOR_STAFF = Conditional(10, {"staff": 50})


@pytest.fixture(autouse=True)
def configured(set_raft_config):
    """These tests need no database."""
    set_raft_config(
        SETTINGS=SETTINGS, ENCRYPTION_KEYS=["for the tests only, and long enough for that"]
    )


def stored_text(name, value):
    return encoded({name: value})[name]


def step_between(old, new, name="LIMIT"):
    return coming_step(name, stored_text(name, old), stored_text(name, new))


def test_title_has_the_name_after_the_label_if_there_is_one():
    assert step_of("NOTE", None, None).title == 'Notice <code class="raft-code">NOTE</code>'
    assert step_of("LIMIT", None, None).title == "LIMIT"


@pytest.mark.parametrize(
    ("name", "shown"), [("LIMIT", "10 (default)"), ("KEY", "default"), ("REMOVED", "default")]
)
def test_reset_shows_the_default_unless_it_is_secret_or_unknown(name, shown):
    assert coming_step(name, None, None).new == shown


def test_secret_is_masked_only_once_it_has_a_value():
    assert value_display(SETTINGS["KEY"], "hunter2") == MASK
    assert value_display(SETTINGS["KEY"], "") != MASK


def test_unchanged_value_is_shown_without_a_summary():
    assert step_between(20, 20).short_old == "20"
    assert not step_between(FOR_STAFF, FOR_STAFF).needs_summary


def test_edit_of_a_rule_is_summarized_if_the_setting_is_or_was_switched_off():
    plain = stored_text("LIMIT", 10)
    with_rule = stored_text("LIMIT", FOR_STAFF)
    switched_off = off_text(with_rule, with_rule)
    assert not coming_step("LIMIT", plain, with_rule).needs_summary
    assert coming_step("LIMIT", plain, switched_off).needs_summary
    assert coming_step("LIMIT", switched_off, plain).needs_summary


@pytest.mark.parametrize(("salt", "is_summarized"), [("spring", False), ("autumn", True)])
def test_edit_of_a_share_is_summarized_if_it_picks_other_visitors(salt, is_summarized):
    old = Conditional(10, {"25 %": 20}, salt="spring")
    new = Conditional(10, {"25 %": 30}, salt=salt)
    assert step_between(old, new).needs_summary is is_summarized


def test_adding_or_removing_the_only_share_needs_no_summary():
    with_share = Conditional(10, {"25 %": 20}, salt="spring")
    assert not step_between(10, with_share).needs_summary
    assert not step_between(with_share, 10).needs_summary


def test_long_rule_that_stays_the_same_needs_no_summary():
    users = ", ".join(f"user{number}" for number in range(50))
    rules = {f"user is {users}": 1}
    assert not step_between(Conditional(10, rules), Conditional(11, rules)).needs_summary


def test_values_with_rules_are_shown_whole_and_not_compared_word_by_word():
    step = step_between(FOR_STAFF, Conditional(10, {"staff": 60}))
    assert step.columns == ([Part(SAME, step.old)], [Part(SAME, step.new)])
    assert step.short_new == [Part(NEW, step.new)]


def test_long_text_marks_only_the_word_that_has_changed():
    start = "No trains run between the airport and the old town. " * 3
    step = step_between(f"{start}Take the bus", f"{start}Take the tram", "NOTE")
    assert [part.text for part in step.short_new if part.kind == NEW] == ["tram"]
    assert strip_tags(step.marked).endswith("Take the bus tram")


def test_table_shows_what_visitors_get_after_a_switch_off():
    on = stored_text("OPEN", True)
    step = coming_step("OPEN", on, off_text(on, on))
    assert step.cells == ([Part(SAME, "on")], [Part(SAME, "off (switched off)")])


@pytest.mark.parametrize(
    ("name", "at_switch_off", "new", "is_missed"),
    [
        ("OPEN", True, True, True),
        ("OPEN", True, False, False),
        ("LIMIT", FOR_STAFF, FOR_STAFF, False),
        ("LIMIT", FOR_STAFF, 20, True),
    ],
)
def test_value_is_missed_if_a_switch_off_keeps_another_in_force(
    name, at_switch_off, new, is_missed
):
    stored = off_text(stored_text(name, new), stored_text(name, at_switch_off))
    assert coming_step(name, None, stored).is_missed is is_missed


def test_value_is_not_missed_without_a_switch_off():
    assert not step_between(False, Conditional(False, {"staff": True}), "OPEN").is_missed
    assert not coming_step("REMOVED", None, stored_text("LIMIT", 20)).is_missed
