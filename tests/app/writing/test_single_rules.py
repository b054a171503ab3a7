"""`set_rule` and `remove_rule` change one rule, or refuse."""

from datetime import timedelta
from decimal import Decimal

import pytest
from django.core.exceptions import ValidationError
from django.utils import timezone

from raft_config import Conditional, Setting, config, history, rollouts
from raft_config.exceptions import InvalidCommandError
from raft_config.history.states import current_state
from raft_config.writing.building.command_builder import Author
from raft_config.writing.planning.single_rules import plan_rule

from ..api.conftest import api, logged_in, problem  # noqa: F401 - fixtures
from ..cli.conftest import run

NORTH, SOUTH, WEST = (f"clinic is {name}" for name in ("north", "south", "west"))
RULES = ((NORTH, 85), (SOUTH, 90))


def at_most_100(values):
    if values["PRICE"] > 100:
        raise ValidationError("Too expensive.")


@pytest.fixture(autouse=True)
def _clinics(transactional_db, set_raft_config, tmp_path):
    settings = {
        "PRICE": Setting(80, group="Prices"),
        "FEE": Setting(Decimal(1), type=Decimal | None),
        "PASSWORD": Setting("", secret=True),
    }
    set_raft_config(
        SETTINGS=settings,
        CONTEXT=lambda _request: {"clinic": None},
        CLEAN=at_most_100,
        VERSION_FILE=str(tmp_path / "version"),
    )
    config.PRICE = Conditional(70, RULES)


def rules(name="PRICE"):
    return current_state(name).cases


def in_days(number):
    return timezone.now() + timedelta(days=number)


def test_rule_keeps_its_place_and_a_new_one_goes_last():
    assert config.set_rule("PRICE", WEST, 60)
    assert config.set_rule("PRICE", NORTH, 86, user="ada")
    assert history.latest()["PRICE"].user == "ada"
    assert config.remove_rule("PRICE", SOUTH)
    assert current_state("PRICE").given == Conditional(70, {NORTH: 86, WEST: 60})


def test_edit_with_nothing_to_do_stores_nothing():
    index = config.meta.index
    assert not config.set_rule("PRICE", NORTH, "85")
    assert not config.remove_rule("PRICE", WEST)
    assert config.meta.index == index


def test_first_rule_may_be_none_and_the_last_leaves_a_plain_value():
    config.set_rule("FEE", NORTH, None)
    assert config.context(clinic="north").FEE is None
    config.remove_rule("FEE", NORTH)
    assert current_state("FEE").given == 1


@pytest.mark.parametrize(
    ("stored", "typed", "count"),
    [
        (NORTH, 'Clinic  IS one of "North"', 1),
        ("staff and clinic is one of a, b", "clinic is one of b, a and staff", 1),
        ("clinic does not contain Old", "clinic does not contain old", 1),
        ("10 % of staff", "staff and 10.0%", 1),
        ("user is ada", "user is Ada", 2),
        ("10 %", "20 %", 2),
        ("10 %", "10 % of clinic", 2),
        (NORTH, "clinic is one of north, south", 2),
    ],
)
def test_only_another_spelling_is_the_same_rule(stored, typed, count):
    config.FEE = Conditional(1, {stored: 2})
    config.set_rule("FEE", typed, 3)
    assert [value for _condition, value in rules("FEE")] == [2, 3][-count:]


@pytest.mark.parametrize(
    ("condition", "value", "message"),
    [
        (f"{NORTH} and staff", 1, "never reached"),
        ("clinc is west", 1, "no attribute clinc"),
        ("clinic north", 1, "cannot be read"),
        (WEST, "cheap", "whole number"),
        (WEST, 101, "Too expensive"),
    ],
)
def test_wrong_rule_is_refused(condition, value, message):
    with pytest.raises(ValidationError, match=message):
        config.set_rule("PRICE", condition, value)
    assert rules() == RULES


def test_removal_with_a_misspelt_attribute_is_refused():
    with pytest.raises(ValidationError, match="no attribute clinc"):
        config.remove_rule("PRICE", "clinc is north")


