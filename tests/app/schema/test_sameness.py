"""Two values are the same if they are stored alike."""

import datetime as dt
from decimal import Decimal

import pytest
from django.db.models import TextChoices
from django.utils.translation import gettext_lazy

from raft_config import Conditional, Setting, config, rollouts
from raft_config.exceptions import InvalidCommandError
from raft_config.schema import Kind, register_kind
from raft_config.schema.sameness import is_same
from raft_config.schema.value_types import registry

NOON = dt.datetime(2030, 1, 1, 12, tzinfo=dt.timezone.utc)
Size = TextChoices("Size", ["small"])


class Theme:
    """Has neither `__repr__` nor `__eq__`."""

    def __init__(self, name):
        self.name = str(name)

    def __str__(self):
        return self.name


class Shade(Theme):
    def __repr__(self):
        return "<Shade>"  # hides the difference


@pytest.fixture(params=[Theme, Shade])
def own_class(request, set_raft_config):
    kind = Kind(
        stored="theme",
        reads={"theme": request.param},
        dump=str,
        accepts=(request.param, int),
        field=registry.KINDS["str"].field,
    )
    register_kind("theme", kind)
    set_raft_config(NODE_ID="a", SETTINGS={"BUTTON": Setting("red", type="theme")})
    yield request.param
    del registry._kinds["theme"]


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (True, 1),
        ([True], [1]),
        (Decimal("5.5"), Decimal("5.50")),
        ({"a": 1, "b": 2}, {"b": 2, "a": 1}),
        ({"a": 1}, [("a", 1)]),
        (["a"], "a"),
        ({}, None),
        ([], {}),
        (Conditional(0, {"staff": True}), Conditional(0, {"staff": 1})),
        (Conditional(0, {"staff": 1}), ["conditional", 0, [["staff", 1]]]),
    ],
)
def test_values_that_are_stored_differently_are_not_the_same(first, second):
    assert not is_same(first, second)


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ((1, "a"), [1, "a"]),
        ({"title": gettext_lazy("Welcome")}, {"title": "Welcome"}),
        ([Size.small], ["small"]),
        (NOON, NOON.astimezone(dt.timezone(dt.timedelta(hours=2)))),
        (Conditional(0, {"5 %": 1}, salt="a"), Conditional(0, [("5 %", 1)], salt="b")),
    ],
)
def test_values_that_are_stored_alike_are_the_same(first, second):
    assert is_same(first, second)


def test_own_class_is_compared_by_its_stored_form_also_within_rules(own_class):
    def rules(name):
        return Conditional(own_class("red"), {"staff": own_class(name)})

    assert is_same(rules("blue"), rules("blue"))
    assert not is_same(rules("blue"), rules("green"))


def test_each_step_of_a_rollout_of_an_own_class_replaces_the_share_before_it(
    transactional_db, own_class
):
    with pytest.raises(InvalidCommandError, match="has this value already"):
        rollouts.start("BUTTON", "red", [("10 %", "1d")], guard=False)
    rollouts.start("BUTTON", "blue", [("10 %", "1d"), ("50 %", "1d")], guard=False)
    rollouts.next_step("BUTTON")
    users = [config.context(user=f"u{number}") for number in range(1000)]
    assert 450 < sum(str(user.BUTTON) == "blue" for user in users) < 550
