"""One value has one meaning: each text below goes through every interface of the product.

To add an example, add a line to EXAMPLES.
"""

from __future__ import annotations

import datetime as dt
import html
import json
import re
import sys
from dataclasses import replace
from decimal import Decimal
from http import HTTPStatus
from uuid import UUID
from zoneinfo import ZoneInfo

import pytest
from django import forms
from django.core.exceptions import ValidationError
from django.test import Client, override_settings
from django.utils import timezone, translation

from raft_config import config, history
from raft_config.exceptions import ConfigurationError
from raft_config.schema import Setting, declared
from tests.app.cli.conftest import Stdin, run

from ...support.html_forms import read_form

pytestmark = pytest.mark.long

BERLIN = ZoneInfo("Europe/Berlin")
UTC = dt.timezone.utc
AN_ID = UUID("12345678-1234-5678-1234-567812345678")

BOOL = Setting(default=False)
MAYBE = Setting(None, type=bool)
INT = Setting(20)
INT_OR_NONE = Setting(None, type=int)
FLOAT = Setting(0.5)
DECIMAL = Setting(Decimal("1.50"))
TEXT = Setting("x")
LINES = Setting("x", type="text")
FIELD_LINES = Setting("x", type=lambda: forms.CharField(widget=forms.Textarea, strip=False))
DATE = Setting(dt.date(2020, 1, 1))
TIME = Setting(dt.time(1))
INSTANT = Setting(dt.datetime(2020, 1, 1, tzinfo=UTC))
DURATION = Setting(dt.timedelta(minutes=5))
URL = Setting("https://example.com", type="URL")
EMAIL = Setting("a@example.com", type="email")
COLOUR = Setting("#000000", type="colour")
ID = Setting(UUID(int=0))
CHOICE = Setting(5, choices=[(5, "Five"), (7, "Seven")])
LIST = Setting([])
DICT = Setting({})
JSON = Setting(None, type="JSON")


class Refused(str):
    """A part of the message with which each interface refuses the text."""

    __slots__ = ()


