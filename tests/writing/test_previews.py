"""All that the author of a change is told before it is made, and again at a retry."""

import logging

import pytest
from django.contrib.auth.models import Permission, User

from raft_config import Conditional, config, rollouts
from raft_config.exceptions import InvalidCommandError, NotPendingError
from raft_config.live.setting_state import state_in
from raft_config.rollouts.changes import plan_rollout
from raft_config.schema import Setting
from raft_config.writing.command_builder import Author
from raft_config.writing.outcomes import write
from raft_config.writing.plan import ChangePlan, plan_switch
from raft_config.writing.schedule_changes import plan_cancel, plan_edit, plan_end, plan_keep
from raft_config.writing.undo import plan_undo

from .sales import HOURS, at, in_admin, made, save, timeline, two_sales

pytestmark = pytest.mark.usefixtures("deploy", "wait")

HALF = [("50 %", "1d")]
FOR_STAFF = Conditional(6, {"staff": 1})


def in_program(value, start=None, end=None, **others):
    return ChangePlan({"FEE": value, **others}, apply_at=at(start), expires_at=at(end))


def from_to(differences):
    return [
        f"{name}: {state_in(name, old).in_words} → {state_in(name, new).in_words}"
        for name, old, new in differences
    ]


def preview(plan):
    differences, consequences = plan.effects(None, HOURS)
    return from_to(differences) + [f"{one.kind.value}: {one.text}" for one in consequences]


def outcome_of(plan, request_id="first", reader=None):
    return write(lambda: plan, Author(request_id=request_id), lambda it: it.effects(reader, HOURS))


# -- new values


def test_sale_of_one_setting_says_what_returns():
    assert preview(in_admin(20, None, 9)) == [
        "FEE: 5 → 20",
        "period: In force at once, until 9h.",
        "returns: Then back to 5.",
        "timeline: FEE is 20 until 9h, then 5.",
    ]


def test_sale_of_two_settings_says_what_returns_for_each():
    assert preview(in_admin(20, 1, 9, BANNER="sale")) == [
        "FEE: 5 → 20",
        "BANNER: none → sale",
        "period: In force from 1h until 9h.",
        "returns: Then BANNER goes back to none.",
        "timeline: BANNER is none until 1h, then sale until 9h, then none.",
        "returns: Then FEE goes back to 5.",
        "timeline: FEE is 5 until 1h, then 20 until 9h, then 5.",
    ]


def test_planned_price_takes_the_place_of_the_one_that_is_planned_before_it():
    save(7, 1)
    save(9, 5)
    assert preview(in_admin(8, 3)) == [
        "FEE: 7 → 8",
        "period: In force from 3h.",
        "overwritten: Another scheduled change sets FEE to 9 (5h).",
        "timeline: FEE is 5 until 1h, then 7 until 3h, then 8 until 5h, then 9.",
    ]


def test_price_for_now_is_not_cut_short_by_a_planned_sale():
    save(20, 1, 9)
    assert preview(in_admin(7)) == [
        "FEE: 5 → 7",
        "timeline: FEE is 7 until 1h, then 20 until 9h, then 7.",
    ]


def test_price_for_now_ends_a_running_sale():
    save(20, None, 9)
    assert preview(in_admin(7)) == [
        "FEE: 20 → 7",
        "end_dropped: FEE no longer goes back to 5 (9h).",
        "timeline: FEE stays 7.",
    ]


def test_making_a_sale_permanent_says_so_once():
    save(20, None, 9)
    assert preview(in_admin(20)) == [
        "FEE: 20 → 20",
        "end_dropped: FEE no longer goes back to 5 (9h).",
        "timeline: FEE stays 20.",
    ]


def test_price_that_is_planned_for_the_end_of_a_sale_drops_no_end():
    save(20, None, 9)
    assert preview(in_admin(7, 9)) == [
        "FEE: 5 → 7",
        "period: In force from 9h.",
        "timeline: FEE is 20 until 9h, then 7.",
    ]


def test_sale_at_the_regular_price_has_no_end_worth_a_warning():
    config.FEE = 6
    save(6, None, 9)
    assert preview(in_admin(7)) == ["FEE: 6 → 7", "timeline: FEE stays 7."]


def test_sale_is_not_overwritten_by_a_price_that_is_planned_for_after_it():
    save(7, 5)
    assert preview(in_admin(20, 1, 3)) == [
        "FEE: 5 → 20",
        "period: In force from 1h until 3h.",
        "returns: Then back to 5.",
        "timeline: FEE is 5 until 1h, then 20 until 3h, then 5 until 5h, then 7.",
    ]


