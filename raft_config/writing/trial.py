"""A dry run: applies a change, and then everything scheduled, to a copy of the state."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

from django.db import Error as DatabaseFailure

from .._hooks import hook
from ..history import records
from ..history.forecast import Span, Timeline, machine_state_of, timeline_in
from ..live.setting_state import SettingState, setting_state_of, state_in
from ..node.node import Node, get_node
from ..schema import resolve
from ..state_machine import (
    CancelSchedule,
    ChangePart,
    Command,
    Pending,
    Plan,
    Value,
    apply,
    read_scheduled,
)
from ..storage import stored_settings

_is_muted: Callable[[Node], bool] = hook("is_muted")


def is_node_muted() -> bool:
    """Whether this node has notification targets, but is muted."""
    if not (node := get_node()).config.notify:
        return False
    with suppress(DatabaseFailure):  # the change itself reports that
        return _is_muted(node)
    return False


class Present:
    """This node's current values and schedule. Read once, and shared by any number of trials."""

    def __init__(self, stored: Mapping[str, Value] | None = None) -> None:
        stored = stored_settings(records.database())[1] if stored is None else stored
        self.values = {**stored, **resolve(stored)}
        """The stored values. Renamed settings are also listed under their current names."""
        rows = records.schedule_of(stored)
        self.schedule = [row for row in rows if not isinstance(read_scheduled(row), ChangePart)]

    @cached_property
    def temporary_changes(self) -> list[Plan]:
        return records.temporary_changes()

    @cached_property
    def is_muted(self) -> bool:
        return is_node_muted()

    def setting_state_of(self, name: str) -> SettingState:
        """A setting with its schedule."""
        return setting_state_of(name, self.values, self._pending.get(name, ()))

    def has_conditions_of(self, name: str, text: str) -> bool:
        """Whether `text` has conditions, all of which the setting has now or after an expiry."""
        if not (cases := state_in(name, text).cases):
            return False
        state = self.setting_state_of(name)
        return all(case in (*state.cases, *state.lasting.cases) for case in cases)

    @cached_property
    def _pending(self) -> dict[str, list[Pending]]:
        by_name = defaultdict(list)
        for row in self.schedule:
            for name in row.values:
                by_name[name].append(read_scheduled(row))
        return by_name


class Clash(NamedTuple):
    """A plan that does not hold, because of a change or as that change."""

    plan: Span
    gaps: list[Span]
    """What the setting has instead."""
    is_own: bool
    rivals: frozenset[int]
    """The scheduled changes whose removal would settle it."""


class Trial(NamedTuple):
    """What becomes of one setting, with a change and without it."""

    timeline: Timeline
    without: Timeline
    place: int
    """Which of `timeline.changes` the change makes."""
    schedule_id: int
    """The number that the change has in the trial, if it makes a plan."""

    @property
    def own(self) -> Span:
        return self.timeline.changes[self.place]

    @property
    def before(self) -> SettingState:
        """The setting as the change finds it."""
        return (
            self.timeline.changes[self.place - 1] if self.place else self.without.changes[0]
        ).state

    def clashes(self, replaced: Collection[int]) -> Iterator[Clash]:
        """The change itself if it does not hold, and the plans that lose time because of it."""
        own = self.own
        if own.schedule_id == self.schedule_id and (gaps := self.timeline.gaps(own)):
            rivals = frozenset(gap.schedule_id for gap in gaps if gap.schedule_id)
            yield Clash(own, gaps, is_own=True, rivals=rivals)
        for plan in self.without.plans:
            # Changing a running value is not a clash, unless that also brings its end forward.
            is_corrected = plan.start is None and own.start is None
            is_corrected &= own.until is None or own.until >= (plan.until or 0)
            if is_corrected or plan.schedule_id in replaced:
                continue
            gaps = self.timeline.gaps(plan)
            if _lost(plan, gaps) > _lost(plan, self.without.gaps(plan)):
                rivals = frozenset([plan.schedule_id] if plan.start else [])
                yield Clash(plan, gaps, is_own=False, rivals=rivals)


def _lost(plan: Span, gaps: list[Span]) -> float:
    """How much time a plan loses, for comparing. A gap from now on counts from 1970."""
    if plan.until is None:
        return len(gaps)
    return round(sum((gap.end or plan.until) - (gap.start or 0) for gap in gaps), 3)


def tried(command: Command | CancelSchedule, name: str, present: Present) -> Trial:
    """Try the part of a command that is about one setting."""
    state, now = machine_state_of(present.setting_state_of(name)), get_node().clock()
    without = timeline_in(state, name, now)
    index = 1 + max([state.index_of(name), *state.scheduled])
    if isinstance(command, Command):
        command = replace(
            command,
            values={name: command.values[name]} if name in command.values else {},
            reset=(name,) if name in command.reset else (),
            switch={name: command.switch[name]} if name in command.switch else {},
            replaces=tuple(state.scheduled.keys() & command.replaces),
        )
    state.apply_changes("", index, apply(state, command, index))
    timeline = timeline_in(state, name, now)
    places = (place for place, span in enumerate(timeline.changes) if span.schedule_id == index)
    return Trial(timeline, without, next(places, 0), index)
