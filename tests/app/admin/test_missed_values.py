"""While a setting is switched off, each page says which value visitors get."""

from __future__ import annotations

from datetime import timedelta

import time_machine
from django.utils import timezone

from raft_config import Conditional, config
from raft_config.node.node import get_node

from .conftest import EDIT, HISTORY, LIMIT, LIST, SCHEDULES, changed, moment, text_of

MISSED = "visitors do not get the scheduled value “on”"


def switch_off_limit():
    config.set("LIMIT", Conditional(30, {"staff": 50}))
    config.switch_off("LIMIT")


def test_visitors_keep_their_value_during_a_temporary_one(editor):
    switch_off_limit()
    form = changed(editor.form(LIMIT), LIMIT="10", expires_at=moment(days=1))
    for button in ("_effect", "_preview", "_save"):
        status = 302 if button == "_save" else 200
        page = editor.post(LIMIT, {**form, button: "1"}, status, follow=True)
        assert "until it is resumed. Visitors keep 30." in text_of(page), button
    assert config.LIMIT == 30
    for page in (SCHEDULES, HISTORY):
        assert "10; still switched off; visitors keep 30" in editor.text(page), page


def test_visitors_get_a_permanent_value(editor):
    switch_off_limit()
    review = text_of(editor.send(LIMIT, 200, LIMIT="10", _preview="1"))
    assert "still switched off; visitors get 10" in review
    assert "until it is resumed. Visitors get 10." in review


def test_flag_needs_attention_for_as_long_as_visitors_miss_its_temporary_value(editor):
    config.set("OPEN", False)
    config.switch_off("OPEN")
    config.set("OPEN", True, expires_at=timezone.now() + timedelta(days=1))
    page = editor.text(LIST)
    assert "Needs attention" in page
    assert MISSED in page
    assert "only once the setting is resumed" in editor.text(f"{EDIT}?name=OPEN")
    scheduled = editor.text(SCHEDULES)
    assert "Not in force scheduled until tomorrow" in scheduled
    assert "visitors keep" not in scheduled

    config.resume("OPEN")
    assert "Needs attention" not in editor.text(LIST)
    assert "Running until tomorrow" in editor.text(SCHEDULES)


def test_flag_needs_attention_after_a_permanent_change_has_started_unseen(editor):
    config.switch_off("OPEN")
    assert "Needs attention" not in editor.text(LIST)
    start = timezone.now() + timedelta(hours=1)
    config.set("OPEN", True, apply_at=start)
    with time_machine.travel(start + timedelta(seconds=1)):
        get_node().tick()
        assert MISSED in editor.text(LIST)


def test_temporary_value_that_visitors_get_anyway_needs_no_attention(editor):
    config.switch_off("OPEN")
    config.set("OPEN", False, expires_at=timezone.now() + timedelta(days=1))
    assert "Needs attention" not in editor.text(LIST)
