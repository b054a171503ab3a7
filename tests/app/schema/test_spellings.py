"""A type accepts what people type, and not only the one spelling that it stores."""

import datetime as dt
import json
from decimal import Decimal
from ipaddress import IPv6Address
from uuid import UUID

import pytest
from django import forms
from django.core.exceptions import ValidationError

from raft_config.schema import Kind, SchemaError, Setting, declared
from raft_config.schema.stored_format import typed_text
from raft_config.schema.typed_input.text import parse_datetime, parse_duration
from raft_config.schema.value_types import kinds, registry
from raft_config.schema.value_types.kinds import MAX_EXPONENT, TYPE, VALUE

SPELLINGS = {
    # the kind: a spelling that differs from the stored one, and its value
    "bool": ("Yes", True),
    "int": ("+030", 30),
    "float": ("1.50", 1.5),
    "decimal": ("+2.50", Decimal("2.50")),
    "text": ("one\r\ntwo", "one\ntwo"),
    "email": (" ada@example.com ", "ada@example.com"),
    "url": (" https://example.com ", "https://example.com"),
    "colour": ("#FFF", "#ffffff"),
    "uuid": (UUID(int=255).hex.upper(), UUID(int=255)),
    "date": (" 2030-01-31 ", dt.date(2030, 1, 31)),
    "time": ("08:30", dt.time(8, 30)),
    "datetime": ("2030-01-31 08:00Z", dt.datetime(2030, 1, 31, 8, tzinfo=dt.timezone.utc)),
    "timedelta": ("90m", dt.timedelta(minutes=90)),
    "list": ("[ 1 ]", [1]),
    "dict": ('{ "a" : 1 }', {"a": 1}),
    "json": ("[ 1 ]", [1]),
}
WITHOUT_OTHER_SPELLINGS = {"str", "choices", "file", "image"}


@pytest.mark.parametrize("name", sorted(kinds.BUILTIN.keys() - WITHOUT_OTHER_SPELLINGS))
def test_built_in_type_accepts_a_spelling_that_it_does_not_store(name):
    typed, value = SPELLINGS[name]
    setting = Setting(value, type=name)
    assert setting.parse(typed) == value
    assert json.loads(setting.encode(value))["value"] != typed


class AddressField(forms.Field):
    def to_python(self, value):
        try:
            return IPv6Address(str(value).strip())
        except ValueError:
            raise ValidationError("Enter an address like 2001:db8::1.") from None


def address_setting(monkeypatch, field):
    """A setting whose type is made as docs/design/extending.md says, with this form field."""
    reads = {"ipv6": kinds._canonical_reader(IPv6Address, str)}
    kind = Kind(
        stored="ipv6", reads=reads, dump=str, accepts=(IPv6Address,), field=kinds._plain(field)
    )
    monkeypatch.setitem(registry._kinds, "ipv6", kind)
    return Setting(IPv6Address("::1"), type="ipv6")


def test_new_type_whose_field_converts_accepts_every_spelling(monkeypatch):
    setting = address_setting(monkeypatch, AddressField)
    assert setting.parse("2001:DB8:0::1") == IPv6Address("2001:db8::1")


def test_new_type_with_a_plain_char_field_accepts_only_the_stored_spelling(monkeypatch):
    """The trap that the recipe warns of."""
    with pytest.raises(ValidationError, match="2001:db8::1"):
        address_setting(monkeypatch, forms.CharField).parse("2001:DB8:0::1")


@pytest.mark.parametrize(
    ("text", "meanings"),
    [
        ("1:30", ["“1:30” has two meanings. Write 1h30m or 1m30s."]),
        ("2 1:30", ["“2 1:30” has two meanings. Write 2 1:30:00 or 2 0:1:30."]),
        (
            "2 5",
            ["“2 5” has two meanings. Write 2 5:00:00 or 2 0:00:5."],
        ),
    ],
)
def test_duration_with_two_meanings_names_both(text, meanings):
    with pytest.raises(ValidationError) as raised:
        Setting(dt.timedelta(0)).parse(text)
    assert raised.value.messages == meanings


