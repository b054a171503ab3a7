"""An editor enters a start or an end, and leaves the value as it is."""

from __future__ import annotations

from raft_config import Setting, config, history, rollouts

from .conftest import LIMIT, ORDERS, text_of
from .test_plans import at, served, typed

NEEDS_A_VALUE = "A time belongs to a change."


def test_end_brings_back_the_default_without_storing_it(editor):
    config.LIMIT = 20

    review = editor.send(LIMIT, 200, expires_at=typed(2), _preview="")
    editor.send_again(review)

    assert "The present value ends, and 10 returns." in text_of(review)
    assert served() == [(None, 20), (2, 10)]
    assert history.timeline("LIMIT").spans[-1].state.is_default


def test_end_after_a_rollout_brings_back_the_value_from_before_it(editor):
    config.LIMIT = 15
    rollouts.start("LIMIT", 20, [("50 %", "1h")])
    rollouts.next_step("LIMIT")

    editor.send(LIMIT, expires_at=typed(2))

    assert [span.state.given for span in history.timeline("LIMIT").spans] == [20, 15]


def test_end_before_a_scheduled_change_brings_back_the_previous_value_until_then(editor):
    config.LIMIT = 20
    config.set("LIMIT", 30, apply_at=at(9))

    editor.send(LIMIT, expires_at=typed(2))

    assert served() == [(None, 20), (2, 10), (9, 30)]


def test_end_does_not_bring_back_a_value_that_can_no_longer_be_read(editor, update_raft_config):
    config.LIMIT = 20
    update_raft_config(SETTINGS={"LIMIT": Setting("#ffffff", type="colour")})
    config.LIMIT = "#000000"

    assert NEEDS_A_VALUE in text_of(editor.send(LIMIT, 200, expires_at=typed(2)))


def test_start_does_not_bring_back_the_previous_value(editor):
    config.LIMIT = 20

    assert NEEDS_A_VALUE in text_of(editor.send(LIMIT, 200, apply_at=typed(2)))
    assert served() == [(None, 20)]


def test_page_of_a_group_does_not_guess_which_value_is_to_end(editor):
    assert NEEDS_A_VALUE in text_of(editor.send(ORDERS, 200, expires_at=typed(2)))
