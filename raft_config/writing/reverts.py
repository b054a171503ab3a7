"""Plans that bring old values back: a revert of one entry, or a restore to an index."""

from __future__ import annotations

import time
from dataclasses import dataclass, fields, replace
from typing import Any

from django.utils.translation import gettext as _

from .. import permissions
from ..history import records
from ..history.forecast import timeline_of
from ..history.timeline_text import PLAIN, Wording
from ..live.cache import latest
from ..live.rollout import Rollout
from ..live.setting_state import before_and_after, setting_state_of, state_in
from ..schema import SchemaError, declared
from .consequences import Consequence, ConsequenceKind, Effects, of_timeline
from .plan import ChangePlan, Encoded, Unreadable
from .trial import Present


@dataclass(frozen=True)
class Restoration(ChangePlan):
    """A plan that restores the values after an index. It leaves the schedule as it is."""

    index: int = 0

    def effects_with(
        self, made: Encoded, present: Present, reader: Any = None, wording: Wording = PLAIN
    ) -> Effects:
        """It also warns of each change that was scheduled after the index."""
        differences, consequences = super().effects_with(made, present, reader, wording)
        visible = declared() if reader is None else permissions.viewable(reader)
        for name in sorted({name for row in present.schedule for name in row.values} & {*visible}):
            state = present.setting_state_of(name)
            if later := [
                plan.schedule_id for plan in state.planned if plan.schedule_id > self.index
            ]:
                text = _(
                    "A restore does not cancel what was scheduled for %(name)s since (%(ids)s)."
                )
                facts = {"name": wording.name(name), "ids": ", ".join(map(str, later))}
                consequences.append(
                    Consequence(ConsequenceKind.STILL_SCHEDULED, name, text % facts)
                )
                if name not in self.names:
                    consequences.append(of_timeline(timeline_of(state, time.time()), wording))
        return Effects(differences, consequences)


def plan_revert(index: int) -> ChangePlan:
    """Undo what the entry at `index` changed. Raises HistoryUnavailableError."""
    plan = _going_back(*records.undoing(index))
    # Undoing a change neither switches off nor resumes, and undoing a switch changes no value.
    made = records.changes(after_index=index - 1, before_index=index + 1)
    switched = {
        old.name: old.value_text == new.value_text
        for old, new in map(before_and_after, made)
        if old.is_off != new.is_off
    }
    only_switched = {name for name, has_same_value in switched.items() if has_same_value}
    switch = {name: off for name, off in plan.switch.items() if name in switched}
    plan = replace(plan.only({*plan.names} - only_switched), switch=switch, expected=plan.expected)
    plan = plan.only(plan.names)
    last = records.latest(plan.expected)
    later = tuple(sorted(name for name, change in last.items() if change.index > index))
    return replace(plan, changed_since=later)


def plan_restore(index: int) -> ChangePlan:
    """Bring everything back to how it was after the entry at `index`. Raises like `plan_revert`."""
    plan = _going_back(*records.restoring(index))
    given = {field.name: getattr(plan, field.name) for field in fields(plan)}
    return Restoration(**given, index=index)


def _going_back(
    texts: records.Texts, reset: tuple[str, ...], expected: dict[str, int]
) -> ChangePlan:
    """A plan that restores old values. A roll-out comes back paused, with its guard."""
    settings, loaded = declared(), latest()
    values: dict[str, Any] = {}
    unreadable: dict[str, Unreadable] = {}
    switch: dict[str, bool] = {}
    rollouts: dict[str, Rollout] = {}
    resets = []
    for name in filter(settings.__contains__, (*texts, *reset)):
        then, now = state_in(name, texts.get(name)), setting_state_of(name, loaded.stored)
        if then.is_off != now.is_off:
            switch[name] = then.is_off
        if (then.is_off or now.is_off) and then.value_text == now.value_text:
            continue
        if then.is_default:
            resets.append(name)
            continue
        try:
            values[name] = loaded.exactly(name, settings[name].decode_given(texts[name]))
        except SchemaError as error:
            unreadable[name] = Unreadable(texts[name], error)
            continue
        if then.rollout and not settings[name].secret:
            # Paused, or it would bring the value to everybody again. Its counts begin again.
            rollouts[name] = replace(then.rollout, id="", is_paused=True)
    unknown = tuple(name for name in (*texts, *reset) if name not in settings)
    plan = ChangePlan(values, tuple(resets), expected=expected, unreadable=unreadable)
    plan = replace(plan, unknown=unknown, switch=switch, rollouts=rollouts)
    return plan.only(plan.names)