def test_planned_sale_is_cut_short_by_a_planned_price():
    save(7, 2)
    assert preview(in_admin(20, 1, 3)) == [
        "FEE: 5 → 20",
        "period: Planned from 1h until 3h.",
        "cut_short: The value 20 of FEE was to last until 3h, but ends 2h.",
        "timeline: FEE is 5 until 1h, then 20 until 2h, then 7.",
    ]


def test_sale_warns_of_a_plan_within_it_that_has_the_same_value():
    save(20, 2)
    assert preview(in_admin(20, None, 3)) == [
        "FEE: 5 → 20",
        "period: In force at once, until 3h.",
        "overwritten: Another scheduled change sets FEE to 20 (2h).",
        "timeline: FEE stays 20.",
    ]


def test_value_that_was_temporary_is_no_surprise_as_another_sale(wait):
    save(20, None, 1)
    wait(2)
    assert [line for line in preview(in_admin(20)) if "temporary" in line] == [
        ("was_temporary: The last time that FEE had this value, it was temporary. Now it stays.")
    ]
    assert [line for line in preview(in_admin(20, None, 9)) if "temporary" in line] == []
    save(30, None, 9)
    regular_price = ChangePlan({"FEE": 20}, nests=True)
    assert preview(regular_price) == ["FEE: 5 → 20", "timeline: FEE is 30 until 9h, then 20."]
    assert preview(in_admin(20)) == [
        "FEE: 30 → 20",
        "end_dropped: FEE no longer goes back to 5 (9h).",
        "timeline: FEE stays 20.",
    ]


def test_resuming_a_sale_is_not_a_clash():
    config.set("FEE", FOR_STAFF, expires_at=at(9))
    config.set("FEE", 7, apply_at=at(3))
    config.switch_off("FEE")
    assert preview(plan_switch("FEE", off=False)) == [
        "FEE: For staff: 1. Else: 6. → For staff: 1. Else: 6.",
        "overwritten: Another scheduled change sets FEE to “For staff: 1. Else: 7.” (3h).",
        ("timeline: FEE is “For staff: 1. Else: 6.” until 3h, then “For staff: 1. Else: 7.”."),
    ]


def test_plain_value_that_also_switches_off_is_not_told_to_switch_off():
    config.FEE = FOR_STAFF
    assert preview(ChangePlan({"FEE": 7}, switch={"FEE": True})) == [
        "FEE: For staff: 1. Else: 6. → For staff: 1. Else: 7."
    ]
    assert preview(ChangePlan({"FEE": 7}, switch={"FEE": False})) == [
        "FEE: For staff: 1. Else: 6. → For staff: 1. Else: 7."
    ]


def test_secret_is_in_no_difference(deploy):
    deploy(KEY=Setting("", secret=True))
    assert "hunter2" not in repr(ChangePlan({"KEY": "hunter2"}).differences())


def test_item_of_another_type_is_named_unless_the_list_is_secret(deploy):
    deploy(IDS=Setting([1], type=list | None), PINS=Setting([1], secret=True))
    assert preview(ChangePlan({"IDS": [2, "3"]})) == [
        'IDS: 1 → 2, "3"',
        'doubtful_item: IDS: the default has items of type int, but these are not: "3".',
    ]
    assert ChangePlan({"PINS": [2, "3"], "IDS": None}).effects().consequences == []


# -- sales that overlap


@pytest.mark.parametrize(
    ("first", "second", "result"),
    [
        (
            (20, 1, 9),
            (50, 2, 3),
            (
                "is 5 until 1h, then 20 until 2h, then 50 until 3h, then 20 until 9h, then 5.",
                "nests",
            ),
        ),
        (
            (50, 2, 3),
            (20, 1, 9),
            (
                "is 5 until 1h, then 20 until 2h, then 50 until 3h, then 20 until 9h, then 5.",
                "encloses",
            ),
        ),
        (
            (20, 2, 9),
            (50, 1, 3),
            ("is 5 until 1h, then 50 until 2h, then 20 until 9h, then 5.", ""),
        ),
        (
            (20, 1, 3),
            (50, 2, 9),
            ("is 5 until 1h, then 20 until 2h, then 50 until 9h, then 5.", ""),
        ),
        ((20, 1, 9), (50, 1, 9), ("is 5 until 1h, then 50 until 9h, then 5.", "")),
        ((20, None, 3), (50, None, 9), ("is 50 until 9h, then 5.", "")),
        ((20, None, 9), (20, 2, 3), ("is 20 until 9h, then 5.", "nests")),
        ((20, None, 9), (7, 2, None), ("is 20 until 2h, then 7.", "")),
    ],
)
def test_only_a_sale_that_lies_within_another_interrupts_it(first, second, result):
    save(*first)
    plan = in_admin(*second)
    made(plan)
    assert (timeline(), "nests" * plan.nests + "encloses" * bool(plan.encloses)) == result


