"""The one way of every write, and its outcome. The interfaces only format that.

A retry cannot be planned: its first attempt has changed what the plan would be made from. So the
request id is looked up first. The outcome is read from the history, and is the same each time.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import pairwise
from typing import Any, Protocol

from ..exceptions import AwaitingApprovalError
from ..history import records
from ..history.forecast import timeline_of
from ..history.states import current_states
from ..history.timeline_text import PLAIN, Wording
from ..live.tracebacks import hides_secrets
from ..node.node import get_node
from ..state_machine import Answer, Plan, is_end
from . import delivery, gate
from .command_builder import Author
from .consequences import Consequence, Effects
from .differences import Difference
from .replay import Replay

logger = logging.getLogger("raft_config")


class Writable(Protocol):
    """A plan of any kind."""

    def effects(self, reader: Any = None, wording: Wording = PLAIN, /) -> Effects: ...
    def make(self, author: Author) -> Answer: ...


Describe = Callable[[Writable | Replay], Effects]
"""Finds the effects for a reader, in the words of an interface."""


@dataclass(frozen=True)
class Outcome:
    """What a write has stored: a change that is applied, a scheduled one, or a request."""

    index: int
    """The entry; 0 if there was nothing to do. It is the number of a schedule or a request too."""
    consequences: Sequence[Consequence] = ()
    waiting: AwaitingApprovalError | None = None
    """If it is a request: the error that says so."""
    is_retry: bool = False

    @cached_property
    def planned(self) -> Plan | None:
        """What it has scheduled or cancelled, or the end that it has given to its values."""
        return records.plan_at(self.index)

    @property
    def apply_at(self) -> float | None:
        """The start, if it is scheduled."""
        return self.planned.apply_at if self.planned and not self.planned.is_cancelled else None

    @property
    def expires_at(self) -> float | None:
        """The end, if it is temporary."""
        return self.planned.expires_at if self.planned and not self.planned.is_cancelled else None

    @property
    def cancelled(self) -> Plan | None:
        """The scheduled change or the end that it has cancelled, if it has done nothing else."""
        is_cancellation = self.planned and self.planned.is_cancelled and not self.differences
        return self.planned if is_cancellation else None

    @cached_property
    def differences(self) -> list[Difference]:
        """Each setting just before and just after the change, which may still be to come."""
        if self.planned and self.apply_at:
            return _coming_differences(self.planned)
        made = records.changes(after_index=self.index - 1, before_index=self.index + 1)
        old = records.under_present_names({change.name: change.old for change in made})
        new = records.under_present_names({change.name: change.new for change in made})
        names = sorted(new, key=lambda name: (new[name] is None, name))  # resets last, as in a plan
        return [Difference(name, old[name], new[name]) for name in names]

    @property
    def names(self) -> list[str]:
        """The settings whose value or schedule it has changed."""
        planned = self.planned.values if self.planned else ()
        return sorted({*planned, *(difference.name for difference in self.differences)})

    @property
    def changed_since(self) -> list[str]:
        """Those of its settings whose value or schedule was changed again."""
        last = records.latest(self.names).items()
        planned = records.plans(names=self.names, after_index=self.index)
        later = {name for name, change in last if change.index > self.index}
        return sorted(later.union(*(plan.values for plan in planned)))

    def as_data(self) -> dict[str, Any]:
        """What the API and --json say of every write."""
        return {"index": self.index or None, **Effects([], list(self.consequences)).as_data()}


@hides_secrets
def write(
    make_plan: Callable[[], Writable | None],
    author: Author,
    describe: Describe = lambda plan: plan.effects(),
    *,
    may_wait: bool = True,
) -> Outcome:
    """Make the plan and carry it out, unless this is a retry. Raises as `config.set`.

    `make_plan` returns None if there is nothing to do, and may raise any error to refuse.
    `may_wait` is False for a write that never becomes a request.
    """

    def earlier() -> Outcome | None:
        outcome = earlier_outcome(author.request_id, describe, may_wait=may_wait)
        if outcome and not outcome.waiting:  # a script may have used one id for two changes
            text = "Nothing was changed now: the request id %.200r was used before, for index %d."
            logger.warning(text, str(author.request_id), outcome.index)
        return outcome

    if outcome := earlier():
        return outcome
    try:
        plan = make_plan()
    except Exception:
        # The first attempt may have been applied just now, as after a double click.
        if outcome := earlier():
            return outcome
        raise
    if plan is None:
        return earlier() or Outcome(0)
    consequences = describe(plan).consequences
    try:
        return Outcome(plan.make(author).index, consequences)
    except AwaitingApprovalError as waiting:
        return Outcome(waiting.number, consequences, waiting)


def earlier_outcome(
    request_id: object, describe: Describe, *, may_wait: bool = True
) -> Outcome | None:
    """What an earlier attempt has stored. Raises StaleRequestError if it is a closed request."""
    if not request_id:
        return None
    delivery.refuse_within_atomic(get_node())
    if answer := delivery.earlier_answer(request_id):
        outcome = Outcome(answer.index, is_retry=True)
        if outcome.changed_since:  # what followed from it may no longer be true
            return outcome
        effects = describe(Replay(outcome.index, outcome.names))
        return replace(outcome, consequences=effects.consequences)
    # An emergency goes ahead, although its author has requested the change before.
    if may_wait and not gate.is_emergency() and (number := gate.filed_as(str(request_id))):
        return Outcome(number, waiting=AwaitingApprovalError(number), is_retry=True)
    return None


def _coming_differences(plan: Plan) -> list[Difference]:
    found = []
    for name, state in current_states(sorted(plan.values)).items():
        spans = timeline_of(state, get_node().clock()).changes
        # If it has no span of its own: it is no longer pending, or follows a temporary value.
        ends = (row for row in plan.replaced if is_end(row) and row.apply_at == plan.apply_at)
        old = next((row.values[name] for row in ends if name in row.values), state.text)
        difference = Difference(name, old, plan.values[name])
        for before, span in pairwise(spans):
            if span.schedule_id == plan.schedule_id:
                difference = Difference(name, before.state.text, span.state.text)
        edited = (
            row.values[name] for row in plan.replaced if name in row.values and not is_end(row)
        )
        found.append(difference._replace(old=next(edited, difference.old)))
    return found
