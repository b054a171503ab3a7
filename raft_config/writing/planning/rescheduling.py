"""A change that also schedules other changes. No command does both, so it takes several entries.

One example is the undo of starting a scheduled change early, which restores the old values now and
schedules the change again. Another is an edit of a list that is made in its scheduled versions too.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from django.db import Error as DatabaseFailure

from ...exceptions import OutcomeUnknownError, RaftConfigError
from ...history.timeline_text import PLAIN, Wording
from ...live.tracebacks import hides_secrets
from ...state_machine import Answer, Scheduled
from ..answering.outcomes import Writable
from ..answering.stored_change import StoredChange
from ..building.command_builder import Author
from ..forecasting.consequences import Effects
from ..forecasting.trial import Present
from .plan import ChangePlan, Encoded
from .schedule_changes import Cancellation, Replacement


class ScheduledPart(NamedTuple):
    """A scheduled change as it is to be stored, and the plan that does so."""

    row: Scheduled
    plan: ChangePlan


@dataclass(frozen=True)
class Rescheduling(Replacement):
    """Stores each part in the schedule, and then its own values."""

    parts: Mapping[int, ScheduledPart] = field(default_factory=dict, repr=False)
    """Keyed by their former schedule ids."""

    def only(self, names: Collection[str]) -> ChangePlan:
        """A part is scheduled with all of its settings, or not at all."""
        parts = {
            schedule_id: change
            for schedule_id, change in self.parts.items()
            if change.row.values.keys() <= set(names)
        }
        return ChangePlan.only(replace(self, parts=parts), names)

    def effects_with(
        self, encoding: Encoded, present: Present, reader: Any = None, wording: Wording = PLAIN
    ) -> Effects:
        return super().effects_with(encoding, _with_parts(present, self.parts), reader, wording)

    def validate(self) -> None:
        super().validate()
        for change in self.parts.values():
            change.plan.validate()

    @hides_secrets
    def make(self, author: Author) -> Answer:
        self.validate()
        return _make_with_parts(super().make, self.parts, author, self.expected)


@dataclass(frozen=True)
class WithLaterEdits(Writable):
    """Edits the scheduled changes `parts`, and then carries out a plan of any kind."""

    plan: ChangePlan | Cancellation
    parts: Mapping[int, ScheduledPart] = field(repr=False)

    @property
    def names(self) -> Sequence[str]:
        return self.plan.names

    def effects(self, reader: Any = None, wording: Wording = PLAIN) -> Effects:
        return self.plan.effects(reader, wording, _with_parts(Present(), self.parts))

    def contradicts(self, stored: StoredChange) -> bool:
        return self.plan.contradicts(stored)

    def validate(self) -> None:
        self.plan.validate()
        for change in self.parts.values():
            change.plan.validate()

    @hides_secrets
    def make(self, author: Author) -> Answer:
        self.validate()
        expected = self.plan.expected if isinstance(self.plan, ChangePlan) else {}
        return _make_with_parts(self.plan.make, self.parts, author, expected)


def _with_parts(present: Present, parts: Mapping[int, ScheduledPart]) -> Present:
    rows = {schedule_id: change.row for schedule_id, change in parts.items()}
    return Present.of(replace(present.whole, scheduled=present.whole.scheduled | rows))


@hides_secrets
def _make_with_parts(
    make: Callable[[Author], Answer],
    parts: Mapping[int, ScheduledPart],
    author: Author,
    expected: Mapping[str, int],
) -> Answer:
    """Call `make` last, so that a failure partway through loses no scheduled change.

    Only the last entry has the author's request id. So a retry builds a new plan for the remaining
    work.
    """
    has_stored = False
    try:
        for schedule_id, change in parts.items():
            # Without a comment, the scheduled change keeps its own reason.
            part_author = replace(author, comment="", request_id=f"{author.id}:{schedule_id}")
            replace(change.plan, expected=expected).make(part_author)
            has_stored = True
        return make(author)
    except (RaftConfigError, DatabaseFailure) as error:
        if has_stored or isinstance(error, OutcomeUnknownError):
            raise OutcomeUnknownError(author.id) from error
        raise
