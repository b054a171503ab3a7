"""Secrets, which no page shows, and values that the environment of the node fixes."""

from __future__ import annotations

import json

import pytest
from django.core.exceptions import ValidationError
from django.core.files.uploadedfile import SimpleUploadedFile

from raft_config import config, history
from raft_config.models import StoredValue
from raft_config.schema import Setting

from ...support.html_forms import read_form
from .conftest import EDIT, LIST, changed, markup_of, text_of


@pytest.fixture
def secret(update_raft_config):
    declared = {"KEY": Setting("", secret=True, group="Keys"), "LIMIT": Setting(1, group="Keys")}
    update_raft_config(SETTINGS=declared)
    return f"{EDIT}?group=Keys"


def test_secret_is_written_and_never_shown(editor, secret):
    editor.send(secret, KEY="hunter2")
    assert config.KEY == "hunter2"
    encrypted = json.loads(StoredValue.objects.get(name="KEY").text)["value"]
    for url in (secret, LIST, f"{EDIT}?name=KEY", "/admin/raft_config/change/"):
        page = markup_of(editor.get(url))
        assert "hunter2" not in page
        assert encrypted not in page


def test_secret_in_force_is_not_reported_by_a_check_of_the_project_that_repeats_it(
    editor, update_raft_config, secret
):
    def clean(values):
        if values["LIMIT"] > 5:
            raise ValidationError({"KEY": [f"{values['KEY']} is for few.", "Buy another one."]})

    update_raft_config(CLEAN=clean)
    editor.send(secret, KEY="hunter2")
    page = editor.send(secret, LIMIT="6", status=200)
    assert "Buy another one." in text_of(page)
    assert "hunter2" not in page.content.decode()


def test_secret_left_empty_is_kept(editor, secret):
    editor.send(secret, KEY="hunter2")
    editor.send(secret, LIMIT="5")
    assert (config.KEY, config.LIMIT) == ("hunter2", 5)


def test_secret_is_reset_by_its_box(editor, secret):
    editor.send(secret, KEY="hunter2")
    editor.send(secret, reset__KEY="on")
    assert config.KEY == ""


def test_preview_of_a_secret_does_not_tell_it(editor, secret):
    page = editor.send(secret, status=200, KEY="hunter2", _preview="Preview")
    assert "hunter2" not in markup_of(page)
    saved = editor.send_again(page)
    assert config.KEY == "hunter2"
    assert "Saved: KEY ********." in text_of(saved)


@pytest.mark.parametrize(("box", "expected"), [({}, "hunter2"), ({"sealed__value__KEY": None}, "")])
def test_typed_secret_survives_an_error_unseen_unless_it_is_taken_back(
    editor, secret, box, expected
):
    page = editor.send(secret, status=200, KEY="hunter2", LIMIT="many")
    assert "hunter2" not in markup_of(page)
    editor.send_again(page, LIMIT="5", **box)
    assert (expected, 5) == (config.KEY, config.LIMIT)


def test_typed_secret_survives_the_end_of_the_session_unseen(editor, secret, admin_user):
    typed = changed(editor.form(secret), KEY="hunter2")
    editor.client.logout()
    page = editor.post(secret, typed, status=403)
    assert "hunter2" not in markup_of(page)
    editor.client.force_login(admin_user)
    editor.send_again(editor.send_again(page, status=200))
    assert config.KEY == "hunter2"


def test_secret_in_an_imported_file_is_not_in_the_review(editor, secret):
    file = SimpleUploadedFile("new.json", b'{"KEY": "hunter2"}')
    page = editor.post(f"{LIST}import/", {"file": file}, status=200)
    assert "hunter2" not in markup_of(page)
    editor.send_again(page)
    assert config.KEY == "hunter2"


def test_carried_secret_opens_in_no_other_field_and_its_loss_is_reported(editor, secret):
    review = editor.send(secret, status=200, KEY="hunter2", _preview="x")
    token = read_form(review.content.decode())["sealed-value-KEY"]
    page = editor.send_again(review, 400, sealed__value__KEY=None, sealed__comment=token)
    assert "cannot decrypt the secret that you typed" in text_of(page)
    assert "hunter2" not in markup_of(page)
    assert history.changes() == []


def test_setting_that_the_environment_fixes_is_shown_with_the_reason(
    editor, update_raft_config, monkeypatch
):
    declared = {"PINNED": Setting(1, env="TEST_PINNED")}
    update_raft_config(SETTINGS=declared)
    data = changed(editor.form(f"{EDIT}?name=PINNED"), PINNED="5")
    monkeypatch.setenv("TEST_PINNED", "77")
    page = editor.get(f"{EDIT}?name=PINNED")
    assert "The environment variable TEST_PINNED fixes the value" in text_of(page)
    assert "value-PINNED" not in markup_of(page)
    editor.post(f"{EDIT}?name=PINNED", data, status=400)
    assert history.changes() == []
