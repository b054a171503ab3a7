"""The summary of a change to long values, to rules, to a roll-out or to a setting that is off."""

from dataclasses import replace

import pytest

from raft_config import Conditional, Setting
from raft_config.history.change_summary import PLAIN, Style, summarize
from raft_config.history.comparison import lost_rules, side_of
from raft_config.live.rollout import Rollout, Step
from raft_config.schema import display
from raft_config.state_machine.switching import off_text, switched_text

TERMS = (
    "All paid orders that reach us by noon are packed on the same day and arrive within three days"
)
NOTE = Setting(TERMS, type="text")
SIZE = Setting(20)
FLAG = Setting(default=False)
TAGS = Setting(["new"])


def size(value):
    _cleaned, text = SIZE.clean_with_text(value)
    return text


ROLLOUT = Rollout("id", size(50), before=None, steps=(Step("50 %", 60),))
HALF = size(Conditional(20, {"50 %": 50}))
RUNNING = ROLLOUT.added_to(HALF)
PAUSED = replace(ROLLOUT, is_paused=True).added_to(HALF)


@pytest.fixture(autouse=True)
def _declared(set_raft_config):
    set_raft_config(SETTINGS={"NOTE": NOTE, "SIZE": SIZE, "FLAG": FLAG, "TAGS": TAGS})


def text_change(old, new, style=PLAIN):
    return summarize("NOTE", NOTE.encode(old), NOTE.encode(new), style)


def with_rules(rules):
    return size(Conditional(20, rules))


@pytest.mark.parametrize(
    ("new", "sentence"),
    [
        (TERMS.replace("three", "five"), "… on the same day and arrive within [three → five] days"),
        (
            TERMS.replace("three", "three working"),
            "… the same day and arrive within three [+ working ]days",
        ),
        (TERMS.replace("three ", ""), "… on the same day and arrive within [- three ]days"),
    ],
)
def test_long_text_shows_the_changed_words_in_their_context(new, sentence):
    assert text_change(TERMS, new) == sentence


def test_added_words_are_not_shortened_like_their_context():
    addition = " ".join(f"word{number}" for number in range(100))
    assert addition in text_change(TERMS, f"{TERMS} {addition}", Style(width=1000))


def test_short_texts_are_shown_in_full():
    old = "The shop is open from nine until five on Monday"
    new = "The shop is open from nine until five on Friday"
    assert text_change(old, new) == f"{old} → {new}"


def test_reset_of_a_long_text_says_that_it_is_the_default_again():
    edited = NOTE.encode(TERMS.replace("three", "five"))
    assert summarize("NOTE", edited, None).endswith("[five → three] days; back to the default")


@pytest.mark.parametrize(
    ("old", "new", "shown"),
    [
        ("/media/images/summer/a.png", "/media/images/summer/b.png", "/media/images/summer/b.png"),
        (
            "/media/images/summer/large/a.png",
            "/media/images/summer/large/b.png",
            "…mer/large/b.png",
        ),
        ("/media/images/a/summer/large.png", "/media/images/b/big.png", "/media/images/b/big.png"),
    ],
    ids=["both fit", "late difference", "early difference"],
)
def test_common_beginning_is_cut_only_if_it_would_hide_the_difference(old, new, shown):
    assert text_change(old, new, Style(width=30)).endswith(f" → {shown}")


def test_items_are_named_if_only_one_of_the_lists_is_long():
    tags = [f"season{number}" for number in range(4)]
    short = TAGS.encode(tags)
    long = TAGS.encode([*tags, "recommendations", "bestsellers"])
    assert summarize("TAGS", short, long) == "Added “recommendations”, “bestsellers”"
    assert summarize("TAGS", long, short) == "Removed “recommendations”, “bestsellers”"


def test_style_can_leave_defaults_unmarked():
    style = Style(marks_defaults=False)
    assert summarize("SIZE", None, size(5), style) == "20 → 5"
    assert summarize("SIZE", with_rules({"staff": 1}), None, style) == "Removed staff"


def test_reset_of_rules_and_value_names_the_default_once():
    old = size(Conditional(5, {"staff": 1}))
    assert summarize("SIZE", old, None) == "Removed staff; 5 → 20 (default)"