EXAMPLES = [
    # the setting, the text, and its value in every interface
    (BOOL, "true", True),
    (BOOL, "Yes", True),
    (BOOL, "on", True),
    (BOOL, "1", True),
    (Setting(default=True), "false", False),
    (Setting(default=True), "NO", False),
    (Setting(default=True), "off", False),
    (BOOL, "maybe", Refused("Enter true or false.")),
    (MAYBE, "true", True),
    (MAYBE, "false", False),
    (INT, "30", 30),
    (INT, " 30 ", 30),
    (INT, "30.0", 30),
    (INT, "30,0", 30),
    (INT, "-5", -5),
    (INT, "1.000", Refused("Write 1000 or 1.")),
    (INT, "1,000", Refused("Write 1000 or 1.")),
    (INT, "12.000.000", Refused("Enter a whole number.")),
    (INT, "30.5", Refused("Enter a whole number.")),
    (INT, "99999999999999999999", Refused("must be between")),
    (INT_OR_NONE, "30", 30),
    (FLOAT, "1.5", 1.5),
    (FLOAT, "1e-3", 0.001),
    (FLOAT, "1.234", Refused("Write 1234 or 1.2340.")),
    (FLOAT, "1.2340", 1.234),
    (FLOAT, "nan", Refused("Enter a number.")),
    (DECIMAL, "2.50", Decimal("2.50")),
    (DECIMAL, "0.125", Decimal("0.125")),
    (DECIMAL, "1,000", Refused("Write 1000 or 1.")),
    (DECIMAL, "1,5", Decimal("1.5")),
    (DECIMAL, "-0,125", Decimal("-0.125")),
    (DECIMAL, "1,2345", Refused("Enter a number.")),
    (DECIMAL, "1.234,5", Refused("Enter a number.")),
    (TEXT, "1.000", "1.000"),
    (TEXT, " spaces stay ", " spaces stay "),
    (TEXT, "None", "None"),
    (TEXT, "", ""),
    (LINES, "one\ntwo\n\nfour", "one\ntwo\n\nfour"),
    (LINES, "one\r\ntwo", "one\ntwo"),
    (FIELD_LINES, "one\ntwo\n\nfour", "one\ntwo\n\nfour"),
    (DATE, "2026-04-03", dt.date(2026, 4, 3)),
    (DATE, "03/04/2026", Refused("Write 2026-03-04 or 2026-04-03.")),
    (DATE, "3.4.2026", dt.date(2026, 4, 3)),
    (DATE, "2026-02-30", Refused("Enter a date like 2030-01-31.")),
    (TIME, "08:30", dt.time(8, 30)),
    (TIME, "08:30:15", dt.time(8, 30, 15)),
    (TIME, "8:30 pm", Refused("Enter a time like 08:30")),
    (INSTANT, "2026-12-25T08:00", dt.datetime(2026, 12, 25, 8, tzinfo=BERLIN)),
    (INSTANT, "2026-12-25 08:00:30", dt.datetime(2026, 12, 25, 8, 0, 30, tzinfo=BERLIN)),
    (INSTANT, "2026-12-25T08:00:00.000Z", dt.datetime(2026, 12, 25, 8, tzinfo=UTC)),
    (INSTANT, "2026-12-25T08:00+09:00", dt.datetime(2026, 12, 24, 23, tzinfo=UTC)),
    (INSTANT, "2026-10-25T02:30", Refused("2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01")),
    (INSTANT, "03/04/2026 08:00", Refused("Write 2026-03-04 or 2026-04-03.")),
    (DURATION, "90", dt.timedelta(seconds=90)),
    (DURATION, "1.5", dt.timedelta(seconds=1.5)),
    (DURATION, "00:05:30", dt.timedelta(minutes=5, seconds=30)),
    (DURATION, "3 00:00:00", dt.timedelta(days=3)),
    (DURATION, "1h30m", dt.timedelta(minutes=90)),
    (DURATION, "5 minutes", dt.timedelta(minutes=5)),
    (DURATION, "PT90S", dt.timedelta(seconds=90)),
    (DURATION, "soon", Refused("Enter a duration like 5 minutes")),
    (URL, "http://web:8000", "http://web:8000"),
    (URL, "http://my_service/path", "http://my_service/path"),
    (URL, "http://nas", "http://nas"),
    (URL, "example.com", "https://example.com"),
    (URL, "http://not a host", Refused("Enter a valid URL.")),
    (URL, "word", Refused("Enter a valid URL.")),
    (EMAIL, "b@example.com", "b@example.com"),
    (COLOUR, "#FFF", "#ffffff"),
    (COLOUR, "#Ff0000", "#ff0000"),
    (COLOUR, "red", Refused("Enter a colour like #0080ff.")),
    (ID, str(AN_ID), AN_ID),
    (ID, AN_ID.hex.upper(), AN_ID),
    (CHOICE, "7", 7),
    (CHOICE, "6", Refused("6 is not one of the available choices.")),
    (LIST, '["a", 1]', ["a", 1]),
    (DICT, '{"a": "ü"}', {"a": "ü"}),
    (DICT, "[]", Refused("must be a JSON object")),
    (DICT, "{a: 1}", Refused("Enter JSON")),
    (JSON, '"1.000"', "1.000"),
    (JSON, "null", None),
]

# The admin has inputs of its own for these, so its advice differs.
IN_ADMIN = {
    "2026-10-25T02:30": Refused("This time occurs twice in Europe/Berlin."),
    "soon": Refused("Enter a number, and choose its unit."),
    "{a: 1}": Refused("Line 1: This is not valid JSON."),
}


