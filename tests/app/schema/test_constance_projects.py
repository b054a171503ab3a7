"""Declarations for constance as public projects write them are read unchanged.

Every example is a small equivalent of what one kind of project does, with its form fields.
"""

from __future__ import annotations

import datetime as dt
import json
from collections import OrderedDict
from decimal import Decimal
from typing import Any, NamedTuple

import pytest
from django import forms
from django.core.exceptions import ValidationError
from django.utils import timezone
from django.utils.translation import gettext_lazy

from raft_config.schema import declared, problems

from ...support.html_forms import read_form

# Of Django 5.2, for URL fields without a scheme: constance brings it too.
pytestmark = pytest.mark.filterwarnings("ignore:The default scheme will be changed")


class Item(NamedTuple):
    """A declaration with names."""

    default: Any
    help_text: str = ""
    field_type: Any = str


class Flags(forms.TypedMultipleChoiceField):
    """Several choices as the bits of one number."""

    def __init__(self, *args, **options):
        super().__init__(*args, coerce=int, **options)

    def prepare_value(self, value):
        return [bit for bit, _ in self.choices if value & bit] if isinstance(value, int) else value

    def clean(self, value):
        return value if isinstance(value, int) else sum(super().clean(value))


class Numbers(forms.CharField):
    """A list of numbers, typed as JSON and checked one by one by another field."""

    def __init__(self, *, base_field, **options):
        self.base_field = base_field
        super().__init__(**options)

    def prepare_value(self, value):
        return json.dumps(value) if isinstance(value, list) else value

    def clean(self, value):
        found = json.loads(value) if isinstance(value, str) else value
        return [self.base_field.clean(part) for part in found]


class Handle(forms.URLField):
    """A name that becomes an address."""

    def to_python(self, value):
        return super().to_python(
            f"https://social.example/{value[1:]}" if value[:1] == "@" else value
        )


class Plan(forms.ChoiceField):
    """Choices that are only known once the apps are loaded."""

    def __init__(self, *, model, **options):
        super().__init__(choices=lambda: [("", "-"), (model, model.title())], **options)


def only_codes(value):
    if not all(len(code) == 3 and code.isupper() for code in value.split(",")):
        raise ValidationError("Enter codes of three letters.")


THIS = "tests.app.schema.test_constance_projects"
ADMIN = "django.contrib.admin.widgets"
TEXT = "django.forms.fields.CharField"
CHOICE = "django.forms.fields.ChoiceField"

