"""People see values as they can type them, and nothing of a secret."""

import datetime as dt
import enum
from decimal import Decimal
from typing import Any

import pytest
from django import forms
from django.test import override_settings
from django.utils import timezone, translation
from django.utils.safestring import mark_safe

from raft_config.schema import (
    MASK,
    Conditional,
    Setting,
    brief,
    display,
    display_text,
    groups,
    labels_of,
    shorten,
)
from raft_config.schema.showing.formatting import written_text
from raft_config.schema.showing.masking import revealing_unknown
from raft_config.state_machine.switching import switched_text

NOTHING = "\N{EN DASH}"
NOON = dt.datetime(2024, 7, 1, 12, 0, 0, 5, dt.timezone.utc)


class Carrier(enum.Enum):
    DHL = "DHL Express"
    POST = "Post, letter"


class Level(enum.Enum):
    VERY_LOW = 1


class Speed(enum.Enum):
    FAST = 1

    @property
    def label(self):
        return f"Speed {self.value}"


@pytest.mark.parametrize(
    ("setting", "value", "shown"),
    [
        (Setting(default=True), True, "on"),
        (Setting(default=True), False, "off"),
        (Setting(5), 1234567, "1234567"),
        (Setting(Decimal(1)), Decimal("1.50"), "1.50"),
        (Setting("x"), "a b", "a b"),
        (Setting("x"), "", "(empty)"),
        (Setting(None, type=int), None, "(empty)"),
        (Setting(dt.date(2024, 1, 1)), dt.date(2024, 2, 29), "2024-02-29"),
        (Setting(dt.timedelta(1)), dt.timedelta(14), "14 days"),
        (Setting(dt.timedelta(1)), dt.timedelta(hours=1), "1 hour"),
        (Setting(dt.timedelta(1)), dt.timedelta(minutes=-90), "-90 minutes"),
        (Setting(dt.timedelta(1)), dt.timedelta(seconds=1.5), "1.5 seconds"),
        (Setting(dt.timedelta(1)), dt.timedelta(seconds=1), "1 second"),
        (Setting(dt.timedelta(1)), dt.timedelta(0), "0 seconds"),
        (Setting(dt.time(1)), dt.time(9, 30), "09:30"),
        (Setting(dt.time(1)), dt.time(0, 30), "00:30"),
        (Setting(dt.time(1)), dt.time(9, 30, 1), "09:30:01"),
        (Setting(dt.time(1)), dt.time(0), "00:00"),
        (Setting(["a"]), ["8000", "New York"], '"8000", "New York"'),
        (Setting(["a"]), ["3000, 3011", "", " a", "a;b"], '"3000, 3011", "", " a", "a;b"'),
        (Setting(["a"]), [], "(empty)"),
        (Setting(["a"]), ["a\rb"], r'["a\rb"]'),
        (Setting(["a"]), ["a\nb"], r'["a\nb"]'),
        (Setting([]), ["ä", 1, "1", True, "true"], '["ä", 1, "1", true, "true"]'),
        (Setting([]), [[1], None], "[[1], null]"),
        (Setting([dt.date.min]), [dt.date(2030, 1, 2)], "2030-01-02"),
        (Setting([dt.timedelta(1)]), [dt.timedelta(2)], "2 days"),
        (
            Setting([dt.timedelta(1)]),
            [dt.timedelta(hours=1), dt.timedelta(minutes=30)],
            '"1 hour", "30 minutes"',
        ),
        (
            Setting([dt.timedelta(1)]),
            [dt.timedelta(minutes=30), dt.timedelta(hours=1)],
            "30 minutes, 1 hour",
        ),
        (Setting(None, type="json"), "1", '"1"'),
        (Setting(None, type="json"), range(3), "range(0, 3)"),
        (Setting({}), {}, "(empty)"),
        (Setting({}), {"a": Carrier.DHL}, '{"a": "DHL Express"}'),
        (Setting(Carrier.DHL), Carrier.DHL, "DHL Express"),
        (Setting([Carrier.DHL]), list(Carrier), 'DHL Express, "Post, letter"'),
        (Setting(Level.VERY_LOW), Level.VERY_LOW, "VERY_LOW"),
        (Setting(Speed.FAST), Speed.FAST, "Speed 1"),
        (Setting([1], choices=[(1, "One, two"), (2, "2")]), [1, 2], '"One, two", 2'),
        (Setting([1], choices=[(1, "One")]), [1, 9], "One, 9"),
        (Setting(["s"], choices=[("s", ""), ("l", "Large")]), ["s", "l"], "s, Large"),
        (Setting("s", choices=[("Sizes", [("s", "Small")])]), "s", "Small"),
        (Setting("s", choices=[("s", "Small")]), "gone", "gone"),
        (Setting("s", type=lambda: forms.ChoiceField(choices=[("s", "Small")])), "s", "Small"),
        (Setting("s", type=forms.SlugField), "s", "s"),
    ],
)
def test_a_value_is_shown_as_its_input_shows_it(setting, value, shown):
    assert display(setting, value) == shown


