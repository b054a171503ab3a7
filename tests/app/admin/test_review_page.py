"""The review before a save: what it promises, and how it asks for a reason."""

from __future__ import annotations

from raft_config import Setting

from .conftest import LIMIT, LIST, text_of
from .test_plans import plan, typed

CORRECT_IT = "Please correct what is marked below."


def test_review_without_an_approval_promises_the_change_at_once_and_needs_a_reason(
    editor, update_raft_config
):
    update_raft_config(SETTINGS={"LIMIT": Setting(10, review=True)})

    review = editor.send(LIMIT, 200, LIMIT="20")
    assert "In force at once." in text_of(review)
    assert CORRECT_IT not in text_of(review)
    assert review.text.count('name="comment"') == 1

    assert CORRECT_IT in text_of(editor.send_again(review, 200))


def test_offer_that_is_chosen_without_a_required_reason_is_offered_again(
    editor, update_raft_config
):
    plan(20, 1, 9)
    update_raft_config(SETTINGS={"LIMIT": Setting(10, review=True)})
    review = editor.send(LIMIT, 200, LIMIT="35", apply_at=typed(2), expires_at=typed(10))
    offer = review.context["offers"][-1]

    again = text_of(editor.send_again(review, 200, _offer=offer.key))

    assert "Give the reason for this change." in again
    assert offer.label in again
    assert "all nodes run this release" not in again


def test_review_of_a_rollout_says_when_its_reason_is_missing(editor, update_raft_config):
    update_raft_config(SETTINGS={"LIMIT": Setting(10, review=True)})

    review = editor.send(f"{LIST}rollout/?name=LIMIT", 200, value="20")

    assert CORRECT_IT not in text_of(review)
    assert CORRECT_IT in text_of(editor.send_again(review, 200))
