"""What the form of a scheduled change offers, and what it saves."""

from __future__ import annotations

import pytest

from raft_config import Conditional, Setting, config, history
from raft_config.history.timeline_text import MAX_SPANS
from raft_config.proposals import edit_schedule

from ...support.html_forms import read_form
from .conftest import SCHEDULES, text_of
from .test_plans import at, served, typed


def test_reason_is_prefilled_and_can_be_corrected_on_its_own(editor):
    schedule_id = config.set("LIMIT", 20, apply_at=at(1), comment="Sale")
    page = editor.get(f"{SCHEDULES}{schedule_id}/edit/")
    assert read_form(page.text)["comment"] == "Sale"

    editor.send_again(page, comment="Summer sale")

    assert [row.note.comment for row in history.scheduled()] == ["Summer sale"]
    assert served() == [(None, 10), (1, 20)]


@pytest.mark.parametrize(
    ("edit", "reason"),
    [
        ({"LIMIT": "35"}, "Summer sale"),
        ({"apply_at": typed(2)}, "Summer sale"),
        ({"LIMIT": "35", "comment": "Clearance"}, "Clearance"),
    ],
)
def test_second_editor_keeps_the_new_reason_unless_they_typed_their_own(editor, edit, reason):
    schedule_id = config.set("LIMIT", 20, apply_at=at(1), comment="Sale")
    page = editor.get(f"{SCHEDULES}{schedule_id}/edit/")
    edit_schedule(schedule_id, {"LIMIT": 25}, comment="Summer sale")

    again = editor.send_again(page, 409, **edit)
    editor.send_again(again, choice__LIMIT="mine")

    assert "Its reason is now “Summer sale”." in text_of(again)
    assert [row.note.comment for row in history.scheduled()] == [reason]


def test_open_form_does_not_drop_a_rule_that_the_change_has_followed_since(editor):
    def scheduled_rules():
        return dict(history.timeline("LIMIT").spans[-1].state.cases)

    config.LIMIT = Conditional(10, {"staff": 1})
    schedule_id = config.set("LIMIT", 20, apply_at=at(1))
    page = editor.get(f"{SCHEDULES}{schedule_id}/edit/")
    config.LIMIT = Conditional(10, {"staff": 1, "language is de": 2})

    conflict = editor.send_again(page, 409, **{"then-0": "3"})
    assert scheduled_rules() == {"staff": 1, "language is de": 2}

    editor.send_again(conflict, choice__LIMIT="mine")
    assert scheduled_rules() == {"staff": 3}


def test_scheduled_reset_shows_the_default_and_can_be_given_rules(editor):
    config.LIMIT = 20
    schedule_id = config.reset("LIMIT", apply_at=at(1))

    page = editor.get(f"{SCHEDULES}{schedule_id}/edit/")

    assert read_form(page.text)["value-LIMIT"] == "10"
    assert "reset-LIMIT" not in page.text
    assert "raft-vocabulary" in page.text


def test_scheduled_secret_is_not_shown_and_cannot_be_given_rules(editor, update_raft_config):
    update_raft_config(SETTINGS={"KEY": Setting("", secret=True)})
    schedule_id = config.set("KEY", "open sesame", apply_at=at(1))

    page = editor.get(f"{SCHEDULES}{schedule_id}/edit/")

    assert "sesame" not in page.text
    assert "if-0" not in read_form(page.text)
    assert "raft-vocabulary" not in page.text


def test_conflict_names_the_colleagues_value_even_after_many_earlier_changes(editor):
    for hours in range(1, MAX_SPANS + 1):
        config.set("LIMIT", 100 + hours, apply_at=at(hours))
    schedule_id = config.set("LIMIT", 20, apply_at=at(99))
    form = editor.get(f"{SCHEDULES}{schedule_id}/edit/")
    edit_schedule(schedule_id, {"LIMIT": 777})

    conflict = text_of(editor.send_again(form, 409, LIMIT="35"))

    _start, _words, rest = conflict.partition("This scheduled change was edited")
    timeline, _heading, _choices = rest.partition("Before")
    assert "777" in timeline