def test_an_instant_is_shown_in_the_time_of_the_place_with_its_zone():
    with override_settings(TIME_ZONE="Europe/Berlin"):
        assert display(Setting(NOON), NOON) == "2024-07-01 14:00:00.000005 UTC+02:00"


def test_a_value_is_in_the_language_and_the_zone_of_its_reader():
    at = NOON.replace(microsecond=0)
    with translation.override("de"), timezone.override("Asia/Tokyo"):
        assert display(Setting(at), at) == "2024-07-01 21:00 UTC+09:00"
        assert display(Setting([at]), [at]) == "2024-07-01 21:00 UTC+09:00"
        assert display(Setting([at]), [NOON]) == "2024-07-01 21:00:00.000005 UTC+09:00"
        assert display(Setting(dt.timedelta(1)), dt.timedelta(14)) == "14 Tage"


@pytest.mark.parametrize(
    ("default", "value", "shown"),
    [
        ("", "two words", "“two words”"),
        ("", "x" * 32, "x" * 32),
        ("", "x" * 33, "x" * 32 + "…"),
        ("", "a\nb\u202ec", "“a↵b c”"),
        ("", "אבג", "\u2068אבג\u2069"),
        (["a"], ["8000", "8001"], '"8000", "8001"'),
        (["a"], ["8000, 8001"], '"8000, 8001"'),
        (
            NOON,
            NOON.replace(month=9, day=20, minute=30, microsecond=0),
            "2024-09-20 07:30 UTC-05:00",
        ),
        (dt.timedelta(1), dt.timedelta(14), "14 days"),
        (Carrier.DHL, Carrier.DHL, "“DHL Express”"),
        (False, Conditional(False, {"group is Beta testers": True}), "On for Beta testers"),
        (3, Conditional(3, {"staff": 5}), "5 for staff, else 3"),
        (3, Conditional(3), "3"),
        ("", Conditional("a", {"staff": "b" * 27}), "a, and another value for staff"),
    ],
)
def test_in_a_sentence_only_text_is_quoted_and_conditions_say_who_gets_what(default, value, shown):
    assert brief(Setting(default), value) == shown


def test_a_setting_is_called_by_its_label_and_by_its_name_too_if_that_is_not_enough(
    set_raft_config,
):
    declared = {
        "CART_HOLD": Setting(1, label="Cart reservation", renamed_from="HOLD"),
        "A": Setting(1, label="Enabled"),
        "B": Setting(1, label="Enabled"),
        "PLAIN": Setting(1),
    }
    set_raft_config(SETTINGS=declared)
    assert labels_of(["HOLD", "A", "PLAIN", "GONE"]) == (
        "Cart reservation, Enabled (A), PLAIN, GONE"
    )
    assert labels_of(declared, 1) == "Cart reservation, …"


