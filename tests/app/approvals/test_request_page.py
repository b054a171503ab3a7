"""What the page of one request tells an approver about its effect."""

from datetime import timedelta

import pytest
import time_machine
from django.utils import timezone

from raft_config import approvals, config, proposals

from ..admin.conftest import LIST, Browser, text_of
from .conftest import ask, filed

AT_ONCE = "In force as soon as it is approved."


@pytest.fixture
def approver(bob):
    return Browser(bob)


def url_of(number):
    return f"{LIST}requests/{number}/"


def in_hours(hours):
    return timezone.now() + timedelta(hours=hours)


def test_later_change_is_in_force_at_once_only_after_its_start_has_passed(approver):
    url = url_of(filed(config.set, "PRICE", 12, apply_at=in_hours(1)))

    early = approver.text(url)
    assert "Without this request From " in early
    assert AT_ONCE not in early

    with time_machine.travel(in_hours(2)):
        late = approver.text(url)
    assert "Now After" in late
    assert AT_ONCE in late


def test_value_that_is_to_be_cancelled_is_not_shown_as_the_new_one(approver):
    with approvals.without_approval("Planned"):
        scheduled = config.set("PRICE", 12, apply_at=in_hours(1))

    text = approver.text(url_of(filed(proposals.cancel_schedule, scheduled)))

    assert "Before it starts Scheduled, to be cancelled" in text
    assert AT_ONCE not in text


def test_outdated_request_predicts_nothing(approver):
    number = filed(config.set, "PRICE", 12, expires_at=in_hours(1))
    with approvals.without_approval("Urgent"):
        config.PRICE = 15

    page = approver.get(url_of(number))

    assert "It can no longer be approved." in text_of(page)
    assert page.context["consequences"] == []


def test_form_without_an_answer_leaves_the_request_open(approver):
    number = ask(PRICE=12)

    approver.send(url_of(number), 200, comment="Let me think")

    assert [request.number for request in approvals.open_requests()] == [number]


def test_unknown_number_is_a_clear_404(approver):
    assert "There is no such request" in approver.text(url_of(999), 404)
