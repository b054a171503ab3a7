"""A scheduled time has its weekday, and a request says which time its columns are about."""

from __future__ import annotations

import datetime as dt

import pytest
import time_machine
from django.utils import translation
from django.utils.safestring import SafeString

from raft_config import Setting, config
from raft_config.admin.settings.rollout_section import timeline_steps
from raft_config.admin.showing.times import with_weekday
from raft_config.admin.showing.wording import WORDING
from raft_config.approvals import requests, without_approval
from raft_config.templatetags.raft_config import raft_dates
from raft_config.writing.admitting.gate import WITHOUT_APPROVAL

from .conftest import LIMIT, LIST, SCHEDULES, text_of

FRIDAY = dt.datetime(2100, 3, 26, tzinfo=dt.timezone.utc)
WHOLE_FRIDAY = 'Friday <span class="raft-date">2100-03-26 00:00</span>'


@pytest.fixture(autouse=True)
def in_utc(settings):
    settings.TIME_ZONE = "UTC"


def test_review_message_and_timeline_name_the_weekday_and_keep_the_date_whole(editor):
    review = editor.send(LIMIT, 200, LIMIT="5", apply_at="2100-03-26T00:00", _preview="1")
    assert f"from {WHOLE_FRIDAY}" in review.text
    assert f"In force from {WHOLE_FRIDAY}." in editor.send_again(review).text
    for page in (LIMIT, SCHEDULES):
        assert WHOLE_FRIDAY in editor.get(page).text, page


def test_weekday_is_in_the_language_of_the_reader_and_only_beside_a_date():
    with translation.override("de"):
        assert with_weekday(FRIDAY) == "Freitag 2100-03-26 00:00"
    with translation.override("ar"):
        assert with_weekday(FRIDAY).startswith("\N{FIRST STRONG ISOLATE}")
    with time_machine.travel(FRIDAY - dt.timedelta(hours=1)):
        assert with_weekday(FRIDAY) == "tomorrow 00:00"


def test_both_ends_of_a_period_and_the_steps_of_a_rollout_have_their_weekday():
    start = FRIDAY.timestamp()
    period = WORDING.period(start, start + 2 * 24 * 3600)
    assert [text.split()[0] for text in period.values()] == ["Friday", "Sunday"]
    assert timeline_steps([], start)[0].begins.startswith("Friday")


def test_marking_a_date_escapes_plain_text_and_leaves_html_alone():
    assert raft_dates("<b> 2100-03-26") == '&lt;b&gt; <span class="raft-date">2100-03-26</span>'
    link = SafeString('<a href="2100-03-26.pdf">')
    assert raft_dates(link) == link


def test_scheduled_emergency_is_marked_in_the_language_of_the_reader(editor, settings):
    config.set("LIMIT", 20, apply_at=FRIDAY, comment=f"{WITHOUT_APPROVAL}Agreed")
    settings.LANGUAGE_CODE = "de"
    assert "Ohne Genehmigung: Agreed" in editor.text(SCHEDULES)


def test_request_calls_only_the_present_value_now(editor, update_raft_config):
    declared = {"LIMIT": Setting(10, approval=True)}
    update_raft_config(SETTINGS=declared)
    with without_approval("Agreed"):
        config.set("LIMIT", 20, apply_at=FRIDAY - dt.timedelta(days=1))
        last = config.set("LIMIT", 25, apply_at=FRIDAY + dt.timedelta(days=1))
    editor.send_reviewed(LIMIT, LIMIT="30", comment="Now")
    editor.send_reviewed(LIMIT, LIMIT="40", comment="Later", apply_at="2100-03-26T00:00")
    editor.send(f"{SCHEDULES}{last}/cancel/", comment="Never")
    at_once, later, cancellation = (
        text_of(editor.get(f"{LIST}requests/{request.number}/"))
        for request in requests.open_requests()
    )
    assert "Setting Now After LIMIT 10" in at_once
    assert "Setting Without this request From Friday 2100-03-26 00:00 LIMIT 20 40" in later
    assert "Setting Before it starts Scheduled, to be cancelled LIMIT 20 25" in cancellation
