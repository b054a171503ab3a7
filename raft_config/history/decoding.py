"""Gives programs the history's values as Python objects, so they need not parse what is stored."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from ..live.setting_state import state_in
from ..schema import MASK, Conditional, own, setting_of
from ..schema.showing.formatting import written_text
from ..schema.showing.masking import revealing_unknown
from ..schema.stored_format import UnreadableValue
from ..state_machine import Record, is_internal


def decode(name: str, text: str | None) -> Any:
    """The Python value for an encoded value of this setting: a `Conditional` if it has conditions.

    None stands for the default, as it is declared today. For a setting that is switched off, the
    result is what everybody gets meanwhile.

    A secret is masked as "********". So is the value of a setting that was removed, or whose type
    no longer fits, because it may have been a secret; and a rule's value that cannot be read.
    """
    setting = setting_of(name)
    if setting is None or setting.is_secret:
        return MASK
    if text is None:
        return own(setting.default)
    with revealing_unknown(is_allowed=False):
        return written_text(name, text, lambda _setting, value: _for_programs(value))


def decode_values(texts: Mapping[str, str | None]) -> dict[str, Any]:
    """`decode` for each setting. The package's own records are not settings, and are left out."""
    return {name: decode(name, text) for name, text in texts.items() if not is_internal(name)}


def _for_programs(value: Any) -> Any:
    if isinstance(value, Conditional):
        cases = [(condition, _for_programs(case)) for condition, case in value.cases]
        return replace(value, when=cases)
    return MASK if isinstance(value, UnreadableValue) else own(value)


@dataclass(frozen=True, slots=True)
class Change(Record):
    """One setting changed by one entry. Unlike the state machine, it knows the declarations."""

    @classmethod
    def of(cls, record: Record) -> Change:
        return cls(record.index, record.name, record.old, record.new, record.note)

    @property
    def old_value(self) -> Any:
        """The value before the change; today's default unless `was_set`. A secret is masked."""
        return decode(self.name, self.old)

    @property
    def new_value(self) -> Any:
        """The value after the change, in the same form."""
        return decode(self.name, self.new)

    @property
    def was_set(self) -> bool:
        """Whether a value was stored before the change. If not, the setting had its default."""
        return not state_in(self.name, self.old).is_default

    @property
    def is_set(self) -> bool:
        """Whether a value was stored after the change; False for a reset."""
        return not state_in(self.name, self.new).is_default

    @property
    def was_switched_off(self) -> bool:
        """Whether the setting was switched off before the change."""
        return state_in(self.name, self.old).is_off

    @property
    def is_switched_off(self) -> bool:
        """Whether the setting was switched off after the change."""
        return state_in(self.name, self.new).is_off
