"""The one test of whether two values are the same: they are, if they are stored alike.

`==` is not enough: True equals 1, 5.5 equals 5.50, and it ignores the order of a dict's keys. Nor
is `repr`: a project's own class may have none, or one that hides a difference.

These functions also take a `Conditional`, whose salt does not count, a rule, or a list of rules.
"""

from __future__ import annotations

import datetime as dt
from collections.abc import Collection, Iterator
from contextlib import suppress
from typing import Any, Final

from .conditions import Conditional
from .strict_json import is_flat, plain_value
from .value_types.kinds import PYTHON_TYPES
from .value_types.registry import kinds_for_class

_EPOCH: Final = dt.datetime(1970, 1, 1, tzinfo=dt.timezone.utc)


def is_same(first: Any, second: Any) -> bool:
    return first is second or key_of(first) == key_of(second)


def is_equal(first: Any, second: Any) -> bool:
    """Like `==`, for any type of setting. A retry may have its keys in another order."""
    return bool(_comparable(first) == _comparable(second))


def key_of(value: Any) -> str:
    """A string that only the same values have in common, for a set or a dict. Never show it."""
    return repr(_comparable(value))


def keys_of(items: Collection[Any]) -> list[str]:
    """`key_of` for each item. It is quick for a long list of names or ids."""
    return list(map(repr if is_flat(items) else key_of, items))


def _comparable(value: Any) -> Any:
    """The value in built-in types. All sequences become lists, so a tuple can mark other types."""
    if type(value) not in PYTHON_TYPES and (stored := list(_stored_forms(value))):
        return ("registered", stored)
    if isinstance(value, list | tuple):
        return list(value) if is_flat(value) else [_comparable(item) for item in value]
    if isinstance(value, dict):
        return {plain_value(key): _comparable(inner) for key, inner in value.items()}
    if isinstance(value, Conditional):
        return ("conditional", _comparable(value.value), _comparable(value.cases))
    if isinstance(value, dt.datetime) and value.utcoffset() is not None:
        return ("instant", value - _EPOCH)  # its time zone is not stored
    return plain_value(value)


def _stored_forms(value: Any) -> Iterator[Any]:
    for kind in kinds_for_class(type(value)):
        # A kind may accept a class only as input, which its form field converts before `dump`.
        with suppress(ArithmeticError, AttributeError, TypeError, ValueError):
            yield kind.dump(value)
