"""Distinguishes a retry from a different change that was sent with the same request id.

The log may no longer contain the first command, so the two commands cannot be compared. But a retry
asks for the state that existed just after the first attempt, and the history has that state. A plan
`contradicts` the stored change if it asks for something else. If in doubt, the write is treated as
a retry, and gets the first answer.
"""

from __future__ import annotations

import time
from collections.abc import Collection
from dataclasses import dataclass
from functools import cached_property

from ...history import records
from ...live.setting_state import SettingState, state_in
from ...schema.sameness import is_equal
from ...state_machine import Plan


@dataclass(frozen=True)
class StoredChange:
    """The entry that was stored under a request id."""

    index: int
    names: Collection[str]
    """The settings whose value or schedule the entry changed."""
    planned: Plan | None

    @cached_property
    def _texts(self) -> dict[str, str | None]:
        texts = records.under_present_names(records.texts_at(self.index))
        if self.planned and not self.planned.is_cancelled:
            texts.update(self.planned.values)
        return texts

    def state_of(self, name: str) -> SettingState:
        """The setting as the entry left it, or scheduled it. Raises HistoryUnavailableError."""
        return state_in(name, self._texts.get(name))

    @property
    def has_times(self) -> bool:
        """Whether the entry scheduled a start or an end."""
        return self.planned is not None and not self.planned.is_cancelled

    @property
    def starts_later(self) -> bool:
        """Whether the entry scheduled a change that is not due yet."""
        start = self.planned.apply_at if self.planned and self.has_times else None
        return start is not None and start > time.time()

    @property
    def is_temporary(self) -> bool:
        """Whether the entry scheduled an end for its values."""
        end = self.planned.expires_at if self.planned and self.has_times else None
        return end is not None

    def has_value(self, name: str, text: str, *, with_conditions: bool) -> bool:
        """Whether the entry left the setting with the encoded value `text`, or scheduled that."""
        stored = self.state_of(name)
        wanted = state_in(name, text)
        if stored.value_text is None:
            return False
        if stored.problem or stored.has_value_of(wanted):
            return True
        if with_conditions and not is_equal(stored.cases, wanted.cases):
            return False
        return is_equal(stored.value, wanted.value)  # a secret is encrypted differently each time
