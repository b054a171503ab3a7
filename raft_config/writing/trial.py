"""A dry run: applies a change, and then everything scheduled, to a copy of the state."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from itertools import takewhile
from typing import NamedTuple

from django.db import Error as DatabaseFailure

from .._hooks import hook
from ..history import records, temporary_values
from ..history.forecast import Span, Timeline, machine_state_of, timeline_in
from ..live.setting_state import SettingState, setting_state_of, state_in
from ..node.node import Node, get_node
from ..schema import resolve
from ..state_machine import (
    CancelSchedule,
    ChangePart,
    Command,
    Origin,
    Pending,
    Plan,
    State,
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
    with suppress(DatabaseFailure):  # the write itself reports the failure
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

    @classmethod
    def of(cls, state: State) -> Present:
        """Build a `Present` from `state` instead of this node's current state."""
        present = cls(state.values)
        rows = (replace(row, values=state.still_wanted(row)) for row in state.scheduled.values())
        present.schedule, present.whole = [row for row in rows if row.values], state
        return present

    @cached_property
    def temporary_changes(self) -> list[Plan]:
        return temporary_values.temporary_changes()

    @cached_property
    def is_muted(self) -> bool:
        return is_node_muted()

    @cached_property
    def whole(self) -> State:
        """The state including the ends that no longer apply, which an undo may resume."""
        return records.whole_state()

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
    """A scheduled or temporary value that is not in force for its whole requested period.

    It is either the value of the change that is being tried (`is_own`), or one that this change
    cuts short.
    """

    plan: Span
    gaps: list[Span]
    """The spans in which the setting has another value instead."""
    is_own: bool
    rivals: frozenset[int]
    """The ids of the scheduled changes whose removal would resolve the clash."""


class Trial(NamedTuple):
    """The future of one setting, with a change and without it."""

    timeline: Timeline
    without: Timeline
    own: Span
    """The value that the change gives the setting."""
    before: SettingState
    """The state of the setting just before the change takes effect."""
    schedule_id: int
    """The schedule id that the change gets in the trial, if it schedules anything."""

    def clashes(self, replaced: Collection[int]) -> Iterator[Clash]:
        """Yield a clash if the change's own value has gaps, and one per value that it shortens."""
        own = self.own
        is_plan = own.schedule_id == self.schedule_id and (own.start or own.until)
        if is_plan and (gaps := self.timeline.gaps(own)):
            rivals = frozenset(gap.schedule_id for gap in gaps if gap.schedule_id)
            yield Clash(own, gaps, is_own=True, rivals=rivals)
        for plan in self.without.plans:
            # Replacing a running value at once is a correction, not a clash. The exception is a
            # different temporary value, unless it replaces the value in force and lasts at least as
            # long.
            is_corrected = plan.start is None and own.start is None
            if own.until and not own.state.has_value_of(plan.state):
                is_corrected &= plan is self.without.changes[0] and own.until >= (plan.until or 0)
            if is_corrected or plan.schedule_id in replaced:
                continue
            gaps = self.timeline.gaps(plan)
            if _lost(plan, gaps) > _lost(plan, self.without.gaps(plan)):
                rivals = frozenset([plan.schedule_id] if plan.start else [])
                yield Clash(plan, gaps, is_own=False, rivals=rivals)


def _lost(plan: Span, gaps: list[Span]) -> float:
    """The time that `plan` loses to `gaps`. Use the result only for comparisons.

    A gap that starts now is counted from the epoch. For a permanent value, the gaps are counted.
    """
    if plan.until is None:
        return len(gaps)
    return round(sum((gap.end or plan.until) - (gap.start or 0) for gap in gaps), 3)


def state_about(name: str, state: State) -> State:
    """The part of a state that is about one setting."""
    rows = {
        schedule_id: replace(row, values={name: row.values[name]})
        for schedule_id, row in state.scheduled.items()
        if name in row.values and row.note.origin != Origin.PART
    }
    return State({name: state.values[name]} if name in state.values else {}, {}, rows)


def tried(command: Command | CancelSchedule, name: str, present: Present) -> Trial:
    """Run a trial of the part of `command` that affects the setting `name`."""
    state, now = machine_state_of(present.setting_state_of(name)), get_node().clock()
    without = timeline_in(state, name, now)
    if isinstance(command, Command):
        if name in command.resumes or name in command.returns:
            state = state_about(name, present.whole)
        command = replace(
            command,
            values={name: command.values[name]} if name in command.values else {},
            reset=(name,) if name in command.reset else (),
            switch={name: command.switch[name]} if name in command.switch else {},
            replaces=tuple(state.scheduled.keys() & command.replaces),
            resumes={name: command.resumes[name]} if name in command.resumes else {},
            returns={name: command.returns[name]} if name in command.returns else {},
        )
    enclosed = command.encloses if isinstance(command, Command) else ()
    index = 1 + max([state.index_of(name), *state.scheduled, *enclosed])
    lasting, changes = state.lasting_text(name), apply(state, command, index)
    state.apply_changes("", index, changes)
    timeline = timeline_in(state, name, now)
    own = next((plan for plan in timeline.plans if plan.schedule_id == index), timeline.changes[0])
    before = without.changes[0].state
    if own.start:
        earlier = takewhile(lambda span: span is not own, timeline.changes)
        before = [span for span in earlier if (span.start or 0) <= own.start][-1].state
    elif isinstance(command, Command) and command.nests and not changes.values:
        # The command changes an interrupted value, or the permanent value that is restored last.
        states = (plan.state for plan in without.waiting if plan.schedule_id in command.replaces)
        before = next(states, state_in(name, lasting))
        own = Span(None, None, state_in(name, command.values.get(name)), index, command.expires_at)
    return Trial(timeline, without, own, before, index)
