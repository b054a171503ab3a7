"""The times, rules and typed values of a form after a colleague has changed its setting."""

from __future__ import annotations

import pytest

from raft_config import Conditional, config, history
from raft_config.proposals import edit_schedule

from ...support.html_forms import read_form
from .conftest import LIMIT, ORDERS, SCHEDULES, text_of
from .test_plans import at, plan, served, typed


def test_choosing_theirs_drops_the_end_that_was_meant_for_your_value(editor):
    page = editor.get(LIMIT)
    config.LIMIT = 20
    conflict = editor.send_again(page, 409, LIMIT="35", expires_at=typed(2))

    answer = editor.send_again(conflict, choice__LIMIT="theirs")

    assert conflict.context["problem"].detail == "LIMIT was changed in the meantime."
    assert "Nothing was changed." in text_of(answer)
    assert served() == [(None, 20)]


def test_permanent_value_does_not_get_the_end_of_a_colleagues_temporary_one(editor):
    page = editor.get(LIMIT)
    plan(20, None, 9)

    conflict = editor.send_again(page, 409, LIMIT="35")

    form = read_form(conflict.text)
    assert (form["when"], form["expires_at"]) == ("now", "")


def test_temporary_value_keeps_its_end_if_a_colleague_has_set_a_permanent_one(editor):
    plan(20, None, 9)
    page = editor.get(LIMIT)
    config.LIMIT = 25

    conflict = editor.send_again(page, 409, LIMIT="35")

    assert read_form(conflict.text)["expires_at"] == typed(9)


@pytest.mark.parametrize("button", ["_save", "_preview"])
def test_new_end_alone_is_offered_for_the_value_of_a_colleague(editor, button):
    schedule_id = plan(41, None, 9)
    page = editor.get(LIMIT)
    edit_schedule(schedule_id, {"LIMIT": 45})

    again = editor.send_again(page, 409, expires_at=typed(12), comment="Longer", **{button: "1"})

    assert "LIMIT is 45 until" in text_of(again)
    assert "Yours" not in text_of(again)
    assert served() == [(None, 45), (9, 10)]
    editor.send_again(again)
    assert served() == [(None, 45), (12, 10)]
    assert history.scheduled()[0].note.comment == "Longer"


def test_conflict_shows_that_your_value_keeps_the_rules_of_a_colleague(editor):
    page = editor.get(ORDERS)
    config.LIMIT = Conditional(10, {"staff": 50})

    conflict = editor.send_again(page, 409, LIMIT="35")
    undecided = editor.send_again(conflict, 409)

    assert "Yours Added staff: 50" in text_of(conflict)
    assert "Yours Added staff: 50" in text_of(undecided)


@pytest.mark.parametrize(
    "typed_fields",
    [
        {"value-LIMIT": "many"},
        {"value-LIMIT": "35", "expires_at": "soon"},
        {"reset-LIMIT": "on", "expires_at": "soon"},
    ],
    ids=["wrong value", "value with a wrong end", "reset with a wrong end"],
)
def test_mistake_stays_in_the_form_of_a_change_that_a_colleague_has_edited(editor, typed_fields):
    schedule_id = plan(20, 1, 9)
    page = editor.get(f"{SCHEDULES}{schedule_id}/edit/")
    edit_schedule(schedule_id, apply_at=at(2))

    again = editor.send_again(page, 409, **typed_fields)

    assert "What you typed is still below." in text_of(again)
    assert typed_fields.items() <= read_form(again.text).items()
