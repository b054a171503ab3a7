"""A number for each distinct value, and one key for all states that differ only in names.

If two states differ only in which node is called a, b or c, then so does all that follows from
them, and one of them is enough. That holds because the core only tests names for equality. It has
two exceptions, which the search does not use: the order of names decides between two targets of a
transfer that names none, and between two learners that are due for automatic promotion. It also
decides whom a read asks first, but the search asks all.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from dataclasses import fields, is_dataclass
from functools import cache
from itertools import permutations
from typing import Any

from raft_config.core.configuration import Configuration


class HashableDict(dict):
    """A dict within a frozen value. It must not be changed once it is in use."""

    def __hash__(self) -> int:
        return hash(frozenset(self.items()))


class Renaming:
    """One way to exchange the names of the nodes."""

    def __init__(self, old_names: Iterable[str], new_names: Iterable[str]) -> None:
        self.names = dict(zip(old_names, new_names, strict=True))
        self._rename_fields = cache(self._rename_fields)

    def rename(self, value: Any) -> Any:
        """Replace the names wherever they are, so that a new field of the core is covered too."""
        if isinstance(value, str):
            return self.names.get(value, value)
        if isinstance(value, (tuple, frozenset)):
            return type(value)(map(self.rename, value))
        if isinstance(value, dict):
            return HashableDict(map(self.rename, value.items()))
        if is_dataclass(value):
            return self._rename_fields(value)
        return value

    def _rename_fields(self, value: Any) -> Any:
        renamed = {}
        for field in fields(value):
            if field.init:
                renamed[field.name] = self.rename(getattr(value, field.name))
        if isinstance(value, Configuration):  # the core keeps members sorted
            members = sorted(renamed["members"], key=lambda member: member.node_id)
            renamed["members"] = tuple(members)
        return type(value)(**renamed)


class Numbering:
    """Numbers are quick to compare and small to keep. Unlike hashes, two of them never collide."""

    def __init__(self, node_ids: str) -> None:
        self.values: list[Any] = []
        self._numbers: dict[Hashable, int] = {}
        self._renamings = [Renaming(node_ids, names) for names in permutations(node_ids)]
        self._renamed = cache(self._renamed)

    def number(self, value: Hashable) -> int:
        number = self._numbers.setdefault(value, len(self.values))
        if number == len(self.values):
            self.values.append(value)
        return number

    def symmetric_key(self, state: Iterable[int]) -> tuple[int, ...]:
        """The smallest of the state's renamings. Sorting loses nothing: a node knows its name."""
        renamed_states = zip(*map(self._renamed, state), strict=True)
        return tuple(min(map(sorted, renamed_states)))

    def _renamed(self, number: int) -> list[int]:
        """The number of this value after each renaming."""
        value = self.values[number]
        return [self.number(renaming.rename(value)) for renaming in self._renamings]