def test_sale_at_the_present_price_is_no_edit_of_a_planned_one():
    config.FEE = 20
    save(50, 2, 3)
    made(in_admin(20, None, 9))
    assert timeline() == "is 20 until 2h, then 50 until 3h, then 20."


def test_other_end_for_one_setting_of_a_sale_leaves_the_others_alone():
    save(20, None, 9, BANNER="sale")
    made(in_admin(20, None, 3))
    assert (timeline(), timeline("BANNER")) == (
        "is 20 until 3h, then 5.",
        "is sale until 9h, then none.",
    )


def test_other_end_for_a_sale_edits_that_sale_and_not_an_earlier_plan():
    save(20, None, 9)
    save(50, 2, 3)
    made(in_admin(20, None, 6))
    assert timeline() == "is 20 until 2h, then 50 until 3h, then 20 until 6h, then 5."


# -- edits and cancellations


def test_edit_of_a_plan_is_compared_with_that_plan():
    save(7, 1)
    assert preview(plan_edit(save(8, 3), {"FEE": 9})) == [
        "FEE: 8 → 9",
        "cancels: Replaces the plan that gives FEE the value 8. Planned from 3h.",
        "period: In force from 3h.",
        "timeline: FEE is 5 until 1h, then 7 until 3h, then 9.",
    ]


def test_edit_that_makes_a_plan_at_once_is_compared_with_the_present_value():
    assert preview(plan_edit(save(8, 3), {"FEE": 9}, apply_at=None)) == [
        "FEE: 5 → 9",
        "cancels: Replaces the plan that gives FEE the value 8. Planned from 3h.",
        "timeline: FEE stays 9.",
    ]


def test_edit_of_an_interrupted_sale_is_compared_with_that_sale():
    longest, _long = save(10, None, 12), save(20, None, 9)
    save(50, None, 3)
    assert preview(plan_edit(longest, {"FEE": 11})) == [
        "FEE: 10 → 11",
        "cancels: Replaces the plan that gives FEE the value 10. Planned until 12h.",
        "period: In force at once, until 12h.",
        "timeline: FEE is 50 until 3h, then 20 until 9h, then 11 until 12h, then 5.",
    ]


def test_cancelling_a_plan_shows_what_it_would_have_set():
    save(20, None, 2)
    assert preview(plan_cancel(save(7, 3))) == [
        "FEE: 5 → 7",
        "cancels: Cancels a scheduled change: it will not set these values.",
        "timeline: FEE is 20 until 2h, then 5.",
    ]


def test_keeping_a_sale_shows_the_value_that_stays():
    assert preview(plan_keep(save(20, None, 2))) == [
        "FEE: 20 → 20",
        "cancels: These temporary values are kept for good.",
        "end_dropped: FEE no longer goes back to 5 (2h).",
        "timeline: FEE stays 20.",
    ]


def test_keeping_an_interrupted_sale_leaves_the_flash_sale_alone():
    long, _short = two_sales()
    assert preview(plan_keep(long).only(["FEE"])) == [
        "FEE: 20 → 20",
        "cancels: These temporary values are kept for good.",
        "end_dropped: FEE no longer goes back to 5 (9h).",
        "timeline: FEE is 50 until 3h, then 20.",
    ]


def test_keeping_the_longest_of_three_sales_cuts_none_short():
    longest, _long = save(10, None, 12), save(20, None, 9)
    save(50, None, 3)
    assert preview(plan_keep(longest)) == [
        "FEE: 10 → 10",
        "cancels: These temporary values are kept for good.",
        "end_dropped: FEE no longer goes back to 5 (12h).",
        "timeline: FEE is 50 until 3h, then 20 until 9h, then 10.",
    ]


def test_ending_a_flash_sale_says_that_the_long_one_goes_on():
    _long, short = two_sales()
    assert preview(plan_end(short)) == [
        "FEE: 50 → 20",
        "returns: FEE is temporary, and goes back to 5 (9h).",
        "timeline: FEE is 20 until 9h, then 5.",
    ]


