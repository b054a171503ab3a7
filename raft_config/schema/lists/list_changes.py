"""Compares two versions of a list: which items were added, removed or only moved.

A list may have 50,000 items, of which one has changed. So the beginning and the end that both
versions share are set aside first, and only the part between them is examined item by item.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Hashable, Sequence
from functools import cached_property
from itertools import compress, count
from operator import ne
from typing import Any

from ..sameness import key_of
from ..strict_json import is_flat


class ListChange:
    """The difference between two lists.

    `added` and `removed` count members: an item that was listed twice, and is now listed once, has
    not been removed.
    """

    def __init__(self, old: Sequence[Any], new: Sequence[Any]) -> None:
        self.old = old
        self.new = new
        self._old_keys: Sequence[Hashable] = old
        self._new_keys: Sequence[Hashable] = new
        if not (is_flat(old) and is_flat(new)):  # True == 1, and a dict cannot be in a set
            self._old_keys = list(map(key_of, old))
            self._new_keys = list(map(key_of, new))
        start, end = common_ends(self._old_keys, self._new_keys)
        self._old_middle = range(start, len(old) - end)
        self._new_middle = range(start, len(new) - end)

    @property
    def is_empty(self) -> bool:
        return not (self._old_middle or self._new_middle)

    @property
    def added(self) -> list[Any]:
        """The items that only the new list has, each once."""
        return [item for key, item in self._inserted.items() if key not in self._inserted_again]

    @property
    def removed(self) -> list[Any]:
        """The items that only the old list has, each once."""
        return [item for key, item in self._deleted.items() if key not in self._still_listed]

    @property
    def added_duplicates(self) -> list[Any]:
        """The inserted items that the new list has more than once."""
        counts = Counter(self._new_keys[place] for place in self.inserted_places)
        return [
            item
            for key, item in self._inserted.items()
            if key in self._inserted_again or counts[key] > 1
        ]

    @property
    def removed_duplicates(self) -> list[Any]:
        """The deleted items that the new list still has."""
        return [item for key, item in self._deleted.items() if key in self._still_listed]

    @property
    def is_only_reordered(self) -> bool:
        return not (self.is_empty or self.inserted_places or self._deleted_places)

    @cached_property
    def inserted_places(self) -> list[int]:
        """The indexes, in the new list, of the items that have no counterpart in the old one."""
        return [place for place in self._new_middle if place not in self._origins]

    @cached_property
    def moved_places(self) -> list[int]:
        """The indexes, in the new list, of the items that explain its new order.

        Without duplicates, these are as few as possible.
        """
        return [place for place, origin in self._origins.items() if origin not in self._unmoved]

    @property
    def unmoved_places(self) -> list[tuple[int, int]]:
        """The old and the new index of each item that stays, and is not among `moved_places`."""
        places = [(place, place) for place in range(self._old_middle.start)]
        places += [(old, new) for new, old in self._origins.items() if old in self._unmoved]
        old_end = range(self._old_middle.stop, len(self.old))
        new_end = range(self._new_middle.stop, len(self.new))
        places += zip(old_end, new_end, strict=True)
        return places

    @cached_property
    def _origins(self) -> dict[int, int]:
        """For each item that stays in the middle part: its old index, by its new one."""
        old_places: dict[Hashable, list[int]] = {}
        for place in reversed(self._old_middle):
            old_places.setdefault(self._old_keys[place], []).append(place)
        origins = {}
        for place in self._new_middle:
            if candidates := old_places.get(self._new_keys[place]):
                origins[place] = candidates.pop()
        return origins

    @cached_property
    def _unmoved(self) -> set[int]:
        """The old indexes of the items in the middle part that keep their order."""
        return _longest_rising(list(self._origins.values()))

    @cached_property
    def _deleted_places(self) -> list[int]:
        staying = set(self._origins.values())
        return [place for place in self._old_middle if place not in staying]

    @cached_property
    def _inserted(self) -> dict[Hashable, Any]:
        return {self._new_keys[place]: self.new[place] for place in self.inserted_places}

    @cached_property
    def _deleted(self) -> dict[Hashable, Any]:
        return {self._old_keys[place]: self.old[place] for place in self._deleted_places}

    @cached_property
    def _inserted_again(self) -> set[Hashable]:
        return set(self._inserted).intersection(self._old_keys)

    @cached_property
    def _still_listed(self) -> set[Hashable]:
        return set(self._deleted).intersection(self._new_keys)


def common_ends(first: Sequence[Hashable], second: Sequence[Hashable]) -> tuple[int, int]:
    """How many items both have in common at the beginning, and how many of the rest at the end."""
    start = _common_length(first, second)
    end = _common_length(first[start:][::-1], second[start:][::-1])
    return start, end


def _common_length(first: Sequence[Hashable], second: Sequence[Hashable]) -> int:
    """How many items at the beginning of both are equal."""
    differing_places = compress(count(), map(ne, first, second))
    return next(differing_places, min(len(first), len(second)))


def _longest_rising(numbers: Sequence[int]) -> set[int]:
    """A longest rising subsequence of distinct numbers, found by patience sorting."""
    lowest_ends: list[int] = []  # of the subsequences with one number, with two, and so on
    predecessors: dict[int, int | None] = {}
    for number in numbers:
        length = bisect_left(lowest_ends, number)
        predecessors[number] = lowest_ends[length - 1] if length else None
        lowest_ends[length : length + 1] = [number]
    rising = set()
    last = lowest_ends[-1] if lowest_ends else None
    while last is not None:
        rising.add(last)
        last = predecessors[last]
    return rising
