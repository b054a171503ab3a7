"""The state of a setting with conditions, off for everybody, and resume."""

from __future__ import annotations

import re

import pytest

from raft_config import Conditional, config, history, rollouts

from ...support.html_forms import read_form
from .conftest import DIFF, EDIT, HISTORY, LIST, SCHEDULES, changed, markup_of, moment, text_of

OFF, RESUME = f"{LIST}switch-off/?name=", f"{LIST}resume/?name="
HALF = Conditional(False, {"staff": True, "50 %": True})


def button_form(editor, page=LIST):
    """What a button that switches off sends."""
    markup = editor.get(page).content.decode()
    return read_form(re.search(r'<form [^>]*id="raft-switch-off".*?</form>', markup, re.DOTALL)[0])


def state(editor):
    return re.findall(r'class="raft-now">([^<]*)<', markup_of(editor.get(LIST)))


@pytest.mark.parametrize(
    ("name", "value", "expected"),
    [
        ("OPEN", HALF, ["On for staff and for 50 %"]),
        ("OPEN", Conditional(False, {"group is A": True}), ["On for A"]),
        ("OPEN", Conditional(False, {'group is "Sales, EU", B': True}), ["On for “Sales, EU”, B"]),
        ("OPEN", Conditional(False, {"staff": False}), ["Off for everybody"]),
        ("OPEN", Conditional(True, {"staff": False}), ["On, except for staff"]),
        (
            "OPEN",
            Conditional(False, {"staff": False, "5 %": True}),
            ["On for 5 %, but not for staff"],
        ),
        (
            "LIMIT",
            Conditional(10, {"not authenticated": 20}),
            ["20 for anonymous visitors, else 10"],
        ),
        ("OPEN", True, []),
    ],
)
def test_row_with_conditions_shows_its_state(editor, name, value, expected):
    config.set(name, value)
    assert state(editor) == expected


def test_state_is_in_the_language_of_the_reader(editor, settings):
    config.set("OPEN", Conditional(False, {"staff": True, "language is de and 5 %": True}))
    settings.LANGUAGE_CODE = "de"
    assert state(editor) == ["An für Mitarbeiter und für „Sprache ist de und 5 %“"]
    assert "„Sprache ist de und 5 %“: an" in editor.text(HISTORY)


@pytest.mark.slow
def test_one_click_switches_off_and_resuming_shows_first_who_gets_it(editor):
    config.set("OPEN", HALF)
    text = text_of(editor.post(OFF + "OPEN", button_form(editor), follow=True))
    assert "Saved: OPEN is switched off for everybody." in text
    assert "Switched off for everybody Resume" in text
    assert "value-OPEN" not in editor.form(LIST)
    assert config.context(staff=True).OPEN is False
    assert history.latest()["OPEN"].note.origin == "admin"
    assert "OPEN Switched off admin" in editor.text(HISTORY)

    assert "staff: on 50 %: on everybody else: off" in editor.text(RESUME + "OPEN")
    assert "Saved: OPEN is resumed: For staff: on." in text_of(editor.send(RESUME + "OPEN"))
    assert config.context(staff=True).OPEN is True
    assert "Nothing is left to change" in editor.text(RESUME + "OPEN")


def test_page_that_is_old_still_switches_off(editor, elsewhere):
    form = button_form(editor, f"{EDIT}?name=OPEN")
    editor.post(OFF + "OPEN", form)
    config.resume("OPEN")
    elsewhere(OPEN=Conditional(True, {"staff": True}))
    editor.post(OFF + "OPEN", form)
    assert config.context(staff=True).OPEN is False


def test_undo_resumes(editor):
    index = config.switch_off("OPEN")
    assert "OPEN is resumed: on" in text_of(editor.send(f"{HISTORY}{index}/revert/"))
    assert config.OPEN is True


def test_editor_hears_before_and_after_saving_that_conditions_remain(editor):
    config.set("OPEN", Conditional(True, {"staff": True}))
    page = f"{EDIT}?name=OPEN"
    form = changed(editor.form(page), OPEN=None)
    notice = "OPEN keeps its conditions, so some visitors get another value."
    assert notice in text_of(editor.post(page, {**form, "_effect": "1"}, status=200))
    assert notice in text_of(editor.post(page, {**form, "_preview": "1"}, status=200))
    assert (
        f'<li class="warning">{notice}</li>'
        in editor.post(page, form, follow=True).content.decode()
    )


