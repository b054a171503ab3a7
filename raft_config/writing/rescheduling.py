"""The undo of a change that took effect at once, in place of scheduled ones.

Starting a scheduled change early is such a change. Its undo has to set the values back now, and to
schedule the change again. No command does both, so this undo takes more than one entry.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from django.db import Error as DatabaseFailure

from ..exceptions import OutcomeUnknownError, RaftConfigError
from ..history.timeline_text import PLAIN, Wording
from ..live.tracebacks import hides_secrets
from ..state_machine import Answer, Scheduled
from .command_builder import Author
from .consequences import Effects
from .plan import ChangePlan, Encoded
from .schedule_changes import Replacement
from .trial import Present


class RemovedChange(NamedTuple):
    """A scheduled change as it was stored, and the plan that schedules it again."""

    row: Scheduled
    plan: ChangePlan


@dataclass(frozen=True)
class Rescheduling(Replacement):
    """Schedules the removed changes again, and then sets the values back."""

    removed: Mapping[int, RemovedChange] = field(default_factory=dict, repr=False)
    """By their former numbers. They name no setting that this plan does not change."""

    def only(self, names: Collection[str]) -> ChangePlan:
        """A scheduled change comes back with all of its settings, or not at all."""
        removed = {
            schedule_id: change
            for schedule_id, change in self.removed.items()
            if change.row.values.keys() <= set(names)
        }
        return ChangePlan.only(replace(self, removed=removed), names)

    def effects_with(
        self, made: Encoded, present: Present, reader: Any = None, wording: Wording = PLAIN
    ) -> Effects:
        rows = {schedule_id: change.row for schedule_id, change in self.removed.items()}
        rescheduled = replace(present.whole, scheduled=present.whole.scheduled | rows)
        return super().effects_with(made, Present.of(rescheduled), reader, wording)

    def validate(self) -> None:
        super().validate()
        for change in self.removed.values():
            change.plan.validate()

    @hides_secrets
    def make(self, author: Author) -> Answer:
        """The values go back last, so that a failure in between loses no scheduled change.

        Only the last entry has the author's request id. So a retry plans whatever is left to do.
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