# What programs send as JSON, to the API. All values have a text too, and are in EXAMPLES.
IN_JSON = [
    (BOOL, True, True),
    (BOOL, "on", True),
    (BOOL, 1, Refused("must be of type bool")),
    (INT, 30, 30),
    (INT, True, Refused("must be of type int")),
    (INT, 30.5, Refused("Enter a whole number.")),
    (INT_OR_NONE, None, None),
    (INT_OR_NONE, "", None),
    (FLOAT, 2, 2.0),
    (DECIMAL, 2.5, Decimal("2.5")),
    (DECIMAL, "1.234", Decimal("1.234")),  # as the API writes it
    (TEXT, 5, Refused("must be of type str")),
    (TEXT, None, Refused("must be of type str")),
    (DURATION, 90, dt.timedelta(seconds=90)),
    (DURATION, 90.5, dt.timedelta(seconds=90.5)),
    (DURATION, 90_000_000, dt.timedelta(seconds=90)),  # microseconds, as the API writes it
    (DURATION, 5000, Refused('Write "5000s" or "5ms".')),
    (DURATION, 2_592_000, Refused('Write "2592000s" or "2592ms".')),
    (LIST, ["a"], ["a"]),
    (CHOICE, 7, 7),
]


def through_admin(text):
    page = "/admin/raft_config/storedvalue/edit/?name=VALUE"
    client = signed_in()
    with timezone.override(BERLIN):  # only the admin reads a time in the zone of its user
        form = read_form(client.get(page).content.decode())
        form |= {"value-VALUE": text.replace("\n", "\r\n"), "value-VALUE-unit": "s"}
        response = client.post(page, form)
    assert response.status_code == HTTPStatus.FOUND, response.content.decode()


def through_api(value):
    response = signed_in().put(
        "/api/settings/VALUE/", json.dumps({"value": value}), content_type="application/json"
    )
    assert response.status_code == HTTPStatus.OK, " ".join(response.json()["errors"]["VALUE"])


def through_command_line(text):
    done = run("set", f"VALUE={text}")
    assert done.code == 0, done.error


def through_file(text):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "stdin", Stdin(f"{text}\n"))
        done = run("set", "VALUE", "-")
    assert done.code == 0, done.error


def through_assignment(text):
    config.VALUE = text


def signed_in():
    from django.contrib.auth import get_user_model  # noqa: PLC0415 - once Django is set up

    client = Client()
    users = get_user_model().objects
    client.force_login(
        users.filter(username="ada").first() or users.create_superuser("ada", "ada@example.com")
    )
    return client


def interfaces_for(setting, text):
    """Those through which people or programs may bring this text."""
    yield through_command_line
    if text:  # nothing at the end of a pipe is no value
        yield through_file
    if not isinstance(setting.formfield().widget, forms.CheckboxInput | forms.Select):
        yield through_admin
    if setting.kind.stored != "json":  # there, a text is a JSON string
        yield from (through_api, through_assignment)


def result(interface, text):
    """The value in force after the text came through the interface, or how it was refused."""
    config.reset("VALUE")
    try:
        interface(text)
    except ValidationError as error:
        return Refused(" ".join(error.messages))
    except AssertionError as error:
        return Refused(html.unescape(str(error)))
    return config.VALUE


