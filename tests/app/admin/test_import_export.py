"""The export of the admin, and an import that shows first what it would change."""

from __future__ import annotations

import json
import sys

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile

from raft_config import config, history
from raft_config.admin.settings import import_export as pages
from raft_config.schema import Setting

from ...support.html_forms import read_form
from .conftest import LIST, SETTINGS, Browser, markup_of, text_of

EXPORT = f"{LIST}export/"
IMPORT = f"{LIST}import/"


def upload(browser, content, name="settings.json", status=200, **fields):
    data = content if isinstance(content, bytes) else json.dumps(content).encode()
    return browser.post(IMPORT, {"file": SimpleUploadedFile(name, data), **fields}, status=status)


def test_export_is_imported_after_a_look_at_the_changes(editor, elsewhere):
    elsewhere(LIMIT=20, NOTE="Grüße\n東京")
    file = editor.get(EXPORT).content
    elsewhere(LIMIT=30, reset=["NOTE"])
    elsewhere(SITE_NAME="Bakery")
    page = upload(editor, file)
    assert "LIMIT 30 20 NOTE (empty) (default) Grüße 東京" in text_of(page)
    assert config.LIMIT == 30
    saved = editor.send_again(page)
    assert (config.LIMIT, config.NOTE, config.SITE_NAME) == (20, "Grüße\n東京", "Bakery")
    change = history.changes()[0]
    assert (change.note.origin, change.note.comment) == ("import", "Import of settings.json")
    assert "Saved: LIMIT 30 → 20; NOTE (empty) → Grüße↵東京. Undo" in text_of(saved)


def test_import_names_what_it_keeps_because_an_export_omits_defaults(editor, staff, elsewhere):
    file = editor.get(EXPORT).content
    elsewhere(LIMIT=30, SITE_NAME="Bakery")
    assert "stay as they are: SITE_NAME, LIMIT. An export" in text_of(upload(editor, file))
    assert "stay as they are: SITE_NAME. " in text_of(upload(staff("change_group_look"), file))
    assert "stay as they are" not in text_of(upload(editor, file, prune="on"))
    assert "stay as they are" not in text_of(upload(editor, {"LIMIT": 20}))


def test_what_is_not_in_the_file_is_reset_on_request(editor, elsewhere):
    elsewhere(LIMIT=20, SITE_NAME="Bakery")
    editor.send_again(upload(editor, {"LIMIT": 20}, prune="on"))
    assert (config.LIMIT, config.SITE_NAME) == (20, "Shop")


def test_file_that_was_overtaken_is_looked_at_again(editor, elsewhere):
    page = upload(editor, {"LIMIT": 20})
    elsewhere(LIMIT=25)
    again = editor.send_again(page, status=409)
    assert "LIMIT 25 20" in text_of(again)
    editor.send_again(again)
    assert config.LIMIT == 20


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (b"{", "line 1"),
        (b"\xe9", "save it as UTF-8"),
        (b"PK\x03\x04\x14\xe9", "Save the sheet as CSV"),
        ({"LIMIT": "many"}, "LIMIT: "),
        ([1], "the file holds no settings"),
    ],
)
def test_file_that_cannot_be_read_says_why(editor, content, expected):
    page = text_of(upload(editor, content))
    assert expected in page
    assert "Nothing was stored." in page


def test_missing_package_is_not_blamed_on_the_file(editor, monkeypatch):
    monkeypatch.setitem(sys.modules, "dotenv.parser", None)
    problem = upload(editor, b"LIMIT=20", ".env").context["problem"]
    assert "python-dotenv" in problem.detail
    assert problem.advice.startswith("Ask a developer to install it")


def test_only_the_first_unknown_names_are_listed(editor):
    page = upload(editor, {f"OLD_{number}": 1 for number in range(80)})
    assert [name for name, _reason in page.context["left_out"][50:]] == ["and 30 more"]


def test_no_file_and_a_large_one_are_refused_with_advice(editor, monkeypatch):
    assert "This field is required." in text_of(editor.post(IMPORT, {"prune": "on"}, status=200))
    monkeypatch.setattr(pages, "MAX_BYTES", 10)
    page = upload(editor, {"LIMIT": 20, "OPEN": True}, status=413)
    assert "manage.py raft_config import" in text_of(page)


def test_import_touches_only_what_one_may_change(staff, elsewhere, update_raft_config, monkeypatch):
    monkeypatch.setenv("TEST_PINNED", "77")
    declared = {
        **SETTINGS,
        "KEY": Setting("", secret=True, group="Orders"),
        "PINNED": Setting(1, env="TEST_PINNED", group="Look"),
    }
    update_raft_config(SETTINGS=declared)
    elsewhere(KEY="s3cret", LIMIT=20)
    changer = staff("change_group_look", "view_group_orders")
    pages = [
        upload(changer, {"KEY": guess, "LIMIT": 21, "LOOSE": 2, "PINNED": 5, "SITE_NAME": "B"})
        for guess in ("s3cret", "wrong")
    ]
    answers = [text_of(page) for page in pages]
    assert answers[0] == answers[1]
    for line in (
        "KEY : You may not change it.",
        "LIMIT : You may not change it.",
        "LOOSE : There is no such setting.",
        "PINNED : An environment variable sets it.",
    ):
        assert line in answers[0]
    changer.send_again(pages[0], status=302)
    assert (config.SITE_NAME, config.LIMIT) == ("B", 20)


def test_export_has_what_one_may_see_and_no_secrets(editor, staff, elsewhere, update_raft_config):
    declared = {**SETTINGS, "KEY": Setting("", secret=True)}
    update_raft_config(SETTINGS=declared)
    elsewhere(KEY="s3cret", LIMIT=20, SITE_NAME="Bakery")
    assert json.loads(editor.get(EXPORT).content)["settings"].keys() == {"LIMIT", "SITE_NAME"}
    viewer = staff("view_group_look")
    assert json.loads(viewer.get(EXPORT).content)["settings"].keys() == {"SITE_NAME"}
    assert "Import" not in markup_of(viewer.get(LIST))
    viewer.get(IMPORT, status=403)


def test_session_that_ended_before_the_upload_asks_for_a_login(admin_user):
    ada = Browser(admin_user)
    ada.client.logout()
    assert "your session has ended" in text_of(upload(ada, {"LIMIT": 20}, status=403, prune="on"))


def test_export_link_shows_a_page_first_only_if_something_is_left_out(editor, update_raft_config):
    update_raft_config(SETTINGS={"KEY": Setting("", secret=True, label="Payment key")})
    assert editor.get(f"{EXPORT}?review")["Content-Type"] == "application/json"

    config.KEY = "s3cret"
    text = editor.text(f"{EXPORT}?review")

    assert "Payment key" in text
    assert "s3cret" not in text


def test_upload_form_opens_without_an_error_and_keeps_its_choice_after_one(editor):
    assert "This field is required." not in editor.text(IMPORT)
    assert read_form(upload(editor, b"{", prune="on").text)["prune"] == "on"


def test_file_that_the_review_could_not_send_again_is_refused_at_once(editor, settings):
    settings.DATA_UPLOAD_MAX_MEMORY_SIZE = 100_000
    page = upload(editor, {"NOTE": "x" * 100_000}, status=413)
    assert "The file is too large for this page." in text_of(page)


def test_switch_off_that_needs_approval_is_shown_as_a_request(editor, update_raft_config):
    update_raft_config(SETTINGS={"LIMIT": Setting(10, approval=True)})
    page = upload(editor, {"format": 1, "settings": {"LIMIT": {"switched_off": True}}})
    assert "Request approval" in markup_of(page)
