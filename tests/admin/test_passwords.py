"""A value behind a PasswordInput is masked like a secret, although there is no key."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django import forms
from django.core import checks
from django.core.management import call_command
from django.utils import timezone

from raft_config import Conditional, config, history, rollouts
from raft_config.history.states import current_state
from raft_config.live.setting_state import state_in
from raft_config.schema import Setting

from .conftest import EDIT, HISTORY, LIST, SCHEDULES, SETTINGS, moment

PASSWORD = "plum-tree-77"


def password_field():
    return forms.CharField(widget=forms.PasswordInput(render_value=True), required=False)


@pytest.fixture(autouse=True)
def stored_before_it_was_masked(configured, settings):
    base = {**settings.RAFT_CONFIG, "ENCRYPTION_KEYS": []}
    settings.RAFT_CONFIG = {**base, "SETTINGS": {**SETTINGS, "KEY": Setting("")}}
    config.KEY = f"old-{PASSWORD}"
    config.KEY = Conditional(PASSWORD, {"superuser": f"other-{PASSWORD}"})
    masked = Setting("", type=password_field)
    settings.RAFT_CONFIG = {**base, "SETTINGS": {**SETTINGS, "KEY": masked}}


def test_no_page_and_no_answer_of_the_api_has_it(editor):
    pages = [LIST, f"{EDIT}?name=KEY", f"{EDIT}?group=", HISTORY, f"{HISTORY}diff/?from=1"]
    answers = ["", "KEY/", "history/"]
    for url in [*pages, *(f"/api/settings/{path}" for path in answers)]:
        content = editor.get(url).content.decode()
        assert "********" in content, url
        assert PASSWORD not in content, url
    assert "KEY" not in editor.text(f"{LIST}?q=plum")


def test_scheduled_value_and_that_of_a_rollout_are_masked(editor):
    config.set("KEY", f"next-{PASSWORD}", apply_at=timezone.now() + timedelta(days=9))
    rollouts.start("KEY", f"new-{PASSWORD}", [("10 %", timedelta(days=1))])
    answers = ["", "KEY/rollout/", "KEY/explain/", "schedules/", "history/"]
    for url in [
        LIST,
        f"{EDIT}?name=KEY",
        SCHEDULES,
        *(f"/api/settings/{path}" for path in answers),
    ]:
        assert PASSWORD not in editor.get(url).content.decode(), url


def test_python_and_scripts_still_read_it(capsys):
    call_command("raft_config", "get", "KEY")
    assert (config.KEY, capsys.readouterr().out) == (PASSWORD, f"{PASSWORD}\n")


@pytest.mark.parametrize("url", [f"{LIST}export/", "/api/settings/export/"])
def test_only_somebody_who_may_change_it_can_export_it(editor, staff, url):
    assert PASSWORD in editor.get(url).content.decode()
    assert PASSWORD not in staff("view_storedvalue").get(url).content.decode()


def test_empty_input_keeps_it(editor):
    editor.send(LIST, LIMIT="11")
    assert (config.LIMIT, config.KEY) == (11, PASSWORD)


def test_new_one_keeps_the_conditions(editor):
    editor.send(f"{EDIT}?name=KEY", KEY="pear-tree-88")
    expected = Conditional("pear-tree-88", {"superuser": f"other-{PASSWORD}"})
    assert current_state("KEY").conditional == expected


@pytest.mark.parametrize("first", [{"_preview": "1"}, {"LIMIT": "many"}])
def test_new_one_survives_a_review_and_a_mistake_in_another_field(editor, first):
    config.KEY = Conditional(PASSWORD)
    page = editor.send(LIST, 200, KEY="pear-tree-88", **first)
    assert b"pear-tree-88" not in page.content
    editor.send_again(page, LIMIT="10")
    assert config.KEY == "pear-tree-88"


def test_check_advises_to_declare_it_secret():
    found = {message.id: message for message in checks.run_checks(tags=["raft_config"])}
    assert "secret=True" in found["raft_config.W055"].hint
    assert "raft_config.E019" not in found


def test_edited_plan_keeps_its_own_conditions_and_shows_none_of_them(editor):
    start = timezone.now() + timedelta(days=1)
    planned = Conditional(f"next-{PASSWORD}", {"staff": f"staff-{PASSWORD}"})
    url = f"{SCHEDULES}{config.set('KEY', planned, apply_at=start)}/edit/"
    config.set("KEY", f"brief-{PASSWORD}", expires_at=start - timedelta(hours=9))

    review = editor.send(url, 200, apply_at=moment(days=2), _preview="1")
    saved = editor.send_again(review)

    assert state_in("KEY", history.scheduled()[-1].values["KEY"]).cases == planned.cases
    others = [editor.get(page) for page in (f"{EDIT}?name=KEY", "/api/settings/KEY/timeline/")]
    for page in (review, saved, *others):
        assert PASSWORD not in page.content.decode()
