"""Caches what a process learns from the entries that it applies itself, to save queries.

Other processes of the node apply entries too. So a cached fact is valid only for a consecutive
range of indexes that this process has applied.
"""

from __future__ import annotations

from ..state_machine import Answer
from .state_machine import DatabaseMachine

MAX_ANSWERS = 1000


class RecentApplies:
    """One thread at a time writes; any thread may read."""

    def __init__(self) -> None:
        self.answers: dict[str, Answer] = {}
        """Answers by request id, for the threads that are waiting for them."""
        self._same_schedules = (0, -1)
        """The schedule did not change between these two values of last_applied."""
        self._plain_indexes: tuple[dict[str, int], int | None] = ({}, None)
        """The result of `plain_indexes`, and the version file's token for which it is valid."""
        self.scheduled_names: tuple[int | None, int, frozenset[str]] = (None, 0, frozenset())
        """A version file token, last_applied at that time, and the scheduled settings' names."""
        self._lineage = ("", "")

    def follow(self, lineage: tuple[str, str]) -> None:
        """Forget everything if the log was replaced: see `NodeState.lineage`."""
        if lineage != self._lineage:
            self.answers = {}
            self._same_schedules = (0, -1)
            self.forget_indexes()
            self._lineage = lineage

    def note(self, machine: DatabaseMachine, before: int, after: int) -> None:
        """Record a committed transaction that moved last_applied from `before` to `after`."""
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
        if machine.has_stored_conditions or not is_unbroken:
            self.forget_indexes()
        else:
            indexes, _token = self._plain_indexes
            indexes.update(machine.new_indexes)

    def note_published(self, before: int, after: int) -> None:
        """Record that this process changed the version file's token, after its last `note`."""
        indexes, token = self._plain_indexes
        self._plain_indexes = (indexes if token == before else {}), after

    def has_same_schedules(self, first: int, last: int) -> bool:
        """Whether it is known that the same changes were scheduled at both indexes."""
        known_from, known_to = self._same_schedules
        return first == last or known_from <= first <= last <= known_to

    def plain_indexes(self, file_token: int) -> dict[str, int]:
        """The index of each value that is known to have no conditions. The caller may add more.

        It stays current while only this process applies entries, and none of them has conditions.
        """
        indexes, token = self._plain_indexes
        if token != file_token:
            indexes = {}
            self._plain_indexes = indexes, file_token
        return indexes

    def forget_indexes(self) -> None:
        self._plain_indexes = {}, None
