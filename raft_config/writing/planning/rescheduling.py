"""A change that also schedules other changes. No command does both, so it takes several entries.

One example is the undo of starting a scheduled change early, which restores the old values now and
schedules the change again. Another is an edit of a list that is made in its scheduled versions too.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from django.db import Error as DatabaseFailure

from ...exceptions import OutcomeUnknownError, RaftConfigError
from ...history.timeline_text import PLAIN, Wording
from ...live.tracebacks import hides_secrets
from ...state_machine import Answer, Scheduled
from ..building.command_builder import Author
from ..forecasting.consequences import Effects
from ..forecasting.trial import Present
from .plan import ChangePlan, Encoded
from .schedule_changes import Replacement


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
        rows = {schedule_id: change.row for schedule_id, change in self.parts.items()}
        rescheduled = replace(present.whole, scheduled=present.whole.scheduled | rows)
        return super().effects_with(encoding, Present.of(rescheduled), reader, wording)

    def validate(self) -> None:
        super().validate()
        for change in self.parts.values():
            change.plan.validate()

    @hides_secrets
    def make(self, author: Author) -> Answer:
        """Store its own values last, so that a failure partway through loses no scheduled change.

        Only the last entry has the author's request id. So a retry builds a new plan for the
        remaining work.
        """
        self.validate()
        has_stored = False
        try:
            for schedule_id, change in self.parts.items():
                # Without a comment, the scheduled change keeps its own reason.
                part_author = replace(author, comment="", request_id=f"{author.id}:{schedule_id}")
                replace(change.plan, expected=self.expected).make(part_author)
                has_stored = True
            return super().make(author)
        except (RaftConfigError, DatabaseFailure) as error:
            if has_stored or isinstance(error, OutcomeUnknownError):
                raise OutcomeUnknownError(author.id) from error
            raise
