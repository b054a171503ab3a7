"""A setting's value before and after a change, as strings that are safe to display."""

from __future__ import annotations

from typing import Any, NamedTuple

from ...history.decoding import decode
from ...schema import MASK, Conditional, declared, for_everybody
from ...schema.encryption import STORED as ENCRYPTED
from ...schema.sameness import key_of
from ...schema.stored_format import typed_text


class Difference(NamedTuple):
    """One setting before and after."""

    name: str
    old: str | None
    """Encoded, for `history.decode`; None if the setting has its default. Likewise `new`."""
    new: str | None

    @property
    def old_value(self) -> Any:
        """The value before the change, as `history.decode` returns it. A secret is masked."""
        return decode(self.name, self.old)

    @property
    def new_value(self) -> Any:
        """The value after the change, in the same form."""
        return decode(self.name, self.new)

    @classmethod
    def of_values(cls, name: str, old: Any, new: Any) -> Difference:
        return cls(name, text_to_show(name, old), text_to_show(name, new))


def text_to_show(name: str, value: Any) -> str:
    """The encoded value that would be stored, masked if the setting is a secret.

    A secret's conditions are kept, but each of their values is replaced by a number. Equal values
    get the same number, because the roll-out guard needs to know which are equal.
    """
    setting = declared()[name]
    cases = value.cases if isinstance(value, Conditional) else ()
    salt = value.salt if isinstance(value, Conditional) else ""
    if setting.is_secret:
        numbers: dict[str, int] = {}
        masked = []
        for condition, case_value in cases:
            number = numbers.setdefault(key_of(case_value), len(numbers))
            masked.append((condition, number))
        return typed_text(ENCRYPTED, MASK, masked, salt)
    raw_cases = [(condition, setting.to_stored_json(case_value)) for condition, case_value in cases]
    raw = setting.to_json(for_everybody(value))
    return typed_text(setting.kind.stored, raw, raw_cases, salt)
