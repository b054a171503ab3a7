"""Strict readers for JSON from other hosts: numbers, texts, lists, and objects with known fields.

Each reader takes a value from `load_json`, and returns it in its own type or raises
InvalidMessageError.
"""

from __future__ import annotations

import base64
import binascii
import json
from collections.abc import Callable, Mapping
from typing import Any, NoReturn

from ..core.configuration import FIRST_VERSION
from ..exceptions import InvalidMessageError
from .http_signatures import ID_PATTERN

MAX_INTEGER = 2**63 - 1
MAX_VERSION = 2**31 - 1
MAX_DIGITS = 19
MAX_TEXT = 1024

Reader = Callable[[Any], Any]


def load_json(body: bytes) -> Any:
    """Read JSON in UTF-8 without duplicate keys, whose numbers are integers 0 <= n < 10**19.

    Raises only InvalidMessageError.
    """
    try:
        return _DECODER.decode(body.decode())
    except (ValueError, RecursionError) as error:
        raise InvalidMessageError(f"The body is not JSON as nodes write it: {error}") from error


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    found = dict(pairs)
    if len(found) != len(pairs):
        refuse("a key appears twice")
    return found


def _refuse_number(digits: str) -> NoReturn:
    refuse(f"{digits[:20]} is not a number that nodes use")


def _integer(digits: str) -> int:
    if not digits.isdigit() or len(digits) > MAX_DIGITS:
        _refuse_number(digits)
    return int(digits)


_DECODER = json.JSONDecoder(
    object_pairs_hook=_object,
    parse_float=_refuse_number,
    parse_constant=_refuse_number,
    parse_int=_integer,
)


def refuse(problem: str) -> NoReturn:
    """Refuse the whole message."""
    raise InvalidMessageError(f"Not a message of this protocol: {problem}.")


# -- readers


def integer(value: Any) -> int:
    """Accept 0 <= n < 2**63, and no bool."""
    if type(value) is not int or not 0 <= value <= MAX_INTEGER:
        refuse("an integer is missing or out of range")
    return int(value)


def version(value: Any) -> int:
    """Accept a protocol version; the tables have four bytes for it."""
    found = integer(value)
    if not FIRST_VERSION <= found <= MAX_VERSION:
        refuse("there is no such protocol version")
    return found


def boolean(value: Any) -> bool:
    """Accept only true and false."""
    if type(value) is not bool:
        refuse("true or false is missing")
    return bool(value)


def text(value: Any) -> str:
    """Accept a string that every database can store."""
    if type(value) is not str or len(value) > MAX_TEXT or "\0" in value:
        refuse("a text is missing, is too long or has a NUL")
    try:
        value.encode()
    except UnicodeEncodeError:
        refuse("a text has half a surrogate pair")
    return str(value)


def identifier(value: Any) -> str:
    """Accept the id of a node."""
    if type(value) is not str or not ID_PATTERN.fullmatch(value):
        refuse("a node id is missing or malformed")
    return str(value)


def identifier_or_nothing(value: Any) -> str:
    """Accept the id of a node, or "" for none."""
    return "" if value == "" else identifier(value)


def data(value: Any) -> bytes:
    """Accept base64; return its bytes."""
    if type(value) is not str:
        refuse("bytes are missing")
    try:
        return base64.b64decode(value.encode("ascii"), validate=True)
    except (UnicodeEncodeError, binascii.Error):
        refuse("bytes are not base64")


def items_of(read: Reader) -> Reader:
    """Return a reader of lists whose items `read` accepts."""

    def read_items(value: Any) -> tuple[Any, ...]:
        if type(value) is not list:
            refuse("a list is missing")
        return tuple([read(item) for item in value])

    return read_items


def counts(value: Any) -> dict[str, int]:
    """An object whose values are integers."""
    if type(value) is not dict:
        refuse("an object is missing")
    return {text(name): integer(count) for name, count in value.items()}


def or_none(read: Reader) -> Reader:
    """Return a reader of null, or of what `read` accepts."""
    return lambda value: None if value is None else read(value)


def fields_of(value: Any, readers: Mapping[str, Reader], *, is_newer: bool) -> dict[str, Any]:
    """Return the fields of an object. All must be there; only a newer sender may add others."""
    if type(value) is not dict:
        refuse("an object is missing")
    if value.keys() != readers.keys():
        missing = readers.keys() - value.keys()
        unknown = value.keys() - readers.keys()
        if missing or not is_newer:
            refuse(f"fields {sorted(missing or unknown)} are missing or unknown"[:200])
    return {name: read(value[name]) for name, read in readers.items()}
