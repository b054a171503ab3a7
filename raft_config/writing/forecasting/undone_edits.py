"""Warns if a later value would take back an edit of rules or of a list.

A scheduled change stores a whole value, and so does the end of a temporary one. If somebody removes
a customer in the meantime, that value still has the customer.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...history.forecast import Span
from ...history.timeline_text import Wording
from ...live.setting_state import SettingState, is_rule_edit
from ...schema.conditions import Condition
from ...schema.conditions.comparisons import text_of
from ...schema.conditions.operators import EQUALITIES, NAMING
from ...schema.conditions.phrases import phrase, quoted_if_word, short_list
from .consequences import Consequence, ConsequenceKind
from .trial import Trial

MAX_WARNINGS: Final = 3
MAX_NAMED: Final = 10
MAX_CHARACTERS: Final = 300


class _Mention(NamedTuple):
    """A name in a rule, an item of a list, or a whole rule that has no names."""

    place: str
    """Tells the lists of a value apart: a name in a rule that turns a flag off is another one."""
    text: str


def undone_edit_warnings(trial: Trial, old: SettingState, wording: Wording) -> list[Consequence]:
    """`old` is the value that the author has edited."""
    new = trial.own.state
    spans = list(_spans_that_may_undo(trial))
    is_step = (old.rollout or new.rollout) and not is_rule_edit(old, new)
    if not spans or is_step or new.setting is None or new.setting.is_secret:
        return []
    old_mentions = _mentions(old)
    new_mentions = _mentions(new)
    removed = old_mentions - new_mentions
    added = new_mentions - old_mentions
    if not (removed or added):
        return []

    warnings = []
    for span in spans:
        later = _mentions(span.state)
        is_related = span.state.cases or new.setting.segment or later & old_mentions
        if not is_related:  # a launch for everybody, or quite another list
            continue
        dropped = added - later
        if span.is_return:  # a list that only the temporary value has is meant to end with it
            places = {mention.place for mention in later}
            dropped = {mention for mention in dropped if mention.place in places}
        returning = removed & later
        if returning or dropped:
            warnings.append(_warning(span, returning, dropped, wording))
    return _first_few(warnings)


def _spans_that_may_undo(trial: Trial) -> Iterator[Span]:
    own = trial.own
    for span in trial.timeline.after(own):
        if span.is_return:
            is_requested = span.state.has_value_of(trial.before)
            if span.start == own.until and not is_requested:
                yield span
        elif span.schedule_id and (own.until is None or (span.start or 0) < own.until):
            yield span


def _mentions(state: SettingState) -> set[_Mention]:
    mentions: set[_Mention] = set()
    if isinstance(state.value, list):
        mentions.update(_Mention("", text_of(item, is_exact=True)) for item in state.value)
    if state.conditional:
        for _text, condition, value in state.conditional.rules:
            mentions.update(_mentions_in_rule(condition, value))
    return mentions


def _mentions_in_rule(condition: Condition, value: object) -> Iterator[_Mention]:
    """Shares are left out, because a series of scheduled changes is meant to alter them."""
    lists = [clause for clause in condition.comparisons if clause.operator in EQUALITIES]
    if not lists and condition.share is None:
        yield _Mention(repr((str(condition), value)), phrase(condition))
    others = [str(clause) for clause in condition.comparisons if clause not in lists]
    for clause in lists:
        place = repr((clause.attribute, clause.operator in NAMING, others, value))
        for name in clause.operands:
            yield _Mention(place, name)


def _warning(
    span: Span, returning: set[_Mention], dropped: set[_Mention], wording: Wording
) -> Consequence:
    name = span.state.name
    if span.is_return:
        cause = _("The value that %(name)s goes back to (%(at)s) does not have this edit.")
        advice = _("Make the same edit again after that.")
    else:
        cause = _("The scheduled change %(id)d of %(name)s (%(at)s) does not have this edit.")
        advice = _("Make the same edit there.")
    at = wording.time(span.start or 0)
    sentences = [cause % {"id": span.schedule_id, "name": wording.name(name), "at": at}]
    if returning:
        sentences.append(_("It brings back %s.") % _listed(returning))
    if dropped:
        sentences.append(_("It drops %s.") % _listed(dropped))
    text = " ".join([*sentences, advice])
    can_be_edited = not (span.is_return or span.state.rollout)
    schedule_id = span.schedule_id if can_be_edited else 0
    return Consequence(
        ConsequenceKind.EDIT_UNDONE, name, text, span.start, later_schedule_id=schedule_id
    )


def _listed(mentions: set[_Mention]) -> str:
    names = sorted({mention.text for mention in mentions})
    return short_list(names, MAX_CHARACTERS, MAX_NAMED, write=quoted_if_word)


def _first_few(warnings: Sequence[Consequence]) -> list[Consequence]:
    shown = list(warnings[:MAX_WARNINGS])
    if more := len(warnings) - len(shown):
        text = ngettext("%d later change lacks it too.", "%d later changes lack it too.", more)
        shown[-1] = replace(shown[-1], text=f"{shown[-1].text} {text % more}")
    return shown
