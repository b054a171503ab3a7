"""Where a page has no room for a rule's list, it gives the first names and their count."""

from enum import Enum

import pytest

from raft_config import Conditional, Setting, config
from raft_config.admin.review.value_steps import coming_step
from raft_config.history.timeline_text import PLAIN
from raft_config.live.setting_state import state_in
from raft_config.state_machine.switching import off_text
from raft_config.writing.building.command_builder import encoded

from .conftest import LIMIT, LIST, changed

CONDITION = "site is one of " + ", ".join(f"abo{number:03}" for number in range(200))
SHORT = "“site is one of abo000, abo001, abo002, … (200 in all)”"
SUMMARY = f"1 for {SHORT}, else 10"


def text_with(condition):
    return encoded({"LIMIT": Conditional(10, {condition: 1})})["LIMIT"]


def test_message_after_save_and_history_name_what_was_added_and_removed(editor):
    config.set("LIMIT", Conditional(10, {CONDITION: 1}))
    editor.post(LIMIT, changed(editor.form(LIMIT), if__0=CONDITION.replace("abo007", "ben")))
    page = editor.text(LIST)
    assert f"Saved: LIMIT: For {SHORT}: added “ben” and removed abo007 (rule value: 1)." in page
    assert SUMMARY in page
    assert "added ben and removed abo007" in editor.text("/admin/raft_config/change/")


def test_value_with_a_long_list_is_summarized_instead_of_cut():
    text = text_with(CONDITION)
    assert coming_step("LIMIT", text, None).short_old == SUMMARY
    step = coming_step("LIMIT", None, text)
    assert step.stays == SUMMARY
    assert [part.text for part in step.short_new] == [SUMMARY]
    assert PLAIN.served(state_in("LIMIT", text)) == f"“{SUMMARY}”"


def test_value_with_a_long_list_still_says_that_it_is_switched_off():
    text = text_with(CONDITION)
    assert "switched off" in coming_step("LIMIT", None, off_text(text, text)).stays


@pytest.mark.parametrize(
    ("condition", "length", "words"),
    [
        (
            "user is annette, bernard, carlos, dora",
            55,
            "If user is annette, bernard, carlos, dora: 1. Else: 10.",
        ),
        (
            "user is annette, bernard, carlos, dora",
            54,
            "1 for annette, bernard, carlos, dora, else 10",
        ),
        ("user is annette, bernard, carlos", 38, "If user is annette, bernard, carlos: 1…"),
        ("user is a, b, c, d", 24, "If user is a, b, c, d: 1…"),
    ],
)
def test_only_a_list_that_does_not_fit_is_summarized(condition, length, words):
    assert state_in("LIMIT", text_with(condition)).in_few_words(length) == words


@pytest.mark.parametrize(
    ("setting", "is_quoted"),
    [
        (Setting(["Bern"]), True),
        (Setting([]), True),
        (Setting([1]), False),
        (Setting([], type=list[Enum("Size", {"SMALL": "s"})]), False),
        (Setting(["needs\nJSON"]), False),
    ],
)
def test_pasted_cells_get_quotes_only_in_a_list_of_free_text(
    editor, update_raft_config, setting, is_quoted
):
    update_raft_config(SETTINGS={"LIMIT": setting})
    assert ('data-raft-separators=",;' in editor.get(LIMIT).text) == is_quoted
