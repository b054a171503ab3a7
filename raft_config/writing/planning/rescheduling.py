"""Undoes an immediate change that replaced scheduled changes.

An example is starting a scheduled change early. The undo has to restore the old values now, and to
schedule the change again. No command does both, so this undo needs more than one entry.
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


class RemovedChange(NamedTuple):
    """A scheduled change as it was stored, and the plan that schedules it again."""

    row: Scheduled
    plan: ChangePlan


@dataclass(frozen=True)
class Rescheduling(Replacement):
    """Schedules the removed changes again, and then restores the old values."""

    removed: Mapping[int, RemovedChange] = field(default_factory=dict, repr=False)
    """Keyed by their former schedule ids. They affect only settings that this plan changes."""

    def only(self, names: Collection[str]) -> ChangePlan:
        """A removed change is rescheduled with all of its settings, or not at all."""
        removed = {
            schedule_id: change
            for schedule_id, change in self.removed.items()
            if change.row.values.keys() <= set(names)
        }
        return ChangePlan.only(replace(self, removed=removed), names)

    def effects_with(
        self, encoding: Encoded, present: Present, reader: Any = None, wording: Wording = PLAIN
    ) -> Effects:
        rows = {schedule_id: change.row for schedule_id, change in self.removed.items()}
        rescheduled = replace(present.whole, scheduled=present.whole.scheduled | rows)
        return super().effects_with(encoding, Present.of(rescheduled), reader, wording)

    def validate(self) -> None:
        super().validate()
        for change in self.removed.values():
            change.plan.validate()

    @hides_secrets
    def make(self, author: Author) -> Answer:
        """Restore the values last, so that a failure partway through loses no scheduled change.

        Only the last entry has the author's request id. So a retry builds a new plan for the
        remaining work.
        """
        self.validate()
        has_stored = False
        try:
            for schedule_id, change in self.removed.items():
                # Without a comment, the scheduled change keeps its own reason.
                part_author = replace(author, comment="", request_id=f"{author.id}:{schedule_id}")
                replace(change.plan, expected=self.expected).make(part_author)
                has_stored = True
            return super().make(author)
        except (RaftConfigError, DatabaseFailure) as error:
            if has_stored or isinstance(error, OutcomeUnknownError):
                raise OutcomeUnknownError(author.id) from error
            raise
