"""Compares an attribute of a visitor with the operands of a condition, which are strings.

The attribute's type says how an operand is read: as a flag, a number or a date. An attribute that
is a string itself, as from a header, is parsed like the operand. Dotted numbers are then versions:
"2.10" comes after "2.9". What cannot be compared does not match.
"""

from __future__ import annotations

import datetime as dt
import re
from collections.abc import Callable
from contextlib import suppress
from decimal import Decimal
from enum import Enum
from functools import lru_cache
from operator import contains, eq, ge, gt, le, lt
from typing import Any, Final

from django.core.exceptions import ValidationError

from ..text import in_utc, parse_boolean, parse_date, parse_datetime, parse_decimal, write

_UNREADABLE: Final = (ArithmeticError, TypeError, ValidationError, ValueError)

ORDERS: Final[dict[str, Callable[[Any, Any], bool]]] = {
    "at least": ge,
    "more than": gt,
    "after": gt,
    "at most": le,
    "less than": lt,
    "before": lt,
}
"""The operators for numbers, dates and versions."""
TEXTS: Final[dict[str, Callable[[str, str], bool]]] = {
    "is": eq,
    "is one of": eq,
    "starts with": str.startswith,
    "ends with": str.endswith,
    "contains": contains,
}

_VERSION: Final = r"""(?ix)v?(?P<numbers>\d+(?P<dotted>\.\d+)*)
    (?P<preview>
        [-.]?(dev|alpha|beta|pre|rc|a|b)(?![a-z])[.\d]*   # PEP 440
        | (?(dotted)(?P<tag>-(?!post)[a-z\d][a-z\d.-]*(?![a-z\d.-])|\.snapshot)|(?!))  # SemVer
    )?
    (?P<rest>([-+ ]|\.[a-z]).*)?"""
_STAGES: Final = {"dev": "", "a": "alpha", "b": "beta"}
"""Previews are ordered by the alphabet, and these as if they were spelled so."""
_YEAR_FIRST: Final = r"\d{4}-\d"
_YEAR_LAST: Final = r"\d{1,2}\.\d{1,2}\.(19|20)\d\d"


def is_true(value: Any) -> bool:
    """Whether a flag is set; a string may say "no"."""
    if value is True or value is False:
        return value
    value = value.value if isinstance(value, Enum) else value
    try:
        return parse_boolean(value) if isinstance(value, str) else bool(value)
    except ValueError:
        return bool(value)


def text_of(value: Any, *, is_exact: bool = False) -> str:
    """The value as it is compared with a string."""
    text = write(value.value if isinstance(value, Enum) else value)
    return text if is_exact else text.casefold()


def matches(value: Any, operator: str, operand: str, *, is_exact: bool = False) -> bool:
    """Whether the value is, starts with, is at least ... the operand. `is_exact`: in its case."""
    if isinstance(value, Enum):
        # Earlier releases compared only what `str` gives, such as "Plan.PRO".
        both = (value.value, str(value)) if operator in TEXTS else (value.value,)
        return any(matches(form, operator, operand, is_exact=is_exact) for form in both)
    try:
        if operator in ORDERS:
            return ORDERS[operator](*_comparable(value, operand))
        is_equal = TEXTS[operator] is eq
        if is_equal and isinstance(value, bool):
            return value is parse_boolean(operand)
        text = text_of(value, is_exact=is_exact)
        if TEXTS[operator](text, operand if is_exact else operand.casefold()):
            return True
        is_number = isinstance(value, int | float | Decimal)
        return is_equal and is_number and Decimal(str(value)) == parse_decimal(operand)
    except _UNREADABLE:
        return False


def is_limit(operand: str) -> bool:
    """Whether the `ORDERS` can compare with it: a number, a date or a version."""
    version = re.fullmatch(_VERSION, operand)
    if version and not re.match(_YEAR_FIRST, operand):
        return not (version["rest"] or re.fullmatch(_YEAR_LAST, operand))
    return matches(operand, "at least", operand)


def has_tag(operand: str) -> bool:
    """Whether it is a preview by the rules of SemVer only, such as 2.0.0-SNAPSHOT."""
    version = re.fullmatch(_VERSION, operand)
    return bool(version and version["tag"])


def is_surely(limit: str, operator: str, other: str) -> bool:
    """Whether it holds however the two are read: 2.10 is above 2.9 only as a version."""
    with suppress(ArithmeticError):
        if not ORDERS[operator](Decimal(limit), Decimal(other)):
            return False
    return matches(limit, operator, other)


def _comparable(value: Any, operand: str) -> tuple[Any, Any]:
    if isinstance(value, dt.datetime):
        return in_utc(value), in_utc(parse_datetime(operand))
    if isinstance(value, dt.date):
        return value, parse_date(operand)
    text = str(value).strip()
    if re.match(_YEAR_FIRST, operand):
        return in_utc(parse_datetime(text)), in_utc(parse_datetime(operand))
    if isinstance(value, int | float | Decimal) or "-" in (text[:1], operand[:1]):
        return Decimal(text), parse_decimal(operand)
    return _version(text), _version(operand)


@lru_cache(maxsize=2048)
def _version(text: str) -> tuple[object, ...]:
    """2.0 is 2, and 2.0-rc1 comes before it. Raises ValueError."""
    found = re.fullmatch(_VERSION, text)
    if found is None:
        raise ValueError(text)
    numbers = [int(part) for part in found["numbers"].split(".")]
    while numbers and numbers[-1] == 0:
        numbers.pop()
    preview = re.findall(r"\d+|[a-z]+", (found["preview"] or "").lower())
    parts = [(0, int(part)) if part.isdigit() else (1, _STAGES.get(part, part)) for part in preview]
    return numbers, not preview, parts
