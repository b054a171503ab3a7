"""Strictly decodes JSON from other hosts into typed values, or raises InvalidMessageError.

An unknown field, or one of the wrong type, makes the whole message invalid. So does a missing field
that has no default, a number outside 0 <= n < 2**63, a string that a database cannot store, and a
value that no node could have produced. Only a sender with a newer release may add fields, which are
ignored: nodes rely on a new field only once all members know it.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Annotated, Any, Final, NoReturn, TypeVar

from ..core.configuration import FIRST_VERSION, Configuration
from ..core.encoding import Check, Decoder
from ..core.messages import AppendEntries, InstallSnapshot
from ..exceptions import InvalidMessageError
from .http_signatures import ID_PATTERN

T = TypeVar("T")

MAX_INTEGER = 2**63 - 1
MAX_VERSION = 2**31 - 1
"""The tables have four bytes for a protocol version."""
MAX_DIGITS = 19
MAX_TEXT = 1024
MAX_PROBLEM = 200


def load_json(body: bytes) -> Any:
    """Read JSON in UTF-8 without duplicate keys, whose numbers are integers 0 <= n < 10**19."""
    try:
        return _JSON.decode(body.decode())
    except (ValueError, RecursionError) as error:
        raise InvalidMessageError(f"The body is not JSON as nodes write it: {error}") from error


def read(kind: type[T], data: object, *, is_newer: bool = False) -> T:
    """Decode the result of `load_json` as a `kind`; `is_newer` ignores unknown fields."""
    try:
        return _DECODERS[is_newer].decode(kind, data)
    except ValueError as error:
        refuse(str(error)[:MAX_PROBLEM])


def refuse(problem: str) -> NoReturn:
    raise InvalidMessageError(f"Not a message of this protocol: {problem}.")


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    content = dict(pairs)
    if len(content) != len(pairs):
        refuse("a key appears twice")
    return content


def _refuse_number(digits: str) -> NoReturn:
    refuse(f"{digits[:20]} is not a number that nodes use")


def _integer(digits: str) -> int:
    if not digits.isdigit() or len(digits) > MAX_DIGITS:
        _refuse_number(digits)
    return int(digits)


_JSON = json.JSONDecoder(
    object_pairs_hook=_object,
    parse_float=_refuse_number,
    parse_constant=_refuse_number,
    parse_int=_integer,
)


# -- what a value must be, beyond its type


def _check_integer(value: int) -> None:
    if not 0 <= value <= MAX_INTEGER:
        refuse("an integer is out of range")


def _check_text(value: str) -> None:
    if len(value) > MAX_TEXT or "\0" in value:
        refuse("a text is too long or has a NUL")
    if not value.isascii() and any("\ud800" <= character <= "\udfff" for character in value):
        refuse("a text has half a surrogate pair")


def _check_version(value: int) -> None:
    if not FIRST_VERSION <= value <= MAX_VERSION:
        refuse("there is no such protocol version")


def _check_id(value: str) -> None:
    if not ID_PATTERN.fullmatch(value):
        refuse("a node id is malformed")


def _check_members(configuration: Configuration) -> None:
    if len(configuration.by_id) != len(configuration.members):
        refuse("a member is listed twice")
    for node_id in (*configuration.by_id, *configuration.removed):
        _check_id(node_id)
    for member in configuration.members:
        _check_version(member.version)


def _check_entries(message: AppendEntries) -> None:
    """Accept only entries that a leader's log can have (Raft §5.3)."""
    term = message.prev_log_term
    for index, entry in enumerate(message.entries, message.prev_log_index + 1):
        if entry.index != index or not term <= entry.term <= message.term:
            refuse("the entries do not follow each other")
        if entry.configuration is not None and (
            entry.command or entry.configuration.index != index
        ):
            refuse("a configuration has the index of another entry, or a command beside it")
        term = entry.term


def _check_chunk(message: InstallSnapshot) -> None:
    if message.offset + len(message.data) > message.meta.size_bytes:
        refuse("a chunk is longer than the rest of its snapshot")


NodeId = Annotated[str, _check_id]
NodeIdOrEmpty = Annotated[str, lambda value: value and _check_id(value)]
ProtocolVersion = Annotated[int, _check_version]

_CHECKS: Final[Mapping[type, Check]] = {
    int: _check_integer,
    str: _check_text,
    Configuration: _check_members,
    AppendEntries: _check_entries,
    InstallSnapshot: _check_chunk,
}
_DECODERS: Final = {
    is_lenient: Decoder(_CHECKS, ignores_unknown=is_lenient) for is_lenient in (False, True)
}
