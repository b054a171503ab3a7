"""Environment, former names, and values that must fit together."""

import logging

import pytest
from django.core.exceptions import NON_FIELD_ERRORS, ValidationError
from django.test import override_settings

from raft_config.exceptions import ConfigurationError
from raft_config.schema import (
    Conditional,
    Setting,
    Settings,
    environment_values,
    listeners,
    problems,
    resolution,
    resolve,
    stored_name_of,
)
from raft_config.schema.cross_checks import clean_together
from raft_config.schema.declarative import registry


@pytest.fixture(autouse=True)
def _restored():
    classes = registry.classes
    for name in resolution._problems:
        resolution._problems.ends(name)
    yield
    registry.classes = classes


def declare(**settings):
    return override_settings(RAFT_CONFIG={"SETTINGS": settings})


# -- the environment


@pytest.mark.parametrize(
    ("setting", "text", "value"),
    [
        (Setting(5, env="X"), "7", 7),
        (Setting(default=False, env="X"), "yes", True),
        (Setting([1], env="X"), "[2]", [2]),
        (Setting("a", env="X"), "", ""),
    ],
)
def test_a_variable_is_read_as_it_would_be_typed(monkeypatch, setting, text, value):
    monkeypatch.setenv("X", text)
    assert setting.is_from_environment
    assert setting.environment_value() == value
    with declare(A=setting, B=Setting(1)):
        assert environment_values() == {"A": value}


@pytest.mark.parametrize(
    ("setting", "text", "value"),
    [
        # docker run --env-file, and Compose with a list: - NAME="value"
        (Setting("a", env="X"), '"Sale today"', "Sale today"),
        (Setting(5, env="X"), "'7'", 7),
        (Setting([1], env="X"), "'[2]'", [2]),
        (Setting({}, env="X"), r'"{\"a\": 1}"', {"a": 1}),
        (Setting(None, type="JSON", env="X"), '"text"', "text"),
        (Setting("a", env="X"), '"one" and "two"', '"one" and "two"'),
        # a Kubernetes secret made from a file
        (Setting("", env="X", secret=True), "hunter2\n", "hunter2"),
        (Setting(default=False, env="X"), "true\r\n", True),
    ],
)
def test_quotes_and_line_ends_around_a_variable_are_removed(monkeypatch, setting, text, value):
    monkeypatch.setenv("X", text)
    assert setting.environment_value() == value


@pytest.mark.parametrize(
    ("setting", "is_set"),
    [
        (Setting(5, env="X"), False),
        (Setting(None, type=int, env="X"), False),
        (Setting(default=True, env="X"), False),
        (Setting([], env="X"), False),
        (Setting("", env="X", secret=True), False),
        (Setting("a", env="X"), True),
    ],
)
def test_an_empty_variable_is_a_value_only_of_a_text(monkeypatch, setting, is_set):
    monkeypatch.setenv("X", "")  # Docker Compose, for a ${NAME} that is not set
    assert setting.is_set_in_environment is is_set


def test_without_the_variable_the_environment_decides_nothing():
    setting = Setting(5, env="RAFT_CONFIG_NO_SUCH_VARIABLE")
    assert not setting.is_from_environment
    with declare(A=setting):
        assert environment_values() == {}


def test_unreadable_variable_is_ignored_with_one_warning(monkeypatch, caplog):
    monkeypatch.setenv("X", "many")
    setting = Setting(5, env="X")
    assert setting.is_set_in_environment
    assert not setting.is_from_environment
    with declare(A=setting), caplog.at_level(logging.WARNING, "raft_config"):
        assert environment_values() == {}
        assert environment_values() == {}
    (message,) = caplog.messages
    assert "variable X is not used for the setting A" in message
    assert "Enter a whole number" in message


@pytest.mark.parametrize("name", ["A B", "1A", "A=B"])
def test_a_variable_must_have_a_name_that_a_shell_can_set(name):
    with declare(A=Setting(5, env=name)):
        assert "not a valid name for an environment variable" in str(problems()[0])


# -- former names


def test_a_former_name_is_read_while_the_new_one_is_not_set():
    with declare(NEW=Setting(5, renamed_from=("OLD", "OLDER")), OTHER=Setting(1)):
        assert resolve({"OLDER": "c", "STRANGER": "x"}) == {"NEW": "c"}
        assert resolve({"OLDER": "c", "OLD": "b"}) == {"NEW": "b"}
        assert resolve({"OLDER": "c", "OLD": "b", "NEW": "a", "OTHER": "o"}) == {
            "NEW": "a",
            "OTHER": "o",
        }
        assert stored_name_of("NEW", {"OLDER": 1}) == "OLDER"
        assert stored_name_of("NEW", {}) is None


