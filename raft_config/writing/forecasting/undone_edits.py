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

from ...history.forecast import Span, Timeline
from ...history.timeline_text import Wording
from ...live.setting_state import SettingState, is_rule_edit
from ...schema import shorten
from ...schema.conditions import Condition
from ...schema.conditions.comparisons import text_of
from ...schema.conditions.operators import EQUALITIES, NAMING
from ...schema.conditions.phrases import phrase, quoted_if_word, short_list
from .consequences import Consequence, ConsequenceKind
from .trial import Trial

MAX_WARNINGS: Final = 3
MAX_NAMED: Final = 10
MAX_NAME_CHARACTERS: Final = 100
MAX_CHARACTERS: Final = 300


class Mention(NamedTuple):
    """A name in a rule, an item of a list, or a whole rule that has no names."""

    place: str
    """Tells the lists of one value apart, such as those of users and of groups."""
    text: str
    is_on: bool | None = None
    """What the rule gives, if the setting is a flag."""


class Edit(NamedTuple):
    """What a value has lost and gained."""

    removed: set[Mention]
    added: set[Mention]

    @property
    def is_empty(self) -> bool:
        return not (self.removed or self.added)


def undone_edit_warnings(trial: Trial, old: SettingState, wording: Wording) -> list[Consequence]:
    """`old` is the value that the change replaces."""
    new = trial.own.state
    is_step = (old.rollout or new.rollout) and not is_rule_edit(old, new)
    if is_step or new.setting is None or new.setting.is_secret:
        return []
    return [*_undoes_earlier_edit(trial, wording), *_is_undone_later(trial, old, wording)]


def _undoes_earlier_edit(trial: Trial, wording: Wording) -> Iterator[Consequence]:
    """A change for later begins with today's value, which another change may replace before."""
    today = trial.without.changes[0].state
    own = trial.own
    if own.start is None or own.state.has_value_of(today):  # going back to it is no accident
        return
    if sentences := _what_is_undone(edit_between(today, trial.before), today, own):
        name = own.state.name
        cause = _("%s is scheduled to change before then, and this value undoes a part of that.")
        text = " ".join([cause % wording.name(name), *sentences])
        yield Consequence(ConsequenceKind.EDIT_UNDONE, name, text, own.start, needs_review=True)


def _is_undone_later(trial: Trial, old: SettingState, wording: Wording) -> list[Consequence]:
    spans = list(_spans_that_may_undo(trial))
    if not spans:
        return []
    edit = edit_between(old, trial.own.state)
    warnings = []
    for span in spans:
        sentences = _what_is_undone(edit, old, span)
        if sentences:
            warnings.append(_warning(span, sentences, wording))
    return _first_few(warnings)


def undone_in_conflict(
    before: SettingState, theirs: SettingState, yours: SettingState
) -> list[str]:
    """Say which names of a colleague's edit of `before` are lost if `yours` replaces `theirs`."""
    if yours.setting is None or yours.setting.is_secret:
        return []
    edit = edit_between(before, theirs)
    mentions = _mentions(yours)
    return _in_sentences(returning=edit.removed & mentions, dropped=edit.added - mentions)


def edit_between(old: SettingState, new: SettingState) -> Edit:
    old_mentions = _mentions(old)
    new_mentions = _mentions(new)
    return Edit(removed=old_mentions - new_mentions, added=new_mentions - old_mentions)


def _what_is_undone(edit: Edit, old: SettingState, span: Span) -> list[str]:
    undone = undone_part(edit, old, span)
    return _in_sentences(returning=undone.removed, dropped=undone.added)


def undone_part(edit: Edit, old: SettingState, span: Span) -> Edit:
    """The part of this edit of `old` that the span's value does not have."""
    if edit.is_empty:
        return edit
    state = span.state
    later = _mentions(state)
    is_filled_segment = later and state.setting and state.setting.segment
    if not (state.cases or is_filled_segment or later & _mentions(old)):
        return Edit(set(), set())  # a launch, the end of a beta, or quite another list
    dropped = edit.added - later
    if state.value is True:  # they get the flag without a rule
        dropped = {mention for mention in dropped if not mention.is_on}
    if span.is_return:  # a list that only the temporary value has is meant to end with it
        places = {mention.place for mention in later}
        dropped = {mention for mention in dropped if mention.place in places}
    return Edit(removed=edit.removed & later, added=dropped)


