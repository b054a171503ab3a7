"""The registry of built-in and custom kinds, by name and by Python type."""

from __future__ import annotations

import re
from collections.abc import Mapping
from types import MappingProxyType, NoneType, UnionType
from typing import Final, Union, get_args, get_origin

from ...conf import did_you_mean, get_config
from ...exceptions import SchemaError
from ..encryption import STORED as ENCRYPTED
from ..files import StoredFile
from ..strict_json import plain_value
from .kinds import BUILTIN, PYTHON_TYPES, Kind

_kinds: Final[dict[str, Kind]] = dict(BUILTIN)
_types: Final[dict[type, str]] = dict(PYTHON_TYPES)

KINDS: Final[Mapping[str, Kind]] = MappingProxyType(_kinds)
"""Every kind by its name, in lower case."""


def register_kind(name: str, kind: Kind, python_type: type | None = None) -> None:
    """Let settings be declared with type=name, and with type=python_type or such a default.

    Call it in the module that declares the settings, so that it runs in every process of every
    node. Raises SchemaError if the name or the Python type is already registered.
    """
    name = name.lower()
    if _kinds.get(name, kind) != kind or name == "choice":
        raise SchemaError(f"is the kind {name!r}, which already exists; choose another name")
    if python_type is not None and _types.get(python_type, name) != name:
        raise SchemaError(
            f"has the type {python_type!r}, which is already registered as {_types[python_type]!r}"
        )
    if kind.stored == ENCRYPTED or kind.stored not in kind.reads:
        raise SchemaError(f"is stored as {kind.stored!r}, and must be read from that")
    _kinds[name] = kind
    if python_type is not None:
        _types[python_type] = name


def kind_named(name: str, *, has_choices: bool) -> str:
    """The key in KINDS."""
    key = name.lower()
    if key in {"choice", "choices"} and not has_choices:
        raise SchemaError(f"has the type {key!r} and no choices")
    if key == "choice":
        return "str"
    if key not in _kinds:
        known = (*KINDS, *(spec for spec in get_config().fields if isinstance(spec, str)))
        raise SchemaError(f"has the type {name!r}, which is unknown. {did_you_mean(name, known)}")
    return key


def kind_of_type(python_type: object) -> str:
    """The key in KINDS of a Python type, which may allow None."""
    python_type = without_none(python_type)
    if not isinstance(python_type, type) or python_type not in _types:
        raise SchemaError(
            f"has the type {python_type!r}, which is unknown. Give a Python type, the class of a "
            f"form field, a callable that makes one, or one of {', '.join(sorted(KINDS))}"
        )
    return _types[python_type]


def item_type_of(declared_type: object) -> object:
    """`int` for `list[int]` and `list[int] | None`, "email" for "list[email]"; otherwise None."""
    if isinstance(declared_type, str):
        match = re.fullmatch(r"list\[(\w+)\]", declared_type.lower())
        return match[1] if match else None
    declared_type = without_none(declared_type)
    if get_origin(declared_type) is not list:
        return None
    return get_args(declared_type)[0] if len(get_args(declared_type)) == 1 else declared_type


def value_type_of(declared_type: object) -> object:
    """Like `item_type_of`, for `dict[str, int]` and "dict[str, email]"."""
    if isinstance(declared_type, str):
        match = re.fullmatch(r"dict\[str, ?(\w+)\]", declared_type.lower())
        return match[1] if match else None
    declared_type = without_none(declared_type)
    arguments = get_args(declared_type)
    is_dict = get_origin(declared_type) is dict and arguments[:-1] == (str,)
    return arguments[-1] if is_dict else None


def is_registered(python_type: type) -> bool:
    return python_type in _types


def kinds_for_class(value_class: type) -> list[Kind]:
    """The project's kinds that accept this class, or were registered for it."""
    pairs = [*_types.items()]
    for name in _kinds.keys() - BUILTIN.keys():
        pairs += [(accepted, name) for accepted in _kinds[name].accepts]
    names = {
        name for own, name in pairs if own not in PYTHON_TYPES and issubclass(value_class, own)
    }
    return [_kinds[name] for name in sorted(names)]


def without_none(declared_type: object) -> object:
    """`int` for `int | None` and `Optional[int]`; anything else as it is."""
    is_union = get_origin(declared_type) in (Union, UnionType)
    others = [argument for argument in get_args(declared_type) if argument is not NoneType]
    return others[0] if is_union and len(others) == 1 else declared_type


def kind_of_value(value: object) -> str | None:
    """The key in KINDS for the type of a value; None if no kind has this type."""
    value = plain_value(value)
    if isinstance(value, str) and "\n" in value:
        return "text"
    # Custom types first: one may be a subclass of ours.
    ordered = sorted(_types, key=lambda python_type: python_type in PYTHON_TYPES)
    for python_type in ordered:
        if isinstance(value, python_type):
            return _types[python_type]
    return None


def type_of_kind(name: str) -> type | None:
    """The Python type of its values, where that is known."""
    for python_type, kind_name in _types.items():
        if kind_name == name:
            return python_type
    by_storage = {"text": str, "file": StoredFile}
    return by_storage.get(_kinds[name].stored)
