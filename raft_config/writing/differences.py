"""A setting before and after a change, as strings that may be shown."""

from __future__ import annotations

from typing import Any, NamedTuple

from ..schema import MASK, Conditional, declared, for_everybody
from ..schema.encryption import STORED as ENCRYPTED
from ..schema.strict_json import typed_text


class Difference(NamedTuple):
    """One setting before and after."""

    name: str
    old: str | None
    """As it is stored, in JSON; None if the setting has its default. Likewise `new`."""
    new: str | None

    @classmethod
    def of_values(cls, name: str, old: Any, new: Any) -> Difference:
        return cls(name, text_to_show(name, old), text_to_show(name, new))


def text_to_show(name: str, value: Any) -> str:
    """The text that would be stored, with a secret's value masked.

    Its conditions stay, each with a number for its value: the guard needs to know which are equal.
    """
    setting = declared()[name]
    cases = value.cases if isinstance(value, Conditional) else ()
    if setting.is_secret:
        numbers: dict[str, int] = {}
        masked = [(text, numbers.setdefault(repr(given), len(numbers))) for text, given in cases]
        return typed_text(ENCRYPTED, MASK, masked)
    raw_cases = [(condition, setting.to_json(case_value)) for condition, case_value in cases]
    return typed_text(setting.kind.stored, setting.to_json(for_everybody(value)), raw_cases)
