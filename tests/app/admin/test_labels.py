"""Pages name a setting by its label, and find it by that."""

from __future__ import annotations

from datetime import timedelta

from django.utils import timezone

from raft_config import Setting, config
from raft_config.approvals.requests import open_requests

from .conftest import HISTORY, LIMIT, LIST, text_of


def test_history_finds_renamed_secret_and_scheduled_changes_by_label(editor, update_raft_config):
    config.set("NOTE", "Lift out of order", comment="Before the rename")
    update_raft_config(
        SETTINGS={
            "BANNER": Setting("", type="text", label="Notice", renamed_from=["NOTE"]),
            "KEY": Setting("", label="Key for notices", secret=True),
            "LIMIT": Setting(10, label="Orders"),
        }
    )
    config.set("KEY", "abc", comment="A secret")
    config.set("BANNER", "Closed", comment="For tomorrow", apply_at=timezone.now() + timedelta(1))
    config.set("LIMIT", 11, comment="Unrelated")
    text = editor.text(f"{HISTORY}?q=NOTICE")
    for comment in ("Before the rename", "A secret", "For tomorrow"):
        assert comment in text
    assert "Unrelated" not in text


def test_closed_request_names_its_settings(editor, update_raft_config):
    update_raft_config(SETTINGS={"LIMIT": Setting(10, label="Orders an hour", approval=True)})
    editor.send_reviewed(LIMIT, LIMIT="11", comment="More staff")
    (request,) = open_requests()
    page = editor.send(f"{LIST}requests/{request.number}/", _answer="withdrawn")
    assert "Closed lately Orders an hour" in text_of(page)


def test_names_for_screen_readers_have_no_space_before_the_colon(editor, update_raft_config):
    update_raft_config(SETTINGS={"OPEN": Setting(default=False, label="New player")})
    config.set("OPEN", True)
    config.switch_off("OPEN")
    page = editor.get(f"{LIST}edit/?name=OPEN").text
    assert 'aria-label="Resume: New player"' in page
    assert 'aria-label="Back to the default: New player"' in page
