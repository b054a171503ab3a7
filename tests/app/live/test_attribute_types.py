"""Each type of attribute with each comparison gives what the sentence says."""

import datetime as dt
import ipaddress
from decimal import Decimal
from enum import Enum
from uuid import UUID

import pytest
from django.contrib.auth.models import Group, User
from django.core.files.base import File
from django.utils.functional import SimpleLazyObject, lazystr

from raft_config.exceptions import SchemaError
from raft_config.live.visitor.visitors import Visitor
from raft_config.schema.conditions import operands, parse_condition
from raft_config.schema.conditions.checks import distinct_conditions

EVENING = dt.datetime(2025, 3, 1, 23, 30, tzinfo=dt.timezone.utc)  # 2 March, 00:30 in Berlin
KEY = UUID("12345678-abcd-5678-1234-567812345678")
TRUE_OF_THAT_DAY = (
    "is 2025-03-02; is 2025-3-2; is 2025; at least 2025-03-02; at most 2025-03-02; after 2024; "
    "before 2026; after 2025-03-01; before 2025-03-03; before 2025-03-02T12:00; has a value"
)
FALSE_OF_THAT_DAY = (
    "is 2025-03-01; is 2024; before 2025-03-02; at most 2025-03-01; after 2025; after 2025-03-03; "
    "at most 2025-03-01T23:00; at least 09:00; is one of never, 5"
)

# The value, what holds for it, and what does not.
CASES = [
    (None, "has no value; is not a; does not contain a", "is a; is none; less than 1; contains a"),
    ("", "has no value; is not a", "has a value; at most 1; starts with a"),
    ("NO", "has a value; is no; does not start with o", "has no value; does not end with o"),
    (False, "has a value; is no; is false; is 0; less than 1", "is true; at least 1"),
    (0, "has a value; is 0; is 0.0; at most 0; more than -1", "is 1; more than 0"),
    (42, "is 042; is one of 1, 42.0; starts with 4; at least 2.10.1; at most v42", "is 4; is -42"),
    (9.5, "is 9.50; more than 9.25; less than 10", "is 9; at most 9.4"),
    (Decimal("19.90"), "is 19.9; at least 19.90; less than 20", "is 19; more than 19.9"),
    (float("nan"), "is not 1", "is 1; at least 1; at most 1"),
    (dt.date(2025, 3, 2), TRUE_OF_THAT_DAY, FALSE_OF_THAT_DAY),
    (EVENING, TRUE_OF_THAT_DAY, FALSE_OF_THAT_DAY),
    (dt.datetime(2025, 3, 2, 0, 30), TRUE_OF_THAT_DAY, FALSE_OF_THAT_DAY),  # noqa: DTZ001 - in the site's zone
    (EVENING, "is 2025-03-02 00:30; is 2025-03-01T23:30Z", "is 2025-03-02 00:31"),
    ("2025-03-02T10:00", "at most 2025-03-02; after 2025-03-01", "at most 2025-03-01"),
    (dt.time(9, 30), "is 9:30; after 09:00; before 17:00; at most 9:30:00", "is 9:31; after 10:00"),
    ("09:30", "after 9:00; before 10:00", "after 10:00; at least 5"),
    (
        dt.timedelta(days=45, hours=2),
        "is 45; is 45d2h; at least 30 days; more than 5 Hours; at most 45; more than 45.05",
        "is 45 days; less than 9 days; more than 45; at least 46",
    ),
    (dt.timedelta(hours=2), "is 2h; is 120 min; less than 1; at least 1:30:00", "more than 2h"),
    (dt.timedelta(0), "has a value; less than 1s", "at least 1:30"),
    ("2 days", "more than 36:00:00; more than 1:00:00; less than 3d", "less than 1h"),
    ("6000000", "at least 5", "at least 5m"),
    (KEY, f"is {KEY}; is {KEY.hex.upper()}; starts with 1234", f"is {UUID(int=1)}; at least 09:00"),
    ("10.1.2.3", "is 10.0.0.0/8; is one of ::1, 10.1.2.0/24; is not 10.2.0.0/16", "is 11.0.0.0/8"),
    ("::ffff:10.1.2.3", "is 10.0.0.0/8", "is not 10.0.0.0/8"),
    (ipaddress.ip_address("2001:db8::1"), "is 2001:db8::/32; is 2001:0db8:0::1", "is 0.0.0.0/0"),
    ("unknown", "is not 10.0.0.0/8", "is 10.0.0.0/8"),
    ("a@b.ch", "starts with x, A@; ends with .de, .ch; contains x, @", "starts with a@b.ch., b"),
    ("ab", "contains x, y, b; contains x, y, ab", "contains x, y, abc; ends with a, cab"),
    (File(None, "logo.png"), "ends with .png; has a value", "is logo"),
    ({"beta": True}, "contains beta; has a value", "contains alpha"),
    (Group(pk=7, name="Deli"), "is deli; is one of 6, 7; at least 7", "is 8; starts with 7"),
    (Group(pk=7, name="12"), "is 7; is not 12; less than 10", "is 12; more than 10"),
    (Group(pk=7, name="2.10"), "is 7; is 2.10; at least 2.9", "at most 3"),
    (Group(pk=7, name="v150"), "is v150; at least v100", "at least 100"),
    (Group(pk=UUID(int=1), name=str(KEY)), f"is {UUID(int=1)}", f"is {KEY}; is {KEY.hex}"),
    (Group(name="12"), "is not 12", "is 12; at least 1"),
    (Group(pk=7, name="3M"), "is 3m; is one of 7, 12; at least 7", "is 3; is not 7; less than 7"),
    (Group(pk=7, name="V8"), "is v8; is 7; at least v8", "is 8; is not 7"),
    (Group(pk=7, name="2025-03-01"), "is 7; before 2025-03-02", "is 2025; after 2025-03-02"),
    (Group(pk=7, name="2.10.1"), "is 7; at least 2.9; less than v3; at least 7", "is 2"),
    (Group(pk=7, name="10.1.2.3"), "is 7; is 10.0.0.0/8", "is 11.0.0.0/8"),
    (str(KEY), f"is {KEY.hex}", f"is not {KEY.hex}; is {UUID(int=1)}"),
    (KEY.hex.upper(), f"is {KEY}", f"is not {KEY}"),
    ("::ffff:10.1.2.3", "is 10.1.2.3", "is not 10.1.2.3; is 10.1.2.4"),
    ("10.1.2.3", "is ::ffff:10.0.0.0/104; is ::ffff:a01:203", "is ::ffff:11.0.0.0/104"),
    ("::ffff:10.1.2.3", "is ::ffff:10.0.0.0/104; is ::ffff:0:0/96", "is not ::FFFF:a00:0/104"),
    ("::1", "is not ::ffff:0:0/96", "is ::ffff:0.0.0.1"),
    (1, "is true; is Yes; is not false", "is not true; is off"),
    (Decimal("0.0"), "is false; is not true", "is not false; is on"),
    (2, "is not false", "is true"),
    ("0", "is false; is not true", "is not false; is NO"),
    ("Yes", "is true; is yes", "is false; is ON"),
    (Group(pk=1, name="Deli"), "is 1", "is true; is on"),
    (dt.time(23, 59, 59), "before 24:00; at most 24:00:00", "is 24:00; at least 24:00:00"),
    (dt.time(0), "before 24:00", "is 24:00"),
    ("20:00", "before 24:00; before 24:00:00", "after 24:00:00"),
    ("20h", "less than 24:00:00", "more than 24:00:00"),
    (EVENING, "after 2025-03-01 24:00; before 2025-03-02T24:00:00Z", "before 2025-03-01T24:00"),
    (7, "is one of sNaN, 7.0", "is sNaN"),
    (Group(name="Deli"), "is deli", "is 7; is none"),
    (Enum("Plan", {"PRO": 5}).PRO, "is 5.0; is Plan.PRO; contains pro; at least 5", "is 6"),
    ([15, 20], "is 15; contains 20; at least 18; is not 5", "contains 5; is not 15; more than 20"),
    (["product", None], "contains pro; does not contain team", "is pro; is none"),
    ([], "has no value; is not a", "is a; at most 1"),
    ({"a": 1}.keys(), "is a", "is 1"),
    (range(3), "is 2", "is 3"),
    (lazystr("Pro"), "is pro; starts with p; has a value", "is not pro"),
    (lazystr(""), "has no value", "has a value"),
    (SimpleLazyObject(lambda: None), "has no value", "is none"),
    (SimpleLazyObject(lambda: 42), "is 42.0; at least 5", "is 5"),
    (lambda: (letter for letter in "ab"), "is b; is a", "is c"),
]


