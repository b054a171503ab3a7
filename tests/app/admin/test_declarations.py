"""Optional values, and the kinds of declaration in constance's own example project and tests."""

import datetime as dt
import io
import json
from decimal import Decimal
from typing import Optional

import pytest
from django import forms
from django.core.exceptions import ValidationError
from django.core.management import call_command

from raft_config import config, history
from raft_config.schema import Setting, declared, problems

from .conftest import EDIT, HISTORY, LIST


class Mapping(forms.CharField):
    """It parses only text, and lets the parser's error through."""

    def prepare_value(self, value):
        return json.dumps(value)

    def to_python(self, text):
        return json.loads(text or "{}")


DAY = dt.date(2031, 5, 4)
FIELDS = {
    "optional": ["django.forms.IntegerField", {"required": False}],
    "mapping": [f"{__name__}.Mapping"],
    "area": ["django.forms.CharField", {"widget": "django.forms.Textarea"}],
    "address": ("django.forms.EmailField",),
    "answer": ["django.forms.ChoiceField", {"choices": ((None, "?"), ("y", "Yes"), ("n", "No"))}],
    "picture": ["django.forms.ImageField", {}],
}
CONSTANCE = {
    "LIMITS": ({"day": 10, "unit": "kg"}, "", "mapping"),
    "MIXED": ([7, "7", DAY], "", "area"),
    "NESTED": ({"since": DAY, "inner": {"sizes": [1, 2]}, "owner": None}, "", "area"),
    "WORDS": (["a"], "", "area"),
    "SENDER": ("a@example.com", "", "address"),
    "ANSWER": ("y", "", "answer"),
    "PICTURE": ("", "", "picture"),
    "POEM": ("one\ntwo", "first\nsecond"),
    "PAUSE": (dt.timedelta(days=2, minutes=1), ""),
    "CLOSES": (dt.time(22, 30, 15), ""),
}
CHANGES = {
    "LIMITS": {"day": 11},
    "MIXED": [Decimal("1.50"), [dt.timedelta(hours=1)], dt.time(8)],
    "NESTED": {"at": dt.datetime(2031, 5, 4, 8, tzinfo=dt.timezone.utc)},
    "WORDS": ["b", 2],
}
ALL = f"{EDIT}?group=All"


@pytest.fixture
def declare(update_raft_config):
    def declare(declarations):
        update_raft_config(SETTINGS=declarations, FIELDS=FIELDS, FIELDSETS={"All": [*declarations]})
        assert problems() == []

    return declare


def command(*words):
    call_command("raft_config", *words, stdout=(out := io.StringIO()))
    return out.getvalue()


@pytest.mark.parametrize(
    "declaration",
    [
        Setting(100, type=int | None),
        Setting(100, type=Optional[int]),  # noqa: UP045 - projects write it
        Setting(100, type=int | None, choices=[(100, "Many"), (5, "Few")]),
        (100, "", "optional"),
    ],
)
def test_number_with_a_default_can_be_none(declare, editor, declaration):
    declare({"QUOTA": declaration})
    for empty in (
        lambda: config.set("QUOTA", None),
        lambda: command("set", "QUOTA=none"),
        lambda: editor.send(ALL, **{"value-QUOTA": ""}),
    ):
        assert config.QUOTA == 100
        empty()
        assert config.QUOTA is None
        config.reset("QUOTA")


def test_other_numbers_cannot_be_none_and_other_unions_are_refused(declare, set_raft_config):
    declare({"A": Setting(1), "B": Setting(1, type=forms.IntegerField)})
    for name in "AB":
        with pytest.raises(ValidationError):
            config.set(name, None)
    set_raft_config(SETTINGS={"A": Setting(1, type=int | str)})
    assert "has the type int | str, which is unknown" in str(*problems())


def test_defaults_are_read_as_they_were_declared_and_an_untouched_form_saves_none(declare, editor):
    declare(CONSTANCE)
    assert config.all() == {name: default for name, (default, *_) in CONSTANCE.items()}
    editor.send(ALL, **{"value-ANSWER": "n"})
    assert [change.name for change in history.changes()] == ["ANSWER"]


@pytest.mark.slow
def test_lists_and_dicts_come_back_whole_from_every_interface(declare, editor, tmp_path):
    declare(CONSTANCE)
    config.update(CHANGES)
    assert config.get_many(*CHANGES) == CHANGES
    for page in (LIST, HISTORY, "/api/settings/"):
        assert "1.50" in editor.get(page).content.decode()
    typed = {key: text for key, text in editor.form(ALL).items() if key.startswith("value-")}
    written = [f"{name}={declared()[name].write(value)}" for name, value in CHANGES.items()]
    command("export", "--output", file := str(tmp_path / "settings.json"))
    for change in (
        lambda: editor.send(ALL, **typed),
        lambda: command("set", *written),
        lambda: command("import", file),
    ):
        config.reset(*CHANGES)
        change()
        assert config.get_many(*CHANGES) == CHANGES


def test_text_that_a_field_cannot_parse_is_refused_and_shown_again(declare, editor):
    declare(CONSTANCE)
    page = editor.send(ALL, 200, **{"value-LIMITS": "{day"}).content.decode()
    assert ('value="{day"' in page, "Enter a valid value." in page) == (True, True)
    with pytest.raises(ValidationError):
        config.MIXED = [{"__type__": "date", "__value__": "soon"}]
    assert history.changes() == []


def test_text_that_an_earlier_release_stored_for_a_list_is_still_read(declare):
    declare(CONSTANCE)
    assert declared()["WORDS"].decode('{"type":"text","value":"a, b"}') == "a, b"