def test_undo_that_brings_back_a_clash_does_not_warn_of_it():
    save(7, 2)
    assert preview(plan_undo(made(plan_cancel(save(20, 1, 3))))) == [
        "FEE: 5 → 20",
        "period: Planned from 1h until 3h.",
        "timeline: FEE is 5 until 1h, then 20 until 2h, then 7.",
    ]


def test_plan_that_is_not_pending_cannot_be_validated():
    with pytest.raises(NotPendingError):
        plan_cancel(999).validate()


def test_running_sale_cannot_get_a_start():
    with pytest.raises(InvalidCommandError, match="in force already"):
        plan_edit(save(20, None, 9), apply_at=at(1))


def test_edit_asks_for_a_new_value_if_the_planned_one_cannot_be_read(deploy):
    planned = save(7, 3)
    deploy(FEE=Setting(default=False))
    with pytest.raises(InvalidCommandError, match=r"cannot be read. Give a new one"):
        plan_edit(planned, apply_at=at(4))


def test_planned_reset_stays_a_reset_unless_it_gets_an_end():
    config.FEE = 6
    planned = config.reset("FEE", apply_at=at(1))
    assert plan_edit(planned, apply_at=at(2)).reset == ("FEE",)
    made(plan_edit(planned, expires_at=at(3)))
    assert timeline() == "is 6 until 1h, then 5 until 3h, then 6."


def test_edit_of_a_planned_price_is_no_conflict_with_a_price_for_now():
    edit = plan_edit(save(7, 3), {"FEE": 8})
    config.FEE = 6
    made(edit)
    assert timeline() == "is 6 until 3h, then 8."


def test_interrupted_sale_that_loses_its_end_becomes_the_regular_price():
    long, _short = two_sales()
    made(plan_edit(long, expires_at=None))
    assert (timeline(), timeline("BANNER")) == ("is 50 until 3h, then 20.", "stays sale.")


@pytest.mark.parametrize("banner", ["old", None])
def test_sale_can_be_ended_after_one_of_its_settings_was_removed(deploy, banner):
    if banner:
        config.BANNER = banner
    sale = save(20, None, 9, BANNER="sale")
    deploy(BANNER=None)
    made(plan_end(sale))
    deploy()
    assert (timeline(), timeline("BANNER")) == ("stays 5.", f"stays {banner or 'none'}.")


def test_sale_with_a_removed_setting_can_be_kept_and_its_edit_names_that_setting(deploy):
    sale = save(20, None, 9, BANNER="sale")
    deploy(BANNER=None)
    with pytest.raises(InvalidCommandError, match="no setting BANNER"):
        made(plan_edit(sale, {"FEE": 25}))
    index = made(plan_keep(sale))
    assert timeline() == "stays 20."
    with pytest.raises(InvalidCommandError, match="no setting BANNER"):
        plan_undo(index)


# -- roll-outs


def test_rollout_says_that_a_planned_price_ends_it():
    save(7, 3)
    assert preview(plan_rollout("FEE", 3, HALF))[-2:] == [
        (
            "overwritten: Another scheduled change sets FEE to 7 (3h). That ends the "
            "roll-out, if it is still under way."
        ),
        "timeline: FEE is the roll-out of 3 until 3h, then 7.",
    ]


def test_rollout_is_not_said_to_go_on_after_a_sale_that_a_price_ends():
    save(20, 1, 3)
    save(7, 2)
    assert preview(plan_rollout("FEE", 3, HALF))[-2:] == [
        (
            "overwritten: Another scheduled change sets FEE to 7 (2h). That ends the "
            "roll-out, if it is still under way."
        ),
        "timeline: FEE is the roll-out of 3 until 1h, then 20 until 2h, then 7.",
    ]


def test_sale_within_a_rollout_says_that_the_rollout_returns():
    rollouts.start("FEE", 3, HALF)
    assert preview(in_program(20, None, 2)) == [
        "FEE: For 50 % of visitors: 3. Else: 5. → For 50 % of visitors: 3. Else: 20.",
        "period: In force at once, until 2h.",
        "rollout_ended: The roll-out of FEE and its guard stop until this change ends.",
        (
            "conditions_kept: FEE keeps its conditions, so some visitors get another value. "
            "To stop that, switch it off for everybody."
        ),
        "returns: Then back to the roll-out of 3.",
        ("timeline: FEE is “For 50 % of visitors: 3. Else: 20.” until 2h, then the roll-out of 3."),
    ]


def test_resuming_what_is_not_switched_off_says_nothing_about_its_rollout():
    rollouts.start("FEE", 3, HALF)
    assert plan_switch("FEE", off=False).effects().consequences == []


# -- afterwards