def test_default_and_variable_keep_the_meaning_that_a_short_duration_once_had(
    set_raft_config, monkeypatch
):
    monkeypatch.setenv("SHOP_PAUSE", '"2:30"')
    pause = Setting("1:30", type=dt.timedelta, env="SHOP_PAUSE")
    set_raft_config(SETTINGS={"PAUSE": pause})
    assert declared()["PAUSE"].default == dt.timedelta(seconds=90)
    assert pause.environment_value() == dt.timedelta(seconds=150)
    monkeypatch.setenv("SHOP_PAUSE", "5m")
    assert pause.environment_value() == dt.timedelta(minutes=5)


@pytest.mark.parametrize(("raw", "seconds"), [(90, 90), (1500.5, 1500.5), (2_000_000, 2)])
def test_number_in_json_is_the_duration_that_it_can_only_mean(raw, seconds):
    assert Setting(dt.timedelta(0)).clean_json(raw) == dt.timedelta(seconds=seconds)


@pytest.mark.parametrize("raw", [3600, True, [5], 1e30])
def test_other_json_is_no_duration(raw):
    with pytest.raises(ValidationError):
        Setting(dt.timedelta(0)).clean_json(raw)


def test_empty_text_is_no_duration():
    with pytest.raises(ValueError, match=r"^$"):
        parse_duration(" ")


def test_time_that_the_clocks_skip_or_repeat_is_refused(settings):
    settings.TIME_ZONE = "Europe/Berlin"
    with pytest.raises(ValidationError, match=r"02:30:00[+]02:00.*02:30:00[+]01:00"):
        parse_datetime("2030-10-27 02:30")


def test_the_word_none_is_none_only_where_it_cannot_be_a_value():
    assert Setting(None, type=int).parse(" None ") is None
    assert Setting(None, type=str).parse("None") == "None"
    with pytest.raises(ValidationError, match="whole number"):
        Setting(1).parse("None")


def test_object_that_only_looks_like_a_typed_item_stays_an_object():
    setting, value = Setting([dt.date(2030, 1, 1)]), [{TYPE: "other", VALUE: 1}]
    assert setting.decode(setting.encode(value)) == value


def test_decimal_with_too_many_digits_is_refused():
    with pytest.raises(SchemaError):
        Setting(Decimal(1)).decode(typed_text("decimal", "1." + "1" * MAX_EXPONENT))


@pytest.mark.parametrize(("default", "is_set"), [("", True), (None, True), ("a", False)])
def test_empty_variable_counts_for_lazy_choices_if_the_setting_may_be_empty(
    monkeypatch, default, is_set
):
    monkeypatch.setenv("SHOP_PLAN", "")
    setting = Setting(default, type="choice", choices=lambda: 1 / 0, env="SHOP_PLAN")
    assert setting.is_set_in_environment is is_set


def test_text_that_looks_like_a_duration_stays_as_it_is_declared(set_raft_config):
    set_raft_config(SETTINGS={"OPENS": Setting("1:30")})
    assert declared()["OPENS"].default == "1:30"


@pytest.mark.parametrize("text", ["13/04/2030", "04/13/2030"])
def test_date_with_slashes_is_read_if_only_one_number_can_be_the_month(text):
    assert Setting(dt.date.min).parse(text) == dt.date(2030, 4, 13)


def test_date_with_slashes_is_read_if_both_orders_mean_the_same():
    assert Setting(dt.date.min).parse("4/4/2030") == dt.date(2030, 4, 4)


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("03/12/2030", "“03/12/2030” has two meanings. Write 2030-03-12 or 2030-12-03."),
        ("00/04/2030", "Enter a date like 2030-01-31."),
    ],
)
def test_other_date_with_slashes_is_refused(text, problem):
    with pytest.raises(ValidationError) as raised:
        Setting(dt.date.min).parse(text)
    assert raised.value.messages == [problem]


def test_time_may_name_utc_on_a_site_in_utc(settings):
    settings.TIME_ZONE = "UTC"
    assert Setting(dt.time.min).parse("08:30 UTC") == dt.time(8, 30)


@pytest.mark.parametrize(
    ("zone", "text"), [("UTC", "08:30 UTC+02:00"), ("Asia/Tokyo", "08:30 UTC")]
)
def test_time_in_another_zone_than_that_of_the_site_is_refused(settings, zone, text):
    settings.TIME_ZONE = zone
    with pytest.raises(ValidationError, match="Enter a time like"):
        Setting(dt.time.min).parse(text)


def test_empty_text_is_a_boolean_only_where_none_is_allowed():
    assert Setting(None, type=bool).parse("") is None
    with pytest.raises(ValidationError, match="Enter true or false"):
        Setting(default=True).parse("")
