"""Computes the `consequences` of a change, or of cancelling one.

A `trial` computes each setting's timeline twice, with and without the change. The consequences
describe how the two timelines differ.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import chain, islice, pairwise
from typing import Any

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from .._hooks import hook
from ..history.forecast import Span, Timeline
from ..history.temporary_values import were_temporary
from ..history.timeline_text import (
    PLAIN,
    Wording,
    asked_period_in_words,
    gaps_in_words,
)
from ..live.rollout import Rollout
from ..live.setting_state import SettingState, state_in
from ..schema.conditions import parse_condition
from ..schema.conditions.localized import phrase
from ..state_machine import CancelSchedule, Command, has_conditions
from .advice import warnings_about, warnings_about_steps
from .consequences import (
    Consequence,
    ConsequenceKind,
    Effects,
    cancellation_in_words,
    if_muted,
    of_timeline,
)
from .differences import Difference
from .rule_warnings import item_warnings, redundancy_warnings, rules_matter
from .trial import Present, Trial, tried

_rollout_requirement: Callable[[Rollout, str], str] = hook("rollout_requirement")
_unwatched_steps: Callable[[Rollout, str], list[str]] = hook("unwatched_steps")


def effects_of(
    command: Command,
    present: Present,
    *,
    kept_conditions: Collection[str] = (),
    typed_conditions: Collection[str] = (),
    reader: Any = None,
    wording: Wording = PLAIN,
) -> Effects:
    """Return the effects of `command`, which must use the current names of the settings.

    `kept_conditions` names the settings that get a plain value and keep their conditions.
    `typed_conditions` names those whose conditions are checked for likely mistakes. A warning that
    a user does not exist is given only if `reader` may see users, or is None.
    """
    names = dict.fromkeys((*command.values, *command.reset, *command.switch))
    changes = [_Change(command, tried(command, name, present), wording) for name in names]
    was_temporary: Collection[str] = ()
    permanent = {name: text for name, text in command.values.items() if name not in command.resumes}
    if permanent and not (command.expires_at or command.nests):
        was_temporary = were_temporary(permanent, present.temporary_changes)
    found = [
        Consequence(ConsequenceKind.CANCELS, change.name, _replaced(plan, wording))
        for change in changes
        for plan in change.trial.without.plans
        if plan.schedule_id in command.replaces
    ]
    if command.makes_schedule:
        found.append(_period(command, wording, holds=all(change.holds for change in changes)))
    for change in sorted(changes, key=lambda change: change.name):
        name = change.name
        found += change.of_rollout()
        found += change.of_visitors(keeps_conditions=name in kept_conditions)
        found += change.doubts(reader) if name in typed_conditions else ()
        found += change.what_follows()
        about_others = chain(change.cut_short(), change.dropped_end(), change.overwritten())
        found += islice(about_others, 1)  # all three describe the same overlap
        if name in was_temporary and not any(change.dropped_end()):
            found += change.was_temporary()
        found += change.ends_hidden_rollout()
        found += change.scheduled_already()
        if change.trial.timeline.plans or change.trial.without.plans:
            found.append(of_timeline(change.trial.timeline, wording, command.apply_at))
    differences = [Difference(one.name, one.replaced.text, one.after.text) for one in changes]
    return Effects(differences, found + if_muted(present))


def effects_of_cancelling(
    schedule_id: int, texts: Mapping[str, str | None], present: Present, wording: Wording = PLAIN
) -> Effects:
    """Return the effects of cancelling the scheduled change `schedule_id`, which would set `texts`.

    The differences are those that the scheduled change would have made. Cancelling the end of a
    temporary value changes no value.
    """
    found: list[Consequence] = []
    differences, is_end = [], False
    for name, text in sorted(texts.items()):
        trial = tried(CancelSchedule("", schedule_id), name, present)
        running = (plan for plan in trial.without.plans if plan.start is None)
        kept = next((plan.state.text for plan in running if plan.schedule_id == schedule_id), None)
        is_end = kept is not None
        before = {span.schedule_id: old.state for old, span in pairwise(trial.without.changes)}
        old = before.get(schedule_id, trial.before)
        differences.append(Difference(name, kept or old.text, kept or text))
        if is_end:
            change = _Change(Command(""), trial, wording)
            found += islice(chain(change.not_resumed(schedule_id), change.dropped_end()), 1)
            found += change.ends_hidden_rollout()
        cancelled = next((it for it in trial.without.plans if it.schedule_id == schedule_id), None)
        start = cancelled.start if cancelled else None
        if cancelled and start:
            found += _still_scheduled(cancelled, trial.timeline, wording)
        found.append(of_timeline(trial.timeline, wording, start))
    whole = Consequence(ConsequenceKind.CANCELS, "", cancellation_in_words(keeps=is_end))
    return Effects(differences, [whole, *found, *if_muted(present)])


def _still_scheduled(cancelled: Span, timeline: Timeline, wording: Wording) -> list[Consequence]:
    """A warning if another scheduled change sets the cancelled value at the same time."""
    if not any(
        plan.start == cancelled.start and plan.state.has_value_of(cancelled.state)
        for plan in timeline.plans
    ):
        return []
    text = _("Another scheduled change still sets %(name)s to %(value)s (%(at)s).") % {
        "name": wording.name(timeline.name),
        "value": wording.quoted(cancelled.state),
        "at": wording.time(cancelled.start or 0),
    }
    return [Consequence(ConsequenceKind.STILL_SCHEDULED, timeline.name, text)]


def _replaced(plan: Span, wording: Wording) -> str:
    facts = {"name": wording.name(plan.state.name), "value": wording.quoted(plan.state)}
    text = _("Replaces the plan that gives %(name)s the value %(value)s.") % facts
    return f"{text} {asked_period_in_words(plan.start, plan.until, wording)}"


def _period(command: Command, wording: Wording, *, holds: bool) -> Consequence:
    start, end = command.apply_at, command.expires_at
    if not holds:
        return Consequence(
            ConsequenceKind.PERIOD, "", asked_period_in_words(start, end, wording), start
        )
    if not end:
        text = _("In force from %(start)s.")
    elif start:
        text = _("In force from %(start)s until %(end)s.")
    else:
        text = _("In force at once, until %(end)s.")
    return Consequence(ConsequenceKind.PERIOD, "", text % wording.period(start, end), start)


@dataclass(frozen=True, slots=True)
class _Change:
    """The effect of a change on one setting: its state before and after, and its timeline."""

    command: Command
    trial: Trial
    wording: Wording

    @property
    def name(self) -> str:
        return self.trial.timeline.name

    @property
    def before(self) -> SettingState:
        return self.trial.before

    @property
    def replaced(self) -> SettingState:
        """The old value to show the author. When a scheduled change is edited, its value."""
        plans = self.trial.without.plans if self.command.apply_at else ()
        edited = (
            plan for plan in plans if plan.start and plan.schedule_id in self.command.replaces
        )
        return next((plan.state for plan in edited), self.before)

    @property
    def after(self) -> SettingState:
        return self.trial.own.state

    @property
    def sets_value(self) -> bool:
        """False if the change only switches the setting off, or resumes it."""
        return self.name in self.command.values or self.name in self.command.reset

    @property
    def holds(self) -> bool:
        """Whether visitors get the value for the whole requested period."""
        return not (self.after.is_off or self.trial.timeline.gaps(self.trial.own))

    def _consequence(self, kind: ConsequenceKind, text: str, **facts: object) -> Consequence:
        return Consequence(kind, self.name, text % {"name": self.wording.name(self.name), **facts})

    def _at(self, kind: ConsequenceKind, text: str, span: Span) -> Consequence:
        in_words = self.wording.served if span.state.rollout else self.wording.quoted
        value, at = in_words(span.state), self.wording.time(span.start or 0)
        consequence = self._consequence(kind, text, value=value, at=at)
        return replace(
            consequence,
            at=span.start,
            then=None if kind is ConsequenceKind.END_DROPPED else span.state,
        )

    def of_rollout(self) -> Iterator[Consequence]:
        old, new = self.before.rollout, self.after.rollout
        if new and self.after.is_off:
            yield self._consequence(
                ConsequenceKind.HIDDEN, _("The roll-out of %(name)s waits until it is resumed.")
            )
        elif new and (new != old or self.before.is_off):
            yield from self._steps(new)
        if new or not old:
            return
        if self.trial.own.until:
            text = _("The roll-out of %(name)s and its guard stop until this change ends.")
            yield self._consequence(ConsequenceKind.ROLLOUT_ENDED, text)
        elif old.is_finished_by(self.after.value_text):
            yield self._consequence(
                ConsequenceKind.ROLLOUT, _("The roll-out of %(name)s is finished.")
            )
        else:
            yield self._ends_rollout()

    def _ends_rollout(self) -> Consequence:
        text = _("This change ends the roll-out of %s, and its guard.") % self.wording.name(
            self.name
        )
        return Consequence(ConsequenceKind.ROLLOUT_ENDED, self.name, text)

    def _steps(self, rollout: Rollout) -> Iterator[Consequence]:
        final = state_in(self.name, rollout.value)
        if rollout.is_paused:
            text = _(
                "The roll-out of %(name)s is paused: %(steps)s. Then everybody gets %(value)s."
            )
        else:
            text = _("The roll-out of %(name)s: %(steps)s. Then everybody gets %(value)s.")
        if any(repr(value) != repr(final.value) for _condition, value in self.after.cases):
            text += " " + _("Conditions that give other values stay, and come first.")
        to_come = rollout.steps[rollout.step :]
        listed = (
            f"{phrase(parse_condition(step.condition))} ({step.duration})" for step in to_come
        )
        facts = {"steps": ", ".join(listed), "value": self.wording.quoted(final)}
        consequence = self._consequence(ConsequenceKind.ROLLOUT, text, **facts)
        needs = _rollout_requirement(rollout, self.after.value_text or "")
        yield replace(consequence, text=f"{consequence.text} {needs}".strip(), then=final)
        for gap in _unwatched_steps(rollout, self.after.value_text or ""):
            yield Consequence(ConsequenceKind.UNGUARDED, self.name, gap)

    def of_visitors(self, *, keeps_conditions: bool) -> Iterator[Consequence]:
        """Warn about the new value's rules and items, and about visitors who won't get it."""
        if not self.sets_value or (self.after.rollout and not self.after.is_off):
            return
        for text in item_warnings(self.after, self.wording):
            yield Consequence(ConsequenceKind.DOUBTFUL_ITEM, self.name, text)
        for text in redundancy_warnings(self.name, self.after.conditional, self.wording):
            yield Consequence(ConsequenceKind.REDUNDANT_RULE, self.name, text)
        if self._drops_unreadable_rules:
            text = _(
                "The stored value of %(name)s cannot be read, so the new one does not keep its "
                "rules. Set them again if you need them."
            )
            yield self._consequence(ConsequenceKind.DOUBTFUL_CONDITION, text)
        keeps_conditions = keeps_conditions and rules_matter(self.after.conditional)
        if self.after.is_off and self.name not in self.command.switch:
            text = _("%(name)s stays switched off for everybody until it is resumed.")
            yield self._consequence(ConsequenceKind.HIDDEN, text)
        elif keeps_conditions and self.name not in self.command.switch:
            text = _("%(name)s keeps its conditions, so some visitors get another value.")
            if self.after.value is not True:
                text += " " + _("To stop that, switch it off for everybody.")
            yield self._consequence(ConsequenceKind.CONDITIONS_KEPT, text)

    @property
    def _drops_unreadable_rules(self) -> bool:
        had_rules = has_conditions(self.before.value_text or "")
        is_plain_value = self.name in self.command.values and not self.after.conditional
        return had_rules and is_plain_value and self.before.problem is not None

    def doubts(self, reader: Any) -> Iterator[Consequence]:
        """Warnings about likely mistakes in the conditions, or in the steps of a roll-out."""
        if rollout := self.after.rollout:
            steps = [(step.condition, step.duration) for step in rollout.steps[rollout.step :]]
            found = warnings_about_steps(steps, reader)
        else:
            found = warnings_about(self.after.conditional, reader)
        for doubt in found:
            yield Consequence(ConsequenceKind.DOUBTFUL_CONDITION, self.name, doubt)

    def what_follows(self) -> Iterator[Consequence]:
        """Report the value that is restored next, or a scheduled value hidden by a switch-off."""
        span = next(iter(self.trial.timeline.after(self.trial.own)), None)
        if span is None:
            return
        if not span.is_return and self.after.is_off:
            text = _(
                "A scheduled change sets %(name)s to %(value)s (%(at)s). Visitors get that only "
                "once it is resumed."
            )
            yield self._at(ConsequenceKind.HIDDEN, text, span)
        elif span.is_return and not self.command.expires_at:
            text = _("%(name)s is temporary, and goes back to %(value)s (%(at)s).")
            yield self._at(ConsequenceKind.RETURNS, text, span)
        elif span.is_return:
            text = _("Then %(name)s goes back to %(value)s.")
            text = _("Then back to %(value)s.") if len(self.command.values) == 1 else text
            yield self._at(ConsequenceKind.RETURNS, text, span)

    def overwritten(self) -> Iterator[Consequence]:
        """Warn of scheduled changes that will replace the new value.

        A temporary value that only interrupts a permanent one does not count, unless it interrupts
        a roll-out.
        """
        own, rollout = self.trial.own, self.after.rollout
        later = [] if self.after.is_off else self.trial.timeline.after(own)
        for span in (span for span in later if span.schedule_id):
            text = _("Another scheduled change sets %(name)s to %(value)s (%(at)s).")
            is_replaced = not span.until
            if own.until:
                is_replaced = not span.interrupts and (span.start or 0) < own.until
            elif rollout and is_replaced:
                text += " " + _("That ends the roll-out, if it is still under way.")
            elif rollout and later[-1].state.rollout:
                text += " " + _("That interrupts the roll-out, which goes on afterwards.")
                is_replaced = True
            if is_replaced:
                yield self._at(ConsequenceKind.OVERWRITTEN, text, span)

    @property
    def _dropped_ends(self) -> list[Span]:
        """The ends of temporary values that no longer happen because this change is permanent."""
        if self.command.expires_at or self.name in self.command.resumes:
            return []
        remaining = {span.start for span in self.trial.timeline.changes if span.is_return}
        return [
            end
            for sale, end in pairwise(self.trial.without.changes)
            if end.is_return and end.start not in remaining and end.start != self.trial.own.start
            if sale.state.value_text != end.state.value_text
        ]

    def dropped_end(self) -> Iterator[Consequence]:
        for end in self._dropped_ends[-1:]:
            if not end.state.has_value_of(self.after):
                text = _("%(name)s no longer goes back to %(value)s (%(at)s).")
                yield self._at(ConsequenceKind.END_DROPPED, text, end)

    def ends_hidden_rollout(self) -> Iterator[Consequence]:
        """Warn if a roll-out that a temporary value has interrupted will no longer continue."""
        would_return = any(span.state.rollout for span in self.trial.without.changes)
        returns = any(span.state.rollout for span in self.trial.timeline.changes)
        if would_return and not (returns or self.before.rollout):
            yield self._ends_rollout()

    def cut_short(self) -> Iterator[Consequence]:
        """Warn if the change shortens the requested period of a value, including its own value."""
        if not (self.sets_value and (clashes := [*self.trial.clashes(self.command.replaces)])):
            return
        text = gaps_in_words(clashes[0].plan, clashes[0].gaps, self.wording)
        if more := len(clashes[1:]):
            others = ngettext(
                "%d other plan loses time too.", "%d other plans lose time too.", more
            )
            text += " " + others % more
        yield Consequence(ConsequenceKind.CUT_SHORT, self.name, text, clashes=clashes)

    def scheduled_already(self) -> Iterator[Consequence]:
        """Warn if an equal change is already scheduled for the same times, and not overridden."""
        times = self.command.apply_at, self.command.expires_at
        if self.command.apply_at is None or self.after.rollout:
            return
        same_times = [
            plan
            for plan in self.trial.without.plans
            if (plan.start, plan.until) == times and plan.schedule_id not in self.command.replaces
        ]
        # Of two changes with the same times, the later one wins.
        is_copy = same_times and same_times[-1].state.has_value_of(self.after)
        if is_copy and self.trial.timeline.has_spans_of(self.trial.without):
            text = _("The same change of %(name)s is scheduled already.")
            yield self._consequence(ConsequenceKind.STILL_SCHEDULED, text)

    def not_resumed(self, kept_id: int) -> Iterator[Consequence]:
        """Warn of interrupted values that won't continue because another becomes permanent."""
        for plan in self.trial.without.waiting:
            if plan.schedule_id != kept_id and (gaps := self.trial.timeline.gaps(plan)):
                text = gaps_in_words(plan, gaps, self.wording)
                yield Consequence(ConsequenceKind.CUT_SHORT, self.name, text)

    def was_temporary(self) -> Iterator[Consequence]:
        if not self.before.has_value_of(self.after):
            text = _("The last time that %(name)s had this value, it was temporary. Now it stays.")
            yield self._consequence(ConsequenceKind.WAS_TEMPORARY, text)
