"""What a page prints as a value, the same setting's input reads back, in each of our languages."""

import datetime as dt
import enum
from decimal import Decimal
from typing import Any
from uuid import UUID

import pytest
from django import forms
from django.core.exceptions import ValidationError
from django.db.models import IntegerChoices
from django.utils import timezone, translation
from django.utils.translation import gettext_lazy
from hypothesis import given, settings
from hypothesis import strategies as st

from raft_config.exchange import read_settings
from raft_config.forms.inputs import field_of
from raft_config.schema import Setting, display
from raft_config.schema.lists.item_types import SIMPLE_KINDS
from raft_config.schema.value_types.kinds import BUILTIN
from tools.messages import PLURALS

LANGUAGES = ["en", *PLURALS]
UTC = dt.timezone.utc


class Unit(IntegerChoices):
    DAYS = 1, gettext_lazy("days")
    BOTH = 2, "Hours, minutes"
    LOOKS_LIKE_DAYS = 3, "1"
    SAME = 4, "Same"
    SAME_TOO = 5, "Same"


class Access(enum.Flag):
    READ = 1
    WRITE = 2


CHOICES = [("rock", "Rock"), ("jazz", gettext_lazy("hours")), ("soul", "rock"), ("x", "R, B")]
KEYS = st.sampled_from([key for key, _label in CHOICES])
PIECES = [*",;\t\n \"'“[]{}1aä\\", "null", "(empty)", "(leer)", "Rock"]
TEXTS = st.lists(st.sampled_from(PIECES), max_size=4).map("".join)
JSON = st.recursive(
    st.none() | st.booleans() | st.integers(-9, 9) | TEXTS,
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(TEXTS, inner, max_size=2),
    max_leaves=3,
)
DURATIONS = st.builds(
    lambda amount, unit: dt.timedelta(**{unit: amount}),
    st.integers(-2, 40) | st.integers(0, 10**7),
    st.sampled_from(["days", "hours", "minutes", "seconds", "milliseconds", "microseconds"]),
)
SIMPLE = {
    "bool": st.booleans(),
    "int": st.integers(-(2**63) + 1, 2**63 - 1),
    "float": st.floats(allow_nan=False, allow_infinity=False) | st.sampled_from([1.234, 80.443]),
    "decimal": st.builds(Decimal.scaleb, st.integers(-9999, 9999).map(Decimal), st.integers(-4, 2)),
    "str": TEXTS,
    "email": st.sampled_from(["ada@example.com", "o'neil@example.com", '"a,b"@example.com']),
    "url": st.sampled_from(["http://web:8000", "https://a.example/1,2;x", "https://a.example/,"]),
    "colour": st.integers(0, 2**24 - 1).map("#{:06x}".format),
    "uuid": st.uuids(),
    "date": st.dates(),
    "time": st.times(),
    "datetime": st.datetimes(timezones=st.just(UTC)),
    "timedelta": DURATIONS,
}


def lists(items):
    return st.lists(items, max_size=3)


def nonempty(texts):
    """Free text is taken as it is typed, so the word for an empty one would be a text."""
    return texts.filter(bool)


CASES = {
    **{name: (Setting(None, type=name), st.none() | values) for name, values in SIMPLE.items()},
    **{
        f"list[{name}]": (Setting([], type=f"list[{name}]"), lists(values))
        for name, values in SIMPLE.items()
    },
    "str": (Setting("a"), nonempty(TEXTS)),
    "text": (Setting("a\nb"), nonempty(TEXTS)),
    "flag": (Setting(default=False), st.booleans()),
    "enum": (Setting(None, type=Unit), st.none() | st.sampled_from(Unit)),
    "enum.Flag": (Setting(Access.READ), st.integers(0, 3).map(Access)),
    "list[enum]": (Setting([], type=list[Unit]), lists(st.sampled_from(Unit))),
    "choice": (Setting("rock", choices=CHOICES), KEYS),
    "choices": (
        Setting([], choices=CHOICES),
        st.sampled_from([[], ["jazz"], ["rock", "soul", "x"]]),
    ),
    "choices of a field": (
        Setting(["rock"], type=lambda: forms.MultipleChoiceField(choices=CHOICES)),
        st.lists(KEYS, min_size=1, unique=True),
    ),
    "list or None": (Setting(None, type=list[int]), st.none() | lists(st.integers(0, 999))),
    "list like its default": (Setting(["a"]), lists(TEXTS) | lists(JSON)),
    "list of numbers like its default": (Setting([1]), lists(st.sampled_from([1, 2.5, "3"]))),
    "list": (Setting([]), lists(TEXTS) | lists(JSON)),
    "list[Any]": (Setting([], type=list[Any]), lists(JSON)),
    "dict": (Setting({}), st.dictionaries(TEXTS, JSON, max_size=2)),
    "json": (Setting(None, type="json"), JSON),
}


def typed_into_admin(setting, value, text):
    """The value that the input gives for the text; `value` if it is not one to type into."""
    field = field_of("A", setting, value, "A", {"A": text})
    if isinstance(field.widget, forms.widgets.ChoiceWidget | forms.CheckboxInput):
        return value
    if setting.enum and setting.kind.stored != "json":  # a Flag's input has its number
        return value
    return setting.clean(field.clean(field.widget.value_from_datadict({"A": text}, {}, "A")))