def _in_sentences(*, returning: set[Mention], dropped: set[Mention]) -> list[str]:
    sentences = []
    if returning:
        sentences.append(_("It brings back %s.") % _listed(returning))
    if dropped:
        sentences.append(_("It drops %s.") % _listed(dropped))
    return sentences


def _spans_that_may_undo(trial: Trial) -> Iterator[Span]:
    own = trial.own
    for span in trial.timeline.after(own):
        if span.is_return:
            is_requested = span.state.has_value_of(trial.before)
            if span.start == own.until and not is_requested:
                yield span
        elif _starts_during(span, own):
            yield span


def scheduled_during(own: Span, timeline: Timeline) -> list[Span]:
    """The scheduled values that replace `own` before its end, if it has one."""
    return [span for span in timeline.after(own) if _starts_during(span, own)]


def _starts_during(span: Span, own: Span) -> bool:
    if not span.schedule_id:
        return False
    return own.until is None or (span.start or 0) < own.until


def _mentions(state: SettingState) -> set[Mention]:
    mentions: set[Mention] = set()
    if isinstance(state.value, list):
        mentions.update(Mention("", text_of(item, is_exact=True)) for item in state.value)
    if state.conditional:
        for _text, condition, value in state.conditional.rules:
            mentions.update(mentions_in_rule(condition, value))
    return mentions


def mentions_in_rule(condition: Condition, value: object) -> Iterator[Mention]:
    """Shares are left out, because a series of scheduled changes is meant to alter them."""
    is_on = value if isinstance(value, bool) else None
    lists = [clause for clause in condition.comparisons if clause.operator in EQUALITIES]
    if not lists and condition.share is None:
        yield Mention(str(condition), phrase(condition), is_on)
    others = [str(clause) for clause in condition.comparisons if clause not in lists]
    for clause in lists:
        place = repr((clause.attribute, clause.operator in NAMING, others))
        for name in clause.operands:
            yield Mention(place, name, is_on)


def _warning(span: Span, sentences: Sequence[str], wording: Wording) -> Consequence:
    name = span.state.name
    if span.is_return:
        cause = _("The value that %(name)s goes back to (%(at)s) does not have this edit.")
        advice = _("Make the same edit again after that.")
    else:
        cause = _("The scheduled change %(id)d of %(name)s (%(at)s) does not have this edit.")
        advice = _("Make the same edit there.")
    at = wording.time(span.start or 0)
    cause %= {"id": span.schedule_id, "name": wording.name(name), "at": at}
    text = " ".join([cause, *sentences, advice])
    can_be_edited = not (span.is_return or span.state.rollout)
    schedule_id = span.schedule_id if can_be_edited else 0
    return Consequence(
        ConsequenceKind.EDIT_UNDONE,
        name,
        text,
        span.start,
        later_schedule_id=schedule_id,
        needs_review=True,
    )


def _listed(mentions: set[Mention]) -> str:
    names = set()
    for mention in mentions:
        name = quoted_if_word(shorten(mention.text, MAX_NAME_CHARACTERS))
        if mention.is_on is False:  # or it would seem that this person gets the flag
            name += " " + _("(rule value: %(value)s)") % {"value": _("off")}
        names.add(name)
    return short_list(sorted(names), MAX_CHARACTERS, MAX_NAMED, write=str)


def _first_few(warnings: Sequence[Consequence]) -> list[Consequence]:
    shown = list(warnings[:MAX_WARNINGS])
    if more := len(warnings) - len(shown):
        text = ngettext("%d later change lacks it too.", "%d later changes lack it too.", more)
        shown[-1] = replace(shown[-1], text=f"{shown[-1].text} {text % more}")
    return shown
