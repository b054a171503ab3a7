"""A scheduled base value follows the later edits of the rules that it has only copied."""

from __future__ import annotations

import pytest

from raft_config import Conditional, Setting, approvals, config, history, proposals, rollouts
from raft_config.exceptions import AwaitingApprovalError
from raft_config.flags import add_to_flag, remove_from_flag
from raft_config.history.states import current_state
from raft_config.writing.planning import plan as planning
from raft_config.writing.planning.plan import ChangePlan
from raft_config.writing.planning.renamed_accounts import Rename
from raft_config.writing.planning.undo import can_undo
from raft_config.writing.sending import delivery

from ...support.rollouts import Supervisor, visit
from .sales import at, timeline, warnings

pytestmark = pytest.mark.usefixtures("wait")

ADA = {"user is ada": 1}
BOB = {"user is bob": 2}


@pytest.fixture(autouse=True)
def _site(deploy):
    deploy(BETA=Setting(False), PRICE=Setting(30, approval=True))


@pytest.fixture
def friday():
    config.FEE = Conditional(5, ADA)
    return config.set("FEE", 7, apply_at=at(9), comment="The new price")


def last(name="FEE"):
    state = history.timeline(name).spans[-1].state
    return state.value, dict(state.cases)


def scheduled_rules():
    return [dict(change.sets.cases) for change in current_state("FEE").planned]


def test_edit_outlasts_the_scheduled_value_which_keeps_its_id_and_reason(friday, wait):
    config.FEE = Conditional(5, BOB)

    (row,) = history.scheduled()
    assert (row.schedule_id, row.note.comment) == (friday, "The new price")
    wait(9)
    assert [config.context(user=name).FEE for name in ("ada", "bob", "cyd")] == [7, 2, 7]


@pytest.mark.parametrize("end", [None, 12])
def test_preview_does_not_warn_that_either_change_is_lost(end):
    config.FEE = Conditional(5, ADA)
    config.set("FEE", 7, apply_at=at(9), expires_at=at(end))
    plan = ChangePlan({"FEE": Conditional(5, BOB)})
    assert not any("this edit" in text for text in warnings(plan))
    assert not any(consequence.clashes for consequence in plan.effects().consequences)
    assert dict(history.timeline("FEE").spans[1].state.cases) == ADA


def test_it_goes_on_following_after_all_rules_were_removed(friday):
    config.reset("FEE")
    assert last() == (7, {})
    config.FEE = Conditional(6, BOB)
    assert last() == (7, BOB)


def test_undo_restores_the_scheduled_value_too(friday):
    earlier = timeline()
    edit = config.set("FEE", Conditional(5, BOB))
    assert can_undo(edit)
    config.revert(edit)
    assert timeline() == earlier


def test_it_follows_after_its_time_was_edited(friday):
    config.FEE = Conditional(5, ADA | BOB)
    proposals.edit_schedule(friday, apply_at=at(10))
    config.FEE = Conditional(5, BOB)
    assert last() == (7, BOB)


def test_it_follows_after_a_rename(deploy, friday):
    deploy(FEE=None, COST=Setting(5, renamed_from=["FEE"]))
    config.set("COST", 8, apply_at=at(10))
    config.COST = Conditional(5, BOB)
    assert [dict(span.state.cases) for span in history.timeline("COST").spans] == [BOB] * 3


def test_visitors_stay_in_a_share_that_was_added(friday, wait):
    def chosen():
        return [number for number in range(99) if config.context(user=f"u{number}").FEE == 3]

    config.FEE = Conditional(5, {"20 %": 3})
    earlier = chosen()
    wait(9)
    assert chosen() == earlier != []


def test_rules_of_a_rollout_are_not_copied_but_an_edit_beside_them_is():
    add_to_flag("BETA", "user", "ada")
    config.BETA = Conditional(False, {"user is ada": True, "language is de": False})
    config.set("BETA", True, apply_at=at(9))
    rollouts.start("BETA", True, [("10 %", "1d")])

    assert remove_from_flag("BETA", "user", "ada")

    assert last("BETA") == (True, {"language is de": False})


def test_share_that_the_guard_has_removed_does_not_come_back():
    config.FEE = Conditional(5, {"50 %": 8})
    config.set("FEE", 7, apply_at=at(9))
    rollouts.start("FEE", 8, [("50 %", "1d")])
    visit("FEE", range(300), fails=lambda value: value == 8)

    Supervisor().poll()

    assert rollouts.status("FEE").state == "taken back"
    assert last() == (7, {})


