"""Rejects a value that is far too large or too deeply nested, before anything processes it.

The exact size is known only once the value is encoded (`writing.sending.large_changes`), and the
exact depth is checked by `require_json`. What is refused here would be refused there too.
"""

from __future__ import annotations

from typing import Any, Final

from django.core.exceptions import ValidationError
from django.utils.translation import gettext as _

from ...conf import get_config
from ..conditions import Conditional
from ..strict_json import MAX_JSON_DEPTH, too_deep, validation_error

TOO_LARGE: Final = "too_large"
"""The code of the ValidationError for a value that is too large."""

_LEAST_ITEM_BYTES: Final = len("0,")
_MOST_LEVELS: Final = 2 * MAX_JSON_DEPTH
"""Twice the limit, to allow for the levels that a condition or a file wraps around a value."""


def require_room(value: object) -> None:
    """Raise ValidationError if the value cannot fit in a log entry. Counting stops at the limit."""
    remaining_bytes = get_config().timing.max_command_bytes
    level: list[Any]
    level = [value.value, *value.cases] if isinstance(value, Conditional) else [value]
    for _depth in range(_MOST_LEVELS):
        types = set(map(type, level))
        if types == {int}:  # a long list of ids, which is counted already
            return
        if types == {str} and sum(map(len, level)) <= remaining_bytes:  # names that clearly fit
            return
        below: list[object] = []
        for part in level:
            if isinstance(part, str):
                # Count only half: a string is quick to encode, and the later error can then state
                # its exact size.
                remaining_bytes -= len(part) // 2
            elif isinstance(part, list | tuple | dict):
                remaining_bytes -= _LEAST_ITEM_BYTES * len(part)
                below += [*part, *part.values()] if isinstance(part, dict) else part
            if remaining_bytes < 0:
                raise _too_large()
        if not below:
            return
        level = below
    raise validation_error(too_deep())


def require_room_for_items(count: int) -> None:
    """Raise ValidationError if `count` items cannot fit in a log entry. Use it before parsing."""
    if count > most_items():
        raise _too_large()


def require_room_for_json(text: str) -> None:
    """Raise ValidationError if unparsed JSON has too many commas to fit in a log entry.

    Every comma is stored, whether it separates items or is part of a string.
    """
    require_room_for_items(text.count(",") // _LEAST_ITEM_BYTES)


def most_items() -> int:
    return get_config().timing.max_command_bytes // _LEAST_ITEM_BYTES


def _too_large() -> ValidationError:
    problem = _("The value is too large: it may have at most %(limit)s bytes (MAX_COMMAND_BYTES).")
    limit = f"{get_config().timing.max_command_bytes:,}"
    return ValidationError(problem, code=TOO_LARGE, params={"limit": limit})