@pytest.mark.parametrize("value", ["hunter2", "", 5, [1]])
def test_secret_is_masked_with_the_same_length(value, set_raft_config):
    setting = Setting(value, secret=True)
    assert display(setting, value) == MASK
    set_raft_config(SETTINGS={"PASSWORD": setting})
    assert display_text("PASSWORD", Setting(value).encode(value)) == MASK
    assert display_text("PASSWORD", "of another release") == MASK


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        (None, NOTHING),
        ('{"type":"int","value":7}', "7"),
        ('{"type":"text","value":"ä"}', '"ä"'),
        ('{"type":"secret","value":"gAAAAA"}', MASK),
        ("no JSON", "no JSON"),
        ("9" * 5000, "9" * 200 + "…"),
        ("[1]", "[1]"),
    ],
)
@pytest.mark.parametrize("name", ["DECLARED", "UNDECLARED"])
def test_any_stored_text_can_be_shown(name, text, shown, set_raft_config):
    set_raft_config(SETTINGS={"DECLARED": Setting(5)})
    with revealing_unknown(is_allowed=True):
        assert display_text(name, text) == shown
    is_known = text is None or (name, shown) == ("DECLARED", "7")
    assert display_text(name, text) == (shown if is_known else MASK)


def test_groups_keep_the_order_of_declaration(set_raft_config):
    declared = {"A": Setting(1, group="x"), "B": Setting(1), "C": Setting(1, group="x")}
    set_raft_config(SETTINGS=declared)
    assert groups() == {"x": ["A", "C"], "": ["B"]}


@pytest.mark.parametrize(
    ("setting", "value", "shown"),
    [
        (Setting(default=False), Conditional(True, {"staff": True}), "On for everybody"),
        (
            Setting(default=False),
            Conditional(True, {"staff": True, "10 %": False}),
            "On, except for 10\xa0%, but on for staff",
        ),
        (
            Setting(default=False, secret=True),
            Conditional(False, {"staff": True}),
            "******** for staff, else ********",
        ),
        (
            Setting(default=False, type=lambda: forms.BooleanField(widget=forms.PasswordInput)),
            Conditional(False, {"staff": True}),
            "******** for staff, else ********",
        ),
        (Setting(1, choices=[(1, "One star")]), 1, "“One star”"),
        (Setting([1], choices=[(1, "One star"), (2, "Two")]), [1, 2], "One star, Two"),
        (Setting([Level.VERY_LOW]), [Level.VERY_LOW], "VERY_LOW"),
        (Setting([], type=list[Any]), [Carrier.POST, Speed.FAST], '["Post, letter", 1]'),
        (Setting(NOON), dt.datetime(2024, 7, 1, 12), "2024-07-01 12:00"),  # noqa: DTZ001 - as without USE_TZ
    ],
)
def test_value_in_a_sentence(setting, value, shown):
    assert brief(setting, value, 80) == shown


def test_value_of_a_removed_setting_shows_its_rules_only_where_it_is_revealed():
    text = Setting(1).clean_with_text(Conditional(5, {"staff": 6}))[1]
    assert display_text("GONE", text) == MASK
    with revealing_unknown(is_allowed=True):
        assert display_text("GONE", text) == "staff: 6; else: 5"
        assert display_text("GONE", '{"other":1}') == '{"other": 1}'
        assert written_text("GONE", Setting("").encode("long text"), display, 5) == '"long…'


def test_default_that_is_switched_off_is_kept_as_the_default(set_raft_config):
    set_raft_config(SETTINGS={"OPEN": Setting(default=True)})
    assert (
        display_text("OPEN", switched_text(None, off=True))
        == "off (switched off for everybody; kept: the default)"
    )


def test_label_that_is_the_name_of_another_setting_is_not_enough(set_raft_config):
    declared = {"TAX": Setting(1), "VAT": Setting(1, label="TAX")}
    set_raft_config(SETTINGS=declared)
    assert labels_of(["VAT"]) == "TAX (VAT)"


def test_preview_of_a_file_is_never_cut():
    preview = mark_safe('<img src="logo.png">')
    assert shorten(preview, 5) is preview
