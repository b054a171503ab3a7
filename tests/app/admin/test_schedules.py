"""The changes that wait for their time: planned, listed and cancelled."""

from __future__ import annotations

import re
import time
from datetime import timedelta

import pytest
from django.utils import timezone

from raft_config import config, history
from raft_config.exceptions import NotLeaderError, OutcomeUnknownError
from raft_config.models import ScheduledChange
from raft_config.node.node import get_node
from raft_config.proposals import cancel_schedule, edit_schedule
from raft_config.state_machine import CancelSchedule
from raft_config.storage.journal_tables import Measurements
from raft_config.writing.sending import delivery

from ...support.html_forms import read_form
from .conftest import LIMIT, LIST, SCHEDULES, SETTINGS, moment, text_of


@pytest.fixture
def plan():
    """Schedule a change, an hour from now; returns its id."""

    def schedule(*, user="bob", comment="", **values):
        later = timezone.now() + timedelta(hours=1)
        return config.update(values, user=user, comment=comment, apply_at=later)

    return schedule


def cancel(schedule_id):
    return f"{SCHEDULES}{schedule_id}/cancel/"


@pytest.mark.slow
def test_moments_that_make_no_sense_are_refused(editor):
    form = editor.get(LIMIT)
    for moments, expected in [
        ({"apply_at": "2001-01-01T00:00:00"}, "in the past"),
        ({"expires_at": "2001-01-01T00:00:00"}, "in the past"),
        (
            {"apply_at": "9998-01-02T00:00:00", "expires_at": "9998-01-01T00:00:00"},
            "after the start",
        ),
        ({"apply_at": "tomorrow"}, "Enter a valid date/time."),
        ({"when": "later"}, "Enter the time when the change starts."),
        ({"when": "temporarily"}, "Enter the time when the change ends."),
        ({"when": "now", "apply_at": "9998-01-01T00:00:00"}, "does not match the time below"),
        ({"when": "later", "expires_at": "9998-01-01T00:00:00"}, "does not match the time below"),
    ]:
        page = editor.send_again(form, status=200, LIMIT="30", **moments)
        assert expected in text_of(page), moments
    assert history.scheduled() == []
    assert config.LIMIT == 10


def test_nothing_scheduled_says_so(editor):
    assert "No change is scheduled." in editor.text(SCHEDULES)


def test_node_that_nothing_drives_tells_why_a_change_is_late(editor, plan, update_raft_config):
    update_raft_config(STANDBY_DRIVER=False)
    assert "raft_node" not in editor.text(SCHEDULES)
    plan(LIMIT=30)
    assert "Start raft_node" in editor.text(SCHEDULES)
    get_node().journal.tables.measure((time.time(), Measurements(ticks=1)))
    assert "Start raft_node" not in editor.text(SCHEDULES)


def test_each_row_starts_from_what_the_row_before_it_leaves(editor):
    now = timezone.now()
    config.update({"LIMIT": 8}, apply_at=now + timedelta(hours=2))
    config.update(
        {"LIMIT": 6}, apply_at=now + timedelta(hours=1), expires_at=now + timedelta(hours=3)
    )
    page = editor.text(SCHEDULES)
    assert "LIMIT 10 (default) → to 6" in page
    assert "LIMIT 6 → to 8" in page
    assert page.count("Edit") == 2  # an end has no row of its own


def test_end_of_a_temporary_value_that_was_changed_since_announces_no_change(editor, elsewhere):
    later = timezone.now() + timedelta(hours=1)
    config.update({"LIMIT": 30, "OPEN": False}, expires_at=later)
    elsewhere(LIMIT=40)
    page = editor.text(SCHEDULES)
    assert ("OPEN" in page, "LIMIT" in page) == (True, False)
    elsewhere(OPEN=True)
    assert "No change is scheduled." in editor.text(SCHEDULES)


def test_cancel_asks_first_and_then_cancels(editor, plan):
    schedule_id = plan(LIMIT=30)
    page = editor.get(cancel(schedule_id))
    assert "will not be set: LIMIT 30 Comment" in text_of(page)
    assert len(history.scheduled()) == 1
    response = editor.send_again(page, comment="Rain")
    assert "Cancelled the scheduled change of LIMIT." in text_of(response)
    assert history.scheduled() == []
    assert config.LIMIT == 10


def test_change_of_what_nobody_declares_any_more_can_be_cancelled(
    editor, staff, update_raft_config, plan
):
    schedule_id = plan(NOTE="x")
    kept = {name: setting for name, setting in SETTINGS.items() if name != "NOTE"}
    update_raft_config(SETTINGS=kept)
    staff("view_storedvalue").get(cancel(schedule_id), status=403)
    editor.send(cancel(schedule_id))
    assert history.scheduled() == []


def test_cancel_without_a_quorum_says_so(editor, plan, monkeypatch):
    schedule_id = plan(LIMIT=30)

    def fail(*_, **__):
        raise NotLeaderError(None, 3)

    monkeypatch.setattr(delivery, "submit", fail)
    page = editor.send(cancel(schedule_id), status=503, comment="kept")
    assert "No leader is known" in text_of(page)
    assert read_form(page.content.decode())["comment"] == "kept"


def test_cancel_whose_answer_was_lost_is_reported_as_done_when_it_is_sent_again(
    editor, plan, monkeypatch
):
    schedule_id = plan(LIMIT=30)

    def lose(command, *arguments):
        really_cancel(command, *arguments)
        raise OutcomeUnknownError(command.request_id)

    really_cancel = delivery.submit
    monkeypatch.setattr(delivery, "submit", lose)
    page = editor.send(cancel(schedule_id), status=503)
    assert "Cancelled the scheduled change of LIMIT." in text_of(editor.send_again(page))
    assert history.scheduled() == []


