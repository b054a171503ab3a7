"""Describes what an unsaved change will do, and when, for display in the admin."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from django.http import HttpResponse
from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...cluster.report import status
from ...conf import get_config
from ...core.state import Leader
from ...history.change_summary import Style, summarize
from ...history.timeline_text import MAX_QUOTED, MAX_SPANS, timeline_bar_segments
from ...live.setting_state import state_in
from ...schema import declared, display, label_of, labels_of
from ...schema.showing.differences import SAME
from ...schema.showing.wording import isolated
from ...state_machine import Value
from ...writing.forecasting.consequences import OVERLAP_WARNINGS, Consequence, ConsequenceKind
from ...writing.forecasting.differences import Difference
from ...writing.forecasting.timing import NewValue, timing_in_words
from ...writing.forecasting.trial import Clash, Present
from ...writing.planning.plan import ChangePlan
from ...writing.planning.schedule_changes import Replacement
from ..forms.why_and_when import Period
from ..showing.switched_off import with_missed_changes
from ..showing.wording import BRIEF, MAX_NAMED, WORDING
from .fingerprints import fingerprint_of_effects
from .value_steps import ValueStep, coming_step, size_of

ASKS_FOR_EFFECT: Final = "_effect"
"""The field that admin.js posts while the user types, to get the sentence beside Save."""

MAX_LINES: Final = 10

_IN_TIMELINE: Final = frozenset({ConsequenceKind.PERIOD, ConsequenceKind.RETURNS})


class _LineStyle(Style):
    itemizes_named_lists = True

    def mark(self, line: str, kind: str = SAME) -> str:
        return isolated(super().mark(line, kind))


_LINE: Final = _LineStyle(width=MAX_QUOTED, marks_defaults=False)


class EffectsInWords:
    """The effects of a change, before or after it is saved."""

    def __init__(
        self,
        differences: Sequence[Difference],
        consequences: Iterable[Consequence],
        times: Sequence[object],
    ) -> None:
        """`times` holds the start and the end of the change."""
        self.switched_off = {
            name
            for name, old, new in differences
            if state_in(name, new).is_off and not state_in(name, old).is_off
        }
        self.consequences = with_missed_changes(consequences, self.switched_off)
        self.is_temporary = bool(times[1])
        if any(times) and (warning := missing_driver()):
            self.consequences.append(Consequence(ConsequenceKind.NOT_ON_TIME, "", warning))
        self.texts = {difference.name: difference.new for difference in differences}
        """The new encoded values by name, None for a reset."""
        self.replaced: dict[str, str | None] = {}
        """The encoded values that the change will replace; None where the default applies."""
        for name, old, _new in differences:
            if old and declared()[name].can_decode(old):
                self.replaced[name] = old
            else:
                self.replaced[name] = None

    @property
    def warnings(self) -> list[str]:
        return [consequence.text for consequence in self.warning_consequences]

    @property
    def warning_consequences(self) -> list[Consequence]:
        """The warnings, except the one about a muted node, which `SavingView.report` adds."""
        return [
            consequence
            for consequence in self.consequences
            if consequence.kind is not ConsequenceKind.MUTED and consequence.is_warning
        ]

    def lines(self) -> list[str]:
        """The first changes, such as "FEE 4.90 → 5.90"; secrets are masked."""
        names = sorted(self.texts)
        lines = [
            _line(name, self.replaced[name], self.texts[name], is_temporary=self._interrupts(name))
            for name in names[:MAX_LINES]
        ]
        if more := len(names[MAX_LINES:]):
            lines.append(ngettext("and %(more)s more", "and %(more)s more", more) % {"more": more})
        return lines

    def _interrupts(self, name: str) -> bool:
        """Whether the change is temporary, and a roll-out of this setting goes on afterwards."""
        if not self.is_temporary:
            return False
        for consequence in self.consequences:
            if consequence.name == name and consequence.timeline and consequence.new_span:
                later_spans = consequence.timeline.after(consequence.new_span)
                return any(span.state.rollout for span in later_spans)
        return False

    def summary(self, max_words: int) -> str:
        """What changes, in as much detail as fits: both values, the new ones, or only the names."""
        names = sorted(self.texts)
        if len(names) == 1 and declared()[names[0]].segment:  # its size would not say what changed
            return self.lines()[0]
        if len(names) <= MAX_LINES:
            new_values = [_new_value_line(name, self.texts[name]) for name in names]
            for lines in (self.lines(), new_values):
                text = "; ".join(lines)
                if len(text.split()) <= max_words:
                    return text
        more = len(names[MAX_NAMED:])
        text = labels_of(names[:MAX_NAMED])
        if more:
            text += " " + ngettext("and %(more)s more", "and %(more)s more", more) % {"more": more}
        return text

    @property
    def clashes(self) -> list[Clash]:
        return [clash for consequence in self.consequences for clash in consequence.clashes]

    def sentence(self) -> str:
        """When the change applies, and for how long; "" if it applies at once and permanently."""
        sentences = []
        if self.switched_off:
            sentences.append(_("The switch-off lasts until somebody presses “Resume”."))
        if timing := timing_in_words(self._new_values, len(self.texts), BRIEF, with_return=True):
            sentences.append(timing)
        for consequence in self.consequences:
            lists_steps = consequence.then is not None  # the setting's page shows them
            if consequence.kind is ConsequenceKind.ROLLOUT and not lists_steps:
                sentences.append(consequence.text)
        return " ".join(sentences)

    @property
    def _new_values(self) -> list[NewValue]:
        """The new values of the settings that have something in the schedule."""
        kinds = {consequence.kind for consequence in self.consequences}
        values = []
        for consequence in self.consequences:
            if consequence.timeline is None or consequence.new_span is None:
                continue
            if consequence.new_span.state.is_off and ConsequenceKind.PERIOD not in kinds:
                continue  # a temporary value's end would be mistaken for that of the switch-off
            values.append(NewValue(consequence.new_span, consequence.timeline))
        return values

    @property
    def dependents(self) -> list[str]:
        """For each named list that changes, a sentence on the flags that follow it."""
        kind = ConsequenceKind.DEPENDENTS
        return [consequence.text for consequence in self.consequences if consequence.kind is kind]


def without_replaced(consequences: Iterable[Consequence]) -> list[Consequence]:
    """Omit the notes about cancelled scheduled changes: the author knows what is replaced."""
    return [
        consequence
        for consequence in consequences
        if consequence.kind is not ConsequenceKind.CANCELS
    ]


def without_repetitions(consequences: Sequence[Consequence]) -> list[Consequence]:
    """Remove repetition from the consequences that a page shows.

    A timeline bar replaces the sentences that say the same, and all overlaps share one warning.
    """
    bars = {
        place: timeline_bar_segments(consequence.timeline, consequence.wording, consequence.at)
        for place, consequence in enumerate(consequences)
        if consequence.timeline
    }
    bars_are_complete = bool(bars) and all(0 < len(bar) < MAX_SPANS for bar in bars.values())
    shown = []
    overlaps = []
    undone = {(one.name, one.at) for one in consequences if one.kind is ConsequenceKind.EDIT_UNDONE}
    for place, consequence in enumerate(consequences):
        is_overwritten = consequence.kind is ConsequenceKind.OVERWRITTEN
        if is_overwritten and (consequence.name, consequence.at) in undone:
            continue
        if consequence.kind in OVERLAP_WARNINGS:
            overlaps.append(consequence)
        elif bars_are_complete and consequence.kind in _IN_TIMELINE:
            continue
        elif not consequence.timeline:
            shown.append(consequence)
        elif bars[place]:
            caption = label_of(consequence.name) if len(bars) > 1 else ""
            shown.append(replace(consequence, text=caption, bar=bars[place]))
    if overlaps:
        text = " ".join(overlap.text for overlap in overlaps)
        shown.append(replace(overlaps[0], text=text))
    return shown


class ChangePreview(EffectsInWords):
    """The effects of a plan with its start and end, given what is already scheduled."""

    def __init__(
        self,
        plan: ChangePlan,
        period: Period,
        stored: Mapping[str, Value],
        user: object,
        *,
        shows_end: bool = False,
    ) -> None:
        """`shows_end` if the form had the end of a temporary value, which the user may remove."""
        self.plan = replace(plan, **period._asdict())
        self.period = period
        self.user = user
        self.effects = self.plan.effects(user, WORDING, Present(stored))
        self.differences = self.effects.differences
        consequences = list(self.effects.consequences)
        for place, consequence in enumerate(consequences):
            if consequence.kind is ConsequenceKind.END_DROPPED and not shows_end:
                consequences[place] = replace(consequence, needs_review=True)
        super().__init__(self.differences, consequences, period)

    def fingerprint(self, *more: object) -> str:
        """The fingerprint of a page that shows this preview, and `more`."""
        times = [moment.timestamp() if moment else None for moment in self.period]
        return fingerprint_of_effects(self.differences, self.consequences, times, *more)

    @property
    def is_scheduled_already(self) -> bool:
        """Whether saving would only duplicate an existing scheduled change."""
        repeated = {
            consequence.name
            for consequence in self.consequences
            if consequence.kind is ConsequenceKind.STILL_SCHEDULED
        }
        return not isinstance(self.plan, Replacement) and repeated == set(self.plan.names)

    @property
    def may_be_a_loss(self) -> bool:
        """Whether the change has a warning that its author must see before it is saved."""
        needs_review = any(consequence.needs_review for consequence in self.consequences)
        return needs_review or self._has_doubtful_secret

    @property
    def drops_unseen_end(self) -> bool:
        """Whether the change removes the end of a temporary value, which the form did not show."""
        kind = ConsequenceKind.END_DROPPED
        return any(one.kind is kind and one.needs_review for one in self.consequences)

    @property
    def _has_doubtful_secret(self) -> bool:
        """Whether a typed secret looks like a mistake, which would replace a key that works."""
        return any(
            consequence.kind is ConsequenceKind.DOUBTFUL_SECRET
            for consequence in self.consequences
            if consequence.name not in self.plan.reset
        )

    def steps(self) -> list[ValueStep]:
        steps = (
            coming_step(name, self.replaced[name], self.texts[name]) for name in self.plan.names
        )
        return [replace(step, is_temporary=self._interrupts(step.name)) for step in steps]


def _line(name: str, old_text: str | None, new_text: str | None, *, is_temporary: bool) -> str:
    old = state_in(name, old_text)
    new = state_in(name, new_text)
    label = label_of(name)
    if new.is_off and not old.is_off:
        if declared()[name].is_flag:
            return _("%s is switched off for everybody") % label
        facts = {"name": label, "value": _LINE.value(display(declared()[name], new.in_force))}
        return _("%(name)s is %(value)s for everybody, and its conditions are switched off") % facts
    if old.is_off and not new.is_off:
        facts = {"name": label, "value": _LINE.mark(new.in_few_words(MAX_QUOTED))}
        return _("%(name)s is resumed: %(value)s") % facts
    if old.in_words == new.in_words:
        value = size_of(new, MAX_QUOTED) or new.in_few_words(MAX_QUOTED)
        return f"{label} {_LINE.mark(value)}"
    is_sentence = old.conditional or new.conditional or declared()[name].segment
    separator = ": " if is_sentence else " "
    change = summarize(name, old.value_text, new.value_text, _LINE, is_temporary=is_temporary)
    return f"{label}{separator}{change}"


def _new_value_line(name: str, text: str | None) -> str:
    return f"{label_of(name)} → {BRIEF.served(state_in(name, text))}"


def missing_driver() -> str:
    """A warning if nothing would apply a scheduled change on time, else ""."""
    if get_config().is_single_and_web_driven:
        return ""
    node_status = status.read()
    applies_schedule = node_status.role == Leader.name or len(node_status.members) == 1
    if node_status.is_driven or not applies_schedule:
        return ""
    return _(
        "No driver is running for this node, so scheduled changes wait for the next change by "
        "hand. Start raft_node to apply them on time."
    )


def plain_text(text: str) -> HttpResponse:
    """A plain-text response with one sentence, for the page's script."""
    return HttpResponse(text, content_type="text/plain; charset=utf-8")