def test_approved_edit_is_followed(django_user_model):
    for name in ("eve", "fay"):
        django_user_model.objects.create_superuser(name)
    with approvals.without_approval("To begin with"):
        config.set("PRICE", Conditional(30, ADA))
        config.set("PRICE", 35, apply_at=at(9))
    with pytest.raises(AwaitingApprovalError) as waiting:
        config.set("PRICE", Conditional(30, BOB), user="eve", comment="Ada has left")
    assert last("PRICE") == (35, ADA)

    approvals.approve(waiting.value.number, user="fay")

    assert last("PRICE") == (35, BOB)


def test_first_rule_outlasts_a_value_that_was_scheduled_without_any():
    config.set("FEE", 7, apply_at=at(9))
    config.FEE = Conditional(5, ADA)
    assert last() == (7, ADA)


def test_visitor_who_is_kept_out_stays_out_after_a_launch():
    add_to_flag("BETA", "user", "ada")
    config.set("BETA", True, apply_at=at(9))
    config.BETA = Conditional(False, {"user is mallory": False, "user is ada": True})
    assert last("BETA") == (True, {"user is mallory": False, "user is ada": True})


def test_scheduled_temporary_value_follows_too(wait):
    config.FEE = Conditional(5, ADA)
    config.set("FEE", 4, apply_at=at(2), expires_at=at(3))
    config.FEE = Conditional(5, BOB)
    wait(2)
    assert [config.context(user=name).FEE for name in ("ada", "bob")] == [4, 2]


@pytest.mark.parametrize("hour", [0.5, 2])
def test_return_to_the_present_base_value_after_another_one_follows(wait, hour):
    config.FEE = Conditional(5, ADA)
    config.set("FEE", 5, apply_at=at(9))
    config.set("FEE", 7, apply_at=at(2))
    wait(hour)
    config.FEE = Conditional(config.base_value("FEE"), BOB)
    assert last() == (5, BOB)


def test_value_that_was_scheduled_during_a_sale_for_everybody_follows(wait):
    config.FEE = Conditional(5, ADA)
    config.set("FEE", Conditional(3), expires_at=at(2))
    config.set("FEE", 7, apply_at=at(9))
    wait(2)
    config.FEE = Conditional(5, BOB)
    assert last() == (7, BOB)


def test_rules_that_are_kept_for_good_are_followed(friday):
    proposals.keep_for_good(config.set("FEE", Conditional(5, BOB), expires_at=at(2)))
    assert last() == (7, BOB)


@pytest.mark.parametrize("first", ["rule", "price"])
def test_it_gets_the_rules_that_are_scheduled_before_it(first):
    changes = {"rule": (Conditional(5, BOB), 2), "price": (7, 9)}
    for value, hour in (changes.pop(first), *changes.values()):
        config.set("FEE", value, apply_at=at(hour))
    assert last() == (7, BOB)


def test_equal_values_on_both_sides_of_a_scheduled_rule_get_different_rules():
    config.FEE = 7
    for hour in (1, 3):
        config.set("FEE", 7, apply_at=at(hour))
    rule = config.set("FEE", Conditional(5, BOB), apply_at=at(2))
    assert scheduled_rules() == [{}, BOB, BOB]
    proposals.cancel_schedule(rule)
    assert scheduled_rules() == [{}, {}]


def test_it_follows_when_its_cancellation_is_undone(friday):
    cancellation = proposals.cancel_schedule(friday)
    config.FEE = Conditional(5, BOB)
    config.revert(cancellation.index)
    assert last() == (7, BOB)


def test_it_takes_no_scheduled_rule_along_when_it_is_started_early(friday):
    config.set("FEE", Conditional(5, BOB), apply_at=at(2))
    proposals.edit_schedule(friday, apply_at=None)
    assert history.timeline("FEE").spans[0].state.given == Conditional(7, ADA)


@pytest.mark.parametrize(("end", "rules"), [(3, ADA), (5, {}), (None, {})])
def test_it_copies_a_temporary_rule_only_if_it_ends_no_later(end, rules):
    config.set("FEE", Conditional(5, ADA), expires_at=at(4))
    # A script would be refused, but an editor may confirm that the rule ends early.
    index = config.set("FEE", 7, apply_at=at(2), expires_at=at(end), origin="admin")
    assert (scheduled_rules(), config.meta.index) == ([rules], index)


