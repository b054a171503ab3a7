"""What the scheduled changes will do, as far as it can be known now.

Values may differ by the time of a scheduled change: an earlier one may come first, and the end of
a temporary change does not touch a setting that was changed since. So the state machine itself
applies them, one after the other, to a copy of the current values.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from ..state_machine import FireSchedule, Scheduled, State, Value, apply

Texts = tuple[str | None, str | None]
"""Stored texts before and after, None for what is not set."""


@dataclass(frozen=True, slots=True)
class Forecast:
    """What will happen when a scheduled change is made."""

    scheduled: Scheduled
    texts: Mapping[str, Texts]
    """Old and new text for each name. They are equal if the setting will not change."""
    is_pending: bool
    """False for the end of a temporary change that has not begun: it cannot be cancelled yet."""


def forecast(
    values: Mapping[str, Value], scheduled: Iterable[Scheduled], now: float
) -> list[Forecast]:
    """The effect of each scheduled change, and of each end of a temporary one, in order."""
    pending = {each.schedule_id: each for each in scheduled}
    state = State(dict(values), {}, dict(pending))
    index = max([*pending, *(value.index for value in values.values())], default=0)
    found = []
    while state.scheduled:
        index += 1
        planned = min(state.scheduled.values(), key=lambda each: (each.apply_at, each.schedule_id))
        command = FireSchedule.of(planned.schedule_id, max(planned.apply_at, now))
        before = {name: state.values.get(name) for name in planned.values}
        state.apply_changes(command.request_id, index, apply(state, command, index))
        texts = {name: (_text(old), _text(state.values.get(name))) for name, old in before.items()}
        found.append(Forecast(planned, texts, planned.schedule_id in pending))
        # While the cluster moves to another engine, applying it does not remove it.
        state.scheduled.pop(planned.schedule_id, None)
    return found


def _text(value: Value | None) -> str | None:
    return value.text if value else None