def test_outcome_of_a_sale_has_its_times_and_the_value_that_it_will_replace():
    save(7, 1)
    outcome = outcome_of(in_admin(20, 2, 9))
    assert (outcome.apply_at, outcome.expires_at) == (at(2).timestamp(), at(9).timestamp())
    assert (from_to(outcome.differences), outcome.cancelled) == (["FEE: 7 → 20"], None)


def test_outcome_of_a_cancellation_has_the_plan_and_no_times():
    planned = save(20, 2, 9)
    outcome = outcome_of(plan_cancel(planned))
    assert (outcome.apply_at, outcome.expires_at) == (None, None)
    assert outcome.cancelled.schedule_id == planned


def test_outcome_of_an_edit_compares_each_setting_with_what_was_planned_for_it():
    outcome = outcome_of(plan_edit(save(20, 2, 9), {"FEE": 25, "BANNER": "sale"}))
    assert from_to(outcome.differences) == ["BANNER: none → sale", "FEE: 20 → 25"]


def test_outcome_of_a_regular_price_within_a_sale_compares_the_regular_prices():
    config.FEE = 6
    save(20, None, 9)
    outcome = outcome_of(ChangePlan({"FEE": 7}, nests=True))
    assert (from_to(outcome.differences), outcome.cancelled) == (["FEE: 6 → 7"], None)


def test_outcome_of_an_edit_of_an_interrupted_sale_compares_its_values():
    save(20, None, 9)
    long = save(30, None, 6)
    save(50, None, 3)
    outcome = outcome_of(plan_edit(long, {"FEE": 31}))
    assert from_to(outcome.differences) == ["FEE: 30 → 31"]


def test_retry_is_told_the_same_until_the_setting_is_changed_again():
    plan = in_program(Conditional(20, {"group is Nobody": 1}), None, 9)
    first = outcome_of(plan)
    assert "doubtful_condition" in [one.kind for one in first.consequences]
    assert outcome_of(plan).consequences == first.consequences

    config.FEE = 7

    assert (outcome_of(plan).consequences, outcome_of(plan).changed_since) == ((), ["FEE"])


def test_retry_tells_nothing_of_settings_that_its_reader_may_not_see():
    config.set("FEE", FOR_STAFF, expires_at=at(9))
    eve, plan = User.objects.create(username="eve"), plan_switch("FEE", off=True)
    assert outcome_of(plan).consequences
    assert outcome_of(plan, reader=eve).consequences == []

    eve.user_permissions.add(Permission.objects.get(codename="view_storedvalue"))
    assert outcome_of(plan, reader=User.objects.get()).consequences


def test_notices_are_the_warnings_for_now_or_for_later():
    save(20, None, 9)
    assert "no longer goes back" in in_program(7).notices()["FEE"]
    assert "was to last until" in in_program(7).notices(is_scheduled=True)["FEE"]
    assert in_program(7, 10).notices() == in_program(7, 10).notices(is_scheduled=True) == {}


def test_program_logs_surprises_as_warnings_and_the_rest_as_information(caplog):
    def logged(change):
        caplog.clear()
        with caplog.at_level(logging.INFO, "raft_config"):
            change()
        return [row.levelname for row in caplog.records if row.module == "from_python"]

    assert logged(lambda: config.set("FEE", 20, expires_at=at(9))) == ["INFO"] * 3
    assert logged(lambda: config.set("FEE", 7)) == ["WARNING", "INFO"]
    assert logged(lambda: config.set("FEE", FOR_STAFF)) == []
    assert logged(lambda: config.set("FEE", 8)) == ["WARNING"]
    planned = save(7, 3)
    assert logged(lambda: made(plan_cancel(planned))) == ["INFO"] * 2
    assert logged(lambda: in_program(9, 3).propose(origin="a script")) == []


def test_request_id_that_is_used_for_a_second_change_is_logged(caplog):
    index = config.set("FEE", 6, request_id="deploy-7")
    assert config.set("BANNER", "new", request_id="deploy-7") == index
    assert caplog.messages == [
        f"Nothing was changed now: the request id 'deploy-7' was used before, for index {index}."
    ]


@pytest.mark.parametrize(
    "fields",
    [
        {"texts": {"GONE": "1"}},
        {"texts": {"FEE": Setting(5).encode(6)}, "reset": ("GONE",)},
        {"switch": {"GONE": True}},
    ],
)
def test_no_other_plan_changes_what_is_not_declared(fields):
    with pytest.raises(InvalidCommandError, match="no setting GONE"):
        made(ChangePlan({}, **fields))
