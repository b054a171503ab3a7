"""In every interface, a short temporary value interrupts a longer one."""

import pytest

from raft_config import Setting, approvals, config, history, proposals
from raft_config.exceptions import AwaitingApprovalError

from ..admin.conftest import Browser
from ..api.conftest import Api
from ..cli.conftest import run
from .sales import at, timeline

pytestmark = pytest.mark.usefixtures("deploy", "wait")


def in_python(_user, value, **times):
    config.set("FEE", value, **times)


def on_the_command_line(_user, value, **times):
    options = [f"--{key.replace('_', '-')}={time.isoformat()}" for key, time in times.items()]
    run("set", f"FEE={value}", *options)


def in_the_api(user, value, **times):
    body = {key: time.isoformat() for key, time in times.items()}
    Api(Browser(user).client).put("FEE/", {"value": value, **body})


@pytest.mark.parametrize("change", [in_python, on_the_command_line, in_the_api])
@pytest.mark.parametrize(
    ("value", "period", "expected"),
    [
        (50, (2, 3), "is 20 until 2h, then 50 until 3h, then 20 until 9h, then 5."),
        (50, (None, 3), "is 50 until 3h, then 20 until 9h, then 5."),
        (50, (None, 9), "is 50 until 9h, then 5."),
        (50, (None, 12), "is 50 until 12h, then 5."),
        (20, (None, 3), "is 20 until 3h, then 5."),
    ],
    ids=["later", "now", "same end", "later end", "same value"],
)
def test_temporary_value_during_a_longer_one(admin_user, change, value, period, expected):
    start, end = period
    config.set("FEE", 20, expires_at=at(9))
    times = {"apply_at": at(start)} if start else {}
    change(admin_user, value, expires_at=at(end), **times)
    assert timeline() == expected


def test_shortened_interruption_still_gives_way_to_the_longer_value(wait):
    config.set("FEE", 20, expires_at=at(9))
    config.set("FEE", 50, expires_at=at(5))
    config.set("FEE", 50, expires_at=at(3))
    assert timeline() == "is 50 until 3h, then 20 until 9h, then 5."
    wait(6)
    assert timeline() == "is 20 until 9h, then 5."


def test_edit_corrects_the_value_in_force():
    mistake = config.set("FEE", 90, expires_at=at(9))
    proposals.edit_schedule(mistake, {"FEE": 9}, expires_at=at(3))
    assert timeline() == "is 9 until 3h, then 5."


def test_change_that_is_moved_into_a_longer_value_interrupts_it():
    config.set("FEE", 20, expires_at=at(9))
    later = config.set("FEE", 50, apply_at=at(10), expires_at=at(11))
    proposals.edit_schedule(later, apply_at=at(2), expires_at=at(3))
    assert timeline() == "is 20 until 2h, then 50 until 3h, then 20 until 9h, then 5."


@pytest.fixture
def request_and_approve(deploy, django_user_model):
    """Files all these requests first, and then approves them in this order."""
    deploy(FEE=Setting(5, approval=True))
    ada = django_user_model.objects.create_superuser("ada")
    bob = django_user_model.objects.create_superuser("bob")

    def request_and_approve(*sales, order=list):
        for value, start, end in sales:
            times = {"apply_at": at(start), "expires_at": at(end)}
            with pytest.raises(AwaitingApprovalError):
                config.set("FEE", value, user=ada, comment="Sale", **times)
        for request in order(approvals.open_requests()):
            index = approvals.approve(request.number, user=bob)
        return index

    return request_and_approve


@pytest.mark.parametrize("approved", [list, reversed])
@pytest.mark.parametrize("requested", [list, reversed])
def test_two_open_requests_nest_in_any_order(request_and_approve, requested, approved):
    request_and_approve(*requested([(20, 1, 9), (50, 2, 3)]), order=approved)
    assert (
        timeline() == "is 5 until 1h, then 20 until 2h, then 50 until 3h, then 20 until 9h, then 5."
    )


def test_requested_value_for_the_same_period_ends_the_first(request_and_approve, wait):
    request_and_approve((90, 1, 9))
    request_and_approve((9, 1, 9))
    wait(2)
    (end,) = history.scheduled()
    with approvals.without_approval("Sold out"):
        proposals.end_now(end.schedule_id)
    assert config.FEE == 5
