"""The form that starts a roll-out, and its timeline."""

from __future__ import annotations

import re
from datetime import timedelta

import pytest
import time_machine
from django.utils import timezone

from raft_config import Conditional, config, history, rollouts
from raft_config.node.node import get_node
from raft_config.schema import Setting

from ...support.html_forms import read_form
from ...support.rollouts import Supervisor, visit
from .conftest import LIMIT, LIST, markup_of, text_of

PAGE = f"{LIST}rollout/?name=LIMIT"


def press(editor, action, status=302, form=None):
    data = {**(form or editor.form(PAGE)), "action": action}
    return text_of(editor.post(PAGE, data, status, follow=status == 302))


def start(editor, page=PAGE, **typed):
    return editor.send_again(editor.send(page, 200, **typed))


@pytest.mark.slow
def test_editor_starts_it_with_the_suggested_steps_and_moves_it_on_to_everybody(editor):
    assert PAGE in markup_of(editor.get(LIMIT))
    assert "Rolling out 20: staff, step 1 of 3" in text_of(start(editor, value="20"))
    assert "Rolling out 20: staff, step 1 of 3" in editor.text(LIST)
    assert "Roll-out paused: staff" in press(editor, "pause")
    assert "Running. Step 1 of 3" in press(editor, "continue")
    assert "The guard cannot tell yet." in press(editor, "next")
    assert "Finish with 20 for everybody" in press(editor, "next")
    question = editor.send(PAGE, 200, action="next")
    assert "The last roll-out: Finished." in text_of(editor.send_again(question))
    assert (config.LIMIT, rollouts.status("LIMIT").changes[0].note.user) == (20, "admin")


def test_headline_of_a_rollout_that_an_editor_took_back_says_so(editor):
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    rollouts.take_back("LIMIT")
    assert '<p id="raft-headline">Taken back.</p>' in markup_of(editor.get(PAGE))


@pytest.mark.slow
def test_review_has_the_dates_and_nothing_starts_before_it(editor):
    review = editor.send(PAGE, 200, value="20", **{"for-0": "1,5", "for-1": "30", "unit-1": "d"})
    day = (timezone.localtime() + timedelta(days=30, minutes=90)).date()
    assert re.search(
        f"Staff 90 minutes from today .* 50 % 1 day from {day:%A} {day}", text_of(review)
    )
    assert rollouts.status("LIMIT") is None
    assert 'value="1,5"' in markup_of(editor.send_again(review, 200, _edit="Back"))
    for _ in range(2):  # a double click
        editor.send_again(review)
    assert [step.seconds for step in rollouts.status("LIMIT").rollout.steps][:2] == [5400, 2592000]


def test_flag_is_offered_with_its_other_value(editor):
    start(editor, f"{LIST}rollout/?name=OPEN")
    assert (rollouts.status("OPEN").as_data()["value"], config.OPEN) == (False, True)


@pytest.mark.parametrize(
    ("typed", "problem"),
    [
        ({"if-1": "10 percent!"}, "cannot be read"),
        ({"for-1": "x"}, "Enter a number, and choose its unit."),
        ({"for-1": "2", "unit-1": None}, "Enter a number, and choose its unit."),
        ({"for-1": "NaN"}, "Enter a number, and choose its unit."),
        ({"for-1": "366"}, "from a second to 365 days"),
    ],
)
def test_mistake_is_shown_and_what_was_typed_is_kept(editor, typed, problem):
    response = editor.send(PAGE, 400, value="20", **typed)
    assert problem in text_of(response)
    name, text = next(iter(typed.items()))
    assert read_form(response.content.decode())[name.replace("__", "-")] == text


def test_step_that_the_guard_holds_comes_first_in_the_list_and_refreshes_with_its_reason(editor):
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    visit("LIMIT", range(100), fails=lambda limit: limit == 20, status=404)
    Supervisor().poll()
    assert re.search("Needs attention LIMIT .* the step waits See why", editor.text(LIST))
    part = editor.get(f"{LIST}rollout/progress/?name=LIMIT")
    assert "<html" not in markup_of(part)
    assert f"The step waits. {rollouts.status('LIMIT').waiting_for}" in text_of(part)


def test_giving_it_to_everybody_asks_first_while_the_guard_cannot_tell(editor):
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    question = editor.send(PAGE, 200, action="next", comment="It looks good")
    assert "The guard cannot tell yet." in text_of(question)
    assert not rollouts.status("LIMIT").is_over
    for _ in range(2):  # a double click
        editor.send_again(question)
    assert config.LIMIT == 20
    assert "It looks good" in history.latest()["LIMIT"].note.comment


def test_finish_names_the_rules_that_keep_visitors_out_and_those_that_a_flag_loses(editor):
    page = f"{LIST}rollout/?name=OPEN"
    config.OPEN = Conditional(value=False, when={"user is bob": False, "user is ada": True})
    rollouts.start("OPEN", value=True, steps=[("50 %", "1h")])
    question = editor.send(page, 200, action="next")
    for response in (editor.get(page), question):
        assert "The rules for bob stay, and give another value." in text_of(response)
        assert "The finish removes the rules for ada," in text_of(response)
        assert "Finish with “on” for everybody else" in markup_of(response)
    editor.send_again(question)
    assert history.latest()["OPEN"].new_value.cases == (("user is bob", False),)