def in_environment(text):
    """The same for a text in a variable of this process."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SHOP_VALUE", text)
        try:
            return declared()["VALUE"].environment_value()
        except ValidationError as error:
            return Refused(" ".join(error.messages))


def as_default(setting, text):
    """The same for a default in code, beside the type."""
    kind = setting.type or setting.kind_name
    with override_settings(
        RAFT_CONFIG={"SETTINGS": {"VALUE": Setting(text, type=kind, choices=setting.choices)}}
    ):
        try:
            return declared()["VALUE"].default
        except ConfigurationError as error:
            return Refused(error)


def agrees(found, expected):
    if isinstance(expected, Refused):
        return isinstance(found, Refused) and expected in found
    return not isinstance(found, Refused) and (type(found), found) == (type(expected), expected)


@pytest.fixture
def site(settings, set_raft_config, tmp_path, transactional_db):
    """A function that declares a setting, for a site in Berlin with a visitor from Tokyo."""
    settings.TIME_ZONE = "Europe/Berlin"

    def declare(setting):
        set_raft_config(
            VERSION_FILE=str(tmp_path / "version"),
            SETTINGS={"VALUE": replace(setting, env="SHOP_VALUE")},
        )

    with timezone.override("Asia/Tokyo"), translation.override("en-gb"):
        yield declare


@pytest.mark.parametrize(("setting", "text", "expected"), EXAMPLES)
def test_text_has_the_same_meaning_at_every_interface(site, setting, text, expected):
    site(setting)
    found = {
        interface.__name__: result(interface, text) for interface in interfaces_for(setting, text)
    }
    found["environment"] = in_environment(text)
    if setting.kind.stored != "json":
        found["default"] = as_default(setting, text)
    if text in IN_ADMIN:
        assert agrees(found.pop("through_admin"), IN_ADMIN[text])
    assert {
        interface: returned
        for interface, returned in found.items()
        if not agrees(returned, expected)
    } == {}


@pytest.mark.parametrize(
    ("text", "advice", "earlier"),
    [
        ("1:30", "Write 1h30m or 1m30s.", dt.timedelta(seconds=90)),
        ("-1:30", "Write -1:30:00 or -0:1:30.", dt.timedelta(seconds=-90)),
        ("3 10", "Write 3 10:00:00 or 3 0:00:10.", dt.timedelta(days=3, seconds=10)),
    ],
)
def test_duration_with_two_meanings_is_refused_unless_it_is_deployed(site, text, advice, earlier):
    site(DURATION)
    found = {
        interface.__name__: result(interface, text) for interface in interfaces_for(DURATION, text)
    }
    assert {
        interface: returned
        for interface, returned in found.items()
        if not agrees(returned, Refused(advice))
    } == {}
    assert in_environment(text) == as_default(DURATION, text) == earlier


@pytest.mark.parametrize(("setting", "value", "expected"), IN_JSON)
def test_json_value_is_read_as_its_author_meant_it(site, setting, value, expected):
    site(setting)
    found = result(through_api, value)
    assert agrees(found, expected), found


ONCE_EACH = {(id(setting), repr(value)): (setting, value) for setting, _text, value in EXAMPLES}
VALUES = [
    *(case for case in ONCE_EACH.values() if not isinstance(case[1], Refused)),
    (MAYBE, None),
    (INT_OR_NONE, None),
    (FLOAT, 48.137),
    (FLOAT, 1e22),
    (DECIMAL, Decimal("1.500")),
    (DECIMAL, Decimal("1E+3")),
    (TIME, dt.time(8, 30, 15, 250)),
    (INSTANT, dt.datetime(2026, 10, 25, 1, 30, tzinfo=UTC)),  # in the hour that comes twice
    (DURATION, dt.timedelta(microseconds=1500)),
    (DURATION, dt.timedelta(milliseconds=60)),
    (DURATION, -dt.timedelta(days=1, seconds=5)),
]


@pytest.mark.parametrize(("setting", "value"), VALUES)
def test_every_interface_accepts_the_value_that_it_shows(site, setting, value):
    site(setting)
    config.VALUE = value
    assert (type(config.VALUE), config.VALUE) == (type(value), value)

    printed = run("get", "VALUE").out.removesuffix("\n")
    through_command_line(printed)
    assert value == config.VALUE

    through_api(signed_in().get("/api/settings/VALUE/").json()["value"])
    assert value == config.VALUE


@pytest.mark.parametrize(("setting", "value"), VALUES)
def test_a_form_that_is_saved_untouched_stores_nothing(site, setting, value):
    site(setting)
    page = "/admin/raft_config/storedvalue/edit/?name=VALUE"
    config.VALUE = value
    index = len(history.changes())
    client = signed_in()
    sent = read_form(client.get(page).content.decode())
    client.post(page, {name: re.sub("\r?\n", "\r\n", text) for name, text in sent.items()})
    assert len(history.changes()) == index
    assert value == config.VALUE
