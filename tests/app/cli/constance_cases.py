"""Declarations for constance, and what an editor enters for each of them."""

import datetime as dt
from decimal import Decimal
from pathlib import Path
from typing import Any, NamedTuple
from uuid import UUID

from django.db import models


class Case(NamedTuple):
    """An input is the text of a control, a list of choices, or texts by the controls' suffixes."""

    default: Any
    inputs: list
    field: str = ""
    options: dict | None = None


class Size(models.TextChoices):
    SMALL = "s"
    LARGE = "l"


def field(name, default, inputs, **options):
    return Case(default, inputs, name if "." in name else f"django.forms.{name}", options)


def pairs(*keys):
    return [(key, f"Choice {key}") for key in keys]


def is_true(text):
    return text in (True, "True")


def combo_field(**options):
    from django import forms  # noqa: PLC0415 - after the settings

    return forms.ComboField([forms.CharField(max_length=20), forms.EmailField()], **options)


DAY, NEXT_DAY = dt.date(2024, 2, 29), dt.date(2024, 3, 1)
MOMENT = dt.datetime(2024, 2, 29, 8, tzinfo=dt.timezone.utc)
ID = UUID(int=1)
HERE = Path(__file__).parent
TEXTS = ["other", "  padded  ", "", 'ü "<b>\\']
NUMBERS = ["7", "-7", " 7 ", "7.0", "7.5", "1,5", "1.500", "1e3", "", "seven"]
DAYS = ["2030-01-31", "01/02/2030", "2030-02-30", ""]
TIMES = ["09:15", "09:15:30", "9:15", "25:00", ""]
DURATIONS = ["01:00:00", "3 00:00:00", "PT5M", "1:30", "45", ""]
SPLIT = [{"_0": "2030-07-01", "_1": "08:30:00"}, {"_0": "2030-07-01", "_1": ""}]
JSON = ['{"b": 1, "a": [true, null, 1.5]}', "[1, 2]", '"text"', "5", "{}", "null", "{", ""]

