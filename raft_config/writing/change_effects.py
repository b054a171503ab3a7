"""Computes the `consequences` of a change, or of cancelling one.

A `trial` gives each setting's timeline, once with the change and once without it. The consequences
say how the two differ.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any

from django.utils.translation import gettext as _

from .._hooks import hook
from ..history import records
from ..history.forecast import Span
from ..history.timeline_text import (
    PLAIN,
    Wording,
    asked_period_in_words,
    gaps_in_words,
    without_double_stop,
)
from ..live.rollout import Rollout
from ..live.setting_state import SettingState, state_in
from ..schema.conditions import parse_condition
from ..schema.conditions.localized import phrase
from ..state_machine import CancelSchedule, Command
from .advice import warnings_about, warnings_about_steps
from .consequences import Consequence, ConsequenceKind, Effects, if_muted, of_timeline
from .differences import Difference
from .rule_warnings import redundancy_warnings, rules_matter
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
    """What this command would do. It must use the current names of the settings.

    `kept_conditions` names the settings that get a plain value and keep their conditions.
    `typed_conditions` names those whose conditions are checked for likely mistakes. A warning that
    a user does not exist is given only if `reader` may see users, or is None.
    """
    names = dict.fromkeys((*command.values, *command.reset, *command.switch))
    changes = [_Change(command, tried(command, name, present), wording) for name in names]
    was_temporary: Collection[str] = ()
    if command.values and not command.expires_at:
        was_temporary = records.were_temporary(command.values, present.temporary_changes)
    found = [
        Consequence(ConsequenceKind.CANCELS, "", _("Replaces scheduled change %d.") % schedule_id)
        for schedule_id in command.replaces
    ]
    if command.makes_schedule:
        found.append(_period(command, wording, holds=all(change.holds for change in changes)))
    for change in sorted(changes, key=lambda change: change.name):
        name, dropped = change.name, list(change.dropped_ends())
        found += change.of_rollout()
        found += change.of_visitors(keeps_conditions=name in kept_conditions)
        found += change.doubts(reader) if name in typed_conditions else ()
        found += change.what_follows()
        found += dropped or (change.was_temporary() if name in was_temporary else ())
        found += change.values_cut_short()
        if change.trial.timeline.plans or change.trial.without.plans:
            found.append(of_timeline(change.trial.timeline, wording))
    differences = [Difference(one.name, one.before.text, one.after.text) for one in changes]
    return Effects(differences, found + if_muted(present))


def effects_of_cancelling(
    schedule_id: int, texts: Mapping[str, str | None], present: Present, wording: Wording = PLAIN
) -> Effects:
    """What cancelling the scheduled change that has these texts would do.

    The differences are those that it would have made. Cancelling an end changes no value.
    """
    found: list[Consequence] = []
    differences, is_end = [], False
    for name, text in sorted(texts.items()):
        trial = tried(CancelSchedule("", schedule_id), name, present)
        now = trial.before.text
        is_end = trial.without.changes[0].schedule_id == schedule_id
        differences.append(Difference(name, now, now if is_end else text))
        found += _Change(Command(""), trial, wording).dropped_ends() if is_end else ()
        found.append(of_timeline(trial.timeline, wording))
    if is_end:
        text = _("Cancels the end of temporary change %d: its values are kept for good.")
    else:
        text = _("Cancels scheduled change %d: it will not set these values.")
    whole = Consequence(ConsequenceKind.CANCELS, "", text % schedule_id)
    return Effects(differences, [whole, *found, *if_muted(present)])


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
    text = without_double_stop(text % wording.period(start, end))
    return Consequence(ConsequenceKind.PERIOD, "", text, start)


@dataclass(frozen=True, slots=True)
class _Change:
    """One setting of a change: as the change finds it, as it leaves it, and its future."""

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
    def after(self) -> SettingState:
        return self.trial.own.state

    @property
    def sets_value(self) -> bool:
        """False if it only switches the setting off, or resumes it."""
        return self.name in self.command.values or self.name in self.command.reset

    @property
    def holds(self) -> bool:
        """Whether visitors get the value for the whole time that was asked for."""
        return not (self.after.is_off or self.trial.timeline.gaps(self.trial.own))

    def _consequence(self, kind: ConsequenceKind, text: str, **facts: object) -> Consequence:
        return Consequence(kind, self.name, text % {"name": self.wording.name(self.name), **facts})

    def _at(self, kind: ConsequenceKind, text: str, span: Span) -> Consequence:
        value, at = self.wording.quoted(span.state), self.wording.time(span.start or 0)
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
        elif old and not new and self.command.expires_at:
            text = _("The roll-out of %(name)s and its guard stop until this change ends.")
            yield self._consequence(ConsequenceKind.ROLLOUT_ENDED, text)
        elif old and not new and old.is_finished_by(self.after.value_text):
            yield self._consequence(
                ConsequenceKind.ROLLOUT, _("The roll-out of %(name)s is finished.")
            )
        elif old and not new:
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
        """Why not every visitor gets the value that is set."""
        if not self.sets_value or (self.after.rollout and not self.after.is_off):
            return
        for text in redundancy_warnings(self.name, self.after.conditional, self.wording):
            yield Consequence(ConsequenceKind.REDUNDANT_RULE, self.name, text)
        keeps_conditions = keeps_conditions and rules_matter(self.after.conditional)
        if self.after.is_off and self.name not in self.command.switch:
            text = _("%(name)s stays switched off for everybody until it is resumed.")
            yield self._consequence(ConsequenceKind.HIDDEN, text)
        elif keeps_conditions and self.name not in self.command.switch:
            text = _("%(name)s keeps its conditions, so some visitors get another value.")
            if self.after.value is not True:
                text += " " + _("To stop that, switch it off for everybody.")
            yield self._consequence(ConsequenceKind.CONDITIONS_KEPT, text)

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
        """The first scheduled change or expiry that replaces the value."""
        span = self.trial.timeline.after(self.trial.own)
        if span is None:
            return
        if not span.is_return and self.after.is_off:
            text = _(
                "A scheduled change sets %(name)s to %(value)s (%(at)s). Visitors get that only "
                "once it is resumed."
            )
            yield self._at(ConsequenceKind.HIDDEN, text, span)
        elif not span.is_return:
            text = _("Another scheduled change sets %(name)s to %(value)s (%(at)s).")
            if self.after.rollout:
                text += " " + _("That ends the roll-out, if it is still under way.")
            yield self._at(ConsequenceKind.OVERWRITTEN, text, span)
        elif not self.sets_value:
            text = _("%(name)s is temporary, and still goes back to %(value)s (%(at)s).")
            yield self._at(ConsequenceKind.RETURNS, text, span)
        elif len(self.command.values) == 1:
            text = _("Then back to %(value)s, unless somebody has changed it.")
            yield self._at(ConsequenceKind.RETURNS, text, span)
        else:
            text = _("Then %(name)s goes back to %(value)s, unless somebody has changed it.")
            yield self._at(ConsequenceKind.RETURNS, text, span)

    def dropped_ends(self) -> Iterator[Consequence]:
        """The ends of temporary values that would happen without the change, and now do not."""
        remaining = {span.start for span in self.trial.timeline.changes if span.is_return}
        for sale, end in pairwise(self.trial.without.changes):
            is_gone = end.is_return and end.start not in remaining
            if not is_gone or sale.state.value_text == end.state.value_text:
                continue
            if self.command.expires_at and sale.schedule_id not in self.command.replaces:
                text = _("This replaces a temporary value of %(name)s, and its end (%(at)s).")
                yield self._at(ConsequenceKind.END_DROPPED, text, end)
            elif not (self.command.expires_at or end.state.has_value_of(self.after)):
                text = _("This value stays: %(name)s no longer goes back to %(value)s (%(at)s).")
                yield self._at(ConsequenceKind.END_DROPPED, text, end)
            is_kept = self.command.expires_at or self.after.rollout
            if end.state.rollout and not (is_kept or self.before.rollout):
                yield self._ends_rollout()

    def values_cut_short(self) -> Iterator[Consequence]:
        """The values, its own among them, that it keeps from holding for the time asked for."""
        for clash in self.trial.clashes(self.command.replaces) if self.sets_value else ():
            text = gaps_in_words(clash.plan, clash.gaps, self.wording)
            yield Consequence(ConsequenceKind.CUT_SHORT, self.name, text, clash=clash)

    def was_temporary(self) -> Iterator[Consequence]:
        if not self.before.has_value_of(self.after):
            text = _("The last time that %(name)s had this value, it was temporary. Now it stays.")
            yield self._consequence(ConsequenceKind.WAS_TEMPORARY, text)
