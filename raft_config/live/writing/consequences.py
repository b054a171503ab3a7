"""What a change will do: what visitors get, now and later, and what it ends or hides.

A `trial` plays the schedule forward, once with the change and once without it. The consequences say
how the two differ. The admin, the API and the commands all show this list, to the author of a
change and to its approver.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final, NamedTuple

from django.utils.text import Truncator
from django.utils.timezone import get_current_timezone
from django.utils.translation import gettext as _

from ...schema.conditions import parse_condition
from ...schema.conditions.words import phrase
from ...state_machine import (
    Command,
    StrEnum,
)
from .. import history
from ..forecast import Forecast
from ..rollouts.needs import requirement
from ..rollouts.rollout import Rollout
from ..rollouts.shares import unwatched_steps
from ..setting_state import SettingState, state_in
from .advice import warnings_about, warnings_about_steps
from .differences import Difference
from .rule_warnings import redundancy_warnings, rules_matter
from .trial import Present, is_node_muted, tried

MAX_QUOTED: Final = 120


class Kind(StrEnum):
    """What a consequence is about. The API and --json name it."""

    PERIOD = "period"
    """The change begins later, or is temporary."""
    CANCELS = "cancels"
    """A scheduled change is cancelled."""
    ROLLOUT = "rollout"
    """A roll-out begins or goes on: its steps, and the value that everybody ends with."""
    RETURNS = "returns"
    """The value is temporary, and the earlier one returns."""
    OVERWRITTEN = "overwritten"
    """A scheduled change will replace the value."""
    HIDDEN = "hidden"
    """Visitors do not get a value, because the setting is switched off."""
    END_DROPPED = "end_dropped"
    """The end of a temporary value does not happen as it was set."""
    WAS_TEMPORARY = "was_temporary"
    """A value that was temporary comes back, and has no end."""
    ROLLOUT_ENDED = "rollout_ended"
    UNGUARDED = "unguarded"
    """Nothing would take the roll-out back, or some of its steps."""
    CONDITIONS_KEPT = "conditions_kept"
    DOUBTFUL_CONDITION = "doubtful_condition"
    REDUNDANT_RULE = "redundant_rule"
    """A rule makes no difference to any visitor."""
    NOT_ON_TIME = "not_on_time"
    """No driver runs on this node, so a scheduled change would be late."""
    MUTED = "muted"
    """This node sends no notification of the change."""


_INTENDED: Final = frozenset({Kind.PERIOD, Kind.CANCELS, Kind.ROLLOUT, Kind.RETURNS})


@dataclass(frozen=True, slots=True)
class Consequence:
    """One thing that follows from a change."""

    kind: Kind
    name: str
    """The setting; "" if it is about the whole change."""
    text: str
    """For people, in the active language."""
    at: float | None = None
    """When it happens, or would have happened."""
    then: SettingState | None = None
    """The state of the setting after `at`, if the event does happen."""

    @property
    def is_warning(self) -> bool:
        """Whether it may surprise the author, who has not asked for it."""
        return self.kind not in _INTENDED

    def as_data(self) -> dict[str, Any]:
        """For the API, --json and webhooks."""
        kind, name = self.kind.value, self.name or None
        return {"kind": kind, "name": name, "text": self.text, "is_warning": self.is_warning}


class Effects(NamedTuple):
    """All that a change will do."""

    differences: list[Difference]
    """Each setting just before and just after the change."""
    consequences: list[Consequence]

    @property
    def warnings(self) -> dict[str, str]:
        """The consequences that may surprise, as one text for each setting."""
        found: dict[str, list[str]] = {}
        for each in self.consequences:
            if each.is_warning:
                found.setdefault(each.name, []).append(each.text)
        return {name: " ".join(texts) for name, texts in found.items()}

    def as_data(self) -> dict[str, Any]:
        """The consequences in an answer of the API, or of --json. What is empty is left out."""
        data = {
            "consequences": [each.as_data() for each in self.consequences],
            "warnings": {name: [text] for name, text in self.warnings.items()},
        }
        return {key: each for key, each in data.items() if each}


def _local_time(at: float) -> str:
    return datetime.fromtimestamp(at, get_current_timezone()).isoformat(timespec="seconds")


def _one_line(text: str) -> str:
    return Truncator(" ".join(text.split())).chars(MAX_QUOTED)


class Wording(NamedTuple):
    """How an interface formats a time, and a value within a sentence."""

    time: Callable[[float], str] = _local_time
    value: Callable[[str], str] = _one_line

    def quoted(self, state: SettingState) -> str:
        """The value with its conditions, as it is when the setting is on. Secrets are masked."""
        shown = self.value(state.in_words)
        return f"“{shown}”" if " " in shown else shown


PLAIN: Final = Wording()


def if_muted(present: Present | None = None) -> list[Consequence]:
    """A warning that no notification is sent, if this node is muted."""
    if not (present.is_muted if present else is_node_muted()):
        return []
    text = _(
        "This node is muted, so no notification is sent. `manage.py raft_config notify` says what "
        "to do."
    )
    return [Consequence(Kind.MUTED, "", text)]


def effects_of(
    command: Command,
    present: Present,
    *,
    cancels: int | None = None,
    kept_conditions: Collection[str] = (),
    typed_conditions: Collection[str] = (),
    reader: Any = None,
    wording: Wording = PLAIN,
) -> Effects:
    """What this command would do. It must use the current names of the settings.

    With `cancels`, the result describes cancelling that scheduled change; `command` has its values.
    `kept_conditions` names the settings that get a plain value and keep their conditions.
    `typed_conditions` names those whose conditions are checked for likely mistakes. A warning that
    a user does not exist is given only if `reader` may see users, or is None.
    """
    trial = tried(command, present, cancels)
    was_temporary: Collection[str] = ()
    if command.values and not (cancels or command.expires_at):
        was_temporary = history.were_temporary(command.values, present.temporary_changes)
    found = list(_of_whole_change(command, cancels, wording))
    for name, texts in sorted(trial.made.items()):
        before, after = (state_in(name, text) for text in texts)
        one = _Change(command, before, before if cancels else after, wording, bool(cancels))
        dropped = list(one.dropped_ends(trial.without, trial.future))
        if not cancels:
            found += one.of_rollout()
            found += one.of_visitors(keeps_conditions=name in kept_conditions)
            found += one.doubts(reader) if name in typed_conditions else ()
            found += one.what_follows(trial.later)
        found += dropped or (one.was_temporary() if name in was_temporary else ())
    found += if_muted(present)
    return Effects([Difference(name, *texts) for name, texts in trial.made.items()], found)


def _of_whole_change(
    command: Command, cancels: int | None, wording: Wording
) -> Iterator[Consequence]:
    start, end = command.apply_at, command.expires_at
    if cancels:
        text = _("Cancels scheduled change %d: it will not set these values.") % cancels
        yield Consequence(Kind.CANCELS, "", text)
    elif start or end:
        if not end:
            text = _("In force from %(start)s.")
        elif start:
            text = _("In force from %(start)s until %(end)s.")
        else:
            text = _("In force at once, until %(end)s.")
        times = {"start": start and wording.time(start), "end": end and wording.time(end)}
        yield Consequence(Kind.PERIOD, "", (text % times).replace("..", "."), start)  # after "p.m."


@dataclass(frozen=True, slots=True)
class _Change:
    """One setting of a change: as the change finds it, and as it leaves it."""

    command: Command
    before: SettingState
    after: SettingState
    wording: Wording
    is_cancellation: bool

    @property
    def name(self) -> str:
        return self.before.name

    @property
    def sets_value(self) -> bool:
        """False if it only switches the setting off, or resumes it."""
        return self.name in self.command.values or self.name in self.command.reset

    def _say(self, kind: Kind, text: str, **facts: object) -> Consequence:
        return Consequence(kind, self.name, text % {"name": self.name, **facts})

    def _at(self, kind: Kind, text: str, event: Forecast) -> Consequence:
        then, at = state_in(self.name, event.texts[self.name][1]), event.scheduled.apply_at
        said = self._say(kind, text, value=self.wording.quoted(then), at=self.wording.time(at))
        return replace(said, at=at, then=None if kind is Kind.END_DROPPED else then)

    def of_rollout(self) -> Iterator[Consequence]:
        old, new = self.before.rollout, self.after.rollout
        if new and self.after.is_off:
            yield self._say(Kind.HIDDEN, _("The roll-out of %(name)s waits until it is resumed."))
        elif new and (new != old or self.before.is_off):
            yield from self._steps(new)
        elif old and not new and self.command.expires_at:
            text = _("The roll-out of %(name)s and its guard stop until this change ends.")
            yield self._say(Kind.ROLLOUT_ENDED, text)
        elif old and not new and old.is_finished_by(self.after.value_text):
            yield self._say(Kind.ROLLOUT, _("The roll-out of %(name)s is finished."))
        elif old and not new:
            yield self._ends_rollout()

    def _ends_rollout(self) -> Consequence:
        text = _("This change ends the roll-out of %s, and its guard.") % self.name
        return Consequence(Kind.ROLLOUT_ENDED, self.name, text)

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
            f"{phrase(parse_condition(each.condition))} ({each.duration})" for each in to_come
        )
        facts = {"steps": ", ".join(listed), "value": self.wording.quoted(final)}
        said = self._say(Kind.ROLLOUT, text, **facts)
        needs = requirement(rollout, self.after.value_text or "")
        yield replace(said, text=f"{said.text} {needs}".strip(), then=final)
        for gap in unwatched_steps(rollout, self.after.value_text or ""):
            yield Consequence(Kind.UNGUARDED, self.name, gap)

    def of_visitors(self, *, keeps_conditions: bool) -> Iterator[Consequence]:
        """Why not every visitor gets the value that is set."""
        if not self.sets_value or (self.after.rollout and not self.after.is_off):
            return
        for text in redundancy_warnings(self.name, self.after.conditional):
            yield Consequence(Kind.REDUNDANT_RULE, self.name, text)
        keeps_conditions = keeps_conditions and rules_matter(self.after.conditional)
        if self.after.is_off and self.name not in self.command.switch:
            text = _("%(name)s stays switched off for everybody until it is resumed.")
            yield self._say(Kind.HIDDEN, text)
        elif keeps_conditions and self.name not in self.command.switch:
            text = _("%(name)s keeps its conditions, so some visitors get another value.")
            if self.after.value is not True:
                text += " " + _("To stop that, switch it off for everybody.")
            yield self._say(Kind.CONDITIONS_KEPT, text)

    def doubts(self, reader: Any) -> Iterator[Consequence]:
        """Warnings about likely mistakes in the conditions, or in the steps of a roll-out."""
        if rollout := self.after.rollout:
            steps = [(each.condition, each.duration) for each in rollout.steps[rollout.step :]]
            found = warnings_about_steps(steps, reader)
        else:
            found = warnings_about(self.after.conditional, reader)
        for doubt in found:
            yield Consequence(Kind.DOUBTFUL_CONDITION, self.name, doubt)

    def what_follows(self, later: Sequence[Forecast]) -> Iterator[Consequence]:
        """The first scheduled change or expiry that replaces the value."""
        event = next((each for each in later if self.name in each.decided), None)
        if event is None:
            return
        if not event.is_end and self.after.is_off:
            text = _(
                "A scheduled change sets %(name)s to %(value)s (%(at)s). Visitors get that only "
                "once it is resumed."
            )
            yield self._at(Kind.HIDDEN, text, event)
        elif not event.is_end:
            text = _("Another scheduled change sets %(name)s to %(value)s (%(at)s).")
            if self.after.rollout:
                text += " " + _("That ends the roll-out, if it is still under way.")
            yield self._at(Kind.OVERWRITTEN, text, event)
        elif not self.sets_value:
            text = _("%(name)s is temporary, and still goes back to %(value)s (%(at)s).")
            yield self._at(Kind.RETURNS, text, event)
        elif len(self.command.values) == 1:
            text = _("Then back to %(value)s, unless somebody has changed it.")
            yield self._at(Kind.RETURNS, text, event)
        else:
            text = _("Then %(name)s goes back to %(value)s, unless somebody has changed it.")
            yield self._at(Kind.RETURNS, text, event)

    def dropped_ends(
        self, without: Sequence[Forecast], future: Sequence[Forecast]
    ) -> Iterator[Consequence]:
        """The ends of temporary values that would happen without the change, and now do not."""

        def ends(events: Sequence[Forecast]) -> dict[float, Forecast]:
            own = (each for each in events if self.name in each.decided and each.is_end)
            return {each.scheduled.apply_at: each for each in own}

        remaining = ends(future)
        for at, end in ends(without).items():
            sale, returning = (state_in(self.name, text) for text in end.texts[self.name])
            is_cancelled_whole = self.is_cancellation and not end.is_pending
            if at in remaining or is_cancelled_whole or sale.value_text == returning.value_text:
                continue
            if self.command.expires_at:
                text = _("This replaces a temporary value of %(name)s, and its end (%(at)s).")
                yield self._at(Kind.END_DROPPED, text, end)
            elif not returning.has_value_of(self.after):
                text = _("This value stays: %(name)s no longer goes back to %(value)s (%(at)s).")
                yield self._at(Kind.END_DROPPED, text, end)
            is_kept = self.command.expires_at or self.after.rollout
            if returning.rollout and not (is_kept or self.before.rollout):
                yield self._ends_rollout()

    def was_temporary(self) -> Iterator[Consequence]:
        if not self.before.has_value_of(self.after):
            text = _("The last time that %(name)s had this value, it was temporary. Now it stays.")
            yield self._say(Kind.WAS_TEMPORARY, text)
