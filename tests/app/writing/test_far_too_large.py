"""A value that is far too large or too deep is refused before anything works its way through it."""

import json

import pytest
from django import forms
from django.core.exceptions import ValidationError
from django.core.management import CommandError, call_command

from raft_config import Conditional, Setting, config
from raft_config.exceptions import InvalidCommandError, InvalidImportError
from raft_config.exchange import plan_import, read_settings
from raft_config.schema import declared
from raft_config.schema.lists.list_text import ListText
from raft_config.schema.typed_input.size import require_room

LIMIT = 4000
MANY = [1] * (LIMIT // 2 + 1)
validated = []


def nested(depth=100_000):
    value = []
    for _ in range(depth):
        value = [value]
    return value


@pytest.fixture(autouse=True)
def configured(set_raft_config, tmp_path, transactional_db):
    set_raft_config(
        VERSION_FILE=str(tmp_path / "version"),
        MAX_COMMAND_BYTES=LIMIT,
        ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
        SETTINGS={
            "ANY": Setting([1], validators=[validated.append]),
            "IDS": Setting([], type=list[int], validators=[validated.append]),
            "SECRET": Setting([1], secret=True),
            "FIELD": Setting([1], type=forms.JSONField),
            "CHOSEN": Setting([1], choices=[(1, "One")]),
            "TEXT": Setting(""),
        },
    )
    declared()
    validated.clear()


def test_only_what_cannot_fit_is_refused_early():
    for value in (MANY[1:], "a" * 2 * LIMIT, nested(63)):
        require_room(value)
    halves = MANY[LIMIT // 4 :]
    for value in (MANY, {"a": MANY}, ["a" * 2 * LIMIT], Conditional(halves, {"staff": halves})):
        with pytest.raises(ValidationError, match="too large"):
            require_room(value)


@pytest.mark.parametrize("name", ["ANY", "IDS"])
def test_no_interface_validates_too_many_items(name):
    setting, text, said = declared()[name], json.dumps(MANY), "too large: .* at most 4,000 bytes"
    with pytest.raises(InvalidCommandError, match=f"{name} is {said}"):
        config.set(name, MANY)
    with pytest.raises(CommandError, match=said):
        call_command("raft_config", "set", name, text)
    with pytest.raises(ValidationError, match=said):
        setting.clean_json(MANY)
    for file in ("a.json", "a.yaml"):
        with pytest.raises(InvalidImportError, match=said):
            plan_import(read_settings(f'{{"{name}": {text}}}'.encode(), file))
    for typed in ("1\n" * len(MANY), "1, " * (len(MANY) + 1)):
        with pytest.raises(ValidationError, match=said):
            ListText(setting.items).parse(typed)
    with pytest.raises(ValidationError, match=said):
        setting.formfield().clean(text)
    assert validated == []


@pytest.mark.parametrize("name", ["ANY", "IDS", "SECRET", "FIELD", "CHOSEN", "TEXT"])
def test_deep_nesting_is_refused_as_such(name):
    deep = nested()
    for value in (deep, Conditional(declared()[name].default, {"staff": deep})):
        with pytest.raises(ValidationError, match="is nested more than 32 deep"):
            config.set(name, value)
    with pytest.raises(ValidationError, match="is nested more than 32 deep"):
        declared()[name].clean_json(deep)
    assert validated == []


def test_list_that_contains_itself_is_refused():
    circle = []
    circle += [circle, circle]
    with pytest.raises(InvalidCommandError, match="too large"):
        config.set("SECRET", circle)
