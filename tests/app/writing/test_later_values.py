"""CLEAN holds for the values that the schedule leads to, even if it failed before a change."""

from __future__ import annotations

import json

import pytest
from django.core.exceptions import ValidationError

from raft_config import Conditional, Setting, approvals, config, proposals, rollouts
from raft_config.admin.showing.wording import WORDING
from raft_config.exceptions import AwaitingApprovalError
from raft_config.history.timeline_text import PLAIN
from raft_config.schema.showing.wording import without_isolation

from ..admin.conftest import EDIT, SCHEDULES, Browser, text_of
from ..api.conftest import Api
from ..cli.conftest import run
from .sales import at

pytestmark = pytest.mark.usefixtures("wait")

TOO_LARGE = "It is above MAX_ITEMS."
FAILED_BEFORE = (
    "This problem was there before your change. Correct it first, or make both changes in one save."
)
SETTINGS = {"PAGE_SIZE": Setting(10), "MAX_ITEMS": Setting(40), "OPEN": Setting(default=True)}


@pytest.fixture(autouse=True)
def calls(deploy, update_raft_config):
    calls = []

    def fits(values):
        calls.append(1)
        if values["PAGE_SIZE"] > values["MAX_ITEMS"]:
            raise ValidationError({"PAGE_SIZE": TOO_LARGE})

    deploy(**SETTINGS)
    update_raft_config(CLEAN=fits)
    return calls


def from_hour(hour, wording=PLAIN):
    return f"That would be the case from {wording.time(at(hour).timestamp())} on"


def assert_refused(hour, change, *arguments, **options):
    index = config.meta.index
    with pytest.raises(ValidationError) as refusal:
        change(*arguments, **options)
    problem, time = refusal.value.message_dict["PAGE_SIZE"]
    assert problem == TOO_LARGE
    assert time.startswith(from_hour(hour))
    assert config.meta.index == index


def test_value_must_fit_one_that_is_scheduled():
    config.set("PAGE_SIZE", 30, apply_at=at(3))
    assert_refused(3, config.set, "MAX_ITEMS", 20)
    assert_refused(5, config.set, "MAX_ITEMS", 20, apply_at=at(5))
    assert_refused(3, config.set, "MAX_ITEMS", Conditional(40, {"staff": 20}))
    config.set("MAX_ITEMS", 20, expires_at=at(3))


def test_value_must_fit_one_that_returns():
    config.set("MAX_ITEMS", 100, expires_at=at(2))
    assert_refused(2, config.set, "PAGE_SIZE", 80)
    assert_refused(2, config.set, "PAGE_SIZE", 80, expires_at=at(3))
    config.set("PAGE_SIZE", 80, expires_at=at(2))


def test_one_of_two_temporary_values_cannot_be_made_permanent_alone():
    config.update({"MAX_ITEMS": 100, "PAGE_SIZE": 80}, expires_at=at(2))
    assert_refused(2, config.set, "PAGE_SIZE", 80)
    assert_refused(2, config.update, {"PAGE_SIZE": 80, "FEE": 6})


def test_first_scheduled_value_must_fit_the_present_ones():
    with pytest.raises(ValidationError, match=TOO_LARGE):
        config.set("PAGE_SIZE", 80, apply_at=at(1))


def test_scheduled_value_is_checked_against_the_values_of_its_own_time(wait):
    config.set("MAX_ITEMS", 100, apply_at=at(2))
    assert_refused(1, config.set, "PAGE_SIZE", 80, apply_at=at(1))
    config.set("PAGE_SIZE", 80, apply_at=at(3))
    wait(3)
    assert (config.PAGE_SIZE, config.MAX_ITEMS) == (80, 100)


def test_reset_an_edit_and_an_early_end_are_checked_too():
    config.MAX_ITEMS = 50
    larger = config.set("MAX_ITEMS", 100, expires_at=at(9))
    config.set("PAGE_SIZE", 80, apply_at=at(3), expires_at=at(5))
    assert_refused(3, config.reset, "MAX_ITEMS")
    assert_refused(4, proposals.edit_schedule, larger, expires_at=at(4))
    assert_refused(3, proposals.end_now, larger)


