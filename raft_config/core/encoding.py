"""Converts dataclasses to and from JSON by their type hints, for the node's row and messages.

A dataclass is an object with the fields that its constructor takes, in their order. Bytes are
base64, a member of an enumeration is its value, and a set is a sorted list. The JSON is ASCII and
without spaces, so the same value gives the same string everywhere.

A new field only needs a default, which is used when an earlier release has omitted the field. A
renamed field keeps its key with `field(metadata={"key": "former_name"})`.
"""

from __future__ import annotations

import json
from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping
from dataclasses import MISSING, Field, fields
from enum import Enum
from functools import cache
from types import NoneType, UnionType
from typing import Annotated, Any, Final, TypeVar, Union, get_args, get_origin, get_type_hints

T = TypeVar("T")

Reader = Callable[[Any], Any]
Check = Callable[[Any], None]
"""Raises ValueError for a value that has the right type, but is not allowed."""

_JSON_TYPES: Final[Mapping[type, tuple[str, set[type]]]] = {
    bool: ("true or false", {bool}),
    int: ("an integer", {int}),
    float: ("a number", {int, float}),
    str: ("a text", {str}),
    list: ("a list", {list, tuple}),
    dict: ("an object", {dict}),
}


@cache
def _fields_by_key(kind: type) -> dict[str, Field[Any]]:
    return {field.metadata.get("key", field.name): field for field in fields(kind) if field.init}


def plain(value: Any) -> Any:
    """Return a JSON-compatible form of the value. A dataclass's fields are not converted."""
    if isinstance(value, bytes):
        return b64encode(value).decode()
    if isinstance(value, frozenset):
        return sorted(value)
    if isinstance(value, Enum):
        return value.value
    kind: type = type(value)
    return {key: getattr(value, field.name) for key, field in _fields_by_key(kind).items()}


# json.dumps would create an encoder for each call.
_ENCODER: Final = json.JSONEncoder(separators=(",", ":"), allow_nan=False, default=plain)


def dump_json(content: object) -> str:
    """Return the canonical JSON for `content`. Raises ValueError for NaN and infinities."""
    return _ENCODER.encode(content)


class Decoder:
    """Builds typed values from parsed JSON, without coercion: 1 is not true, "1" is not 1."""

    def __init__(
        self, checks: Mapping[type, Check] | None = None, *, ignores_unknown: bool = False
    ) -> None:
        """`checks` apply to every value of their type. For one field, use `Annotated`."""
        self._checks = checks or {}
        self._ignores_unknown = ignores_unknown
        self._reader: Callable[[Any], Reader] = cache(self._make_reader)

    def decode(self, kind: type[T], data: object) -> T:
        """Return `data` as a `kind`. Raises ValueError if a type does not match, at any depth."""
        value: T = self._reader(kind)(data)
        return value

    def _make_reader(self, hint: Any) -> Reader:
        origin, parts = get_origin(hint), get_args(hint)
        if origin is None:
            check = self._checks.get(hint)
            if hint in _JSON_TYPES:
                return _exactly(hint, check)
            read = self._reader_of_class(hint)
            return _checked(read, check) if check else read
        read_first = self._reader(parts[0])
        if origin is Annotated:
            return _checked(read_first, parts[1])
        if origin in (Union, UnionType) and parts[1:] == (NoneType,):
            return lambda data: None if data is None else read_first(data)
        if origin is frozenset or (origin is tuple and parts[1:] == (...,)):
            as_list = _exactly(list)
            return lambda data: origin(map(read_first, as_list(data)))
        if origin in (Mapping, dict):
            as_dict = _exactly(dict)
            read = self._reader(parts[1])
            return lambda data: {
                read_first(key): read(inner) for key, inner in as_dict(data).items()
            }
        raise TypeError(f"{hint} cannot be read from JSON.")

    def _reader_of_class(self, kind: type) -> Reader:
        if kind is bytes:
            as_text = _exactly(str)
            return lambda data: b64decode(as_text(data), validate=True)
        if issubclass(kind, Enum):
            return kind
        return self._reader_of_dataclass(kind)

    def _reader_of_dataclass(self, kind: type) -> Reader:
        hints = get_type_hints(kind, include_extras=True)
        declared = _fields_by_key(kind)
        readers = [(key, self._reader(hints[field.name]), field) for key, field in declared.items()]
        as_dict = _exactly(dict)

        def read(data: Any) -> Any:
            are_all_known = as_dict(data).keys() <= declared.keys()
            if not are_all_known and not self._ignores_unknown:
                raise ValueError(f"fields {sorted(data - declared.keys())} are unknown")
            values = [
                read_field(data[key]) if key in data else _default(field)
                for key, read_field, field in readers
            ]
            return kind(*values)

        return read


def _default(field: Field[Any]) -> Any:
    if field.default_factory is not MISSING:
        return field.default_factory()
    if field.default is MISSING:
        raise ValueError(f"{field.name} is missing")
    return field.default


def _exactly(kind: type, check: Check | None = None) -> Reader:
    name, types = _JSON_TYPES[kind]

    def read(data: Any) -> Any:
        if type(data) not in types:
            raise ValueError(f"{name} is missing")
        if check:
            check(data)
        return data

    return read


def _checked(read: Reader, check: Check) -> Reader:
    def read_and_check(data: Any) -> Any:
        value = read(data)
        check(value)
        return value

    return read_and_check
