"""A plan that adds or removes a few items, and leaves the others as they are.

The log stores whole values. So the plan expects the value that it was made from, and is made again
if somebody else was first. `list_items` makes such plans for a list, `flag_lists` for a flag, and
`single_rules` for one rule.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Final

from django.utils.translation import gettext as _

from ...exceptions import ConflictError, InvalidCommandError, noop
from ...live.cache import latest
from ...live.setting_state import SettingState
from ...schema import declared
from ...state_machine import Answer
from ..answering.from_python import write_from_python
from ..answering.stored_change import StoredChange
from ..building.command_builder import Author
from ..forecasting.consequences import Consequence, ConsequenceKind, Effects
from ..forecasting.trial import Present
from ..sending.delivery import catch_up, earlier_answer, read_latest
from .backoff import back_off
from .plan import ChangePlan

MAX_ATTEMPTS: Final = 100
"""This can be high, because each conflict means that another edit has succeeded."""


@dataclass(frozen=True, kw_only=True)
class ListEdit(ChangePlan):
    """It is empty if there is nothing to do."""

    plan_again: Callable[[], ChangePlan] = field(repr=False)
    lacks_edit: Callable[[SettingState], bool] = field(repr=False)

    def make(self, author: Author) -> Answer:
        """Store the edit. The answer's index is 0 if somebody else has made the same edit first."""
        plan: ChangePlan = self
        for attempt in range(1, MAX_ATTEMPTS):
            begun_at = time.monotonic()
            try:
                return ChangePlan.make(plan, author)
            except ConflictError:
                author = author.after_conflict()
            back_off(attempt, time.monotonic() - begun_at)
            catch_up(author.timeout_seconds)
            plan = self.plan_again()
            if plan.is_empty:  # perhaps by a retry with the same request id
                return earlier_answer(author.id) or Answer(0)
        return ChangePlan.make(plan, author)

    def effects_with(self, *args: Any, **kwargs: Any) -> Effects:
        effects = ChangePlan.effects_with(self, *args, **kwargs)
        for name in self.returns:
            text = _("The temporary value of %(name)s gets a new id: it is no longer %(id)d.")
            facts = {"name": name, "id": self.expected[name]}
            effects.consequences.append(Consequence(ConsequenceKind.NEW_ID, name, text % facts))
        return effects

    def trial_to_log(self) -> Callable[[], Effects] | None:
        """The items of a typed list are clean already, so only `make` validates the whole list."""
        (name,) = self.names
        setting = declared()[name]
        if setting.segment and setting.checks_items:
            return lambda: self.effects(present=Present(latest().stored))
        return ChangePlan.trial_to_log(self)

    def contradicts(self, stored: StoredChange) -> bool:
        """Compare only the edited items, because others may have edited the list since."""
        (name,) = self.names
        return name not in stored.names or self.lacks_edit(stored.state_of(name))


def current_edit(name: str, plan_edit: Callable[[], ListEdit], author: Author) -> ListEdit | None:
    """Plan the edit on the cluster's latest value. None if there is nothing to do."""
    read_latest(name, author.timeout_seconds)
    edit = plan_edit()
    return None if edit.is_empty else edit


def edit_from_python(name: str, plan_edit: Callable[[], ListEdit], author: Author) -> bool:
    """Make the edit, and return whether it changed the setting. Raises as `config.set`."""
    answer = write_from_python(lambda: current_edit(name, plan_edit, author), author)
    return answer.index != 0


def refuse_if_not_lasting(state: SettingState, plan: ChangePlan, *, is_undone: bool) -> None:
    if state.end and not plan.expires_at:  # the plan would make the temporary value permanent
        problem = noop("%(name)s has a temporary value. Make this edit after that has ended.")
        raise InvalidCommandError(problem, name=state.name)
    if is_undone:
        problem = noop(
            "A scheduled change of %(name)s would undo this edit. Make the same edit in the "
            "scheduled change first, or cancel it."
        )
        raise InvalidCommandError(problem, name=state.name)