def test_every_type_has_a_case_except_for_files_which_are_not_typed():
    assert BUILTIN.keys() - CASES.keys() == {"file", "image"}
    assert {f"list[{name}]" for name in SIMPLE_KINDS} <= CASES.keys()


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES)
@settings(max_examples=20, derandomize=True, deadline=None)
@given(data=st.data())
def test_a_printed_value_is_read_back_in_each_language(case, data):
    setting, values = CASES[case]
    value = data.draw(values)
    expected = setting.encode(value)
    for language in LANGUAGES:
        with translation.override(language), timezone.override("Asia/Kolkata"):
            printed = display(setting, value)
            assert setting.encode(setting.parse(printed)) == expected, printed
            assert setting.encode(typed_into_admin(setting, value, printed)) == expected, printed


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("2 weeks", dt.timedelta(14)),
        ("1 Week 2 Days", dt.timedelta(9)),
        ("2w", dt.timedelta(14)),
        ("7 Tage", dt.timedelta(7)),
        ("2 Wochen", dt.timedelta(14)),
        ("1,5 heures", dt.timedelta(minutes=90)),
        ("1時間30分", dt.timedelta(minutes=90)),
        ("24.12.2027", dt.date(2027, 12, 24)),
        ("24/12/2027", dt.date(2027, 12, 24)),
        ("12/24/2027", dt.date(2027, 12, 24)),
        ("2027年12月24日", dt.date(2027, 12, 24)),
        ("24.12.2027 18:00 UTC", dt.datetime(2027, 12, 24, 18, tzinfo=UTC)),
        ("AUS", False),
    ],
)
def test_what_people_write_is_read_whichever_language_is_active(text, value):
    assert Setting(value).parse(text) == value
    assert Setting([], type=list[type(value)]).parse(text) == [value]


@pytest.mark.parametrize(
    ("default", "text"),
    [
        (dt.timedelta(1), "1.500 Tage"),
        (dt.timedelta(1), "1,500 days"),
        (dt.timedelta(1), "2 months"),
        (dt.timedelta(1), "1M"),
        (dt.timedelta(1), "-1 day 2 hours"),
        (dt.timedelta(1), "99999999999 weeks"),
        (dt.date.min, "24.12.27"),
        (dt.date.min, "12.24.2027"),
        (dt.datetime(2030, 1, 1, tzinfo=UTC), "2030-01-01 10:00 CST"),
        (1, "(empty)"),
    ],
)
def test_what_is_not_clear_is_refused(default, text):
    with pytest.raises(ValidationError):
        Setting(default).parse(text)


def test_a_time_of_day_may_be_followed_by_utc_only_on_a_site_in_utc(settings):
    settings.TIME_ZONE = "UTC"
    assert Setting(dt.time(1)).parse("08:30 UTC") == dt.time(8, 30)
    settings.TIME_ZONE = "Europe/Berlin"
    with pytest.raises(ValidationError, match="Enter a time like"):
        Setting(dt.time(1)).parse("08:30 UTC")


@pytest.mark.parametrize("text", ["30,60", "1,500"])
def test_durations_without_units_are_refused_if_they_could_be_one_or_two(text):
    with pytest.raises(ValidationError, match="two meanings"):
        Setting([], type=list[dt.timedelta]).parse(text)


def test_free_text_is_taken_as_it_is_typed():
    assert Setting("a").parse("(empty)") == "(empty)"


@pytest.mark.parametrize(
    ("setting", "text", "items"),
    [
        ({"type": list[str]}, "localhost,127.0.0.1", ["localhost", "127.0.0.1"]),
        ({"type": list[str]}, "a, b,", ["a", "b"]),
        ({"type": list[str]}, '"a,b"', ["a", "b"]),
        ({"type": list[str]}, 'a,"Doe, John",it\'s', ["a", "Doe, John", "it's"]),
        ({"type": list[str]}, "“Doe, John”", ["Doe, John"]),
        ({"type": list[str]}, '["a,b"]', ["a,b"]),
        (
            {"type": "list[URL]"},
            "http://a:3000,https://b.example",
            ["http://a:3000", "https://b.example"],
        ),
        ({"type": list[int]}, "80,443", [80, 443]),
        ({"type": list[float]}, "2,50", [2.0, 50.0]),
        ({"type": list[dt.timedelta]}, "1h,30m", [dt.timedelta(hours=1), dt.timedelta(minutes=30)]),
        ({"type": list[UUID]}, f"{'0' * 32},{'0' * 32}", [UUID(int=0)] * 2),
        ({"default": ["localhost"]}, "a,17", ["a", "17"]),
        ({}, "localhost,127.0.0.1", ["localhost", "127.0.0.1"]),
        ({"choices": CHOICES}, "rock,jazz", ["rock", "jazz"]),
    ],
)
def test_commas_separate_items_in_a_variable_and_in_an_env_file(monkeypatch, setting, text, items):
    setting = Setting(**{"default": [], **setting}, env="SHOP_ITEMS")
    monkeypatch.setenv("SHOP_ITEMS", text)
    from_file = read_settings(f"A={text}".encode(), ".env").values["A"].read_as(setting)
    assert setting.environment_value() == from_file == items
