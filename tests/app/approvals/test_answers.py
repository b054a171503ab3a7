"""What an approver is told about a request, and when an answer is refused."""

from __future__ import annotations

from datetime import timedelta

import pytest
import time_machine
from django.utils import timezone

from raft_config import Setting, approvals, config, history
from raft_config.approvals import RequestStatus
from raft_config.approvals.requests import (
    consequences_of,
    effect_in_words,
    plan_answer,
    waiting_for,
)
from raft_config.exceptions import ApprovalRefusedError, InvalidCommandError, StaleRequestError
from raft_config.history.states import current_state
from raft_config.writing.building.command_builder import Author

from .conftest import ask, filed, person


def in_hours(hours):
    return timezone.now() + timedelta(hours=hours)


def test_unknown_request_cannot_be_answered(bob):
    with pytest.raises(StaleRequestError, match="There is no request 99"):
        approvals.approve(99, user=bob)


def test_only_an_unanswered_request_expires(bob):
    unanswered = ask(PRICE=12)
    declined = ask(PRICE=13)
    approvals.decline(declined, user=bob)
    with time_machine.travel(approvals.find_request(declined).deadline + 1):
        assert approvals.find_request(unanswered).status == "expired"
        assert approvals.find_request(declined).status == "declined"
        with pytest.raises(StaleRequestError, match=f"Request {unanswered} has expired"):
            approvals.approve(unanswered, user=bob)


def test_closed_request_waits_for_nobody(bob):
    number = ask(PRICE=12)
    approvals.withdraw(number, user="ada")
    assert waiting_for(bob, [approvals.find_request(number)]) == []


def test_reader_cannot_approve_even_if_the_setting_no_longer_needs_approval(deploy):
    number = ask(PRICE=12)
    reader = person("reader", "view_storedvalue")
    deploy({"PRICE": Setting(10, group="Payment")})
    with pytest.raises(ApprovalRefusedError, match="reader may not answer"):
        approvals.approve(number, user=reader)


def test_id_of_one_answer_is_refused_for_another_request(bob):
    first = ask(PRICE=12)
    second = ask(PRICE=13)
    approvals.decline(first, user=bob, request_id="answer")
    with pytest.raises(InvalidCommandError, match="was used for another change"):
        approvals.approve(second, user=bob, request_id="answer")


def test_reader_learns_that_a_request_is_out_of_date_but_not_the_hidden_setting():
    request = approvals.find_request(ask(PRICE=12, LIMIT=6))
    reader = person("reader", "view_group_payment")
    assert approvals.why_outdated(request, reader) == ""
    config.LIMIT = 7
    reason = approvals.why_outdated(request, reader)
    assert reason == "Something that it depends on was changed since."


def test_only_an_approval_that_is_still_possible_has_consequences(bob):
    number = filed(config.update, {"PRICE": 12, "LIMIT": 6}, expires_at=in_hours(1))
    approval = plan_answer(number, RequestStatus.APPROVED, Author(bob))
    refusal = plan_answer(number, RequestStatus.DECLINED, Author(bob))
    assert "timeline" in {consequence.kind for consequence in approval.effects().consequences}
    assert refusal.effects().consequences == []
    assert consequences_of(number + 1) == []
    config.LIMIT = 7
    assert consequences_of(number) == []


def test_request_whose_start_has_passed_is_shown_and_made_as_an_immediate_change(bob):
    number = filed(config.set, "PRICE", 12, apply_at=in_hours(1), expires_at=in_hours(5))
    with time_machine.travel(in_hours(2)):
        texts = {consequence.kind: consequence.text for consequence in consequences_of(number)}
        assert texts["timeline"].startswith("PRICE is 12 until ")
        approvals.approve(number, user=bob)
        assert [span.state.in_force for span in history.timeline("PRICE").spans] == [12, 10]


def test_request_to_resume_says_so_and_is_listed_with_its_setting():
    config.switch_off("CARDS", user="ada", comment="Outage")
    request = approvals.find_request(filed(config.resume, "CARDS"))
    assert effect_in_words(request, ["CARDS"], str) == "Resumes CARDS."
    assert list(current_state("CARDS").requests) == [request]
