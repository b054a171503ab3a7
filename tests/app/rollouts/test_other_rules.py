"""The rules that are not a roll-out's own are edited, and it goes on."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.contrib.auth.models import User
from django.core.exceptions import ValidationError
from django.utils import timezone

from raft_config import Conditional, approvals, config, history, rollouts
from raft_config.exceptions import (
    AwaitingApprovalError,
    ConflictError,
    InvalidCommandError,
    StaleRequestError,
)
from raft_config.flags import add_to_flag, remove_from_flag
from raft_config.history.states import current_state
from raft_config.rollouts import changes, progress, step_timer
from raft_config.schema import Setting
from raft_config.writing.planning.reverts import plan_restore
from raft_config.writing.planning.rollout_rules import RolloutRules
from raft_config.writing.planning.undo import can_undo, plan_undo
from raft_config.writing.sending import delivery

from ...support.rollouts import Supervisor, visit

VISITORS = range(100)
IN = ("customer is one of 7", True)
OUT = ("customer is 8", False)


@pytest.fixture(autouse=True)
def deploy(set_raft_config, tmp_path, transactional_db):
    def deploy(**declared):
        set_raft_config(
            SETTINGS=declared,
            CONTEXT=lambda _request: {"customer": None},
            VERSION_FILE=str(tmp_path / "version"),
        )

    deploy(BETA=Setting(default=False))
    return deploy


def start(*conditions, **options):
    rollouts.start("BETA", True, [(condition, "1h") for condition in conditions], **options)


def rules():
    return RolloutRules.of(current_state("BETA"))


def plan(*other):
    return rules().plan(other, rules().absorbed)


def cases(name="BETA"):
    return list(current_state(name).cases)


def progress_so_far():
    status = rollouts.status("BETA")
    return status.state, status.rollout.id, status.rollout.step, status.due_at


def test_step_timer_visitors_and_counts_stay():
    start("50 %")
    supervisor = Supervisor()
    values = visit("BETA", VISITORS)
    supervisor.poll()
    before = progress_so_far()
    assert add_to_flag("BETA", "customer", 7)
    assert (cases(), progress_so_far()) == ([IN, ("50 %", True)], before)
    assert visit("BETA", VISITORS) == values
    supervisor.poll()
    assert rollouts.status("BETA").tally.new.requests == 2 * sum(values)


@pytest.mark.parametrize("edits", [2, 3, 8])
def test_timer_outlasts_more_edits_than_are_searched_at_once(monkeypatch, edits):
    monkeypatch.setattr(progress, "SEARCHED_CHANGES", 3)
    start("10 %", "50 %")
    rollouts.next_step("BETA")
    (step,) = history.changes(limit=1)
    for customer in range(edits):
        add_to_flag("BETA", "customer", customer)
    monkeypatch.setattr(step_timer, "_last_answers", {})  # as in another process
    assert rollouts.status("BETA").since == step.note.changed_at


def test_timer_outlasts_many_edits_around_a_rename(monkeypatch, deploy):
    monkeypatch.setattr(progress, "SEARCHED_CHANGES", 3)
    start("50 %")
    since = rollouts.status("BETA").since
    deploy(NEW=Setting(default=False, renamed_from=["BETA"]))
    for customer in range(4):
        add_to_flag("NEW", "customer", customer)
        monkeypatch.setattr(step_timer, "_last_answers", {})
        assert rollouts.status("NEW").since == since


def test_earlier_edits_are_not_loaded_again_at_each_poll(monkeypatch):
    monkeypatch.setattr(progress, "SEARCHED_CHANGES", 4)
    start("50 %")
    for customer in range(6):
        add_to_flag("BETA", "customer", customer)
    since = rollouts.status("BETA").since
    add_to_flag("BETA", "customer", 7)
    monkeypatch.delattr(progress.records, "changes")
    assert rollouts.status("BETA").since == since


def test_guard_still_takes_it_back_and_leaves_the_exceptions():
    start("50 %")
    plan(IN, OUT).propose()
    visit("BETA", VISITORS, fails=bool)
    Supervisor().poll()
    assert (rollouts.status("BETA").state, cases()) == ("taken back", [IN, OUT])


def test_customers_stay_in_and_out_through_all_steps_and_the_finish():
    start("staff", "50 %", "100 %")
    plan(OUT, IN).propose()
    for _step in range(3):
        rollouts.next_step("BETA")
        assert config.context(customer=7).BETA
        assert not config.context(customer=8, staff=True).BETA
    assert (rollouts.status("BETA").state, config.BETA) == ("finished", True)


def test_list_that_a_step_has_absorbed_is_edited_for_the_take_back():
    add_to_flag("BETA", "customer", 7, 9)
    start("100 %")
    since = rollouts.status("BETA").since
    assert remove_from_flag("BETA", "customer", 9)
    assert not remove_from_flag("BETA", "customer", 9)
    assert rollouts.status("BETA").since == since
    rollouts.take_back("BETA")
    assert cases() == [IN]


def test_take_back_drops_an_absorbed_rule_that_an_exception_overrides():
    config.BETA = Conditional(False, [("5 %", False), ("customer is 8", True), IN])
    start("100 %")
    plan(("5 %", False), OUT).propose()
    rollouts.take_back("BETA")
    assert cases() == [("5 %", False), OUT, IN]


def test_exception_goes_before_a_leftover_share_which_the_next_step_widens():
    config.BETA = Conditional(False, {"30 %": True}, salt="an earlier name")
    before = visit("BETA", VISITORS)
    start("staff", "50 %")
    plan(OUT).propose()
    rollouts.next_step("BETA")
    assert cases() == [OUT, ("staff", True), ("50 %", True)]
    rollouts.take_back("BETA")
    assert (cases(), visit("BETA", VISITORS)) == ([OUT, ("30 %", True)], before)


def test_list_of_a_step_is_left_alone():
    start("customer is one of 8, 9")
    plan(OUT).propose()
    assert not add_to_flag("BETA", "customer", 9)
    assert add_to_flag("BETA", "customer", 7, 8)
    assert cases() == [IN, ("customer is one of 8, 9", True)]
    with pytest.raises(InvalidCommandError, match="A step of the roll-out of BETA lists"):
        remove_from_flag("BETA", "customer", 7, 9)
    assert remove_from_flag("BETA", "customer", 7)
    assert cases() == [("customer is one of 8, 9", True)]


@pytest.mark.usefixtures("shares_may_add_up")
def test_edit_is_refused_if_the_next_step_would_absorb_another_share():
    config.BETA = Conditional(False, [("10 %", True), OUT])
    start("10 %", "15 %")
    assert add_to_flag("BETA", "customer", 7)
    assert cases() == [IN, ("10 %", True), OUT, ("10 %", True)]
    with pytest.raises(InvalidCommandError, match="would change who is in the roll-out"):
        add_to_flag("BETA", "customer", 8)


def test_edit_that_would_make_a_later_step_fail_is_refused():
    start("10 %", "staff")
    with pytest.raises(ValidationError, match="never reached"):
        plan(("staff", False))


def test_rollout_with_an_end_is_not_made_permanent():
    end = timezone.now() + timedelta(days=1)
    start("10 %", expires_at=end)
    add_to_flag("BETA", "user", "ada")
    assert current_state("BETA").end.at == end.timestamp()


@pytest.mark.parametrize("stop", [rollouts.pause, config.switch_off, rollouts.unpause])
def test_edit_and_its_undo_leave_the_rollout_as_it_is(stop):
    start("50 %")
    stop("BETA")
    before = progress_so_far()
    index = plan(OUT).propose().index
    assert (progress_so_far(), can_undo(index)) == (before, True)
    plan_undo(index).propose()
    assert (progress_so_far(), cases()) == (before, [("50 %", True)])
    rollouts.take_back("BETA")
    assert cases() == []


def test_restore_that_undoes_an_edit_and_resumes_restarts_only_the_timer():
    start("50 %")
    before = rollouts.status("BETA")
    plan(OUT).propose()
    config.switch_off("BETA")
    plan_restore(before.index).propose()
    after = rollouts.status("BETA")
    assert (after.state, after.rollout) == ("running", before.rollout)
    assert after.since == after.changes[-1].note.changed_at


def test_edit_says_that_it_goes_on_and_warns_only_of_its_own_mistakes():
    start("customer is 1", "50 %")
    assert [consequence.text for consequence in plan(OUT).effects().consequences] == [
        "The roll-out of BETA keeps its step, its visitors and its counts."
    ]
    assert "nobody" in plan(("user is nobody", False)).effects().warnings["BETA"]
    assert "can override" in plan(IN, ("user is ada", False)).effects().warnings["BETA"]


def test_of_an_edit_and_a_step_at_the_same_time_neither_overwrites_the_other():
    start("10 %", "50 %", guard=False)
    step = changes.command_for(rollouts.status("BETA"), changes.NEXT, changes.Author())
    plan(OUT).propose()
    with pytest.raises(ConflictError):
        delivery.send(step)
    edit = plan(IN)
    Supervisor().poll(3600)
    with pytest.raises(ConflictError):
        edit.propose()
    assert cases() == [OUT, ("50 %", True)]


def test_edit_waits_for_its_approval_and_a_step_makes_the_request_stale(deploy):
    def request(customer):
        with pytest.raises(AwaitingApprovalError) as raised:
            add_to_flag("BETA", "customer", customer, user=ada, comment="They asked")
        return raised.value.number

    ada = User.objects.create_superuser("ada")
    bob = User.objects.create_superuser("bob")
    start("10 %", "50 %", guard=False)
    deploy(BETA=Setting(default=False, approval=True))
    before = progress_so_far()
    approvals.approve(request(7), user=bob)
    assert (cases(), progress_so_far()) == ([IN, ("10 %", True)], before)
    number = request(8)
    Supervisor().poll(3600)
    with pytest.raises(StaleRequestError):
        approvals.approve(number, user=bob)
    assert cases() == [IN, ("50 %", True)]


@pytest.mark.slow
def test_edit_after_a_rename_keeps_the_visitors_and_the_timer(deploy):
    start("50 %")
    before = visit("BETA", VISITORS), rollouts.status("BETA").due_at
    deploy(NEW=Setting(default=False, renamed_from=["BETA"]))
    add_to_flag("NEW", "customer", 7)
    assert cases("NEW") == [IN, ("50 %", True)]
    assert (visit("NEW", VISITORS), rollouts.status("NEW").due_at) == before
