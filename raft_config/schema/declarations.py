"""All declared settings by name: those of RAFT_CONFIG["SETTINGS"], and those of the apps."""

from __future__ import annotations

import keyword
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import date
from functools import lru_cache
from types import MappingProxyType
from typing import Final, NamedTuple

from django.core.exceptions import ValidationError
from django.utils.functional import Promise

from ..conf import RaftConfig, get_config, name_of
from ..exceptions import ConfigurationError, SchemaError
from .constance import fieldset_groups, fieldset_problems, file_kind, named_field, setting_of_tuple
from .declarative import Settings, attributes, declared_in, registry
from .setting import Setting
from .strict_json import has_translation
from .typed_input.fields import are_lazy
from .typed_input.form_fields import cleaned_if_valid, is_factory
from .typed_input.text import as_earlier_duration

MAX_NAME_LENGTH: Final = 255
RESERVED_NAMES: Final = frozenset(
    {"all", "as_dict", "at", "base_value", "context", "get", "get_many", "latest", "pinned"}
    | {"is_overlaid", "is_switched_off", "meta", "offer", "source", "withdraw"}
    | {"read", "aread", "explain", "aexplain"}
    | {"set", "aset", "update", "aupdate", "reset", "areset", "compare_and_set", "acompare_and_set"}
    | {"add_items", "aadd_items", "remove_items", "aremove_items"}
    | {"set_rule", "aset_rule", "remove_rule", "aremove_rule"}
    | {"switch_off", "aswitch_off", "resume", "aresume", "revert", "arevert", "restore", "arestore"}
)
"""The names of `config`'s own attributes, which settings cannot use."""

_VARIABLE: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")


class _Declarations(NamedTuple):
    """The settings, plus lookups that each request or write would otherwise have to compute."""

    settings: Mapping[str, Setting]
    present_names: Mapping[str, str]
    names_needing_approval: frozenset[str]
    has_on_change: bool


def declared() -> Mapping[str, Setting]:
    """The declared settings, in order, defaults cleaned. Raises ConfigurationError.

    The same object until RAFT_CONFIG changes or another class is declared. Do not change a default
    that is a list or dict: all readers share it.
    """
    return _declarations(get_config(), registry.classes).settings


def present_names() -> Mapping[str, str]:
    """Map each former name to the setting's current name."""
    return _declarations(get_config(), registry.classes).present_names


def names_needing_approval() -> frozenset[str]:
    """The present and former names of the settings that need an approval."""
    return _declarations(get_config(), registry.classes).names_needing_approval


def has_on_change() -> bool:
    """Whether any setting is declared with `on_change`."""
    return _declarations(get_config(), registry.classes).has_on_change


@lru_cache(maxsize=1)
def _declarations(config: RaftConfig, classes: tuple[type[Settings], ...]) -> _Declarations:
    settings, errors = _read_declarations(config, classes)
    if errors:
        raise errors[0]
    renamed = {old: name for name, setting in settings.items() for old in setting.renamed_from}
    needing_approval = {name for name, setting in settings.items() if setting.approval}
    needing_approval |= {old for old, name in renamed.items() if settings[name].approval}
    return _Declarations(
        settings=MappingProxyType(settings),
        present_names=MappingProxyType(renamed),
        names_needing_approval=frozenset(needing_approval),
        has_on_change=any(setting.on_change for setting in settings.values()),
    )


def groups() -> dict[str, list[str]]:
    """The names of the settings by group, in the order of FIELDSETS and of their declaration.

    Settings without a group are listed under "".
    """
    settings = declared()
    names_by_group: dict[str, list[str]] = {}
    for name in dict.fromkeys([*fieldset_groups(get_config()), *settings]):
        if name in settings:
            names_by_group.setdefault(settings[name].group, []).append(name)
    return names_by_group


def problems() -> list[ConfigurationError]:
    """Everything that is wrong with the declarations, for the system checks."""
    return _read_declarations(get_config(), registry.classes)[1]


def _read_declarations(
    config: RaftConfig, classes: tuple[type[Settings], ...]
) -> tuple[dict[str, Setting], list[ConfigurationError]]:
    settings: dict[str, Setting] = {}
    places: dict[str, str] = {}
    errors: list[ConfigurationError] = []
    grouped = fieldset_groups(config)
    for place, name, declaration in _raw_declarations(config, classes):
        try:
            _check_name(name, places)
            setting = _as_setting(declaration, config).in_group(grouped.get(name, ""))
            is_checked = isinstance(declaration, Setting)
            settings[name] = _with_clean_default(setting, is_checked=is_checked)
            places[name] = place
        except SchemaError as error:  # noqa: PERF203 -- each one is reported
            problem = str(error)
            end = "" if problem.endswith((".", "?")) else "."
            errors.append(ConfigurationError(place, problem + end))
        except ConfigurationError as error:  # an error in FIELDS, which several settings may share
            if str(error) not in map(str, errors):
                errors.append(error)
    errors += _renaming_problems(settings, places)
    # A setting with a wrong declaration counts as declared here.
    names = {name for _place, name, _declaration in _raw_declarations(config, classes)}
    errors += fieldset_problems(config, names)
    return settings, errors


