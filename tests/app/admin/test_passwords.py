"""A value behind a PasswordInput is masked like a secret, although there is no key."""

from __future__ import annotations

import json
from datetime import timedelta

import django
import pytest
from django import forms
from django.apps import apps
from django.contrib.auth.models import User
from django.core import checks
from django.core.management import call_command
from django.utils import timezone
from django.views.debug import ExceptionReporter

from raft_config import Conditional, config, exchange, history, rollouts
from raft_config.admin.settings.details import SettingDetails
from raft_config.approvals import open_requests
from raft_config.history.states import current_state
from raft_config.live.setting_state import state_in
from raft_config.notify.messages import Message
from raft_config.permissions import create_group_permissions
from raft_config.schema import Setting, display_text
from raft_config.schema.showing.masking import revealing_unknown
from tests.app.cli.conftest import run

from .conftest import EDIT, HISTORY, LIST, SCHEDULES, SETTINGS, moment

PASSWORD = "plum-tree-77"


def password_field():
    return forms.CharField(widget=forms.PasswordInput(render_value=True), required=False)


@pytest.fixture(autouse=True)
def stored_before_it_was_masked(configured, settings, set_raft_config):
    base = {**settings.RAFT_CONFIG, "ENCRYPTION_KEYS": []}
    set_raft_config(base, SETTINGS={**SETTINGS, "KEY": Setting("")})
    config.KEY = f"old-{PASSWORD}"
    config.KEY = Conditional(PASSWORD, {"superuser": f"other-{PASSWORD}"})
    masked = Setting("", type=password_field)
    set_raft_config(base, SETTINGS={**SETTINGS, "KEY": masked})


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
def test_export_over_http_does_not_have_it(editor, url):
    assert PASSWORD not in editor.get(url).content.decode()


def test_only_an_export_with_secrets_has_it_and_pruning_keeps_it(staff, capsys):
    config.LIMIT = 11
    plain = exchange.export()
    assert PASSWORD not in json.dumps(plain) + run("export").out
    assert "these secrets: KEY" in capsys.readouterr().err
    assert "KEY" not in exchange.plan_import(plain, prune=True).names

    staff("view_storedvalue")
    viewer = User.objects.get(username="eve")
    assert PASSWORD not in json.dumps(exchange.export(with_secrets=True, user=viewer))
    whole = json.loads(run("export", "--with-secrets").out)
    config.reset("KEY")
    exchange.plan_import(whole).propose()
    assert config.KEY == PASSWORD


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


def test_as_dict_masks_it():
    assert config.as_dict()["KEY"] == "********"


@pytest.mark.parametrize("successor", [{}, {"KEY": Setting(1)}], ids=["removed", "another type"])
def test_without_its_declaration_only_who_may_change_all_sees_it(
    editor, staff, update_raft_config, capsys, successor
):
    config.set("KEY", f"next-{PASSWORD}", apply_at=timezone.now() + timedelta(days=9))
    update_raft_config(SETTINGS={**SETTINGS, **successor})
    viewer = staff("view_storedvalue", "change_group_orders")
    for url in (HISTORY, f"{HISTORY}diff/?from=1", SCHEDULES, "/api/settings/history/"):
        assert PASSWORD in editor.get(url).content.decode(), url
        content = viewer.get(url).content.decode()
        assert (PASSWORD in content, "********" in content) == (False, True), url
    assert "********" not in viewer.text(f"{HISTORY}?q=plum")
    assert "********" in viewer.text(f"{HISTORY}?q=key")
    call_command("raft_config", "history")
    assert PASSWORD in capsys.readouterr().out
    assert display_text("KEY", history.changes()[0].new) == "********"


def test_notification_masks_a_removed_one_even_if_a_command_sends_it(update_raft_config):
    change = history.changes()[0]
    update_raft_config(SETTINGS=SETTINGS)
    message = Message("setting.changed", 1, change.note, {"KEY": (change.old, change.new)})
    with revealing_unknown(is_allowed=True):
        assert PASSWORD not in message.text + message.as_json(10_000)


@pytest.mark.parametrize("page", ["visitors", "rollout"])
def test_admin_says_where_its_conditions_and_rollouts_are_changed(editor, page):
    assert "KEY is masked. Use the command line" in editor.text(f"{LIST}{page}/?name=KEY", 404)


def test_every_feature_works_with_it_and_no_page_or_log_has_it(
    editor, staff, update_raft_config, caplog
):
    caplog.set_level("DEBUG", "raft_config")
    own, pages = f"{EDIT}?name=KEY", []

    def check(expected):
        urls = [LIST, own, HISTORY, SCHEDULES, f"{LIST}requests/", "/api/settings/change-requests/"]
        for page in [*pages, *map(editor.get, urls)]:
            assert PASSWORD not in page.content.decode(), page.wsgi_request.path
        assert (expected, PASSWORD in caplog.text) == (current_state("KEY").value, False)
        pages.clear()

    pages += [editor.send(own, KEY=f"{PASSWORD}-1")]
    check(f"{PASSWORD}-1")
    undo = f"{HISTORY}{history.changes()[0].index}/revert/"
    pages += [editor.get(undo), editor.send(undo)]
    check(PASSWORD)
    for action in ("switch-off", "resume"):
        pages += [editor.get(f"{LIST}{action}/?name=KEY"), editor.send(f"{LIST}{action}/?name=KEY")]
        check(PASSWORD)
    pages += [editor.send(own, KEY=f"{PASSWORD}-2", expires_at=moment(days=1))]
    check(f"{PASSWORD}-2")
    end = f"{SCHEDULES}{history.scheduled()[0].schedule_id}/end/"
    pages += [editor.get(end), editor.send(end)]
    check(PASSWORD)
    rollouts.start("KEY", f"{PASSWORD}-3", [("10 %", timedelta(days=1))])
    assert "Rolling out ********" in editor.text(LIST)
    check(PASSWORD)
    rollouts.take_back("KEY")
    check(PASSWORD)

    update_raft_config(
        SETTINGS={**SETTINGS, "KEY": Setting("", type=password_field, approval=True)}
    )
    create_group_permissions(apps.get_app_config("raft_config"), apps)
    review = editor.send(own, 200, KEY=f"{PASSWORD}-4")
    pages += [review, editor.send_again(review, comment="It has expired")]
    check(PASSWORD)
    approver, url = staff("approve_storedvalue"), f"{LIST}requests/{open_requests()[0].number}/"
    pages += [approver.get(url), approver.send(url, _answer="approved")]
    check(f"{PASSWORD}-4")


@pytest.mark.filterwarnings("ignore:.*will not have a default mailer")  # Django 6.1
def test_error_mail_about_a_page_does_not_have_it(editor, settings, mailoutbox, monkeypatch):
    def fail(state):
        held = state.value  # noqa: F841 - a report shows variables
        raise RuntimeError

    settings.ADMINS = [("Ada", "ada@example.com")] if django.VERSION < (6,) else ["ada@example.com"]
    monkeypatch.setattr(SettingDetails, "reason", property(lambda details: fail(details.state)))
    with pytest.raises(RuntimeError) as raised:
        editor.get(f"{EDIT}?name=KEY")
    frames = ExceptionReporter(None, raised.type, raised.value, raised.tb).get_traceback_frames()
    assert [frame["vars"] for frame in frames if frame["function"] == "fail"] == [{}.items()]
    assert PASSWORD not in mailoutbox[0].body