def test_rule_is_checked_for_the_time_after_a_scheduled_base_value_too():
    config.set("PAGE_SIZE", 15, apply_at=at(1))
    config.set("MAX_ITEMS", 20, apply_at=at(2))
    assert_refused(2, config.set, "PAGE_SIZE", Conditional(10, {"staff": 30}))


def test_resuming_is_checked_but_switching_off_is_not():
    config.PAGE_SIZE = Conditional(10, {"staff": 30})
    config.switch_off("PAGE_SIZE")
    config.set("MAX_ITEMS", 20, apply_at=at(2))
    assert_refused(2, config.resume, "PAGE_SIZE")


def test_rollout_must_fit_what_is_scheduled():
    config.set("MAX_ITEMS", 20, apply_at=at(2))
    assert_refused(2, rollouts.start, "PAGE_SIZE", 30, [("10 %", "1d")])


def test_approval_checks_what_was_scheduled_since_the_request(
    update_raft_config, django_user_model
):
    update_raft_config(SETTINGS={**SETTINGS, "PAGE_SIZE": Setting(10, approval=True)})
    for name in ("eve", "fay"):
        django_user_model.objects.create_superuser(name)
    larger = config.set("MAX_ITEMS", 100, apply_at=at(1))
    with pytest.raises(AwaitingApprovalError) as waiting:
        config.set("PAGE_SIZE", 80, apply_at=at(2), user="eve", comment="Longer pages")
    smaller = config.set("MAX_ITEMS", 50, apply_at=at(3))
    assert_refused(3, approvals.approve, waiting.value.number, user="fay")

    assert larger < proposals.cancel_schedule(smaller).index
    approvals.approve(waiting.value.number, user="fay")


def test_each_interface_names_the_time(admin_user):
    config.set("PAGE_SIZE", 30, apply_at=at(3))
    browser = Browser(admin_user)
    answers = [
        run("set", "MAX_ITEMS=20").error,
        run("set", "MAX_ITEMS=20", "--dry-run").error,
        json.dumps(Api(browser.client).put("MAX_ITEMS/", {"value": 20}).data),
    ]
    assert [from_hour(3) in answer for answer in answers] == [True] * 3
    page = browser.send(f"{EDIT}?name=MAX_ITEMS", 200, **{"value-MAX_ITEMS": "20"})
    assert without_isolation(from_hour(3, WORDING)) in text_of(page)
    assert config.MAX_ITEMS == 40


@pytest.fixture
def forbidden_later():
    """A cancellation is never refused, so from hour 3 on the page is too large."""
    larger = config.set("MAX_ITEMS", 100, apply_at=at(2))
    config.set("PAGE_SIZE", 80, apply_at=at(3))
    proposals.cancel_schedule(larger)


@pytest.mark.usefixtures("forbidden_later")
@pytest.mark.parametrize("hour", [0.5, 3])
def test_earlier_problem_refuses_a_change_until_it_is_corrected(wait, hour):
    wait(hour)
    with pytest.raises(ValidationError) as refusal:
        config.FEE = 6
    assert refusal.value.message_dict["PAGE_SIZE"][:2] == [TOO_LARGE, FAILED_BEFORE]
    config.update({"FEE": 6, "MAX_ITEMS": 80})


def test_check_that_fails_already_lets_nothing_past_its_later_lines(update_raft_config):
    def clean(values):
        if values["FEE"] < 6:
            raise ValidationError({"FEE": "It is too low."})
        if values["PAGE_SIZE"] > values["MAX_ITEMS"]:
            raise ValidationError({"PAGE_SIZE": TOO_LARGE})

    update_raft_config(CLEAN=clean)
    with pytest.raises(ValidationError, match="too low"):
        config.PAGE_SIZE = 500
    with pytest.raises(ValidationError) as refusal:
        config.update({"PAGE_SIZE": 500, "FEE": 6})
    assert refusal.value.message_dict == {"PAGE_SIZE": [TOO_LARGE]}


