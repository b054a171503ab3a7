"""Where `set_rule` puts a rule, when it asks, and when `remove_rule` has nothing to do."""

import re

import pytest
from django.core.exceptions import ValidationError

from raft_config import Conditional, config
from raft_config.exceptions import InvalidCommandError
from raft_config.writing.building.command_builder import Author
from raft_config.writing.planning.single_rules import plan_rule

from .conftest import parsed, written


def store(rules):
    config.LIMIT = Conditional(9, parsed(rules))


def set_rule(rule, **options):
    ((condition, value),) = parsed(rule)
    return config.set_rule("LIMIT", condition, value, **options)


CLEAR = [
    ("10 %: 1; 20 %: 2", "25 %: 1", "25 %: 1; 20 %: 2"),
    ("10 %: 1; 10 %: 2", "20 %: 2", "10 %: 1; 20 %: 2"),
    ("10 %: 1", "10 %: 2", "10 %: 2"),
    ("10 %: 1", "20 %: 2", "10 %: 1; 20 %: 2"),
    ("100 %: 1", "5 %: 1", "5 %: 1"),
    ("staff and 50 %: 1", "5 % of staff: 1", "staff and 5 %: 1"),
    ("plan is a and 5 %: 1", "plan is b and 9 %: 1", "plan is a and 5 %: 1; plan is b and 9 %: 1"),
    ("staff: 1", "10 %: 2", "staff: 1; 10 %: 2"),
    ("user is ada: 0; 10 %: 1", "staff: 2", "user is ada: 0; staff: 2; 10 %: 1"),
    ("group is A: 1", "user is eve: 0", "user is eve: 0; group is A: 1"),
    ("user is one of a, b: 1", "user is a: 0", "user is a: 0; user is one of a, b: 1"),
    ("user is eve: 0", "user is ada: 1", "user is ada: 1; user is eve: 0"),
    ("not authenticated: 0", "user is ada: 1", "user is ada: 1; not authenticated: 0"),
    ("staff: 1", "plan is a: 1", "staff: 1; plan is a: 1"),
    ("staff and plan is a: 1", "staff: 2", "staff and plan is a: 1; staff: 2"),
    ("staff: 1", "staff and plan is a: 1", "staff and plan is a: 1; staff: 1"),
    ("staff: 1; plan is a: 2", "plan is a: 3", "staff: 1; plan is a: 3"),
    ("language is de-ch: 1", "language is de-at: 2", "language is de-ch: 1; language is de-at: 2"),
    ("ip is 10.0.0.0/8: 1", "ip is 11.0.0.0/8: 2", "ip is 10.0.0.0/8: 1; ip is 11.0.0.0/8: 2"),
    ("plan ends with a: 1", "plan ends with b: 2", "plan ends with a: 1; plan ends with b: 2"),
]


def test_rule_whose_place_is_clear_gets_it():
    for before, rule, after in CLEAR:
        store(before)
        assert set_rule(rule)
        assert written() == after
        assert not set_rule(rule)


UNCLEAR = [
    ("plan is a: 1", "country is CH: 0"),
    ("group is A: 1", "group is B: 2"),
    ("tags is a: 1", "tags is b: 2"),
    ("language is de_ch: 1", "language is one of de, fr: 2"),
    ("ip is 10.0.0.0/8: 1", "ip is 10.1.0.0/16: 2"),
    ("ip is 10.0.0.0/8: 1", "ip is 10.1.2.3: 2"),
    ("plan is one of a, b: 1", "plan is one of b, c: 2"),
    ("country is KP: 0", "user is ada: 1"),
    ("user is ada: 1", "country is KP: 0"),
    ("user listed in BLOCKED: 0", "user is ada: 1"),
    ("user is ada: 1", "user listed in BLOCKED: 0"),
    ("10 %: 0", "staff: 1"),
    ("10 %: 1", "10 % of plan: 2"),
    ("staff and 60 %: 1", "plan is a and 60 %: 2"),
    ("staff: 1; plan is a: 1", "plan is a: 0"),  # the order begins to matter
    ("staff: 1; user is eve: 0", "user is eve: 0"),  # it is stored, but without effect
]


