"""A message says what changed, and what visitors will not get."""

from __future__ import annotations

import datetime as dt

import pytest
import time_machine
from django.contrib.messages import get_messages
from django.utils.html import strip_tags

from raft_config import Conditional, config, history, rollouts
from raft_config.admin.showing.wording import WORDING
from raft_config.history.timeline_text import timeline_in_words
from raft_config.schema import Setting
from raft_config.writing.planning.plan import plan_switch

from ...support.html_forms import read_form
from .conftest import EDIT, LIMIT, LIST, SCHEDULES, SETTINGS, changed, markup_of
from .test_switch import OFF, button_form

MONDAY = dt.datetime(2030, 1, 7, tzinfo=dt.timezone.utc)
MORNING = {"apply_at": "2030-03-28T00:00", "expires_at": "2030-03-28T12:00"}
LONG_TEXT = "No trains run between the airport and the old town, so please take the bus instead."


@pytest.fixture(autouse=True)
def monday(configured, settings, update_raft_config):
    declared = {**SETTINGS, "BANNER": Setting(default=False, group="Look")}
    update_raft_config(SETTINGS=declared, STANDBY_DRIVER=True)
    settings.TIME_ZONE = "UTC"
    with time_machine.travel(MONDAY, tick=False):
        yield


def day(number):
    return MONDAY.replace(day=number)


def messages_of(response):
    return [strip_tags(message) for message in get_messages(response.wsgi_request)]


@pytest.mark.parametrize(
    ("typed", "changes"),
    [
        ({"LOOSE": "2", "OPEN": None}, "LIMIT 10 → 30; LOOSE 1 → 2; OPEN on → off"),
        ({"NOTE": LONG_TEXT}, "LIMIT → 30; NOTE → “No trains run between the airpor…”"),
        (
            {"NOTE": LONG_TEXT, "SITE_NAME": LONG_TEXT, "LOOSE": "2"},
            "LIMIT, LOOSE, NOTE and 1 more",
        ),
    ],
)
def test_message_has_as_much_detail_as_fits_into_thirty_words(editor, typed, changes):
    config.set("LIMIT", 5, apply_at=day(12), expires_at=day(14))
    form = changed(editor.form(LIST), LIMIT="30", **typed, **MORNING)
    (message,) = messages_of(editor.post(LIST, form))
    assert message == (
        f"Scheduled: {changes}. {len(typed) + 1} settings change from Thursday 2030-03-28 00:00 "
        "until 12:00, and then go back. Cancel"
    )
    assert len(message.split()) <= 30


def test_switch_off_says_that_it_lasts_and_what_visitors_will_not_get(editor):
    config.set("BANNER", True, expires_at=day(8))
    config.set("BANNER", True, apply_at=day(12), expires_at=day(14))
    config.set("BANNER", True, apply_at=day(19))
    for_programs = plan_switch("BANNER", off=True).effects().consequences
    assert [consequence.kind for consequence in for_programs] == ["returns", "timeline"]

    warning, success = messages_of(editor.post(OFF + "BANNER", button_form(editor)))
    assert warning == (
        "Unless BANNER is resumed, visitors will not get what is scheduled: "
        "“on” from Saturday 2030-01-12 00:00 until Monday 2030-01-14 00:00; "
        "“on” from Saturday 2030-01-19 00:00."
    )
    assert success == (
        "Saved: BANNER is switched off for everybody. "
        "The switch-off lasts until somebody presses “Resume”. Undo"
    )
    row = (
        "BANNER Switched off for everybody · visitors do not get the scheduled value “on”; "
        "visitors will not get “on” from Saturday 2030-01-12"
    )
    assert f"Needs attention {row}" in editor.text(LIST)


def test_switch_off_counts_the_missed_changes_that_it_does_not_name(editor):
    for number in range(10, 20, 2):
        config.set("BANNER", True, apply_at=day(number), expires_at=day(number + 1))
    warning, _success = messages_of(editor.post(OFF + "BANNER", button_form(editor)))
    assert warning.endswith("; and 2 more.")


