"""Says when a change is in force, once for all its settings. Their timelines have the details."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...history.forecast import Span, Timeline
from ...history.timeline_text import Wording, requested_period_in_words
from ...live.setting_state import SettingState
from ...schema import labels_of

_MAX_NAMED: Final = 3
"""The most settings that one sentence names."""


@dataclass(frozen=True, slots=True)
class NewValue:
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
        """Whether another scheduled change sets another value before this temporary one ends."""
        if self.end is None:
            return False
        start = self.start or 0
        for other in self.timeline.plans:
            starts_within = start < (other.start or 0) < self.end
            if starts_within and not other.state.has_value_of(self.span.state):
                return True
        return False

    @property
    def returning_state(self) -> SettingState | None:
        """What comes back at the end; None if nothing does, or another change follows at once."""
        for span in self.timeline.changes:
            if span.is_return and span.start == self.end and not span.is_empty:
                return span.state
        return None


def timing_in_words(
    values: Iterable[NewValue], setting_count: int, wording: Wording, *, with_return: bool
) -> str:
    """When the new values apply; "" for a permanent change that applies at once.

    `setting_count` is the number of settings in the change. With `with_return`, the text also says
    what comes back after a temporary value.
    """
    by_period: dict[tuple[float | None, float | None], list[NewValue]] = {}
    for value in values:
        if value.start or value.end:
            by_period.setdefault((value.start, value.end), []).append(value)

    sentences = []
    for group in by_period.values():
        sentence = _shared_period(group, wording, with_return=with_return)
        if len(group) < setting_count:
            names = (value.timeline.name for value in group)
            sentence = f"{labels_of(names, _MAX_NAMED, wording.name)}: {sentence}"
        sentences.append(sentence)
    return " ".join(sentences)


def _shared_period(values: Sequence[NewValue], wording: Wording, *, with_return: bool) -> str:
    """Describe values that have the same start and the same end."""
    first = values[0]
    if not all(value.holds for value in values):  # a warning says what visitors will not get
        return requested_period_in_words(first.start, first.end, wording)
    in_force = _in_force(first, wording)
    if any(value.is_interrupted for value in values):
        return in_force + " " + _("Another scheduled change interrupts that.")
    if not with_return:
        return in_force
    if len(values) == 1 and first.returning_state:
        returning = wording.in_sentence(first.returning_state, beside=first.span.state)
        return in_force + " " + _("Then back to %(value)s.") % {"value": returning}
    if all(value.returning_state for value in values):
        return _change_and_go_back(first, len(values), wording)
    return in_force


def _in_force(value: NewValue, wording: Wording) -> str:
    if not value.end:
        text = _("In force from %(start)s.")
    elif value.start:
        text = _("In force from %(start)s until %(end)s.")
    else:
        text = _("In force at once, until %(end)s.")
    return text % wording.period(value.start, value.end)


def _change_and_go_back(value: NewValue, count: int, wording: Wording) -> str:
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
    return text % {"count": count, **wording.period(value.start, value.end)}
