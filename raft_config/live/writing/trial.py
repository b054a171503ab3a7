"""A dry run: applies a change, and then everything scheduled, to a copy of the state."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from functools import cached_property
from typing import NamedTuple

from django.db import Error as DatabaseFailure

from ...node.node import get_node
from ...schema import resolve
from ...state_machine import (
    CancelSchedule,
    ChangePart,
    Command,
    Plan,
    State,
    Value,
    apply,
    read_scheduled,
)
from ...storage import stored_settings
from .. import history
from ..forecast import Forecast, Texts, forecast
from ..setting_state import state_in, state_of


def is_node_muted() -> bool:
    """Whether this node has notification targets, but is muted."""
    if not (node := get_node()).config.notify:
        return False
    from ..notify.muting import is_muted  # noqa: PLC0415 - only with targets

    with suppress(DatabaseFailure):  # the change itself reports that
        return is_muted(node)
    return False


class Present:
    """This node's current values and schedule. Read once, and shared by any number of trials."""

    def __init__(self, stored: Mapping[str, Value] | None = None) -> None:
        stored = stored_settings(history.database())[1] if stored is None else stored
        self.values = {**stored, **resolve(stored)}
        """The stored values. Renamed settings are also listed under their current names."""
        rows = history.scheduled()
        self.schedule = [each for each in rows if not isinstance(read_scheduled(each), ChangePart)]

    @cached_property
    def temporary_changes(self) -> list[Plan]:
        return history.temporary_changes()

    @cached_property
    def is_muted(self) -> bool:
        return is_node_muted()

    def has_conditions_of(self, name: str, text: str) -> bool:
        """Whether `text` has conditions, all of which the setting has now or after an expiry."""
        if not (cases := state_in(name, text).cases):
            return False
        state = state_of(name, self.values, map(read_scheduled, self.schedule))
        return all(case in (*state.cases, *state.lasting.cases) for case in cases)


class Trial(NamedTuple):
    """What becomes of the settings of one change."""

    made: dict[str, Texts]
    """For each setting, its stored text just before and just after the change."""
    future: list[Forecast]
    """Everything scheduled for these settings, if the change is made."""
    later: list[Forecast]
    """The part of `future` that comes after the change takes effect."""
    without: list[Forecast]
    """Everything scheduled for these settings, if the change is not made."""


def tried(command: Command, present: Present, cancels: int | None = None) -> Trial:
    """Try `command`, or else cancelling the schedule `cancels`, whose values `command` then has."""
    names = dict.fromkeys((*command.values, *command.reset, *command.switch))
    values = {name: present.values[name] for name in names if name in present.values}
    others = [each for each in present.schedule if not names.keys().isdisjoint(each.values)]
    state = State(dict(values), {}, {each.schedule_id: each for each in others})
    made = {name: (state.text_of(name), command.values.get(name)) for name in names}
    index = 1 + max([0, *state.scheduled, *(each.index for each in values.values())])
    tried_command = CancelSchedule("", cancels) if cancels else command
    state.apply_changes("", index, apply(state, tried_command, index))
    now = get_node().clock()
    future = later = list(forecast(state.values, state.scheduled.values(), now))
    if command.apply_at:
        start = next(n for n, each in enumerate(future) if each.scheduled.schedule_id == index)
        made, later = {**made, **future[start].texts}, future[start + 1 :]
    elif not cancels:
        made = {name: (old, state.text_of(name)) for name, (old, _new) in made.items()}
    return Trial(made, future, later, list(forecast(values, others, now)))