def test_freeze_refuses_everything_except_stopping_something(update_raft_config):
    def freeze(values):
        if values["BANNER"] == "frozen":
            raise ValidationError("Frozen.")

    config.BANNER = "frozen"
    scheduled = config.set("PAGE_SIZE", 30, apply_at=at(3))
    temporary = config.set("MAX_ITEMS", 50, expires_at=at(2))
    rollouts.start("FEE", 7, [("10 %", "1d")])
    update_raft_config(CLEAN=freeze)
    with pytest.raises(ValidationError, match="Frozen"):
        config.PAGE_SIZE = 20

    proposals.cancel_schedule(scheduled)
    proposals.keep_for_good(temporary)
    rollouts.take_back("FEE")
    config.switch_off("OPEN")
    config.update({"BANNER": "", "PAGE_SIZE": 20})


@pytest.mark.parametrize(("page_size", "warns"), [(80, True), (30, False)])
def test_page_of_a_cancellation_says_if_clean_will_fail(admin_user, page_size, warns):
    larger = config.set("MAX_ITEMS", 100, apply_at=at(2))
    config.set("PAGE_SIZE", page_size, apply_at=at(3))
    browser = Browser(admin_user)
    page = text_of(browser.get(f"{SCHEDULES}{larger}/cancel/"))
    assert ("will not fit together" in page) is warns
    assert (without_isolation(f"{TOO_LARGE} {from_hour(3, WORDING)}") in page) is warns
    browser.send(f"{SCHEDULES}{larger}/cancel/")


def test_page_that_keeps_a_value_says_if_clean_will_fail(admin_user):
    config.set("PAGE_SIZE", 30, apply_at=at(3))
    smaller = config.set("MAX_ITEMS", 20, expires_at=at(2))
    assert TOO_LARGE in text_of(Browser(admin_user).get(f"{SCHEDULES}{smaller}/cancel/"))


def test_broken_check_does_not_prevent_a_cancellation(admin_user, update_raft_config, caplog):
    scheduled = config.set("PAGE_SIZE", 30, apply_at=at(3))
    update_raft_config(CLEAN=lambda values: values["GONE"])
    Browser(admin_user).send(f"{SCHEDULES}{scheduled}/cancel/")
    assert "after a cancellation: KeyError" in caplog.text


@pytest.mark.usefixtures("forbidden_later")
def test_forbidden_value_can_be_repaired_but_not_replaced_by_another(wait):
    wait(3)
    with pytest.raises(ValidationError, match=TOO_LARGE):
        config.PAGE_SIZE = 90
    config.PAGE_SIZE = 20


def test_keeping_and_taking_back_are_never_refused():
    config.set("PAGE_SIZE", 30, apply_at=at(3))
    proposals.keep_for_good(config.set("MAX_ITEMS", 20, expires_at=at(2)))
    rollouts.start("MAX_ITEMS", 25, [("10 %", "1d")], expires_at=at(2))
    rollouts.take_back("MAX_ITEMS")
    assert config.MAX_ITEMS == 20


@pytest.mark.parametrize("name", ["BANNER", "MAX_ITEMS"])
def test_long_schedule_of_a_setting_that_it_ignores_costs_no_further_calls(calls, name):
    def count_calls(value):
        calls.clear()
        config.set(name, type(config[name])(value))
        return len(calls)

    config.set("FEE", 1, apply_at=at(1))
    with_one = count_calls(50)
    for hour in range(2, 12):
        config.set("FEE", hour, apply_at=at(hour))
    assert count_calls(60) == with_one


@pytest.mark.parametrize(
    "read",
    [
        lambda values: values.get("FEE"),
        lambda values: dict(values)["FEE"],
        lambda values: {**values}["FEE"],
        lambda values: (values | {})["FEE"],
        lambda values: values.copy()["FEE"],
        lambda values: dict(values.items())["FEE"],
        lambda values: json.loads(json.dumps(values))["FEE"],
    ],
)
def test_check_sees_each_later_value_however_it_reads(update_raft_config, read):
    def fits(values):
        if read(values) > values["MAX_ITEMS"]:
            raise ValidationError({"PAGE_SIZE": TOO_LARGE})

    update_raft_config(CLEAN=fits)
    config.set("FEE", 6, apply_at=at(1))
    config.set("FEE", 30, apply_at=at(2))
    assert_refused(2, config.set, "MAX_ITEMS", 20)