@pytest.mark.parametrize("former", ["NEW", "OTHER"])
def test_a_former_name_must_not_be_declared_any_more(former):
    with declare(NEW=Setting(5, renamed_from=former), OTHER=Setting(1)):
        assert f"is renamed from {former}" in str(problems()[0])


# -- listeners


def test_listeners_are_callables_or_dotted_paths_to_them():
    with declare(A=Setting(5, on_change=(print, "os.path.join"))):
        assert [listener.__name__ for listener in listeners("A")] == ["print", "join"]


@pytest.mark.parametrize("path", ["no.such.module", "os.path.no_such", "os.sep", "print"])
def test_a_listener_that_cannot_be_called_is_named(path):
    with declare(A=Setting(5, on_change=path)), pytest.raises(ConfigurationError, match="of A"):
        listeners("A")


# -- checks of several values


def low_below_high(values):
    if values["LOW"] > values["HIGH"]:
        raise ValidationError({"LOW": "It is above HIGH."})


def never(values):
    raise ValidationError("Never.")


@pytest.mark.parametrize("check", [low_below_high, f"{__name__}.low_below_high"])
def test_clean_of_the_project_gets_the_values_after_the_change(check, set_raft_config):
    set_raft_config(SETTINGS={"LOW": Setting(1), "HIGH": Setting(5)}, CLEAN=check)
    clean_together({"LOW": 4}, lambda: {"LOW": 1, "HIGH": 5})
    with pytest.raises(ValidationError) as caught:
        clean_together({"LOW": 6}, lambda: {"LOW": 1, "HIGH": 5})
    assert caught.value.message_dict == {"LOW": ["It is above HIGH."]}


def test_clean_of_the_project_gets_the_values_of_each_condition(set_raft_config):
    settings = {"LOW": Setting(1), "HIGH": Setting(5)}
    set_raft_config(SETTINGS=settings, CLEAN=low_below_high)
    in_force = {"LOW": 1, "HIGH": 5}
    clean_together({"LOW": Conditional(2, {"staff": 3})}, lambda: in_force)
    with pytest.raises(ValidationError):
        clean_together({"LOW": Conditional(2, {"staff": 9})}, lambda: in_force)


def test_clean_does_not_get_the_conditions_that_a_change_replaces(set_raft_config):
    settings = {"LOW": Setting(1), "HIGH": Setting(5)}
    seen = []
    in_force = {"LOW": Conditional(1, {"staff": 4}), "HIGH": 5}
    set_raft_config(SETTINGS=settings, CLEAN=seen.append)
    clean_together({"LOW": 2, "HIGH": 3}, lambda: in_force)
    assert seen == [{"LOW": 2, "HIGH": 3}]


def test_clean_gets_copies_of_lists(set_raft_config):
    def sort(values):
        values["TAGS"].sort()
        values["PLANS"].sort()

    tags, plans = ["b", "a"], ["d", "c"]
    set_raft_config(CLEAN=sort)
    clean_together({"PLANS": plans}, lambda: {"TAGS": tags, "PLANS": []})
    assert (tags, plans) == (["b", "a"], ["d", "c"])


def test_clean_of_a_class_is_called_only_if_one_of_its_settings_changes():
    class Shop(Settings):
        A = Setting(1)

        def clean(cls, values):  # noqa: N805 -- a classmethod, even where the decorator is forgotten
            assert cls is Shop
            raise ValidationError(f"{values['SHOP_A']} of {sorted(values)}")

    with declare(B=Setting(1)):
        clean_together({"B": 2}, lambda: {"B": 1, "SHOP_A": 1})
        with pytest.raises(ValidationError) as caught:
            clean_together({"SHOP_A": 2}, lambda: {"B": 1, "SHOP_A": 1})
    assert caught.value.message_dict == {NON_FIELD_ERRORS: ["2 of ['B', 'SHOP_A']"]}


def test_errors_of_all_checks_are_reported_together(set_raft_config):
    class Shop(Settings):
        A = Setting(1)

        @classmethod
        def clean(cls, values):
            raise ValidationError({"SHOP_A": ["One.", f"{values['SHOP_A']}."]})

    set_raft_config(CLEAN=never)
    with pytest.raises(ValidationError) as caught:
        clean_together({"SHOP_A": 2}, lambda: {"SHOP_A": 1})
    assert caught.value.message_dict == {NON_FIELD_ERRORS: ["Never."], "SHOP_A": ["One.", "2."]}


def test_without_clean_all_values_are_accepted(set_raft_config):
    class Shop(Settings):
        A = Setting(1)

    set_raft_config()
    clean_together({"SHOP_A": 2}, lambda: {"SHOP_A": 1})
