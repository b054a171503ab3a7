"""The end that the history finds for a value, and whether it was temporary the last time."""

from __future__ import annotations

import pytest

from raft_config import config, history, proposals
from raft_config.history.records import ends_of_begun
from raft_config.writing.schedule_changes import plan_keep

from .sales import at, in_admin, made, save, warnings

pytestmark = pytest.mark.usefixtures("deploy", "wait")


@pytest.mark.parametrize("remove", [proposals.cancel_schedule, proposals.edit_schedule])
def test_a_sale_that_begins_has_not_the_end_of_a_plan_that_was_removed(wait, remove):
    config.set("FEE", 20, apply_at=at(1), expires_at=at(5))
    other = config.set("FEE", 20, apply_at=at(1), expires_at=at(9))
    remove(other, **({"apply_at": at(8)} if remove is proposals.edit_schedule else {}))
    wait(2)

    assert [*ends_of_begun(history.changes()).values()] == [at(5).timestamp()]


def test_value_that_was_kept_for_good_was_not_temporary_the_last_time():
    made(plan_keep(save(20, None, 9)))
    config.FEE = 7

    assert warnings(in_admin(20)) == []


def test_price_that_begins_has_no_end_and_takes_none_from_another_plan(wait):
    config.set("FEE", 20, apply_at=at(1), comment="Price")
    config.set("BANNER", "sale", apply_at=at(1), expires_at=at(9), comment="Price")
    config.set("FEE", 20, apply_at=at(4), expires_at=at(5), comment="Sale")
    wait(2)

    ends = ends_of_begun(history.changes())
    assert {change.name: ends.get(change.index) for change in history.changes()} == {
        "FEE": None,
        "BANNER": at(9).timestamp(),
    }
    assert None not in ends.values()


def test_sale_that_begins_has_the_end_of_its_own_plan_among_equal_ones(wait):
    config.set("FEE", 20, apply_at=at(1), expires_at=at(5), comment="First")
    config.set("FEE", 20, apply_at=at(1), expires_at=at(9), comment="Second")
    config.set("FEE", 30, expires_at=at(0.5), comment="First")
    wait(2)

    ends = ends_of_begun(history.changes())
    assert {change.comment: ends[change.index] for change in history.changes(limit=2)} == {
        "First": at(5).timestamp(),
        "Second": at(9).timestamp(),
    }


def test_cancelled_plan_gives_no_end_to_an_equal_one_that_begins(wait):
    proposals.cancel_schedule(config.set("FEE", 20, apply_at=at(1), expires_at=at(1.5)))
    config.set("FEE", 20, apply_at=at(1), expires_at=at(5))
    config.set("FEE", 20, apply_at=at(0.2), expires_at=at(0.5))
    wait(2)

    assert [*ends_of_begun(history.changes()).values()] == [at(5).timestamp()]


def test_sale_that_was_planned_and_then_kept_was_not_temporary_the_last_time(wait):
    save(20, 1, 9)
    wait(2)
    made(plan_keep(history.scheduled()[0].schedule_id))
    config.FEE = 7

    assert warnings(in_admin(20)) == []