def test_button_of_what_is_no_flag_says_what_everybody_gets_and_asks_first(editor):
    config.set("LIMIT", Conditional(30, {"staff": 0}))
    assert f'href="{OFF}LIMIT" aria-label="Give everybody 30: LIMIT">' in markup_of(
        editor.get(LIST)
    )
    assert 'value="Give everybody 30"' in markup_of(editor.get(OFF + "LIMIT"))
    assert config.context(staff=True).LIMIT == 0
    text = text_of(editor.send(OFF + "LIMIT"))
    assert "Saved: LIMIT is 30 for everybody" in text
    assert "30 for everybody · its conditions are switched off Resume" in text


@pytest.mark.slow
def test_own_page_changes_and_schedules_what_is_kept(editor):
    config.set("LIMIT", Conditional(10, {"staff": 50}))
    config.switch_off("LIMIT")
    page = f"{EDIT}?name=LIMIT"
    assert "Nothing was changed." in text_of(editor.send(page))
    assert "stays switched off" in text_of(editor.send(page, LIMIT="12", apply_at=moment(days=1)))
    assert "stays switched off" in text_of(editor.send(page, LIMIT="11"))
    assert "still switched off" in editor.text(SCHEDULES)
    assert config.context(staff=True).LIMIT == 11
    config.resume("LIMIT")
    assert config.context(staff=True).LIMIT == 50


def test_viewer_sees_the_state_and_cannot_switch(editor, staff):
    config.set("OPEN", HALF)
    viewer = staff("view_group_orders")
    text = viewer.text(LIST)
    assert ("On for staff and for 50 %" in text, "Switch off" in text) == (True, False)
    viewer.post(OFF + "OPEN", button_form(viewer), status=403)
    viewer.get(RESUME + "OPEN", status=403)
    viewer.get(OFF + "SITE_NAME", status=404)
    assert "LIMIT cannot be switched off" in editor.text(OFF + "LIMIT", status=400)


def test_tables_do_not_repeat_what_a_switch_off_keeps(editor):
    first = config.set("OPEN", Conditional(False, {"staff": True}))
    config.switch_off("OPEN")
    for url in (f"{DIFF}?from={first}", f"{HISTORY}{first}/restore/"):
        text = editor.text(url)
        assert ("off (switched off)" in text, "kept:" in text) == (True, False), url


def test_page_that_switches_a_flag_off_says_so_on_its_button(editor):
    assert 'value="Switch off for everybody"' in markup_of(editor.get(OFF + "OPEN"))


def test_setting_that_is_not_switched_off_has_nothing_to_resume(editor):
    assert "Nothing is left to change" in editor.text(RESUME + "LIMIT")


def test_old_page_of_resume_does_not_end_a_later_switch_off(editor):
    config.switch_off("OPEN")
    form = editor.form(RESUME + "OPEN")
    config.resume("OPEN")
    config.switch_off("OPEN")

    again = editor.post(RESUME + "OPEN", form, status=409)
    assert config.is_switched_off("OPEN")

    config.LIMIT = 30  # a change of another setting needs no new look
    editor.post(RESUME + "OPEN", read_form(again.text))
    assert not config.is_switched_off("OPEN")


def test_resume_that_is_sent_again_does_not_undo_a_later_switch_off(editor):
    config.LIMIT = Conditional(10, {"staff": 50})
    config.switch_off("LIMIT")
    page = editor.get(RESUME + "LIMIT")
    assert 'value="Resume"' in markup_of(page)
    editor.post(RESUME + "LIMIT", read_form(page.text))
    config.switch_off("LIMIT")

    assert "this form was saved before" in text_of(editor.send_again(page))
    assert config.context(staff=True).LIMIT == 10


@pytest.mark.parametrize(("rules", "has_button"), [({"user is ada": True}, True), ({}, False)])
def test_flag_that_was_taken_back_keeps_its_switch_while_somebody_has_it(editor, rules, has_button):
    config.OPEN = Conditional(False, rules)
    rollouts.start("OPEN", True, [("50 %", "1h")])
    rollouts.take_back("OPEN")

    page = editor.get(LIST).text

    assert 'aria-label="See why: OPEN"' in page
    assert ('aria-label="Switch off: OPEN"' in page) is has_button