CASES = {
    # The types that constance knows without a form field.
    "bool": Case(False, ["on", None]),
    "int": Case(20, NUMBERS),
    "float": Case(0.5, NUMBERS),
    "Decimal": Case(Decimal("0.50"), NUMBERS),
    "str": Case("Shop", TEXTS),
    "lines": Case("a\nb", ["c\r\nd", "c\r\n"]),
    "date": Case(DAY, DAYS),
    "time": Case(dt.time(8, 30), TIMES),
    "datetime": Case(MOMENT, SPLIT[:1]),
    "timedelta": Case(dt.timedelta(minutes=30), DURATIONS),
    # Each field of django.forms.
    "BooleanField": field("BooleanField", True, ["on", None], required=False),
    "NullBooleanField": field("NullBooleanField", True, ["false", "unknown"]),
    "NullBooleanField, None": field("NullBooleanField", None, ["true", "false", "unknown"]),
    "CharField": field("CharField", "Shop", [*TEXTS, "x" * 21], max_length=20),
    "CharField, optional": field("CharField", "Shop", TEXTS, required=False, strip=False),
    "CharField, None": field("CharField", None, ["text", ""], required=False),
    "CharField, number": field("CharField", 5, ["6", "six"]),
    "CharField, list": field("CharField", ["a"], ['["b", "c"]']),
    "IntegerField": field("IntegerField", 20, [*NUMBERS, "101"], max_value=100),
    "IntegerField, optional": field("IntegerField", 20, ["7", ""], required=False),
    "IntegerField, None": field("IntegerField", None, ["7", ""], required=False),
    "IntegerField, text": field("IntegerField", "20", ["7"]),
    "IntegerField, huge": field("IntegerField", 20, ["7", str(2**63)]),
    "FloatField": field("FloatField", 0.5, NUMBERS),
    "FloatField, int": field("FloatField", 1, ["7", "7.5"]),
    "DecimalField": field("DecimalField", Decimal(1), [*NUMBERS, "0.1234"], decimal_places=3),
    "DecimalField, float": field("DecimalField", 0.5, ["7.50"]),
    "DateField": field("DateField", DAY, DAYS),
    "DateField, formats": field(
        "DateField", DAY, ["31.01.2030"], input_formats=["%d.%m.%Y", "%Y-%m-%d"]
    ),
    "DateField, None": field("DateField", None, ["2030-01-31", ""], required=False),
    "DateField, empty": field("DateField", "", ["2030-01-31"], required=False),
    "TimeField": field("TimeField", dt.time(8, 30), TIMES),
    "DateTimeField": field(
        "DateTimeField", MOMENT, ["2030-07-01 08:30", "2030-07-01T08:30Z", "2030-07-01", ""]
    ),
    "DateTimeField, naive": field(
        "DateTimeField", MOMENT.replace(tzinfo=None), ["2030-07-01 08:30"]
    ),
    "SplitDateTimeField": field("SplitDateTimeField", MOMENT, SPLIT),
    "DurationField": field("DurationField", dt.timedelta(minutes=30), DURATIONS),
    "EmailField": field("EmailField", "a@example.com", ["B@Example.com", " b@example.com ", "b"]),
    "URLField": field(
        "URLField",
        "https://example.com",
        ["example.org/a", "http://web", "no url"],
        assume_scheme="https",
    ),
    "SlugField": field("SlugField", "a", ["b-c", "b c"]),
    "RegexField": field("RegexField", "A1", ["B2", "b2"], regex=r"^[A-Z]\d$"),
    "GenericIPAddressField": field(
        "GenericIPAddressField", "192.0.2.1", ["2001:DB8::0:1", "192.0.2"]
    ),
    "UUIDField": field("UUIDField", ID, [UUID(int=2).hex, "no"]),
    "UUIDField, text": field("UUIDField", str(ID), [str(UUID(int=2))]),
    "FilePathField": field(
        "FilePathField",
        __file__,
        [str(HERE / "conftest.py"), "other"],
        path=str(HERE),
    ),
    "ComboField": field(f"{__name__}.combo_field", "a@example.com", ["b@example.com", "b"]),
    "JSONField, dict": field("JSONField", {"z": 1, "a": 2}, JSON),
    "JSONField, list": field(
        "JSONField", ["a"], ["[1, 2]", "5", "{}", "null", "[", ""], required=False
    ),
    "JSONField, None": field("JSONField", None, JSON, required=False),
    "JSONField, empty dict": field("JSONField", {}, ['{"a": 1}'], required=False),
    "JSONField, empty list": field("JSONField", [], ['["a"]'], required=False),
    "JSONField, emptied": field("JSONField", ["a"], ["[]"], required=False),
    "JSONField, text": field("JSONField", "a", JSON[1:3]),
    "JSONField, number keys": field("JSONField", {20: "a", 5: "b"}, []),
    "JSONField, tuple": field("JSONField", ("a", "b"), ['["c"]']),
    # Choices, with keys of each type.
    "ChoiceField, str": field("ChoiceField", "a", ["b", "c", ""], choices=pairs("a", "b")),
    "ChoiceField, int": field("ChoiceField", 1, ["2", "3"], choices=pairs(1, 2)),
    "ChoiceField, float": field("ChoiceField", 0.5, ["1.5"], choices=pairs(0.5, 1.5)),
    "ChoiceField, Decimal": field(
        "ChoiceField", Decimal("0.50"), ["1.50"], choices=pairs(Decimal("0.50"), Decimal("1.50"))
    ),
    "ChoiceField, bool": field("ChoiceField", True, ["False"], choices=pairs(True, False)),
    "ChoiceField, date": field("ChoiceField", DAY, ["2024-03-01"], choices=pairs(DAY, NEXT_DAY)),
    "ChoiceField, None": field(
        "ChoiceField", None, ["a", ""], choices=pairs(None, "a"), required=False
    ),
    "ChoiceField, groups": field("ChoiceField", "a", ["b"], choices=[("Group", pairs("a", "b"))]),
    "ChoiceField, function": field("ChoiceField", "a", ["b", "c"], choices=lambda: pairs("a", "b")),
    "ChoiceField, TextChoices": field("ChoiceField", Size.SMALL, ["l", "m"], choices=Size.choices),
    "ChoiceField, radio": field(
        "ChoiceField", "a", ["b"], choices=pairs("a", "b"), widget="django.forms.RadioSelect"
    ),
    "TypedChoiceField, int": field(
        "TypedChoiceField", 1, ["0", "3"], choices=pairs(0, 1), coerce=int
    ),
    "TypedChoiceField, float": field(
        "TypedChoiceField", 0.5, ["1.5"], choices=pairs(0.5, 1.5), coerce=float
    ),
    "TypedChoiceField, Decimal": field(
        "TypedChoiceField", Decimal("0.50"), ["1.50"], choices=pairs("0.50", "1.50"), coerce=Decimal
    ),
    "TypedChoiceField, bool": field(
        "TypedChoiceField", True, ["False"], choices=pairs(True, False), coerce=is_true
    ),
    "TypedChoiceField, optional": field(
        "TypedChoiceField", 1, [""], choices=pairs("", 1), coerce=int, required=False
    ),
    "TypedChoiceField, empty": field(
        "TypedChoiceField", "", ["1"], choices=pairs("", 1), coerce=int, required=False
    ),
    "TypedChoiceField, None": field(
        "TypedChoiceField",
        None,
        ["1", ""],
        choices=pairs("", 1),
        coerce=int,
        required=False,
        empty_value=None,
    ),
    "MultipleChoiceField, str": field(
        "MultipleChoiceField",
        ["a"],
        [["b", "a"], ["c"], []],
        choices=pairs("a", "b"),
        required=False,
    ),
    "MultipleChoiceField, int": field(
        "MultipleChoiceField", [1], [["1", "2"], []], choices=pairs(1, 2)
    ),
    "MultipleChoiceField, empty": field(
        "MultipleChoiceField",
        [],
        [["a"]],
        choices=pairs("a"),
        required=False,
        widget="django.forms.CheckboxSelectMultiple",
    ),
    "MultipleChoiceField, text": field(
        "MultipleChoiceField", "", [["a", "b"]], choices=pairs("a", "b"), required=False
    ),
    "MultipleChoiceField, one key": field(
        "MultipleChoiceField", "a", [["a", "b"]], choices=pairs("a", "b")
    ),
    "MultipleChoiceField, None": field(
        "MultipleChoiceField", None, [["a"]], choices=pairs("a"), required=False
    ),
    "TypedMultipleChoiceField, int": field(
        "TypedMultipleChoiceField",
        [1],
        [["1", "2"], []],
        choices=pairs(1, 2),
        coerce=int,
        required=False,
    ),
    "TypedMultipleChoiceField, Decimal": field(
        "TypedMultipleChoiceField",
        [],
        [["1", "2"]],
        choices=pairs(1, 2),
        coerce=Decimal,
        required=False,
    ),
    # Widgets.
    "PasswordInput": field(
        "CharField", "", ["xyzzy"], widget="django.forms.PasswordInput", required=False
    ),
    "SelectDateWidget": field(
        "DateField",
        DAY,
        [{"_year": "2025", "_month": "1", "_day": "31"}],
        widget="django.forms.SelectDateWidget",
        widget_kwargs={"years": [2024, 2025]},
    ),
    "AdminSplitDateTime": field(
        "SplitDateTimeField",
        MOMENT,
        SPLIT,
        widget="django.contrib.admin.widgets.AdminSplitDateTime",
    ),
    "django-json-widget": field(
        "JSONField",
        {"z": 1, "a": 2},
        JSON[:1],
        widget="django_json_widget.widgets.JSONEditorWidget",
    ),
    "django-tinymce": field(
        "CharField", "<p>a</p>", ["<p>b</p>\r\n<p>&amp;</p>"], widget="tinymce.widgets.TinyMCE"
    ),
    "django-colorfield": field("colorfield.forms.ColorField", "#FF0000", ["#00ff7F", "red"]),
    "django-ace": field("CharField", "a {}", ["b {\r\n}"], widget="django_ace.AceWidget"),
}
