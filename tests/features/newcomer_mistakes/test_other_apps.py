"""A habit from constance, waffle or django-flags gets a message that names our way."""

import pydoc
import re
from pathlib import Path
from unittest import mock

import pytest
from django.core.management import load_command_class
from django.test import override_settings

import raft_config
from raft_config import Setting, Settings, config, signals
from raft_config.checks import overrides
from raft_config.compat import settings_at_start
from raft_config.history.watcher import Watcher
from raft_config.schema.declarations import RESERVED_NAMES

from .conftest import hints


@pytest.fixture(autouse=True)
def _nothing_logged_yet():
    overrides._warn_once.cache_clear()
    signals._warn_of_sender.cache_clear()


def test_override_settings_is_led_to_override_config_once(caplog):
    class Store(Settings):
        LIMIT = Setting(5)

    for _ in range(2):
        with override_settings(MAX_ITEMS=3, STORE_LIMIT=1, OTHER=2):
            assert re.findall(r"override_config\((\w+)", caplog.text) == [
                "MAX_ITEMS",
                "STORE_LIMIT",
            ]


def test_django_setting_of_the_same_name_may_be_overridden(set_raft_config, caplog):
    assert "DEFAULT_FROM_EMAIL" in settings_at_start().names
    set_raft_config(SETTINGS={"DEFAULT_FROM_EMAIL": Setting("")})
    with override_settings(DEFAULT_FROM_EMAIL="ada@example.com"):
        assert caplog.messages == []


def test_override_works_with_a_wrong_configuration(caplog):
    with override_settings(RAFT_CONFIG={"NO_KEY": 1}, MAX_ITEMS=3):
        assert caplog.messages == []


@pytest.mark.parametrize(
    ("sender", "count"),
    [
        (config, 1),
        (type(config), 1),
        ("MAX_ITEMS", 1),
        (None, 0),
        (Watcher, 0),
        (type("Watcher", (), {}), 1),
    ],
    ids=["config", "class", "name", "none", "real sender", "its namesake"],
)
def test_receiver_that_would_never_be_called_is_named_once(sender, count, caplog):
    def rebuild(**_):
        pass

    for _ in range(2):
        signals.config_changed.connect(rebuild, sender=sender)
        assert signals.config_changed.disconnect(rebuild, sender=sender)
    assert caplog.text.count("rebuild of config_changed is never called") == count


@pytest.mark.parametrize("name", ["RAFT_CONFIG_FIELDSETS", "RAFT_CONFIG_CONFIG_FIELDSETS"])
def test_following_the_hint_for_an_ignored_django_setting_uses_it(settings, name):
    fieldsets = {"Lists": ["MAX_ITEMS"]}
    setattr(settings, name, fieldsets)
    (message,) = hints("I068")
    options = dict(settings.RAFT_CONFIG)
    line = re.search(r"add (.+)\.$", message.hint)[1]
    exec(line, {"RAFT_CONFIG": options, name: fieldsets})  # noqa: S102 - our own hint
    settings.RAFT_CONFIG = options
    assert raft_config.schema.groups()["Lists"] == ["MAX_ITEMS"]
    assert hints("I068") == []


@pytest.mark.parametrize(
    ("declaration", "count"),
    [
        ([("boolean", False)], 1),
        ([{"condition": "boolean", "value": False}], 1),
        (Setting([{"condition": "user", "value": "ada"}]), 1),
        (Setting([{"condition": "used", "value": 5}]), 0),
        (Setting(["boolean", "text"]), 0),
    ],
)
def test_condition_of_django_flags_gets_a_hint(set_raft_config, declaration, count):
    set_raft_config(SETTINGS={"BETA": declaration})
    assert len(hints("I069")) == count


def test_item_assignment_names_the_method():
    with pytest.raises(TypeError, match=r"config\.set\('MAX_ITEMS', value\)"):
        config["MAX_ITEMS"] = 7
    with pytest.raises(TypeError, match=r"config\.reset\('MAX_ITEMS'\)"):
        del config["MAX_ITEMS"]


@pytest.mark.parametrize("option", ["percent", "everyone", "superusers", "conditions"])
def test_option_for_visitors_is_led_to_rules(option):
    with pytest.raises(TypeError, match="--when staff on"):
        Setting(False, **{option: 10})


def help_text(subject):
    return pydoc.plain(pydoc.render_doc(subject))


def test_completion_and_help_have_every_method():
    assert set(dir(config)) >= RESERVED_NAMES
    text = help_text(config)
    methods = RESERVED_NAMES - {"meta"}
    assert [name for name in methods if not re.search(rf" {name}\b.*\(", text)] == []
    assert "read as a copy" in text
    assert "in every process" in help_text(signals.config_changed)


def test_help_of_the_command_names_the_folder_of_the_manual(monkeypatch):
    monkeypatch.setenv("COLUMNS", "20")
    parser = load_command_class("raft_config", "raft_config").create_parser("manage.py", "")
    folder = parser.format_help().splitlines()[-1].removeprefix("The manual is in ")
    assert Path(folder, "settings/using.md").is_file()


@pytest.mark.parametrize(
    ("words", "hint"),
    [
        (["status"], "There is no action status. Run: manage.py raft_status\n"),
        (["doctor", "--json"], "There is no action doctor. Run: manage.py raft_doctor\n"),
        (["restore", "--wrong"], "manage.py raft_config restore: error"),  # an action too
        (["switch-on", "A"], "There is no action switch-on. Run: manage.py raft_config resume\n"),
        (["undo", "7"], "There is no action undo. Run: manage.py raft_config revert\n"),
        (["config"], "invalid choice"),
        (["stats"], "invalid choice"),
        ([], "ACTION"),
    ],
)
def test_action_that_is_a_command_of_its_own_names_that_command(words, hint, capsys):
    command = load_command_class("raft_config", "raft_config")
    with pytest.raises(SystemExit) as ended:
        command.run_from_argv(["manage.py", "raft_config", *words])
    assert ended.value.code == 2
    assert hint in capsys.readouterr().err


@pytest.mark.parametrize("method", ["set", "get", "switch_off", "context"])
def test_mock_of_a_method_is_led_to_the_class(method):
    advice = f'mock.patch.object(type(config), "{method}")'
    with pytest.raises(AttributeError, match=re.escape(advice)):
        mock.patch.object(config, method).start()
    with mock.patch.object(type(config), method, mock.Mock()) as replaced:
        getattr(config, method)("MAX_ITEMS")
    replaced.assert_called_once_with("MAX_ITEMS")
