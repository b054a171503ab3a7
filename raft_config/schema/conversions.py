"""Keeps a stored value when its setting, or the items of its list, get another type.

The value is entered again, as text. So it survives only if it has one meaning in the new type, and
is valid there: "30" becomes an int, but 4.9 and "1.000" do not.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from .typed_input.text import write
from .value_types.kinds import BUILTIN

# Durations and instants are missing, because a number has no unit, and a day has no time.
_CONVERTS_FROM: Final[Mapping[str, tuple[str, ...]]] = {
    "bool": ("text", "int"),
    "int": ("text", "float", "decimal"),
    "float": ("text", "decimal"),
    "decimal": ("text", "float"),
    "text": ("int", "float", "decimal", "date", "uuid"),
    "date": ("text",),
    "time": ("text",),
    "uuid": ("text",),
}


def is_convertible(old_type: object, new_type: str) -> bool:
    """The types are named as in an encoded value."""
    return old_type in _CONVERTS_FROM.get(new_type, ())


def as_input(raw: Any, old_type: Any, new_type: str) -> str:
    """The text to enter for the JSON of a convertible value."""
    kind = BUILTIN["str" if old_type == "text" else old_type]
    value = kind.reads[old_type](raw)
    # `write` pads 1.085 to 1.0850 for the parsers of numbers. A text would keep that zero.
    return str(value) if new_type == "text" else write(value)