def test_last_step_is_paused_without_a_confirmation(editor):
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    editor.post(PAGE, editor.form(PAGE) | {"action": "pause"})
    assert rollouts.status("LIMIT").state == "paused"


def test_page_of_the_step_before_gets_a_conflict_instead_of_a_confirmation(editor):
    rollouts.start("LIMIT", 20, [("10 %", "1h"), ("50 %", "1h")])
    form = editor.form(PAGE)
    rollouts.next_step("LIMIT")
    assert "step 2 of 2" in press(editor, "next", 409, form)


def test_confirmation_to_finish_is_shown_again_if_a_required_reason_is_missing(
    editor, update_raft_config
):
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    declared = {"LIMIT": Setting(10, approval=True)}
    update_raft_config(SETTINGS=declared)
    question = editor.send(PAGE, 200, action="next")
    assert question.context["problem"] is None

    again = editor.send_again(question, 200)

    assert "Finish the roll-out of LIMIT?" in text_of(again)
    assert "Give the reason for this change." in text_of(again)
    assert again.context["problem"]
    assert again.text.count('name="comment"') == 1


def test_answer_to_that_question_does_not_undo_a_take_back(editor):
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    question = editor.send(PAGE, 200, action="next")
    rollouts.take_back("LIMIT")
    assert "No roll-out of LIMIT is under way" in text_of(editor.send_again(question, 200))
    assert config.LIMIT == 10


@pytest.mark.parametrize(("step", "guard"), [("50 %", False), ("staff", True)])
def test_step_that_no_guard_watches_is_finished_without_a_question(editor, step, guard):
    rollouts.start("LIMIT", 20, [(step, "1h")], guard=guard)
    editor.post(PAGE, editor.form(PAGE) | {"action": "next"})
    assert config.LIMIT == 20


def test_buttons_say_when_they_only_file_a_request_and_the_page_shows_it(
    editor, update_raft_config
):
    rollouts.start("LIMIT", 20, [("10 %", "1h"), ("50 %", "1h")])
    declared = {"LIMIT": Setting(10, approval=True)}
    update_raft_config(SETTINGS=declared)
    assert "Request the next step" in editor.text(LIMIT)
    shown = press(editor, "next", form=editor.form(PAGE) | {"comment": "It looks good"})
    assert "A request waits for its approval." in shown


@pytest.mark.slow
def test_old_page_takes_no_second_step_but_can_take_it_back(editor):
    start(editor, value="20")
    old = editor.form(PAGE)
    rollouts.next_step("LIMIT")
    assert "step 2 of 3" in press(editor, "next", 409, old)
    assert "Taken back." in press(editor, "take-back", form=old)
    assert "No roll-out of LIMIT is under way" in press(editor, "pause", 200, old)


def test_timeline_draws_both_rates_and_says_why_it_was_taken_back(editor):
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    supervisor = Supervisor()
    for fails in (lambda _limit: False, lambda limit: limit == 20):
        visit("LIMIT", range(40), fails=fails)
        supervisor.poll()
    page = editor.get(PAGE)
    assert dict(re.findall(r'class="raft-rate-(\w+)" d="([^"]*)"', markup_of(page))) == {
        "old": "M0.0 160.0 L600.0 160.0 h0",
        "new": "M0.0 160.0 L600.0 0.0 h0",
    }
    assert re.search(r"Taken back: \d+ of .* Failed requests since the step began", text_of(page))


def test_other_change_says_that_it_ends_the_rollout(editor):
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    review = editor.send(LIMIT, 200, LIMIT="5")
    assert "This change ends the roll-out of LIMIT" in text_of(editor.send_again(review))
    assert "Ended by another change." in editor.text(PAGE)


def test_timeline_names_a_switch_off_and_its_end(editor):
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    config.switch_off("LIMIT", comment="Slow")
    config.resume("LIMIT")
    assert re.search(r" Resumed\. .* Switched off for everybody\. Slow ", editor.text(PAGE))


def test_timeline_does_not_mistake_the_end_of_an_interruption_for_its_own(editor):
    rollouts.start("LIMIT", 20, [("50 %", "1d")])
    end = timezone.now() + timedelta(hours=1)
    config.set("LIMIT", Conditional(5), expires_at=end)
    with time_machine.travel(end + timedelta(seconds=1)):
        get_node().tick()
        page = editor.text(PAGE)
    assert "New value: 20 · Running" in page
    assert "Ended at its scheduled time." not in page


def test_step_for_a_group_that_does_not_exist_gets_a_warning(editor):
    response = editor.send(PAGE, 200, value="20", **{"if-0": "group is tsetrs"})
    assert "“tsetrs” is not a known group." in text_of(response)


