"""Says when a change is in force, once for all its settings. Their timelines have the details."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ..history.forecast import Span, Timeline
from ..history.timeline_text import requested_period_in_words
from ..live.setting_state import SettingState
from ..schema import labels_of
from ..writing.forecasting.consequences import Consequence, ConsequenceKind
from .times import period_in_words
from .wording import BRIEF, MAX_NAMED


@dataclass(frozen=True, slots=True)
class _NewValue:
    """The value that a change gives one setting, within that setting's timeline."""

    span: Span
    timeline: Timeline

    @property
    def start(self) -> float | None:
        """When visitors first get the value. It may have to wait for a temporary value to end."""
        if self.span in self.timeline.changes:
            return self.span.start
        for later in self.timeline.changes:
            is_due = (later.start or 0) >= (self.span.start or 0)
            if is_due and later.is_return and later.state.has_value_of(self.span.state):
                return later.start
        return self.span.start

    @property
    def end(self) -> float | None:
        return self.span.until

    @property
    def holds(self) -> bool:
        """False if the setting is switched off, or another change cuts the value short."""
        from_start = self.span.during(self.start, None) or self.span
        return not (self.span.state.is_off or self.timeline.gaps(from_start))

    @property
    def is_interrupted(self) -> bool:
        """Whether another scheduled change starts before this temporary value ends."""
        if self.end is None:
            return False
        start = self.start or 0
        return any(start < (other.start or 0) < self.end for other in self.timeline.plans)

    @property
    def returning_state(self) -> SettingState | None:
        """What comes back at the end; None if nothing does, or another change follows at once."""
        for span in self.timeline.changes:
            if span.is_return and span.start == self.end and not span.is_empty:
                return span.state
        return None


def timing_in_words(consequences: Sequence[Consequence], setting_count: int) -> str:
    """When the new values apply; "" for a permanent change that applies at once."""
    has_period = any(consequence.kind is ConsequenceKind.PERIOD for consequence in consequences)
    by_period: dict[tuple[float | None, float | None], list[_NewValue]] = {}
    for consequence in consequences:
        if consequence.timeline is None or consequence.new_span is None:
            continue
        if consequence.new_span.state.is_off and not has_period:
            continue  # the end of a temporary value would be mistaken for the end of the switch-off
        value = _NewValue(consequence.new_span, consequence.timeline)
        if value.start or value.end:
            by_period.setdefault((value.start, value.end), []).append(value)

    sentences = []
    for values in by_period.values():
        sentence = _shared_period(values)
        if len(values) < setting_count:
            labels = labels_of((value.timeline.name for value in values), MAX_NAMED)
            sentence = f"{labels}: {sentence}"
        sentences.append(sentence)
    return " ".join(sentences)


def _shared_period(values: Sequence[_NewValue]) -> str:
    """Describe values that have the same start and the same end."""
    first = values[0]
    if not all(value.holds for value in values):  # a warning says what visitors will not get
        return requested_period_in_words(first.start, first.end, BRIEF)
    if any(value.is_interrupted for value in values):
        return _in_force(first) + " " + _("Another scheduled change interrupts that.")
    if len(values) == 1 and first.returning_state:
        returning = BRIEF.in_sentence(first.returning_state, beside=first.span.state)
        return _in_force(first) + " " + _("Then back to %(value)s.") % {"value": returning}
    if all(value.returning_state for value in values):
        return _change_and_go_back(first, len(values))
    return _in_force(first)


def _in_force(value: _NewValue) -> str:
    if not value.end:
        text = _("In force from %(start)s.")
    elif value.start:
        text = _("In force from %(start)s until %(end)s.")
    else:
        text = _("In force at once, until %(end)s.")
    return text % period_in_words(value.start, value.end)


def _change_and_go_back(value: _NewValue, count: int) -> str:
    if value.start:
        text = ngettext(
            "%(count)d setting changes from %(start)s until %(end)s, and then goes back.",
            "%(count)d settings change from %(start)s until %(end)s, and then go back.",
            count,
        )
    else:
        text = ngettext(
            "%(count)d setting changes until %(end)s, and then goes back.",
            "%(count)d settings change until %(end)s, and then go back.",
            count,
        )
    return text % {"count": count, **period_in_words(value.start, value.end)}
