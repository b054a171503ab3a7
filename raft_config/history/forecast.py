"""What the scheduled changes will do, as far as it can be known now.

Values may differ by the time of a scheduled change: an earlier one may come first, and the end of
a temporary change does not touch a setting that was changed since. So the state machine itself
applies them, one after the other, to a copy of the current values.

`timeline_of` turns that into a `Timeline` of one setting. Every sentence about the future is made
from a timeline (`timeline_text`). A roll-out is one span of it: its guard decides when the steps
are taken, so their times are not known.
"""

from __future__ import annotations

import heapq
import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import dropwhile

from ..live.setting_state import SettingState, state_in
from ..node.upkeep import ends_while_off
from ..schema.resolution import is_same_given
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
    waiting: frozenset[str] = frozenset()
    """Those of them that get their value only when a shorter temporary one has ended."""
    interrupts: frozenset[str] = frozenset()
    """Those that then have a temporary value which lets a longer one go on."""
    temporary: frozenset[str] = frozenset()
    """Those that then have any temporary value."""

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
    pending = {schedule.schedule_id: schedule for schedule in scheduled}
    state = State(dict(values), {}, dict(pending))
    index = max([*pending, *(value.index for value in values.values())], default=0)
    queue = sorted((schedule.apply_at, schedule.schedule_id) for schedule in pending.values())
    while queue:
        at, schedule_id = heapq.heappop(queue)
        planned, at = state.scheduled[schedule_id], max(at, now)
        before = {name: state.text_of(name) for name in planned.values}
        decided = frozenset(state.still_wanted(planned))
        commands: list[AnyCommand] = [*ends_while_off(state, [planned], at)]
        for command in (*commands, FireSchedule.of(schedule_id, at)):
            index += 1
            changes = apply(state, command, index)
            state.apply_changes(command.request_id, index, changes)
        if end := state.scheduled.get(index):
            heapq.heappush(queue, (end.apply_at, index))
        texts = {name: (old, state.text_of(name)) for name, old in before.items()}
        running = {name: ends[0] for name in decided if (ends := state.ends_of(name))}
        waiting = frozenset(running.keys() - changes.values.keys())
        interrupts = frozenset(name for name, end in running.items() if name in end.interrupts)
        yield Forecast(
            planned, texts, schedule_id in pending, decided, waiting, interrupts, frozenset(running)
        )


@dataclass(frozen=True, slots=True)
class Span:
    """A time during which a setting has one state. Times are seconds since 1970."""

    start: float | None
    """None if it is in force now."""
    end: float | None
    """None if nothing is scheduled to end it."""
    state: SettingState
    schedule_id: int = 0
    """The scheduled change that sets it or, for a running temporary value, its end; else 0."""
    until: float | None = None
    """The requested end. Another change may come first."""
    interrupts: bool = False
    """Whether it is meant to interrupt a longer temporary value."""
    is_resumed: bool = False
    """Whether it is a temporary value that goes on after an interruption."""

    @property
    def is_return(self) -> bool:
        """Whether it begins because a temporary value ends."""
        return self.start is not None and not self.schedule_id

    @property
    def is_empty(self) -> bool:
        """Whether another change replaces it at the instant of its start."""
        return self.start is not None and self.start == self.end

    def during(self, start: float | None, end: float | None) -> Span | None:
        """The part of it between these times, if there is one."""
        if self.start and self.end and (start or 0) <= self.start < self.end <= (end or math.inf):
            return self
        first = max(filter(None, (self.start, start)), default=None)
        last = min(filter(None, (self.end, end)), default=None)
        is_over = first is not None and last is not None and last <= first
        return None if is_over else replace(self, start=first, end=last)


