"""Settings declared by an app itself, as the attributes of a class, in its `raft_settings.py`.

    class Shop(Settings):
        MAX_ITEMS = Setting(20)

declares the setting SHOP_MAX_ITEMS in the group "Shop". `Shop.MAX_ITEMS` returns its current value,
which is an `int` both at runtime and for type checkers. `bind` installs `config`'s function for
reading the value.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Mapping
from importlib import import_module
from types import FunctionType
from typing import Any, NoReturn

from .setting import Setting, ValueReader

Read = Callable[[str], Any]


def _config() -> Any:
    return import_module("raft_config").config


class SettingDescriptor:
    """A descriptor for one setting of a class. Reading the attribute returns the value."""

    @staticmethod
    def read(name: str) -> Any:
        """Read a setting. Importing `config` replaces this function through `bind`."""
        return _config()[name]

    def __init__(self, name: str, setting: Setting) -> None:
        self.name = name
        self.setting = setting

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        return self.read(self.name)


def bind(read: Read) -> None:
    """Set the function that reads every attribute: `read(name)`."""
    SettingDescriptor.read = staticmethod(read)  # type: ignore[method-assign, assignment]


class SettingsType(type):
    """A metaclass that forbids instances, and assignments that the cluster would not notice.

    `mock.patch` may replace a setting: that is the same as patching it on `config`.
    """

    do_not_call_in_templates = True

    def __setattr__(cls, name: str, value: object) -> None:
        if attribute := cls._attribute_for_mock(name):
            if value is attribute:  # the mock restores the original
                delattr(_config(), attribute.name)
            else:
                setattr(_config(), attribute.name, value)
        elif isinstance(value, Setting):
            problem = f"Declare {name} in the body of class {cls.__name__}."
            raise AttributeError(problem)
        else:
            super().__setattr__(name, value)

    def __delattr__(cls, name: str) -> None:
        if attribute := cls._attribute_for_mock(name):  # the mock patched an inherited setting
            delattr(_config(), attribute.name)
        else:
            super().__delattr__(name)

    def __call__(cls) -> NoReturn:
        raise TypeError(f"{cls.__name__} has no instances: read {cls.__name__}.NAME.")

    def _attribute_for_mock(cls, name: str) -> SettingDescriptor | None:
        """Return the setting with this name, or None if there is none.

        Raises AttributeError if there is one and the caller is not `mock.patch`.
        """
        attribute = next((vars(base)[name] for base in cls.__mro__ if name in vars(base)), None)
        if not isinstance(attribute, SettingDescriptor):
            return None
        from ..compat import is_called_by_mock  # noqa: PLC0415 - not with settings.py

        if not is_called_by_mock():
            raise AttributeError(
                f"{cls.__name__}.{name} is read-only. "
                f'Change it on every node with: config.set("{attribute.name}", value).'
            )
        return attribute


class Settings(ValueReader, metaclass=SettingsType):
    """The settings of an app. Their names start with `prefix`, and they are listed in `group`."""

    def __init_subclass__(
        cls, *, prefix: str | None = None, group: str | None = None, **options: Any
    ) -> None:
        super().__init_subclass__(**options)
        name_prefix = f"{_upper_snake(cls.__name__)}_" if prefix is None else prefix
        for name, value in list(vars(cls).items()):
            if isinstance(value, Setting):
                if name == "clean":
                    raise TypeError(
                        f"{cls.__name__}.clean checks the settings; choose another name."
                    )
                grouped = value.in_group(cls.__name__ if group is None else group)
                type.__setattr__(cls, name, SettingDescriptor(f"{name_prefix}{name}", grouped))
        check = vars(cls).get("clean")
        if isinstance(check, FunctionType):  # written without @classmethod
            type.__setattr__(cls, "clean", classmethod(check))
        registry.add(cls)

    @classmethod
    def clean(cls, values: Mapping[str, Any]) -> None:
        """Raise ValidationError if the values, keyed by full name, are inconsistent.

        It is called before a setting of this class is changed. `values` has all settings as they
        would be after the change.
        """


def attributes(owner: type[Settings]) -> dict[str, SettingDescriptor]:
    """Return the settings that the class itself declares, keyed by attribute name."""
    return {
        name: attribute
        for name, attribute in vars(owner).items()
        if isinstance(attribute, SettingDescriptor)
    }


def plain_attributes(owner: type[Settings]) -> list[str]:
    """The names in the class that look like settings, but have a plain value or only a type."""
    try:
        hints = inspect.get_annotations(owner)
    except NameError:  # Python 3.14+: an annotation uses a name that only type checkers import
        hints = {}
    # A class may keep the choices or validators of its settings in constants.
    option_ids = set()
    for attribute in attributes(owner).values():
        option_ids |= {id(attribute.setting.choices), id(attribute.setting.validators)}
    members = {**dict.fromkeys(hints, ...), **vars(owner)}
    names = []
    for name, value in members.items():
        if name.startswith("_") or not (name.isupper() or name in hints):
            continue
        if hasattr(value, "__get__") or callable(value) or id(value) in option_ids:
            continue
        if re.search(r"\b(Final|ClassVar)\b", str(hints.get(name))):
            continue
        names.append(name)
    return names


class Registry:
    """The classes of all apps, in the order they were declared."""

    def __init__(self) -> None:
        self.classes: tuple[type[Settings], ...] = ()
        """Replaced after each change, so that it can serve as a cache key."""

    def add(self, owner: type[Settings]) -> None:
        # Reloading a module declares its classes again, so replace the earlier class.
        kept = (
            registered
            for registered in self.classes
            if declared_in(registered) != declared_in(owner)
        )
        self.classes = (*kept, owner)


registry = Registry()


def declared_in(owner: type[Settings]) -> str:
    """Where the class is declared, for messages."""
    return f"{owner.__module__}.{owner.__qualname__}"


def _upper_snake(name: str) -> str:
    """HTTPClient -> HTTP_CLIENT."""
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "_", name).upper()
