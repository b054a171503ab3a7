"""Two versions of a long list in a review: their sizes, and every item that changes.

The items that stay are left out. Rules treat a named list as a set, so its order hardly matters.
Any other list may be a menu or a ranking, so its new items are shown with their positions.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Any, Final, NamedTuple

from django.utils.formats import number_format
from django.utils.translation import gettext as _

from ...schema import Setting, display
from ...schema.lists.list_changes import ListChange
from ...schema.showing.differences import NEW, OLD, SAME, Part
from ...schema.showing.formatting import counted, size_in_words
from .rule_lines import MAX_UNSCROLLED

MAX_WHOLE: Final = 80
"""A list that takes more characters than this is shown as its size."""
MAX_MENU_ITEMS: Final = 20
"""An ordinary list with up to this many items is shown whole, so that its order can be seen."""
MAX_MOVED: Final = 20
"""If more items move, the whole new order is easier to read than their positions."""


class ItemGroup(NamedTuple):
    """The items to which the same thing happens. None is left out: somebody may approve them."""

    label: str
    size: int
    part: Part

    @property
    def heading(self) -> str:
        return f"{self.label} {size_in_words(self.size)}" if self.scrolls else self.label

    @property
    def scrolls(self) -> bool:
        return len(self.part.text) > MAX_UNSCROLLED


def is_long(setting: Setting[Any], change: ListChange) -> bool:
    versions = (change.old, change.new)
    if not setting.segment and max(map(len, versions)) <= MAX_MENU_ITEMS:
        return False
    return any(counted(setting, items, MAX_WHOLE) for items in versions)


@dataclass(frozen=True)
class LongList:
    setting: Setting[Any]
    change: ListChange
    was_default: bool
    is_default: bool

    @property
    def old(self) -> str:
        return self._size(self.change.old, is_default=self.was_default)

    @property
    def new(self) -> str:
        return self._size(self.change.new, is_default=self.is_default)

    def _size(self, items: Sequence[Any], *, is_default: bool) -> str:
        text = counted(self.setting, items, MAX_WHOLE) or display(self.setting, items)
        return f"{text} ({_('default')})" if is_default else text

    @property
    def losses(self) -> list[ItemGroup]:
        """A duplicate is not struck out, because that would look as if the customer had left."""
        return [
            *self._group(_("Removed:"), OLD, self.change.removed),
            *self._group(_("Duplicate removed:"), SAME, self.change.removed_duplicates),
        ]

    @property
    def gains(self) -> list[ItemGroup]:
        change = self.change
        if self.setting.segment:
            return [
                *self._group(_("Added:"), NEW, change.added),
                *self._group(_("Duplicate added:"), SAME, change.added_duplicates),
            ]
        groups = self._placed_group(_("Added:"), NEW, change.inserted_places)
        if len(change.moved_places) > MAX_MOVED:
            return groups + self._group(_("New order:"), SAME, change.new)
        return groups + self._placed_group(_("Moved:"), SAME, change.moved_places)

    def _group(self, label: str, kind: str, items: Sequence[Any]) -> list[ItemGroup]:
        if not items:
            return []
        return [ItemGroup(label, len(items), Part(kind, display(self.setting, items)))]

    def _placed_group(self, label: str, kind: str, places: Sequence[int]) -> list[ItemGroup]:
        """Like `_group`, with a line for each run of neighbours in the new list."""
        if not places:
            return []
        lines = []
        for run in _runs(places):
            facts = {
                "items": display(self.setting, [self.change.new[place] for place in run]),
                "position": number_format(run[0] + 1, force_grouping=True),
            }
            lines.append(_("%(items)s at position %(position)s") % facts)
        return [ItemGroup(label, len(places), Part(kind, "\n".join(lines)))]


def _runs(places: Sequence[int]) -> list[list[int]]:
    """Split rising numbers where one is missing."""
    groups = groupby(enumerate(places), key=lambda pair: pair[1] - pair[0])
    return [[place for _number, place in group] for _offset, group in groups]