PROJECTS = {
    "inventory": {
        "SETTINGS": {
            "TOP_BANNER": ["", "Lists, where the documentation has tuples."],
            "DAYS_KEPT": [90, "In days.\n0 keeps all."],
            "PAGE_SIZES": [[25, 50, 1000], "Offered sizes.", "sizes"],
            "CHECK_EVERY": [24 * 3600, "In seconds.", "timeout"],
            "CHECK_URL": ["", "Empty: never.", "url"],
        },
        "FIELDS": {
            "sizes": [
                f"{THIS}.Numbers",
                {"widget": "django.forms.TextInput", "base_field": forms.IntegerField(min_value=1)},
            ],
            "timeout": ["django.forms.IntegerField", {"min_value": 3600}],
            "url": ["django.forms.URLField", {"required": False}],
        },
        "FIELDSETS": {"Banners": ["TOP_BANNER"], "Checks": ["CHECK_EVERY", "CHECK_URL"]},
    },
    "magazine": {
        "SETTINGS": {
            "FOOTER": ("<p>Thank you</p>", "In HTML.", "html"),
            "ACCENT": ("teal", "A colour of CSS.", "colour"),
            "NEWS": ("", "An account.", "handle"),
            "LOGO": ("", "A square picture.", "logo"),
            "PER_PAGE": (10, "", "number"),
        },
        "FIELDS": {
            "html": (TEXT, {"strip": False, "required": False, "widget": "django.forms.Textarea"}),
            "colour": (TEXT, {"max_length": 20}),
            "handle": (f"{THIS}.Handle", {"required": False}),
            "logo": ("django.forms.ImageField", {}),
            "number": ("django.forms.IntegerField", {"min_value": 1}),
        },
    },
    "timesheets": {
        "SETTINGS": {
            "CODES": ("EUR,USD", "Checked by a function.", "codes"),
            "HOURS": (json.dumps({"mon": 8, "sun": 0}), "JSON that is a text."),
            "SHORT_DAY": ("#f66151", "", "colour"),
            "LEAST": (-16.0, "", float),
        },
        "FIELDS": {
            "codes": ["django.forms.CharField", {"validators": [only_codes]}],
            "colour": [
                TEXT,
                {
                    "widget": "django.forms.widgets.TextInput",
                    "widget_kwargs": {"attrs": {"type": "color"}},
                },
            ],
        },
    },
    "scanner": {
        "SETTINGS": {
            "PORT": ("", "A number that is a text.", str),
            "SERVERS": ('["192.0.2.1"]', "", "json"),
            "TRUSTED": (None, "Yes, no, or not decided.", "decision"),
            "SCAN_WEB": (True, "", bool),
        },
        "FIELDS": {
            "json": [TEXT, {"widget": "django.forms.Textarea"}],
            "decision": [
                CHOICE,
                {
                    "widget": "django.forms.Select",
                    "choices": ((None, "-----"), ("1", "Yes"), ("0", "No")),
                },
            ],
        },
        "FIELDSETS": OrderedDict(
            [("General: how you appear", ("PORT",)), ("Scans", ("SCAN_WEB",))]
        ),
    },
    "clinic": {
        "SETTINGS": {
            "LICENCE_USER": (None, gettext_lazy("Username"), "line"),
            "LICENCE_PASSWORD": (None, gettext_lazy("Password"), "password"),
            "VERSION": ("1.2", "", "read_only"),
            "SHARE": (36, "", "percent"),
        },
        "FIELDS": {
            "line": (TEXT, {"required": False}),
            "password": (
                TEXT,
                {
                    "widget": "django.forms.PasswordInput",
                    "widget_kwargs": {"render_value": True},
                    "required": False,
                },
            ),
            "read_only": (TEXT, {"disabled": True, "required": False}),
            "percent": ("django.forms.fields.IntegerField", {"required": False, "max_value": 99}),
        },
        "FIELDSETS": (
            (gettext_lazy("Password"), {"fields": ("LICENCE_PASSWORD",), "collapse": True}),
            (gettext_lazy("Username"), {"fields": ("LICENCE_USER", "VERSION"), "collapse": False}),
        ),
    },
    "workshop": {
        "SETTINGS": {"JOIN_GUIDE": ("", "Required, and empty until somebody sets it.", "url")},
        "FIELDS": {
            "url": [
                "django.forms.fields.URLField",
                {
                    "max_length": 500,
                    "widget": "django.forms.widgets.Textarea",
                    "widget_kwargs": {"attrs": {"cols": 40, "rows": 2}},
                },
            ]
        },
    },
    "billing": {
        "SETTINGS": {
            "PLAN": (None, "The plan of new customers.", "plan"),
            "TAX": (0.5, "A float for a decimal field.", "rate"),
            "FEE": (Decimal("2.50"), "", "rate"),
        },
        "FIELDS": {
            "plan": [f"{THIS}.Plan", {"model": "tariff", "required": False}],
            "rate": [
                "django.forms.DecimalField",
                {"max_digits": 10, "decimal_places": 2, "min_value": 0.00},
            ],
        },
    },
    "messenger": {
        "SETTINGS": {
            "MINIFY": (0, "Bits of one number.", "flags"),
            "KEEP": (dt.timedelta(days=30), "", "duration"),
            "SENDER": ("a@example.com", "", "email"),
        },
        "FIELDS": {
            "flags": [
                f"{THIS}.Flags",
                {"initial": 0, "required": False, "choices": ((1, "HTML"), (2, "Spaces"))},
            ],
            "duration": ["django.forms.DurationField", {"initial": None}],
            "email": ["django.forms.EmailField", {}],
        },
    },
    "archive": {
        "SETTINGS": {
            "appName": Item("Archive", "Named tuples, and names as in JavaScript."),
            "limit": Item(10, field_type=int),
            "opened": Item(dt.datetime(2024, 1, 1, 8), field_type=dt.datetime),  # noqa: DTZ001 - naive, as it is there
        },
        "FIELDSETS": {"All": {"appName", "limit", "opened"}},
    },
    "dashboard": {
        "SETTINGS": {
            "TITLE": ("Shop", ""),
            "ITEMS": (20, "", int),
            "IS_OPEN": (False, ""),
            "RATE": (1.5, ""),
            "PRICE": (Decimal("1.50"), "", Decimal),
            "STARTS": (dt.datetime(2024, 7, 1, 8), "A field of two inputs."),  # noqa: DTZ001
            "DAY": (dt.date(2024, 7, 1), ""),
            "HOUR": (dt.time(8), ""),
            "LASTS": (dt.timedelta(hours=1), ""),
        },
        "FIELDS": {  # each type has the widgets of an admin theme
            str: ["django.forms.CharField", {"widget": f"{ADMIN}.AdminTextInputWidget"}],
            int: ["django.forms.IntegerField", {"widget": f"{ADMIN}.AdminIntegerFieldWidget"}],
            bool: ["django.forms.BooleanField", {"required": False}],
            float: ["django.forms.FloatField", {"widget": "django.forms.NumberInput"}],
            Decimal: ["django.forms.DecimalField", {"widget": "django.forms.NumberInput"}],
            dt.datetime: [
                "django.forms.SplitDateTimeField",
                {"widget": f"{ADMIN}.AdminSplitDateTime"},
            ],
            dt.date: ["django.forms.DateField", {"widget": f"{ADMIN}.AdminDateWidget"}],
            dt.time: ["django.forms.TimeField", {"widget": f"{ADMIN}.AdminTimeWidget"}],
            dt.timedelta: ["django.forms.DurationField", {}],
        },
    },
    "company": {
        "SETTINGS": OrderedDict(
            [
                ("LOGO", ("default.png", gettext_lazy("Picture"), "image_field")),
                ("EXAMPLE", ({"name": "test"}, "", "json_field")),
                ("PHONE", ("+41 79 123 45 67", "")),
            ]
        ),
        "FIELDS": {
            "image_field": ["django.forms.ImageField", {}],
            "json_field": ["django.forms.JSONField", {}],
        },
        "FIELDSETS": {"1. General": {"fields": ("LOGO", "PHONE")}},
    },
}


