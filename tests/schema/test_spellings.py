"""A type accepts what people type, and not only the one spelling that it stores."""

import datetime as dt
import json
from decimal import Decimal
from ipaddress import IPv6Address
from uuid import UUID

import pytest
from django import forms
from django.core.exceptions import ValidationError

from raft_config.schema import Kind, Setting, kinds, registry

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
    """A setting whose type is made as CONTRIBUTING.md says, with this form field."""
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