@dataclass(frozen=True)
class Timeline:
    """From when until when one setting has which state, if nobody changes anything."""

    name: str
    changes: tuple[Span, ...]
    """The present state, and then a span for each scheduled change and each end."""
    waiting: tuple[Span, ...] = ()
    """The temporary values that are interrupted now, or from their start on."""

    @cached_property
    def spans(self) -> list[Span]:
        """What visitors get. A change that none of them would notice begins no new span."""
        spans: list[Span] = []
        for span in self.changes:
            if spans and _is_same_for_visitors(spans[-1].state, span.state):
                spans[-1] = replace(spans[-1], end=span.end)
            elif not span.is_empty:
                spans.append(span)
        return spans

    @property
    def plans(self) -> list[Span]:
        """The running temporary values, and the scheduled changes."""
        plans = [span for span in self.changes if span.schedule_id]
        return sorted([*plans, *self.waiting], key=lambda span: span.start or 0)

    def after(self, span: Span) -> list[Span]:
        """What follows one of `changes`; nothing for another span."""
        later = dropwhile(lambda other: other is not span, self.changes)
        return [other for other in later if not (other is span or other.is_empty)]

    def has_spans_of(self, other: Timeline) -> bool:
        """Whether visitors get the same values at the same times. A roll-out may be paused."""
        return len(self.spans) == len(other.spans) and all(
            own.end == theirs.end and _has_same_values(own.state, theirs.state)
            for own, theirs in zip(self.spans, other.spans, strict=True)
        )

    def gaps(self, plan: Span) -> list[Span]:
        """The parts of a plan's time in which the setting has another value.

        An interruption that is meant as one is no gap, if the plan goes on after it or is over.
        For a permanent value only the start counts. `plan` may be from another timeline.
        """
        # A setting may have a thousand plans, and a page asks for the gaps of each.
        first = bisect_right(self.changes, plan.start or 0, key=lambda span: span.end or math.inf)
        last = first + 1
        if plan.until:
            last = bisect_left(self.changes, plan.until, key=lambda span: span.start or 0)
        gaps, goes_on = [], bool(plan.until)
        for span in self.changes[first:last][::-1]:
            if span.state.has_value_of(plan.state):
                goes_on = goes_on or not span.is_empty
            elif part := span.during(plan.start, plan.until):
                is_whole = (span.start, span.end) == (plan.start, plan.until)
                is_longer = (span.end or math.inf) > (plan.until or 0)
                goes_on = goes_on and span.interrupts and not (is_whole or is_longer)
                gaps += [] if goes_on else [part]
        return gaps[::-1]


def timeline_of(state: SettingState, now: float) -> Timeline:
    """The timeline of a setting. It takes no query: the state has the setting's schedule."""
    return timeline_in(machine_state_of(state), state.name, now)


def machine_state_of(state: SettingState) -> State:
    """One setting and its schedule as the state machine has them, under its present name."""
    name, scheduled = state.name, []
    for plan in state.planned:
        row = Scheduled(plan.schedule_id, plan.at, {name: plan.sets.text}, plan.note, plan.until)
        scheduled.append(replace(row, interrupts={name: 0}) if plan.interrupts else row)
    for value, end in state.running:
        row = Scheduled(end.schedule_id, end.at, {name: end.returns.text}, end.note)
        interrupts = {name: end.returns.index} if end.interrupts else {}
        scheduled.append(replace(row, end_of=value.index, interrupts=interrupts))
    values = {} if state.text is None else {name: Value(state.text, state.index)}
    return State(values, {}, {row.schedule_id: row for row in scheduled})


def timeline_in(state: State, name: str, now: float) -> Timeline:
    """The timeline of a setting in this state of the state machine."""
    spans, waiting = [Span(None, None, state_in(name, state.text_of(name)))], []
    for end in state.ends_of(name):
        running = Span(None, None, spans[0].state, end.schedule_id, end.apply_at)
        if end.schedule_id == state.index_of(name):
            spans[0] = replace(running, interrupts=name in end.interrupts)
        else:
            waiting.append(replace(running, state=state_in(name, state.temporary_text(end, name))))
    for event in forecast(state.values, state.scheduled.values(), now):
        row = event.scheduled
        is_missed = row.expires_at is not None and row.expires_at <= now
        if name not in event.decided or is_missed:
            continue
        schedule_id = 0 if event.is_end else row.schedule_id
        text = row.values[name] if name in event.waiting else event.texts[name][1]
        span = Span(row.apply_at, None, state_in(name, text), schedule_id, row.expires_at)
        if name not in event.waiting:
            spans[-1] = replace(spans[-1], end=row.apply_at)
            if name in event.temporary:
                span = replace(span, interrupts=name in event.interrupts, is_resumed=event.is_end)
            spans.append(span)
        elif schedule_id:
            waiting.append(span)
    return Timeline(name, tuple(spans), tuple(waiting))


def _is_same_for_visitors(first: SettingState, second: SettingState) -> bool:
    if first.setting and first.setting.is_from_environment:
        return True
    is_off = first.is_off and second.is_off
    return _has_same_values(first, second) and (is_off or first.rollout == second.rollout)


def _has_same_values(first: SettingState, second: SettingState) -> bool:
    if first.is_off and second.is_off:
        return repr(first.in_force) == repr(second.in_force)
    if first.is_default != second.is_default and first.setting:  # a plan may set the default
        return not (first.problem or second.problem) and is_same_given(first.given, second.given)
    return first.has_value_of(second)
