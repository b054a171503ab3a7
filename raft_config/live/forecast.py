"""What the scheduled changes will do, as far as it can be known now.

Values may differ by the time of a scheduled change: an earlier one may come first, and the end of
a temporary change does not touch a setting that was changed since. So the state machine itself
applies them, one after the other, to a copy of the current values.
"""

from __future__ import annotations

import heapq
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from ..node.upkeep import ends_while_off
from ..state_machine import (
    AnyCommand,
    FireSchedule,
    Pending,
    Scheduled,
    State,
    TemporaryEnd,
    Value,
    apply,
    read_scheduled,
)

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
    decided: frozenset[str]
    """The names that it will set. An expiry skips the settings that are changed before it."""

    @property
    def change(self) -> Pending:
        return read_scheduled(self.scheduled)

    @property
    def is_end(self) -> bool:
        return isinstance(self.change, TemporaryEnd)


def forecast(
    values: Mapping[str, Value], scheduled: Iterable[Scheduled], now: float
) -> Iterator[Forecast]:
    """The effect of each scheduled change, and of each end of a temporary one, in order."""
    pending = {each.schedule_id: each for each in scheduled}
    state = State(dict(values), {}, dict(pending))
    index = max([*pending, *(value.index for value in values.values())], default=0)
    queue = sorted((each.apply_at, each.schedule_id) for each in pending.values())
    while queue:
        at, schedule_id = heapq.heappop(queue)
        planned, at = state.scheduled[schedule_id], max(at, now)
        before = {name: state.text_of(name) for name in planned.values}
        decided = frozenset(state.still_wanted(planned))
        commands: list[AnyCommand] = [*ends_while_off(state, [planned], at)]
        for command in (*commands, FireSchedule.of(schedule_id, at)):
            index += 1
            state.apply_changes(command.request_id, index, apply(state, command, index))
        if end := state.scheduled.get(index):
            heapq.heappush(queue, (end.apply_at, index))
        texts = {name: (old, state.text_of(name)) for name, old in before.items()}
        yield Forecast(planned, texts, schedule_id in pending, decided)