@pytest.fixture(params=PROJECTS)
def project(request, set_raft_config):
    set_raft_config(PROJECTS[request.param])
    return PROJECTS[request.param]


def test_declarations_load_unchanged(project):
    assert problems() == []
    for name, (default, *_) in project["SETTINGS"].items():
        is_naive = isinstance(default, dt.datetime)
        wanted = timezone.make_aware(default) if is_naive else default
        assert declared()[name].default == wanted


def test_form_that_is_sent_untouched_changes_nothing(project):
    fields = {name: setting.formfield() for name, setting in declared().items()}
    defaults = {name: setting.default for name, setting in declared().items()}
    form_class = type("SettingsForm", (forms.Form,), fields)
    sent = read_form(f"<form>{form_class(initial=defaults)}</form>")
    assert form_class(sent, initial=defaults).changed_data == []


def test_default_is_taken_even_if_its_form_field_would_refuse_it(set_raft_config):
    """Constance asks the field about new values only, and some projects rely on it."""
    set_raft_config(
        SETTINGS={"MODEL": ("None", "", "model"), "LIMIT": (0, "", "limit")},
        FIELDS={
            "model": [CHOICE, {"choices": (("none", "None"), ("small", "Small"))}],
            "limit": ["django.forms.IntegerField", {"min_value": 1}],
        },
    )
    assert [setting.default for setting in declared().values()] == ["None", 0]
    with pytest.raises(ValidationError):
        declared()["MODEL"].clean("None")


@pytest.mark.usefixtures("project")
def test_written_value_is_parsed_as_the_same_value():
    for name, setting in declared().items():
        if setting.default is not None:
            assert setting.parse(setting.write(setting.default)) == setting.default, name


@pytest.mark.parametrize(
    ("declarations", "problem"),
    [
        (
            {
                "SETTINGS": {"A": ("", "", "line"), "B": ("", "", "line")},
                "FIELDS": {"line": ["django.forms.CharFeld"]},
            },
            "[\"FIELDS\"]['line'] names 'django.forms.CharFeld', which cannot be imported",
        ),
        (
            {
                "SETTINGS": {"A": ("", "", "line")},
                "FIELDS": {"line": [TEXT, {"max_len": 3}]},
                "FIELDSETS": {"All": ["A"]},
            },
            "['A'] has a form field that cannot be instantiated",
        ),
        (
            {"SETTINGS": {"A": ("", "", "lin")}, "FIELDS": {"line": [TEXT]}},
            "['A'] has the type 'lin', which is unknown. Did you mean 'line'?",
        ),
        (
            {"SETTINGS": {"MAX_ITEMS": (1, "")}, "FIELDSETS": {"All": ["MAX_ITEM"]}},
            "names MAX_ITEM, which is not declared. Did you mean 'MAX_ITEMS'?",
        ),
        (
            {"SETTINGS": {"A": ("ten", "", int)}, "FIELDSETS": {"All": ["A"]}},
            "['A'] has a default that is not valid: Enter a whole number.",
        ),
    ],
)
def test_one_wrong_declaration_gets_one_message(declarations, problem, set_raft_config):
    set_raft_config(declarations)
    (found,) = problems()
    assert problem in str(found)