def _raw_declarations(
    config: RaftConfig, classes: tuple[type[Settings], ...]
) -> Iterator[tuple[str, str, object]]:
    """Yield the location, name and raw declaration of each setting."""
    for name, declaration in config.settings.items():
        yield f"{name_of('SETTINGS')}[{name!r}]", name, declaration
    for owner in classes:
        for attribute, declared_attribute in attributes(owner).items():
            yield (
                f"{declared_in(owner)}.{attribute}",
                declared_attribute.name,
                declared_attribute.setting,
            )


def _renaming_problems(
    settings: Mapping[str, Setting], places: Mapping[str, str]
) -> Iterator[ConfigurationError]:
    for name, setting in settings.items():
        for former in setting.renamed_from:
            if former in settings:
                problem = f"is renamed from {former}, which {places[former]} still declares."
                yield ConfigurationError(places[name], problem)


def _check_name(name: str, places: Mapping[str, str]) -> None:
    if name in places:
        raise SchemaError(f"declares {name}, which {places[name]} declares too")
    if not name.isidentifier() or keyword.iskeyword(name) or name.startswith("_"):
        raise SchemaError("must be named like a Python attribute, without a leading underscore")
    if len(name) > MAX_NAME_LENGTH:
        raise SchemaError(f"has a name of more than {MAX_NAME_LENGTH} characters")
    if name in RESERVED_NAMES:
        raise SchemaError(
            f"has a name that `config` needs for itself. Rename it, for example to {name.upper()}, "
            f'and declare it with Setting(..., renamed_from="{name}") to keep what is stored'
        )


def _as_setting(declaration: object, config: RaftConfig) -> Setting:
    match declaration:
        case Setting():
            setting = declaration
        # Constance accepts lists as well as tuples.
        case (_,) | (_, _) | (_, _, _) if isinstance(declaration, list | tuple):
            setting = setting_of_tuple(declaration)
        case _:
            raise SchemaError("must be Setting(...) or a tuple (default, help_text, type)")
    # Constance finds the form field of a setting without a type by the type of its default.
    is_plain = setting.type is None and not (are_lazy(setting.choices) or setting.choices)
    key = type(setting.default) if is_plain else setting.type
    if file_kind(key, config.fields):
        if key in ("image", "file") and setting.default is None and setting is declaration:
            return setting  # use the built-in kind, although FIELDS has the same name
        if setting.default is False:  # what Django's form field gives for "no file"
            setting = replace(setting, default="")
    if isinstance(key, str | type) and key in config.fields:
        return replace(setting, type=named_field(key, config.fields[key]))
    return setting


def _with_clean_default(setting: Setting, *, is_checked: bool) -> Setting:
    kind = setting.kind  # check the type now: cleaning a default of None would not
    if setting.env and not _VARIABLE.fullmatch(setting.env):
        raise SchemaError(
            f"has env={setting.env!r}, which is not a valid name for an environment variable"
        )
    if setting.remove_after is not None and type(setting.remove_after) is not date:
        raise SchemaError(
            "must have a date without a time as remove_after, such as date(2030, 1, 31)"
        )
    if setting.remove_after and setting.permanent:
        raise SchemaError("is permanent, and has a remove_after")
    if setting.segment:
        _check_segment(setting)
    if setting.secret and setting.public:
        raise SchemaError("is secret and public")
    if kind.stored == "file" and (setting.default is not None or setting.env or setting.secret):
        raise SchemaError("is a file, so its default must be None, and it cannot use env or secret")
    if kind.stored == "timedelta" and isinstance(setting.default, str):
        setting = replace(setting, default=as_earlier_duration(setting.default))
    # A translation stays lazy: each visitor reads it in their own language.
    if isinstance(setting.default, Promise) and kind.stored == "text":
        return setting
    try:
        cleaned = setting.clean_offline(setting.default)
    except ValidationError as error:
        if not is_checked:  # constance validates only new values
            with suppress(SchemaError):
                return replace(setting, default=_without_validation(setting, setting.default))
        problem = " ".join(error.messages).rstrip(".")
        raise SchemaError(f"has a default that is not valid: {problem}") from error
    is_translated = kind.stored == "json" and has_translation(setting.default)
    return setting if is_translated else replace(setting, default=cleaned)


def _check_segment(setting: Setting) -> None:
    if setting.secret:
        raise SchemaError("is a named list, so it cannot be secret: flags would reveal its items")
    if setting.nullable or not setting.checks_items:
        raise SchemaError("is a named list, so it needs a type like list[str], and cannot be None")


def _without_validation(setting: Setting, value: object) -> object:
    """Give a value the setting's type, even if it is not valid. Raises SchemaError."""
    if is_factory(setting.type):  # its field may coerce the type, such as 5 to "5"
        value = cleaned_if_valid(setting.type, value)
    return setting.decode(setting.encode(value))


def equals_default(setting: Setting, value: object) -> bool:
    """Whether a value stands for the default, which constance stores even if it is not valid."""
    if value == setting.default:
        return True
    try:
        return bool(_without_validation(setting, value) == setting.default)
    except Exception:  # noqa: BLE001 - a project's field may raise anything for an invalid value
        return False