def test_viewer_sees_the_timeline_but_cannot_change_it(editor, staff):
    start(editor, value="20")
    viewer = staff("view_storedvalue")
    assert "step 1 of 3" in viewer.text(PAGE)
    assert "Take back" not in viewer.text(PAGE)
    press(viewer, "take-back", 403, editor.form(PAGE))
    viewer.get(f"{LIST}rollout/?name=NONE", 404)


@pytest.mark.parametrize(
    ("name", "value", "steps"),
    [
        ("OPEN", Conditional(False, {"50 %": True}), ["staff", "50 %"]),
        ("OPEN", Conditional(False, {"staff": True, "20 %": True}), ["50 %"]),
        ("OPEN", Conditional(False, {"80 %": True}), ["staff", "80 %"]),
        ("OPEN", Conditional(True, {"100 %": False}), ["100 %"]),
        ("LIMIT", Conditional(10, {"staff": 30, "60 %": 15}), ["4 %", "20 %"]),
    ],
)
def test_suggested_steps_fit_the_rules_that_the_setting_has(editor, name, value, steps):
    config.set(name, value)
    start(editor, f"{LIST}rollout/?name={name}", **({"value": "20"} if name == "LIMIT" else {}))
    assert [step.condition for step in rollouts.status(name).rollout.steps] == steps


@pytest.mark.slow
def test_review_says_what_the_last_step_needs_and_the_timeline_which_had_too_little(editor):
    review = editor.send(PAGE, 200, value="20")
    assert "To pass, step 3 needs about 180 requests with the new value" in text_of(review)
    editor.send_again(review)
    rollouts.next_step("LIMIT")
    visit("LIMIT", range(9))
    Supervisor().poll(86400)
    assert "10 % 1 day too few requests to judge 50 %" in editor.text(PAGE)


def taken_back_by_the_guard():
    """The address of the button that dismisses it."""
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    visit("LIMIT", range(200), fails=lambda limit: limit == 20)
    Supervisor().poll()
    return f"{LIST}dismiss/?name=LIMIT&index={history.changes()[0].index}"


@pytest.mark.slow
def test_take_back_is_dismissed_for_every_editor_and_stays_on_the_page(editor, staff):
    url, changes = taken_back_by_the_guard(), history.changes()
    assert url.replace("&", "&amp;") in markup_of(editor.get(LIMIT))
    page = text_of(editor.post(url, {"nonce": "x"}, follow=True))
    assert "The take-back of LIMIT is dismissed." in page
    colleague = staff("change_storedvalue")
    assert "Needs attention" not in colleague.text(LIST)
    assert "value-LIMIT" in colleague.form(LIST)
    assert "The last roll-out: Taken back" in colleague.text(LIMIT)
    assert history.changes() == changes


def test_dismissal_needs_a_press_by_an_editor_who_has_seen_that_take_back(editor, staff):
    earlier = taken_back_by_the_guard()
    editor.post(earlier, {"nonce": "x"})
    url, viewer = taken_back_by_the_guard(), staff("view_storedvalue")
    assert "Dismiss" not in viewer.text(LIMIT)
    viewer.post(url, {"nonce": "x"}, status=403)
    editor.get(url, status=302)
    editor.post(url, {"_edit": "1"})
    assert "is not dismissed yet" in text_of(editor.post(earlier, {"nonce": "x"}, follow=True))
    assert "Needs attention" in editor.text(LIST)


def test_buttons_that_stop_and_finish_it_each_name_their_value(editor, update_raft_config):
    choices = [(3, "three lessons a day"), (5, "five lessons a day")]
    declared = {"LIMIT": Setting(3, choices=choices)}
    update_raft_config(SETTINGS=declared)
    rollouts.start("LIMIT", 5, [("10 %", "1h")])
    page = editor.text(LIMIT)
    assert "Give everybody “three lessons a day”" in page
    assert "Finish with “five lessons a day” for everybody" in page


def test_page_from_before_a_step_can_still_take_it_back_but_only_once_confirmed(editor):
    rollouts.start("LIMIT", 20, [("10 %", "1h"), ("50 %", "1h")])
    form = editor.form(PAGE) | {"action": "take-back"}
    rollouts.next_step("LIMIT")

    unconfirmed = editor.client.post(PAGE, form | {"_edit": "1"})
    assert "The roll-out is not taken back yet." in text_of(unconfirmed)
    assert rollouts.status("LIMIT").state == "running"

    editor.post(PAGE, form)
    assert rollouts.status("LIMIT").state == "taken back"


def test_dismissed_take_back_gives_the_list_its_input_again(editor):
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    url = f"{LIST}dismiss/?name=LIMIT&index={rollouts.take_back('LIMIT')}"
    editor.post(url, {"nonce": "x"})

    page = editor.post(url, {"nonce": "x"}, follow=True)  # a double click

    assert text_of(page).count("The take-back of LIMIT") == 1
    assert read_form(page.text)["value-LIMIT"] == "10"
