"""A request id that has stored one change is refused for another. A true retry keeps its answer."""

from datetime import timedelta
from unittest import mock

import pytest
import time_machine
from django.core.files.base import ContentFile

from raft_config import Conditional, Setting, config, exchange, proposals, rollouts
from raft_config.exceptions import AwaitingApprovalError, InvalidCommandError
from raft_config.writing.planning.plan import ChangePlan
from raft_config.writing.planning.reverts import plan_revert
from raft_config.writing.sending import delivery

from .test_retries import NOW, SOON, STEPS, VERBS, ada, attempts_at, deploy, each_way, version

__all__ = ["ada", "deploy"]

REFUSAL = "request id same was used for another change"
SAME = {"request_id": "same"}


@pytest.fixture
def declare(deploy, settings, update_raft_config):
    def declare(**more):
        declared = settings.RAFT_CONFIG["SETTINGS"] | more
        keys = ["for the tests only, and long enough for that"]
        update_raft_config(
            SETTINGS=declared,
            ENCRYPTION_KEYS=keys,
        )

    return declare


def ways_with_an_id():
    """The admin makes its own ids. A request for approval has used this one already."""
    names = [name for name in VERBS if name not in ("approve", "decline", "withdraw")]
    for way in each_way(*names):
        name, interface = way.values
        if interface != "admin":
            yield name, interface


@pytest.mark.parametrize(("name", "interface"), list(ways_with_an_id()))
def test_the_id_of_a_change_of_another_setting_is_refused(name, interface, deploy, declare, ada):
    declare(OTHER=Setting(0))
    number = VERBS[name].before(deploy)
    index = config.set("OTHER", 1, **SAME)

    try:
        answer = next(attempts_at(name, interface, number, ada))
    except InvalidCommandError as error:
        answer = error

    assert REFUSAL in str(answer)
    assert version() == index


def test_the_id_of_a_change_does_not_answer_a_request(deploy, ada):
    number = VERBS["approve"].before(deploy)
    with mock.patch("raft_config.writing.admitting.gate.is_in_use", return_value=False):
        config.set("OPEN", False, request_id="mine")
    with pytest.raises(InvalidCommandError, match="used for another change"):
        VERBS["approve"].python(number, user="ada", request_id="mine")


CHANGES_OF_ONE_SETTING = {
    "set": lambda: config.set("OPEN", False, **SAME),
    "set another value": lambda: config.set("OPEN", True, **SAME),
    "schedule": lambda: config.set("OPEN", False, apply_at=SOON, **SAME),
    "set for a while": lambda: config.set("OPEN", False, expires_at=SOON, **SAME),
    "schedule for a while": lambda: config.set(
        "OPEN", False, apply_at=SOON, expires_at=SOON + timedelta(hours=1), **SAME
    ),
    "reset": lambda: config.reset("OPEN", **SAME),
    "switch off": lambda: config.switch_off("OPEN", **SAME),
}


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("set", "set another value"),
        ("set", "schedule"),
        ("set", "set for a while"),
        ("set", "reset"),
        ("set", "switch off"),
        ("schedule", "set"),
        ("schedule", "switch off"),
        ("schedule", "schedule for a while"),
        ("schedule for a while", "schedule"),
        ("set for a while", "set"),
        ("set for a while", "schedule"),
        ("reset", "set"),
        ("switch off", "set"),
    ],
)
def test_the_id_of_another_change_of_the_same_setting_is_refused(first, second, deploy):
    CHANGES_OF_ONE_SETTING[first]()
    with pytest.raises(InvalidCommandError, match=REFUSAL):
        CHANGES_OF_ONE_SETTING[second]()


def test_the_id_of_a_temporary_value_does_not_switch_off(deploy):
    config.set("OPEN", False, expires_at=SOON, **SAME)
    with pytest.raises(InvalidCommandError, match=REFUSAL):
        config.switch_off("OPEN", **SAME)


def test_the_id_of_a_switch_off_does_not_resume(deploy):
    config.switch_off("OPEN", **SAME)
    with pytest.raises(InvalidCommandError, match=REFUSAL):
        config.resume("OPEN", **SAME)


def test_a_switch_off_is_refused_although_the_flag_was_off_when_the_id_was_used(deploy):
    config.switch_off("OPEN")
    config.set("PRICE", 12, **SAME)
    config.resume("OPEN")
    with pytest.raises(InvalidCommandError, match=REFUSAL):
        config.switch_off("OPEN", **SAME)


@pytest.mark.parametrize("action", [rollouts.take_back, rollouts.pause, rollouts.next_step])
def test_the_id_that_has_started_a_rollout_does_not_move_it(action, deploy):
    rollouts.start("PRICE", 12, STEPS, **SAME)
    with pytest.raises(InvalidCommandError, match=REFUSAL):
        action("PRICE", **SAME)


def test_the_id_of_a_waiting_request_does_not_switch_off(deploy, ada):
    deploy(approval=True)
    with pytest.raises(AwaitingApprovalError):
        config.set("OPEN", True, user="ada", comment="Why", **SAME)
    with pytest.raises(InvalidCommandError, match=REFUSAL):
        config.switch_off("OPEN", **SAME)


