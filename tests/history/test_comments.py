"""What the app has written into a comment is translated, and what a person has written is not."""

import ast
from pathlib import Path

import pytest
from django.utils import translation

import raft_config
from raft_config.history import comments
from raft_config.history.comments import comment_in_words

GUARD = (
    "Taken back: 1,200 of 2,400 requests failed with the new value, 0 of 9,000 with the old one. "
    "Adjusted for heavy users, that is 49.5 % against 0.0 %."
)


def german(sentence, facts=None):
    translated = translation.gettext(sentence)
    assert translated != sentence
    return translated if facts is None else translated % facts


def test_our_sentences_are_translated_up_to_the_first_that_a_person_wrote():
    with translation.override("de"):
        stored = "Step 2 of 3: version is 1.5. It has no guard. Now. Roll-out paused."
        assert comment_in_words(stored) == (
            f"Schritt 2 von 3: version is 1.5. {german('It has no guard.')} Now. Roll-out paused."
        )
        assert comment_in_words("Reverted 12") == german("Reverted %d", 12)
        for own in ("", "Reverted 12 by mistake", "Roll-out paused.?", "100 % sure"):
            assert comment_in_words(own) == own


def test_figures_and_durations_are_as_the_reader_writes_them():
    with translation.override("de"):
        found = comment_in_words(GUARD)
        assert [part for part in ("1.200", "9.000", "49,5 %") if part not in found] == []
        assert [word for word in ("Taken", "failed", "Adjusted") if word in found] == []
        waits = "At the present rate, there will be enough visitors in about %s."
        assert comment_in_words(waits % "3 hours") == german(waits, "3 Stunden")
        held = "Response time: 9.5 ms with the new value, 1.0 ms with the old one."
        assert comment_in_words(held).startswith(f"{german('Response time')}: 9,5 ms")


@pytest.mark.parametrize("stored", [GUARD, "Step 1 of 2: 10 %.", "Approved by ada (request 7): x"])
def test_english_stays_as_it_is_stored(stored):
    assert comment_in_words(stored) == stored


@pytest.mark.slow
def test_each_sentence_is_one_that_the_app_writes():
    files = set(Path(raft_config.__file__).parent.rglob("*.py")) - {Path(comments.__file__)}
    nodes = (node for file in files for node in ast.walk(ast.parse(file.read_bytes())))
    written = {node.value for node in nodes if isinstance(node, ast.Constant)}
    imported = {comments.APPROVED, comments.RESTORED, comments.DETACHED, comments.UNDOES}
    assert set(comments.SENTENCES) - written == imported | {*comments.OF_EARLIER_RELEASES}


def test_name_that_looks_like_a_figure_stays_as_it_is():
    with translation.override("de"):
        for name in ("1,000", "3 hours"):
            stored = comments.APPROVED % {"user": name, "number": 7}
            assert comment_in_words(stored) == german(
                comments.APPROVED, {"user": name, "number": 7}
            )


def test_reason_after_our_sentence_stays_as_it_is():
    with translation.override("de"):
        assert comment_in_words("Ended early. Sold out") == f"{german('Ended early.')} Sold out"
        assert comment_in_words("Reverted 12. Too soon") == f"{german('Reverted %d', 12)}. Too soon"
        step = "Step %(number)d of %(count)d: %(condition)s"
        facts = {"number": 1, "count": 2, "condition": "Roll-out paused"}
        assert comment_in_words(step % facts) == german(step, facts)
