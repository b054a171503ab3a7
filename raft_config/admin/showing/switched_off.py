"""What visitors will miss because a setting is switched off.

A switch-off outlasts the end of a temporary value and every scheduled change. Editors easily take
it for an ordinary value, which those would replace.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...history.forecast import Span, Timeline
from ...live.setting_state import SettingState
from ...schema import label_of
from ...schema.sameness import is_same
from ...writing.forecasting.consequences import Consequence, ConsequenceKind
from .wording import BRIEF, MAX_NAMED


def is_missed(state: SettingState) -> bool:
    """Whether the switch-off keeps visitors from getting this value.

    Except for a flag, the value that was switched off stays in force, without its conditions.
    """
    is_flag = state.setting is not None and state.setting.is_flag
    stays_in_force = not is_flag and state.value_text == state.meanwhile_text
    return state.is_off and not stays_in_force and not is_same(state.given, state.in_force)


def missed_changes(timeline: Timeline) -> list[Span]:
    """The scheduled changes whose value visitors will not get, unless the setting is resumed."""
    return [span for span in timeline.plans if span.start and is_missed(span.state)]


def missed_in_words(missed: Sequence[Span]) -> str:
    """List the first few of these scheduled changes, each with its value and its times."""
    parts = []
    previous = None
    for span in missed[:MAX_NAMED]:
        if span.until:
            text = _("%(value)s from %(start)s until %(end)s")
        else:
            text = _("%(value)s from %(start)s")
        times = BRIEF.period(span.start, span.until)
        parts.append(text % {"value": BRIEF.quoted(span.state, beside=previous), **times})
        previous = span.state
    if more := len(missed[MAX_NAMED:]):
        parts.append(ngettext("and %(more)s more", "and %(more)s more", more) % {"more": more})
    return "; ".join(parts)


def with_missed_changes(
    consequences: Iterable[Consequence], switched_off: Collection[str]
) -> list[Consequence]:
    """For the settings that a change switches off, say what visitors miss, not what comes next."""
    shown = []
    for consequence in consequences:
        if consequence.name not in switched_off:
            shown.append(consequence)
            continue
        if consequence.timeline:
            shown += _warnings(consequence.timeline)
        if not _is_about_next_value(consequence):
            shown.append(consequence)
    return shown


def _is_about_next_value(consequence: Consequence) -> bool:
    kinds = (ConsequenceKind.RETURNS, ConsequenceKind.HIDDEN)
    return consequence.kind in kinds and consequence.at is not None


def _warnings(timeline: Timeline) -> list[Consequence]:
    missed = missed_changes(timeline)
    if not missed:
        return []
    text = _("Unless %(name)s is resumed, visitors will not get what is scheduled: %(changes)s.")
    facts = {"name": label_of(timeline.name), "changes": missed_in_words(missed)}
    return [Consequence(ConsequenceKind.HIDDEN, timeline.name, text % facts)]
