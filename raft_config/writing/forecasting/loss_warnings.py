"""Says what visitors would get if a part is lost; `lost_parts` finds those parts."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...history.timeline_text import Wording
from ...live.setting_state import SettingState
from ...schema import shorten
from ...schema.conditions.comparisons import text_of
from ...schema.conditions.phrases import phrase, quoted_if_word, short_list
from ...schema.parts import BASE, Key
from .consequences import Consequence, ConsequenceKind
from .lost_parts import Edit, Loss

MAX_WARNINGS: Final = 3
MAX_NAMED: Final = 10
MAX_NAME_CHARACTERS: Final = 100
MAX_CHARACTERS: Final = 300


def loss_warnings(edit: Edit | None, wording: Wording) -> list[Consequence]:
    losses = edit.losses if edit else []
    warnings = [_warning(loss, wording) for loss in losses[:MAX_WARNINGS]]
    if more := len(losses) - len(warnings):
        text = ngettext("%d later change lacks it too.", "%d later changes lack it too.", more)
        last = warnings.pop()
        warnings.append(replace(last, text=f"{last.text} {text % more}"))
    return warnings


def _warning(loss: Loss, wording: Wording) -> Consequence:
    span = loss.span
    wanted = loss.source.state
    sentences = loss_in_words(span.state, wanted, loss.keys, wording, goes_back=loss.goes_back)
    if at := max(span.start or 0, loss.source.start or 0):
        sentences[0] = _("From %(at)s, %(loss)s") % {"at": wording.time(at), "loss": sentences[0]}
    is_scheduled = bool(span.start and span.schedule_id) and not loss.is_own
    if is_scheduled and wording.gives_ids:
        cause = _("The scheduled change %d does not have this edit. Make the same edit there.")
        cause %= span.schedule_id
    elif is_scheduled and not loss.goes_back:
        cause = _("That is part of the change that is scheduled for then.")
    elif is_scheduled:
        cause = _("The change that is scheduled for then does not have this edit.")
    elif loss.is_own and loss.source.is_return:
        cause = _("That was meant to be temporary.")
    elif loss.is_own and span.start and span.start == loss.source.start:
        cause = _("Another change is scheduled for the same time. Make your edit in that one.")
    elif span.is_return:
        cause = _("A temporary value ends then, and the earlier one does not have this edit.")
    else:
        cause = _("Another change has planned something else.")
    return Consequence(
        ConsequenceKind.EDIT_UNDONE,
        span.state.name,
        " ".join([*sentences, cause]),
        at=None if loss.is_own else span.start,
        later_schedule_id=span.schedule_id if is_scheduled and not span.state.rollout else 0,
        needs_review=True,
    )


def loss_in_words(
    value: SettingState, wanted: SettingState, keys: set[Key], wording: Wording, *, goes_back: bool
) -> list[str]:
    """What `value` does to the parts `keys` of `wanted`, in sentences that begin with its name."""
    present = keys & value.parts.keys()
    dropped = (keys - present) & wanted.parts.keys()
    values, items = _listed(value, present, wording)
    dropped_values, dropped_items = _listed(wanted, dropped, wording)
    if goes_back:
        has_values = _("%(name)s would go back to %(parts)s.")
        has_items = _("%(name)s would have %(parts)s again.")
    else:
        has_values = _("%(name)s would be %(parts)s.")
        has_items = _("%(name)s would have %(parts)s.")
    name = wording.name(value.name)
    sentences = []
    for text, parts in [
        (has_values, values),
        (has_items, items),
        (_("%(name)s would not be %(parts)s."), dropped_values),
        (_("%(name)s would not have %(parts)s."), dropped_items),
    ]:
        if parts:
            sentences.append(text % {"name": name, "parts": parts})
    if keys - present - dropped:
        sentences.append(_("%s would have its earlier order again.") % name)
    return sentences


def _listed(state: SettingState, keys: set[Key], wording: Wording) -> tuple[str, str]:
    """The values that these parts give, such as "20 for bob", and the items or keys among them."""
    values = set()
    items = set()
    for key in keys:
        part = state.parts[key]
        if key[:-1] in keys:  # it belongs to a dict or a list that is named
            continue
        if state.setting is None or (part.condition is None and key != BASE):
            items.add(_quoted(part.value if part.name is None else part.name))
            continue
        value = wording.value(state.setting, part.value)
        if part.condition:
            who = _quoted(part.name or phrase(part.condition))
            value = _("%(value)s for %(who)s") % {"value": value, "who": who}
        elif state.cases:
            value = _("%s for everybody else") % value
        values.add(value)
    return _joined(values), _joined(items)


def _quoted(name: object) -> str:
    return quoted_if_word(shorten(text_of(name, is_exact=True), MAX_NAME_CHARACTERS))


def _joined(texts: Iterable[str]) -> str:
    return short_list(sorted(texts), MAX_CHARACTERS, MAX_NAMED, write=str)