def test_a_node_that_learns_of_the_id_only_from_the_leader_refuses_too(deploy):
    index = config.set("PRICE", 12, **SAME)
    with mock.patch.object(delivery, "earlier_answer", return_value=None):
        assert config.set("PRICE", 12, **SAME) == index
        with pytest.raises(InvalidCommandError, match=REFUSAL):
            config.switch_off("OPEN", **SAME)


@pytest.mark.parametrize(
    ("setting", "first", "second"),
    [
        (Setting("", secret=True), lambda: "one", lambda: "two"),
        (
            Setting(None, type="file"),
            lambda: ContentFile(b"one", "a.txt"),
            lambda: ContentFile(b"two", "a.txt"),
        ),
        (
            Setting(default=False),
            lambda: Conditional(False, [("10 %", True)]),
            lambda: Conditional(False, [("20 %", True)]),
        ),
    ],
    ids=["secret", "file", "conditions"],
)
def test_values_are_compared_by_their_meaning(setting, first, second, declare):
    declare(THING=setting)
    index = config.set("THING", first(), **SAME)
    config.set("THING", second())

    assert config.set("THING", first(), **SAME) == index
    with pytest.raises(InvalidCommandError, match=REFUSAL):
        config.set("THING", second(), **SAME)


def test_a_retry_keeps_its_answer_after_the_kept_conditions_were_removed(deploy):
    config.set("PRICE", Conditional(10, [("staff", 1)]))
    index = config.set("PRICE", 12, **SAME)
    config.reset("PRICE")
    assert config.set("PRICE", 12, **SAME) == index


def test_a_retry_of_an_import_keeps_its_answer_although_it_would_now_change_another_setting(deploy):
    config.set("OPEN", False)
    file = {"PRICE": 12, "OPEN": False}
    first = exchange.plan_import(file).propose(**SAME)
    config.set("OPEN", True)
    assert exchange.plan_import(file).propose(**SAME) == first


@pytest.mark.parametrize("name", VERBS)
def test_a_retry_is_not_refused_after_its_settings_were_changed_again(name, deploy, ada):
    attempts = attempts_at(name, "api", VERBS[name].before(deploy), ada)
    status, first = next(attempts)
    deploy()
    config.update({"PRICE": 99, "OPEN": True})

    status_again, again = next(attempts)

    assert (status_again, again["index"]) == (status, first["index"])


def test_the_id_of_a_cancellation_does_not_set_the_cancelled_value(deploy):
    proposals.cancel_schedule(config.set("PRICE", 12, apply_at=SOON), **SAME)
    with pytest.raises(InvalidCommandError, match=REFUSAL):
        config.set("PRICE", 12, **SAME)


def test_the_id_that_has_kept_a_value_does_not_make_it_temporary(deploy):
    proposals.keep_for_good(config.set("PRICE", 12, expires_at=SOON), **SAME)
    with pytest.raises(InvalidCommandError, match=REFUSAL):
        config.set("PRICE", 12, expires_at=SOON, **SAME)


def test_the_id_of_a_scheduled_change_is_refused_for_a_start_that_has_passed(deploy):
    config.set("PRICE", 12, apply_at=SOON, **SAME)
    with pytest.raises(InvalidCommandError, match=REFUSAL):
        config.set("PRICE", 12, apply_at=NOW - timedelta(hours=1), **SAME)


@pytest.mark.parametrize("time", ["apply_at", "expires_at"])
def test_a_retry_keeps_its_answer_after_its_time_has_passed(time, deploy):
    index = config.set("PRICE", 12, **{time: SOON}, **SAME)
    with time_machine.travel(SOON + timedelta(hours=1), tick=False):
        assert config.set("PRICE", 12, **{time: SOON}, **SAME) == index


def test_a_retry_keeps_its_answer_while_its_value_waits_for_a_temporary_one_to_end(deploy):
    config.set("PRICE", 5, expires_at=SOON)
    plan = ChangePlan({"PRICE": 12}, nests=True)
    index = plan.propose(**SAME).index
    assert (plan.propose(**SAME).index, config.PRICE) == (index, 5)


def test_a_retry_keeps_its_answer_if_the_stored_value_cannot_be_read_any_more(declare):
    index = config.set("PRICE", 12, **SAME)
    declare(PRICE=Setting(["free"]))
    assert config.set("PRICE", ["12"], **SAME) == index


def test_a_retry_of_an_undo_keeps_its_answer_although_it_would_now_be_permanent(deploy):
    config.set("PRICE", 5, expires_at=SOON)
    undo = plan_revert(config.set("PRICE", 12))
    index = undo.propose(**SAME).index
    assert ChangePlan({"PRICE": 5}, earlier=undo.earlier).propose(**SAME).index == index


def test_a_retry_of_a_temporary_value_keeps_its_answer_if_nothing_is_left_to_change(deploy):
    index = config.set("PRICE", 5, expires_at=SOON, **SAME)
    assert ChangePlan({}, unchanged=("PRICE",)).propose(**SAME).index == index