def test_refusal_names_the_other_rule_and_both_answers():
    for before, rule in UNCLEAR:
        other = before.split("; ")[0]
        store(before)
        with pytest.raises(InvalidCommandError, match="Give the place") as refusal:
            set_rule(rule)
        assert written() == before
        assert f"“{parsed(other)[0][0]}”" in str(refusal.value)
        assert re.search("“first” if .* or else “last”", str(refusal.value))
        set_rule(rule, place="first")
        assert written() == f"{rule}; {other}"
        set_rule(rule, place="last")
        assert written() == f"{other}; {rule}"


def test_suggested_places_leave_named_users_first_and_shares_last():
    store("user is ada: 1; staff: 2; 10 %: 3")
    with pytest.raises(InvalidCommandError, match=r"“above staff” if .* or else “above 10 %”"):
        set_rule("plan is a: 4")
    set_rule("plan is a: 4", place="above Staff")
    assert written() == "user is ada: 1; plan is a: 4; staff: 2; 10 %: 3"


def test_suggested_place_does_not_name_the_second_of_two_equal_shares():
    store("10 %: 0; 10 %: 1")
    with pytest.raises(InvalidCommandError, match="or else “last”"):
        set_rule("staff: 2")


def test_covered_rule_is_told_the_only_place_that_works():
    store("user is ada: 1; staff: 2")
    with pytest.raises(ValidationError, match=r"never reached .* “above staff”"):
        set_rule("staff and plan is a: 3")
    assert set_rule("staff and plan is a: 3", place="above staff")


@pytest.mark.parametrize("attribute", ["user", "plan"])
def test_name_that_has_its_own_rule_is_not_passed_over_in_silence(attribute):
    store(f"{attribute} is a: 1")
    with pytest.raises(InvalidCommandError, match="“last” to keep it as an exception"):
        set_rule(f"{attribute} is one of a, b: 2")
    assert set_rule(f"{attribute} is one of a, b: 2", place="last")


def test_shares_that_would_add_up_are_refused_in_any_place():
    for before in ("staff and 10 %: 1", "10 %: 1; 25 %: 1"):
        store(before)
        for place in ("", "first"):
            with pytest.raises(InvalidCommandError, match="shares add up"):
                set_rule("25 %: 1", place=place)
    assert config.remove_rule("LIMIT", "10 %")
    assert set_rule("5 %: 1")
    assert written() == "5 %: 1"


@pytest.mark.parametrize("before", ["80 %: 1; 20 %: 2", "20 %: 2; 100 %: 1"])
def test_share_that_may_resize_one_rule_or_change_another_is_refused(before):
    store(before)
    with pytest.raises(InvalidCommandError, match="several rules that “20 %” may mean"):
        set_rule("20 %: 1")
    assert written() == before


def test_wrong_place_or_attribute_is_reported_as_such():
    store("staff: 1")
    for place in ("top", "above superuser", "below staff", 0):
        with pytest.raises(InvalidCommandError, match="The place must be"):
            set_rule("plan is a: 2", place=place)
    with pytest.raises(ValidationError, match="no attribute plna"):
        set_rule("plna is a: 2")


def test_place_is_asked_for_if_a_colleague_adds_a_rival_first():
    plan = plan_rule("LIMIT", "plan is a", 2)
    set_rule("staff: 1")
    with pytest.raises(InvalidCommandError, match="Give the place"):
        plan.make(Author())


def test_retry_does_not_move_or_resize_again():
    store("staff: 1; 10 %: 3")
    set_rule("plan is a: 2", place="first", request_id="place")
    set_rule("20 %: 3", request_id="size")
    set_rule("staff: 1", place="first")
    set_rule("5 %: 3")
    assert set_rule("plan is a: 2", place="first", request_id="place")
    assert set_rule("20 %: 3", request_id="size")
    assert written() == "staff: 1; plan is a: 2; 5 %: 3"
    with pytest.raises(InvalidCommandError, match="used for another change"):
        set_rule("plan is a: 2", place="last", request_id="place")


def test_removal_is_refused_only_if_the_rule_remains_in_another_form():
    store("user is one of ada, bob: 1; language is de-ch: 2; plan at least 9: 3; 25 %: 4")
    for condition in ("user is ada", "user is one of bob, cy", "10 %"):
        with pytest.raises(InvalidCommandError, match="may still match"):
            config.remove_rule("LIMIT", condition)
    for condition in ("user is cy", "language is de", "plan at least 5", "staff and 25 %"):
        assert not config.remove_rule("LIMIT", condition)
