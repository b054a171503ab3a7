"""What a process knows from the entries that it has applied itself. Each fact spares a query.

Other processes of the node apply entries too. So a fact holds only for an unbroken run of indexes
that this process has applied.
"""

from __future__ import annotations

from ..state_machine import Answer
from .state_machine import DatabaseMachine

MAX_ANSWERS = 1000


class RecentApplies:
    """One thread at a time calls `note`; any thread may ask."""

    def __init__(self) -> None:
        self.answers: dict[str, Answer] = {}
        """By request id, for the threads that wait."""
        self._same_schedules = (0, -1)
        """Between these two values of last_applied, no schedule has changed."""
        self._conditions = (object(), -1)
        """See `conditions_token`, and the index at which it holds."""

    def note(self, machine: DatabaseMachine, before: int, after: int) -> None:
        """A transaction was committed, in which `machine` took last_applied to `after`."""
        if len(self.answers) > MAX_ANSWERS:
            self.answers = {}
        self.answers.update(machine.answers)
        first, last = self._same_schedules
        is_unbroken = before == last
        if machine.has_rescheduled:
            first = after
        elif not is_unbroken:
            first = before
        self._same_schedules = first, after
        keeps_token = is_unbroken and not machine.has_stored_conditions
        self._conditions = self._conditions[0] if keeps_token else object(), after

    def has_same_schedules(self, first: int, last: int) -> bool:
        """Whether it is known that the same changes were scheduled at both indexes."""
        known_from, known_to = self._same_schedules
        return first == last or known_from <= first <= last <= known_to

    def conditions_token(self, last_applied: int) -> object | None:
        """The same object until a value with conditions is stored; None if that is not known."""
        token, index = self._conditions
        return token if index == last_applied else None