def test_switching_off_a_default_is_not_called_a_reset():
    assert summarize("FLAG", None, switched_text(None, off=True)) == "Switched off"


def test_change_of_a_flag_that_is_off_only_adds_that_it_stays_off():
    old = switched_text(FLAG.encode(False), off=True)
    new = switched_text(FLAG.encode(True), off=True)
    assert summarize("FLAG", old, new) == "off → on; still switched off"


def test_end_of_a_temporary_value_while_off_says_what_visitors_get():
    usual = size(Conditional(5, {"staff": 9}))
    old = off_text(kept=usual, meanwhile=size(Conditional(1, {"staff": 9})))
    new = off_text(kept=usual, meanwhile=usual)
    assert summarize("SIZE", old, new) == "1 → 5; still switched off; visitors get 5"


def test_resuming_does_not_claim_a_change_of_the_value_that_was_held():
    held = size(Conditional(5, {"staff": 9}))
    off = off_text(kept=held, meanwhile=with_rules({"staff": 9}))
    assert summarize("SIZE", off, held) == "Resumed"


def test_replacing_every_name_of_a_list_is_an_edit_of_its_rule():
    old = with_rules({"user is one of 11, 12": 1})
    new = with_rules({"user is one of 21, 22": 1})
    assert "added 21, 22 and removed 11, 12" in summarize("SIZE", old, new)


def test_new_salt_reassigns_nobody_if_there_are_no_shares():
    old = size(Conditional(20, {"staff": 1}, salt="one"))
    new = size(Conditional(20, {"staff": 1}, salt="another"))
    assert summarize("SIZE", old, new) == "The same rules as before"


@pytest.mark.parametrize(
    ("new_values", "lost_values"),
    [([1, 3], ["2"]), ([1, 2, 4], []), ([1, 4], ["3"])],
    ids=["one removed", "one edited", "one of each"],
)
def test_split_loses_only_the_arms_that_are_gone(new_values, lost_values):
    def split(values):
        rules = [("25 %", value) for value in values]
        return side_of("SIZE", with_rules(rules), display)

    old = split([1, 2, 3])
    lost = lost_rules(old, split(new_values))
    assert [old.rules[rule].text for rule in lost] == lost_values


def test_rule_edit_during_a_pause_neither_pauses_nor_continues_the_rollout():
    edited = replace(ROLLOUT, is_paused=True).added_to(with_rules({"staff": 1, "50 %": 50}))
    assert summarize("SIZE", PAUSED, edited) == "Added staff: 1"


def test_take_back_of_a_paused_rollout_and_its_undo_are_named():
    assert summarize("SIZE", PAUSED, None).startswith("Roll-out taken back;")
    assert summarize("SIZE", None, PAUSED) == "Roll-out paused; added 50 %: 50"


def test_rollout_that_returns_at_its_first_step_is_continued():
    sentence = summarize("SIZE", size(1), RUNNING, is_expiry=True)
    assert sentence == "Roll-out continued; added 50 %: 50; for everybody else: 1 → 20"


def test_rule_edit_does_not_interrupt_a_temporary_rollout():
    edited = ROLLOUT.added_to(with_rules({"staff": 1, "50 %": 50}))
    assert summarize("SIZE", RUNNING, edited, is_temporary=True) == "Added staff: 1"


@pytest.mark.parametrize(
    ("value", "sentence"),
    [
        (1, "Roll-out interrupted; removed 50 %; 20 → 1"),
        (Conditional(50, {"50 %": 50}), "Roll-out interrupted; for everybody else: 20 → 50"),
        (50, "Removed 50 %; 20 → 50"),
    ],
)
def test_temporary_value_interrupts_a_rollout_unless_it_may_be_the_last_step(value, sentence):
    assert summarize("SIZE", RUNNING, size(value), is_temporary=True) == sentence


def test_edited_list_is_recognized_by_its_names_in_a_rule_for_staff():
    old = with_rules({"staff and user is ann, bob": 50, "staff and user is cyd, dan": 50})
    new = with_rules({"staff and user is cyd, dan, eve": 50})
    assert ": added “eve” (rule value: 50); removed " in summarize("SIZE", old, new)