def test_requested_value_gets_the_rules_that_were_scheduled_while_it_waited(django_user_model):
    for name in ("eve", "fay"):
        django_user_model.objects.create_superuser(name)
    with pytest.raises(AwaitingApprovalError) as waiting:
        config.set("PRICE", 35, apply_at=at(9), user="eve", comment="Costs")
    with approvals.without_approval("A contract"):
        config.set("PRICE", Conditional(30, BOB), apply_at=at(2))
    approvals.approve(waiting.value.number, user="fay")
    assert last("PRICE") == (35, BOB)


def test_it_follows_after_a_user_was_renamed(friday):
    Rename("user", "ada", "adele").follow()
    config.FEE = Conditional(5, BOB)
    assert last() == (7, BOB)


def test_restore_sees_no_difference_between_a_scheduled_value_and_an_equal_one(wait):
    first = config.set("FEE", 7)
    config.set("FEE", 7, apply_at=at(1))
    wait(1)
    assert config.restore(first) is None


def test_new_salt_is_followed():
    config.FEE = Conditional(5, {"20 %": 3})
    config.set("FEE", 7, apply_at=at(9))
    config.FEE = Conditional(5, {"20 %": 3}, salt="other")
    assert history.timeline("FEE").spans[-1].state.conditional.salt == "other"


def test_own_salt_is_kept_while_no_rule_has_a_share():
    config.FEE = Conditional(5, {"20 %": 3}, salt="other")
    config.FEE = Conditional(5, BOB)
    config.FEE = Conditional(5, {"20 %": 3})
    assert history.timeline("FEE").spans[-1].state.conditional.salt == "other"


def test_change_of_only_the_base_value_takes_one_entry(friday):
    assert config.set("FEE", 6) == config.meta.index == friday + 1


# -- what stays as it was scheduled


def test_scheduled_reset_stays_one():
    config.FEE = 6
    config.reset("FEE", apply_at=at(9))
    config.FEE = Conditional(6, BOB)
    assert last() == (5, {})


def test_flag_that_goes_off_for_everybody_stays_so():
    config.BETA = Conditional(True, {"language is de": False})
    config.set("BETA", False, apply_at=at(9))
    config.BETA = Conditional(False, {"language is fr": True})
    assert last("BETA") == (False, {"language is de": False})


@pytest.mark.parametrize(("present", "own"), [(ADA, {}), ({}, {}), (ADA, ADA)])
def test_conditional_means_all_of_its_rules(present, own):
    config.FEE = Conditional(5, present)
    config.set("FEE", Conditional(7, own), apply_at=at(9))
    config.FEE = Conditional(5, BOB)
    assert last() == (7, own)


def test_own_rules_stay_although_the_setting_has_had_them_meanwhile():
    config.FEE = Conditional(5, ADA)
    config.set("FEE", Conditional(7, BOB), apply_at=at(9))
    config.revert(config.set("FEE", Conditional(5, BOB)))
    assert last() == (7, BOB)


def test_temporary_rule_is_not_made_permanent(friday):
    config.set("FEE", Conditional(5, ADA | BOB), expires_at=at(12), origin="admin")
    assert last() == (7, ADA)


# -- values without a mark; tests/upgrade/test_way_back.py has them from the real release 2.0


@pytest.fixture
def schedule_unmarked(monkeypatch):
    def schedule(value, hour):
        with monkeypatch.context() as earlier_release:
            earlier_release.setattr(planning, "marked", lambda _name, text, **_: text)
            earlier_release.setattr(delivery, "prepare_schedule", lambda *_: [])
            return config.set("FEE", value, apply_at=at(hour))

    config.FEE = Conditional(5, ADA)
    return schedule


def test_unmarked_values_follow_even_if_they_equal_each_other_or_the_present_one(schedule_unmarked):
    for hour, value in enumerate([7, 5, 7, 5], start=1):
        schedule_unmarked(value, hour)
    for rules in (BOB, ADA | BOB):
        config.FEE = Conditional(5, rules)
        assert scheduled_rules() == [rules] * 4


@pytest.mark.parametrize("value", [Conditional(5, ADA), Conditional(7, BOB), Conditional(7)])
def test_unmarked_value_that_alters_the_rules_or_nothing_stays(schedule_unmarked, value):
    schedule_unmarked(value, 9)
    for rules in (BOB, {}, {"staff": 3}):
        config.FEE = Conditional(6, rules)
        assert last() == (value.value, dict(value.cases))


def test_unmarked_value_follows_after_its_time_was_edited(schedule_unmarked):
    proposals.edit_schedule(schedule_unmarked(7, 9), apply_at=at(10))
    config.FEE = Conditional(5, BOB)
    assert last() == (7, BOB)
