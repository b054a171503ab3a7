"""Input travels from page to page in hidden fields, and no secret is readable there."""

from __future__ import annotations

import pytest
from django import forms
from django.core.files.uploadedfile import SimpleUploadedFile
from django.http import QueryDict

from raft_config import Setting
from raft_config.admin.posting.carried_input import (
    inline_uploads,
    is_upload,
    posted_fields,
    seal_fields,
    unseal,
)
from raft_config.schema.files import MAX_FILE_BYTES

TYPED = {"value-KEY": "hunter2", "value-LIMIT": "30", "text": "An imported file", "comment": "Why"}


class PasswordField(forms.CharField):
    widget = forms.PasswordInput


@pytest.fixture(autouse=True)
def configured(set_raft_config):
    """These tests need no database."""
    set_raft_config(
        SETTINGS={
            "KEY": Setting("", secret=True),
            "PASSWORD": Setting("", type=PasswordField),
            "LIMIT": Setting(10),
        },
        ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
    )


def test_old_token_and_pressed_button_are_not_carried():
    posted = QueryDict("csrfmiddlewaretoken=old&days=1&days=2&_save=Save")
    assert posted_fields(posted) == [("days", "1"), ("days", "2")]


def test_secrets_and_imported_files_are_encrypted_and_arrive_unchanged(rf):
    carried = dict(seal_fields(TYPED.items()))
    assert list(carried) == ["sealed-value-KEY", "value-LIMIT", "sealed-text", "comment"]

    request = rf.post("/", carried)
    assert unseal(request)
    assert request.POST.dict() == TYPED


def test_anonymous_user_cannot_tell_which_settings_are_secret():
    carried = dict(seal_fields(TYPED.items(), all_values=True))
    assert list(carried) == ["sealed-value-KEY", "sealed-value-LIMIT", "sealed-text", "comment"]


def test_site_without_secrets_encrypts_nothing(update_raft_config):
    update_raft_config(SETTINGS={"KEY": Setting(""), "LIMIT": Setting(10)})
    assert dict(seal_fields(TYPED.items(), all_values=True)) == TYPED


def test_secret_that_was_left_empty_is_not_carried():
    untouched = [("value-KEY", ""), ("value-PASSWORD", "")]
    assert list(seal_fields(untouched)) == []


def test_secret_is_left_out_if_there_is_no_key_to_encrypt_it(update_raft_config):
    update_raft_config(ENCRYPTION_KEYS=[])
    typed = [("value-KEY", "hunter2"), ("value-LIMIT", "30")]
    assert list(seal_fields(typed)) == [("value-LIMIT", "30")]


def carried_upload(rf, content):
    upload = SimpleUploadedFile("our terms.txt", content, "text/plain")
    request = rf.post("/", {"value-TERMS": ["", upload]})
    inline_uploads(request)
    return request.POST["value-TERMS"]


def test_upload_is_carried_with_its_name_and_type(rf):
    carried = carried_upload(rf, b"abc")
    assert carried == "data:text/plain;name=our%20terms.txt;base64,YWJj"
    assert is_upload(carried)


def test_empty_upload_is_carried_too(rf):
    assert carried_upload(rf, b"") == "data:text/plain;name=our%20terms.txt;base64,"


def test_upload_that_is_too_large_is_carried_without_its_content(rf):
    size = MAX_FILE_BYTES + 1
    assert carried_upload(rf, b"a" * size) == f"data:;name=our%20terms.txt;size={size},"


@pytest.mark.parametrize("text", ["data: 5 GB a month", "host=db;name=shop"])
def test_typed_text_is_not_mistaken_for_an_upload(text):
    assert not is_upload(text)
