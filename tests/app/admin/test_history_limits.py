"""The history shows each entry once, and offers only what its reader can still do."""

from datetime import timedelta

import pytest
from django.utils import timezone

from raft_config import Setting, config, history
from raft_config.approvals import requests
from raft_config.proposals import cancel_schedule, edit_schedule

from .conftest import DIFF, HISTORY, LIMIT, SETTINGS, text_of
from .test_history import restore, revert


@pytest.fixture
def tomorrow():
    return timezone.now() + timedelta(days=1)


def entries(browser, query=""):
    """The index of each row on the page, including plans and requests."""
    page = browser.get(HISTORY + query)
    return [row.index for row in page.context["entries"]]


def test_each_entry_is_on_exactly_one_page(editor, elsewhere, tomorrow, monkeypatch):
    monkeypatch.setattr("raft_config.admin.history.page.PAGE_SIZE", 1)
    planned = config.set("LOOSE", 2, apply_at=tomorrow)
    permanent = elsewhere(LIMIT=20)
    temporary = config.set("LIMIT", 30, expires_at=tomorrow)
    assert entries(editor) == [temporary]
    assert entries(editor, f"?before={temporary}") == [permanent]
    assert entries(editor, f"?before={permanent}") == [planned]


def test_request_is_not_repeated_on_older_pages(editor, elsewhere, update_raft_config):
    update_raft_config(SETTINGS=SETTINGS | {"LIMIT": Setting(10, approval=True)})
    older = elsewhere(LOOSE=2)
    editor.send_reviewed(LIMIT, LIMIT="30", comment="Sale")
    (request,) = requests.open_requests()
    assert entries(editor, f"?before={request.number}") == [older]


def test_mistyped_filter_is_not_answered_like_a_search_without_results(editor):
    assert "Please correct the filter." in editor.text(f"{HISTORY}?since=yesterday", status=400)


def test_comparison_opens_without_an_error(editor):
    assert editor.get(DIFF).context["form"].errors == {}


def test_viewer_of_a_group_compares_only_its_settings_and_cannot_restore(staff, elsewhere):
    first = elsewhere(LIMIT=20)
    elsewhere(LIMIT=30, SITE_NAME="Bakery")
    page = staff("view_group_orders").get(f"{DIFF}?from={first}")
    assert "LIMIT 20 30" in text_of(page)
    assert "Bakery" not in page.text
    assert restore(first) not in page.text


def test_restore_is_offered_only_beside_a_comparison_with_now(editor, elsewhere):
    first = elsewhere(LIMIT=20)
    second = elsewhere(LIMIT=30)
    assert restore(first) in editor.get(f"{DIFF}?from={first}").text
    assert restore(first) not in editor.get(f"{DIFF}?from={first}&to={second}").text


def test_restore_of_an_index_that_no_database_can_hold_is_a_clear_404(editor):
    assert "That index does not exist." in editor.text(restore(2**63), status=404)


def test_plan_that_was_cancelled_can_no_longer_be_undone(editor, tomorrow):
    planned = config.set("LIMIT", 20, apply_at=tomorrow)
    cancel_schedule(planned)
    assert "This can no longer be undone." in editor.text(revert(planned), status=404)


def test_edit_of_a_plan_is_undone_for_all_its_settings(editor, tomorrow):
    planned = config.update({"LIMIT": 20, "LOOSE": 2}, apply_at=tomorrow)
    (original,) = history.scheduled()
    edit_schedule(planned, {"LIMIT": 30, "LOOSE": 3})
    (edited,) = history.scheduled()

    editor.send(f"{revert(edited.schedule_id)}?name=LIMIT")

    assert [row.values for row in history.scheduled()] == [original.values]
