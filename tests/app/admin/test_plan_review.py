"""The page that confirms an undo or a switch, also on a node that is behind the leader."""

from __future__ import annotations

import pytest

from raft_config import Setting, config
from raft_config.admin.posting import problems, saving
from raft_config.exceptions import UnavailableError
from raft_config.proposals import cancel_schedule
from raft_config.writing.planning.reverts import plan_restore

from ...support.html_forms import read_form
from .conftest import EDIT, HISTORY, LIST, text_of
from .test_import_export import upload
from .test_plans import at, plan

SWITCH_OFF = f"{LIST}switch-off/?name=OPEN"
RESUME = f"{LIST}resume/?name=OPEN"


def undo_url(index):
    return f"{HISTORY}{index}/revert/"


def test_undo_of_a_reviewed_setting_needs_a_reason_from_the_editor(editor, update_raft_config):
    update_raft_config(SETTINGS={"LIMIT": Setting(10, review=True)})
    index = config.set("LIMIT", 20, comment="More staff")

    refused = editor.send(undo_url(index), 200)

    assert refused.context["form"].errors == {"comment": ["Give the reason for this change."]}
    assert config.LIMIT == 20


def test_reviewed_flag_needs_a_reason_to_resume_but_not_to_switch_off(editor, update_raft_config):
    update_raft_config(SETTINGS={"OPEN": Setting(default=True, review=True)})
    editor.post(SWITCH_OFF, editor.form(SWITCH_OFF))

    refused = editor.send(RESUME, 200)

    assert "Give the reason for this change." in text_of(refused)
    assert config.OPEN is False


def test_switch_off_works_again_from_the_same_page_after_a_resume(editor):
    form = editor.form(SWITCH_OFF)
    editor.post(SWITCH_OFF, form)
    config.resume("OPEN")

    editor.post(SWITCH_OFF, form)

    assert config.OPEN is False


def test_restored_scheduled_change_shows_its_start_and_keeps_its_reason(editor):
    schedule_id = config.set("LIMIT", 20, apply_at=at(1), comment="More staff")

    page = editor.get(undo_url(cancel_schedule(schedule_id).index))

    start = page.context["after"].removeprefix("From ")
    assert page.context["when"] == f"No value changes now. Scheduled from {start}."
    assert read_form(page.text)["comment"] == "More staff"


def test_restored_temporary_change_shows_its_end_and_suggests_a_missing_comment(editor):
    cancellation = cancel_schedule(plan(20, 1, 9))

    page = editor.get(undo_url(cancellation.index))

    assert " until " in page.context["when"]
    assert read_form(page.text)["comment"].startswith("Undo")


def test_restore_says_once_that_scheduled_changes_stay(editor):
    index = config.set("LIMIT", 20)
    config.set("LIMIT", 30)
    config.set("LIMIT", 40, apply_at=at(1))
    config.set("LOOSE", 2, apply_at=at(2))
    url = f"{HISTORY}{index}/restore/"

    for page in (editor.text(url), text_of(editor.send(url))):
        assert page.count("A restore does not cancel") == 1
        assert "what was scheduled for LIMIT, LOOSE since." in page
    assert plan_restore(index).effects().warnings == {
        name: f"A restore does not cancel what was scheduled for {name} since."
        for name in ("LIMIT", "LOOSE")
    }


# -- on a node that is behind


@pytest.fixture
def on_catching_up(monkeypatch):
    """Set what happens when a page asks the leader for the entries that this node lacks."""

    def set_action(action):
        for module in (problems, saving):
            monkeypatch.setattr(module, "catch_up_to_plan", lambda *_request_id: action())

    return set_action


def time_out():
    raise UnavailableError("The leader does not answer.")


def test_node_catches_up_before_it_says_that_nothing_is_left_to_change(editor, on_catching_up):
    on_catching_up(lambda: config.switch_off("OPEN"))
    page = editor.get(RESUME)
    assert [step.name for step in page.context["steps"]] == ["OPEN"]


def test_import_on_a_node_that_is_cut_off_does_not_claim_that_nothing_is_left(
    editor, on_catching_up
):
    config.LIMIT = 20
    on_catching_up(time_out)
    page = upload(editor, {"LIMIT": 20}, status=503)
    assert "cannot confirm that its values are current" in text_of(page)


def test_page_without_inputs_does_not_point_to_what_was_typed(editor, on_catching_up):
    url = undo_url(config.set("LIMIT", 20))
    form = editor.form(url)
    on_catching_up(time_out)
    assert "still below" not in text_of(editor.post(url, form, status=503))


def test_undo_is_saved_after_an_unrelated_change_has_arrived(editor, on_catching_up):
    url = undo_url(config.set("LIMIT", 20))
    form = editor.form(url)
    on_catching_up(lambda: config.set("LOOSE", 2))

    editor.post(url, form)

    assert (config.LIMIT, config.LOOSE) == (10, 2)


def test_repeated_undo_is_reported_as_saved_once_its_first_attempt_arrives(editor, on_catching_up):
    url = undo_url(config.set("LIMIT", 20))
    form = editor.form(url)

    def apply_first_attempt():
        on_catching_up(lambda: None)
        editor.post(url, form)

    on_catching_up(apply_first_attempt)
    page = editor.post(url, form, follow=True)

    assert [message.level_tag for message in page.context["messages"]] == ["success"]
    assert config.LIMIT == 10


def test_switch_off_does_not_wait_for_the_node_to_catch_up(editor, on_catching_up):
    on_catching_up(time_out)
    editor.post(SWITCH_OFF, editor.form(SWITCH_OFF))
    assert config.OPEN is False


def test_save_that_cannot_catch_up_says_that_nothing_was_stored(editor, on_catching_up):
    url = undo_url(config.set("LIMIT", 20))
    form = editor.form(url)
    config.reset("LIMIT")
    on_catching_up(time_out)

    assert "Nothing was stored." in text_of(editor.post(url, form, 503))


def test_only_a_form_waits_for_the_leader_before_it_gets_a_404(editor, on_catching_up):
    on_catching_up(time_out)
    url = f"{EDIT}?name=UNKNOWN"
    editor.get(url, 404)
    page = editor.post(url, {"comment": "Why"}, 503)
    assert "This node cannot confirm that its values are current." in text_of(page)