def holding(value, comparisons):
    visitor = Visitor(x=value)
    texts = [distinct_conditions([f"x {text}"])[0] for text in comparisons]
    return [parse_condition(text).is_meant_for(visitor) for text in texts]


@pytest.mark.parametrize(("value", "true", "false"), CASES, ids=map(str, range(len(CASES))))
def test_comparison_gives_what_the_sentence_says(settings, value, true, false):
    settings.TIME_ZONE = "Europe/Berlin"
    expected = dict.fromkeys(true.split("; "), True) | dict.fromkeys(false.split("; "), False)
    assert dict(zip(expected, holding(value, expected), strict=True)) == expected


@pytest.mark.parametrize(
    "text", ["x at least 24:00", "x before 24:01", "x before 9999-12-31 24:00"]
)
def test_no_time_comes_after_the_end_of_the_day(text):
    with pytest.raises(SchemaError, match="needs one number"):
        distinct_conditions([text])
    assert not parse_condition(text).is_meant_for(Visitor(x=dt.time(20)))


@pytest.mark.django_db
def test_related_rows_are_a_list():
    user = User.objects.create(username="ada")
    group = user.groups.create(name="Deli")
    for rows in (user.groups, user.groups.all()):
        assert holding(rows, ["is deli", f"is {group.pk}", "is kiosk"]) == [True, True, False]


def test_type_that_never_fits_is_logged_once(caplog):
    for value in (EVENING, EVENING, "junk", dt.timedelta(days=1)):
        holding(value, ["less than 31 days"])
    problem = "never holds: it cannot be compared with a value of type datetime."
    assert caplog.messages == [f"The condition “x less than 31 days” {problem}"]


def test_list_is_parsed_once_and_not_for_each_visitor(monkeypatch):
    condition = parse_condition("x is one of " + ", ".join(f"{n}.5" for n in range(300)))
    assert condition.is_meant_for(Visitor(x=Decimal("7.50")))
    monkeypatch.setattr(operands, "parse_decimal", pytest.fail)
    assert not condition.is_meant_for(Visitor(x=7))