def test_switch_off_has_no_warning_if_visitors_miss_nothing(editor):
    config.set("OPEN", False, apply_at=day(12))
    (message,) = messages_of(editor.post(OFF + "OPEN", button_form(editor)))
    assert message.startswith("Saved: OPEN is switched off")


def test_switch_off_that_hides_no_scheduled_value_needs_no_attention(editor):
    config.set("OPEN", False, apply_at=day(12))
    config.switch_off("OPEN")
    assert "Needs attention" not in editor.text(LIST)


def test_main_action_of_a_temporary_value_ends_it_and_keeps_the_next_one(editor):
    index = config.set("BANNER", True, expires_at=day(8))
    config.set("BANNER", True, apply_at=day(12), expires_at=day(14))
    end_url = f"{SCHEDULES}{index}/end/"
    assert end_url in markup_of(editor.get(LIST))
    page = markup_of(editor.get(f"{EDIT}?name=BANNER"))
    assert page.count(end_url) == 1
    assert page.index(end_url) < page.index(OFF)
    assert "raft-danger" not in page

    editor.send(end_url)
    spans = history.timeline("BANNER").spans
    assert [span.state.in_force for span in spans] == [False, True, False]


def test_temporary_value_that_is_switched_off_has_resume_as_its_main_action(editor):
    index = config.set("BANNER", True, expires_at=day(8))
    config.switch_off("BANNER")
    page = markup_of(editor.get(f"{EDIT}?name=BANNER"))
    assert page.index("Resume") < page.index(f"{SCHEDULES}{index}/end/")


def test_temporary_value_with_rules_keeps_the_red_button(editor):
    config.set("BANNER", Conditional(False, {"staff": True}), expires_at=day(8))
    assert "raft-danger" in markup_of(editor.get(f"{EDIT}?name=BANNER"))


def test_end_is_not_offered_to_an_editor_who_may_change_only_some_of_its_settings(staff):
    config.update({"BANNER": True, "LIMIT": 5}, expires_at=day(8))
    page = markup_of(staff("change_group_look").get(LIST))
    assert 'aria-label="Change: BANNER"' in page
    assert "End now" not in page


def test_value_of_a_flag_is_quoted_in_a_sentence(editor):
    rollouts.start("BANNER", True, [("10 %", "1h")])
    sentence = timeline_in_words(history.timeline("BANNER"), WORDING)
    assert sentence == "BANNER is “on” for some visitors (roll-out)."
    config.set("OPEN", False, expires_at=day(8))
    assert "Keep “off” for good" in editor.text(f"{EDIT}?name=OPEN")


def test_cancelled_rollout_is_reported_by_its_setting_and_offers_no_undo(editor):
    schedule_id = rollouts.start("LIMIT", 50, [("10 %", "1h")], apply_at=day(12))
    url = f"{SCHEDULES}{schedule_id}/cancel/"
    (message,) = messages_of(editor.post(url, editor.form(url)))
    assert message == "Cancelled the scheduled change of LIMIT."


def test_form_that_is_sent_twice_is_logged_as_one_change(editor, caplog):
    form = changed(editor.form(LIMIT), LIMIT="30")
    with caplog.at_level("INFO", "raft_config"):
        editor.post(LIMIT, form)
        editor.post(LIMIT, form)
    assert caplog.text.count("User 'admin' changed LIMIT") == 1


def test_request_for_approval_is_linked_and_not_logged_as_a_change(
    editor, update_raft_config, caplog
):
    update_raft_config(SETTINGS={"LIMIT": Setting(10, approval=True)})
    form = read_form(editor.send(LIMIT, 200, LIMIT="30", comment="More staff").text)
    with caplog.at_level("INFO", "raft_config"):
        response = editor.post(LIMIT, form)
    (message,) = get_messages(response.wsgi_request)
    assert f'approve your request. <a href="{LIST}requests/' in str(message)
    assert "changed LIMIT" not in caplog.text