def test_secret_and_ambiguous_rule_are_refused():
    with pytest.raises(InvalidCommandError, match="as a whole"):
        config.set_rule("PASSWORD", NORTH, "x")
    config.FEE = Conditional(1, [("30 %", 2), ("30 %", 3)])
    with pytest.raises(InvalidCommandError, match="several rules"):
        config.remove_rule("FEE", "30 %")


def test_edit_is_planned_again_if_a_colleague_was_first():
    plan = plan_rule("PRICE", NORTH, 86)
    config.set_rule("PRICE", SOUTH, 91)
    plan.make(Author())
    assert rules() == ((NORTH, 86), (SOUTH, 91))


EDITS = {
    "change": lambda: config.set_rule("PRICE", NORTH, 86),
    "add": lambda: config.set_rule("PRICE", WEST, 60),
    "remove": lambda: config.remove_rule("PRICE", NORTH),
}


@pytest.mark.parametrize("edit", EDITS.values(), ids=EDITS)
def test_edit_that_a_scheduled_change_would_undo_is_refused(edit):
    config.set("PRICE", Conditional(70, {NORTH: 85, SOUTH: 95}), apply_at=in_days(1))
    with pytest.raises(InvalidCommandError, match="would undo this edit"):
        edit()
    assert rules() == RULES


@pytest.mark.parametrize("edit", EDITS.values(), ids=EDITS)
def test_scheduled_base_value_follows_the_edit(edit):
    config.set("PRICE", 75, apply_at=in_days(1))
    assert edit()
    assert history.timeline("PRICE").spans[-1].state.given == Conditional(75, rules())


def test_rule_that_is_scheduled_to_change_anyway_can_be_set_until_then():
    config.set("PRICE", Conditional(70, {NORTH: 99, SOUTH: 90}), apply_at=in_days(1))
    assert config.set_rule("PRICE", NORTH, 86)
    assert config.at(in_days(2)).context(clinic="north").PRICE == 99


@pytest.mark.parametrize("edit", EDITS.values(), ids=EDITS)
def test_edit_is_refused_during_a_temporary_value_even_if_only_the_returning_one_lacks_it(edit):
    config.set("PRICE", Conditional(50), expires_at=in_days(1))
    with pytest.raises(InvalidCommandError, match="temporary value"):
        edit()


def test_setting_stays_switched_off():
    config.switch_off("PRICE")
    config.set_rule("PRICE", WEST, 60)
    assert config.context(clinic="west").PRICE == 70
    config.resume("PRICE")
    assert config.context(clinic="west").PRICE == 60


def test_rollout_goes_on_behind_a_new_rule_which_outlasts_a_take_back():
    rollouts.start("PRICE", 75, [("10 %", "1h")])
    config.set_rule("PRICE", WEST, 60)
    assert rules() == (*RULES, (WEST, 60), ("10 %", 75))
    with pytest.raises(InvalidCommandError, match="step of the roll-out"):
        config.remove_rule("PRICE", "10 %")
    rollouts.take_back("PRICE")
    assert rules() == (*RULES, (WEST, 60))


def test_commands_edit_one_rule():
    assert "dry run" in run("set-rule", "PRICE", WEST, 1, "--dry-run").out
    assert run("set-rule", "PRICE", NORTH, 86).lines[-1].startswith("Set (index")
    assert run("remove-rule", "PRICE", SOUTH).lines[-1].startswith("Removed (index")
    assert run("remove-rule", "PRICE", SOUTH).lines == ["Nothing to do"]
    assert run("set-rule", "PRICE", WEST, "cheap").error.startswith("PRICE: ")
    assert rules() == ((NORTH, 86),)


def test_api_edits_one_rule_for_those_who_may(api, logged_in):  # noqa: F811
    assert api.post("PRICE/rules/", {"if": NORTH, "value": 86}).data["index"]
    assert api.post("PRICE/rules/", {"if": SOUTH, "remove": True}).data["index"]
    assert api.post("PRICE/rules/", {"if": SOUTH, "remove": True}).data["index"] is None
    for unclear in ({}, {"value": 1, "remove": True}, {"value": "cheap"}):
        problem(api.post("PRICE/rules/", {"if": NORTH, **unclear}), 400, "invalid")
    refused = logged_in("view Prices").post("PRICE/rules/", {"if": NORTH, "value": 1})
    problem(refused, 403, "permission_denied")
    assert rules() == ((NORTH, 86),)
