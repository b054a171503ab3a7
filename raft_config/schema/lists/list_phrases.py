"""Says within a sentence how a list differs from another: “with ada and without bob”."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Final

from django.utils.translation import gettext as _

from ..conditions.localized import all_of
from ..setting import Setting
from ..showing.formatting import count_remark, display
from ..showing.shortening import shorten
from ..showing.wording import isolated
from .list_changes import ListChange

MAX_NAMED: Final = 3
"""How many items are shown of a list that is too long."""
MAX_CHARACTERS: Final = 60
"""The maximum length of the added items in `difference_in_words`, and of the removed ones."""


def few_items(items: Sequence[Any], write: Callable[[Sequence[Any]], str], length: int) -> str:
    """All items if they fit into `length` characters; else the first few, and their count."""
    if len(items) <= length and len(whole := write(items)) <= length:
        return shorten(whole, length)
    named = items[:MAX_NAMED]
    while len(named) > 1 and len(write(named)) > length:
        named = named[:-1]
    text = shorten(write(named), length)
    if len(named) == len(items):
        return text
    return f"{text}, …{count_remark(items)}"


def difference_in_words(setting: Setting[Any], change: ListChange) -> str:
    """Describe how the new list differs from the old one. They must differ."""

    def named(items: Sequence[Any]) -> str:
        return isolated(few_items(items, partial(display, setting), MAX_CHARACTERS))

    phrases = []
    if added := change.added:
        phrases.append(_("with %s") % named(added))
    if removed := change.removed:
        phrases.append(_("without %s") % named(removed))
    if phrases:
        return all_of(phrases)
    return _("in another order") if change.is_only_reordered else _("only duplicates differ")