@pytest.mark.parametrize("schedule_id", [0, 999, 10**40])
def test_cancel_of_what_is_not_pending_is_a_clear_404(editor, plan, schedule_id):
    plan(LIMIT=30)
    assert "There is no such scheduled change." in editor.text(cancel(schedule_id), status=404)
    editor.post(cancel(schedule_id), {}, status=404)


def test_cancel_of_what_was_made_meanwhile_is_a_clear_404(editor, plan):
    schedule_id = plan(LIMIT=30)
    data = editor.form(cancel(schedule_id))
    cancel_schedule(schedule_id)
    assert "There is no such scheduled change." in text_of(
        editor.post(cancel(schedule_id), data, status=404)
    )


def test_overdue_change_is_reported_on_every_page(editor, plan):
    plan(LIMIT=30)
    ScheduledChange.objects.update(apply_at=time.time() - 3600)
    assert "A scheduled change is overdue" in editor.text(LIMIT)


def test_cancel_is_offered_only_to_those_who_may_cancel_all_of_it(editor, staff):
    editor.send(LIST, LIMIT="30", SITE_NAME="Sale", apply_at=moment(hours=1))
    eve, url = (
        staff("change_group_orders"),
        f"{SCHEDULES}{history.scheduled()[0].schedule_id}/cancel/",
    )
    assert url in editor.get(LIMIT).content.decode()
    for page in (LIST, LIMIT, SCHEDULES):
        assert url not in eve.get(page).content.decode()
    assert "Ask an administrator" in eve.text(url, status=403)


def test_start_of_a_day_is_not_called_midnight(editor):
    day = timezone.localdate() + timedelta(days=3)
    saved = editor.send(LIMIT, LIMIT="30", apply_at=f"{day}T00:00")
    assert f"In force from {day:%A} {day} 00:00." in text_of(saved)


def test_page_whose_id_was_lost_says_so_and_works_the_next_time(editor):
    index = config.set("LIMIT", 20, apply_at=timezone.now() + timedelta(days=1))
    refused = editor.send(f"{SCHEDULES}{index}/cancel/", 400, nonce="lost")
    assert "Nothing was stored." in text_of(refused)
    assert "Cancelled the scheduled change of LIMIT." in text_of(editor.send_again(refused))


def test_many_plans_are_listed_in_pages_with_their_warnings(editor, monkeypatch):
    monkeypatch.setattr("raft_config.admin.history.schedules.PAGE_SIZE", 2)
    start = timezone.now() + timedelta(days=1)
    for value, hours in ((21, 1), (22, 2), (23, 3), (24, 3)):
        config.set("LIMIT", value, apply_at=start + timedelta(hours=hours))

    first, second = editor.text(SCHEDULES), editor.text(f"{SCHEDULES}?page=2")

    assert re.findall(r"LIMIT \D*\d+ \D*(\d+) ", first) == ["21", "22"]
    assert re.findall(r"LIMIT \D*\d+ \D*(\d+) ", second) == ["23", "24"]
    assert "never takes effect" not in first
    assert re.search("The value 23 of LIMIT, scheduled for .*, never takes effect", second)
    assert 'href="?page=2"' in editor.get(SCHEDULES).text


@pytest.mark.parametrize(("query", "target"), [("", SCHEDULES), ("?list=", LIST)])
def test_cancel_returns_to_the_page_that_offered_it(editor, plan, query, target):
    url = cancel(plan(LIMIT=30)) + query
    response = editor.post(url, editor.form(url))
    assert response["Location"].startswith(target)


def test_cancel_that_a_colleague_overtakes_is_a_clear_404(editor, plan, monkeypatch):
    schedule_id = plan(LIMIT=30)
    really_submit = delivery.submit

    def submit_second(*arguments):
        really_submit(CancelSchedule("colleague", schedule_id))
        return really_submit(*arguments)

    monkeypatch.setattr(delivery, "submit", submit_second)
    page = editor.send(cancel(schedule_id), status=404)
    assert "There is no such scheduled change." in text_of(page)


def test_damaged_form_of_a_plan_that_is_gone_is_a_clear_404(editor):
    page = editor.post(f"{SCHEDULES}999/edit/", {"shown": "["}, status=404)
    assert "There is no such scheduled change." in text_of(page)


def test_edit_that_is_sent_again_with_another_comment_is_saved_once(editor, plan):
    url = f"{SCHEDULES}{plan(LIMIT=30)}/edit/"
    data = editor.form(url) | {"value-LIMIT": "40"}
    editor.post(url, data)
    saved = history.scheduled()
    editor.post(url, data | {"comment": "Once more"})
    assert history.scheduled() == saved


def test_old_form_does_not_replace_a_plan_that_has_gained_a_setting(editor, plan):
    schedule_id = plan(LIMIT=30)
    page = editor.get(f"{SCHEDULES}{schedule_id}/edit/")
    edit_schedule(schedule_id, {"LOOSE": 2})
    theirs = history.scheduled()

    answer = editor.send_again(page, status=409, LIMIT="40")

    inputs = read_form(answer.text)
    assert inputs["value-LIMIT"] == "40"
    assert "choice-LIMIT" not in answer.text
    assert history.scheduled() == theirs
