"""Divides a value into the parts that two people can edit without touching each other's work.

The parts are the base value, each item of a list, each key of a dict, and each rule. A rule that
lists names, such as "clinic is one of north, south", has a part for each name. The order of a list,
and that of the rules, is a part too.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from itertools import groupby, product, repeat
from typing import Any, Final, NamedTuple, TypeVar

from .conditions import Clause, Condition, Conditional
from .conditions.comparisons import text_of
from .conditions.conditional import EXACT
from .conditions.operators import EQUALITIES, NAMING
from .sameness import key_of, keys_of

T = TypeVar("T")

Key = tuple[Hashable, ...]
"""Names the same part in each version of a value. An item's key extends that of its list."""

BASE: Final[Key] = ("base",)
RULES: Final[Key] = ("rules",)
ORDER: Final = ("order",)
"""Added to the key of a list, or to `RULES`."""

MAX_COMBINATIONS: Final = 10_000


class ValuePart(NamedTuple):
    content: str
    """Equal if the part is the same in two versions."""
    value: Any
    name: str | None = None
    """The key of a dict, or the name in a rule."""
    condition: Condition | None = None
    """The condition of the rule that it belongs to."""
    position: int = 0
    """The position of that rule."""


class Parts(dict[Key, ValuePart]):
    """The parts of one version of a value."""

    def __init__(self, whole: Conditional, *, has_order: bool = True) -> None:
        """`has_order` is False for a named list."""
        self.whole = whole
        self._has_order = has_order
        self.sequences: dict[Key, list[Key]] = {}
        self._add_value(BASE, whole.value)
        rules = _numbered(_parts_of_rules(whole))
        self.sequences[RULES] = [(*RULES, key) for key in rules]
        self.update(zip(self.sequences[RULES], rules.values(), strict=True))
        self.key_set = set(self)  # a set keeps their hashes
        self.contents = {(key, part.content) for key, part in self.items() if part.content}

    def _add_value(self, key: Key, value: Any, name: str | None = None) -> None:
        if isinstance(value, dict):
            self[key] = ValuePart("dict", value, name)
            for inner_name, inner in value.items():
                self._add_value((*key, inner_name), inner, str(inner_name))
        elif isinstance(value, list):
            self[key] = ValuePart("list", value, name)
            item_keys = [(*key, item_key) for item_key in _items(value)]
            self.update(zip(item_keys, map(ValuePart, repeat(""), value), strict=True))
            if self._has_order:
                self.sequences[key] = item_keys
        else:
            self[key] = ValuePart(key_of(value), value, name)

    @cached_property
    def distinct_items(self) -> frozenset[str]:
        """The `key_of` of each item, if the base value is a list."""
        return frozenset(keys_of(self.whole.value))

    def differences(self, other: Parts) -> set[Key]:
        """The parts that only one of the two versions has, or that are not the same in both."""
        keys = self.key_set ^ other.key_set
        keys.update(key for key, _content in self.contents ^ other.contents)
        for key in self.sequences.keys() & other.sequences.keys():
            if self.order_of(key, keys) != other.order_of(key, keys):
                keys.add((*key, ORDER))
        return keys

    def order_of(self, sequence: Key, left_out: Collection[Key]) -> list[object]:
        keys = [key for key in self.sequences[sequence] if key not in left_out]
        if sequence != RULES:
            return list(keys)
        # The order of neighbours with the same value makes no difference to any visitor.
        return [set(rules) for _value, rules in groupby(keys, lambda key: key_of(self[key].value))]

    def with_parts_of(self, source: Parts, keys: Collection[Key]) -> Conditional | None:
        """This version, with the parts `keys` as `source` has them. None if that is not clear."""
        value = _merged_value(self.whole.value, source.whole.value, BASE, keys)
        salt = self.whole.salt or source.whole.salt
        merged = replace(self.whole, value=value, when=self._merged_rules(source, keys), salt=salt)
        parts = Parts(merged, has_order=self._has_order)
        is_exact = parts.differences(source).isdisjoint(keys)
        return merged if is_exact and parts.differences(self).issubset(keys) else None

    def _merged_rules(self, source: Parts, keys: Collection[Key]) -> list[tuple[str, Any]]:
        # A new name joins the rule that has the other names of its own.
        counterparts = {}
        for key in source.sequences[RULES]:
            if key in self and self[key].content == source[key].content:
                counterparts[source[key].position] = self[key].position
        # In reverse, so that a new rule stays just below the one that it follows in `source`.
        order = _merged_order(self.sequences[RULES][::-1], source.sequences[RULES][::-1], keys)
        rules: defaultdict[int, list[ValuePart]] = defaultdict(list)
        for key in reversed(order):
            if key in keys:
                part = source[key]
                rules[counterparts.get(part.position, -1 - part.position)].append(part)
            else:
                rules[self[key].position].append(self[key])
        return [case for parts in rules.values() for case in _rule_of(parts)]


def _numbered(pairs: Iterable[tuple[Hashable, T]]) -> dict[Hashable, T]:
    """Key each by its own key and a count, because an item or a share may occur twice."""
    counts: Counter[Hashable] = Counter()
    numbered: dict[Hashable, T] = {}
    for key, content in pairs:
        counts[key] += 1
        numbered[key, counts[key]] = content
    return numbered


def _items(items: list[Any]) -> dict[Hashable, Any]:
    keys = keys_of(items)
    unique: dict[Hashable, Any] = dict(zip(zip(keys, repeat(1)), items, strict=True))
    return unique if len(unique) == len(items) else _numbered(zip(keys, items, strict=True))


def _list_in(condition: Condition) -> Clause | None:
    """The clause with the names of a rule; None if there are several, or a share."""
    lists = [clause for clause in condition.clauses if clause.operator in EQUALITIES]
    return lists[0] if len(lists) == 1 and condition.share is None else None


def _parts_of_rules(whole: Conditional) -> Iterator[tuple[Hashable, ValuePart]]:
    for position, (_text, condition, value) in enumerate(whole.rules):
        part = ValuePart(key_of(value), value, None, condition, position)
        names = _list_in(condition)
        others = frozenset(clause for clause in condition.comparisons if clause is not names)
        if condition.share is not None:  # it stays the same rule when it grows
            share = part._replace(content=str(condition.share))
            yield (others, condition.share_of, part.content), share
        elif names is None:
            yield from _combinations(condition, part)
        else:
            place = (others, names.attribute, names.operator in NAMING)
            if names.operator not in NAMING:  # without "user is not ann", nobody gets its value
                yield place, part
            for name in names.operands:
                yield (place, _compared(names, name)), part._replace(name=name)


def _combinations(condition: Condition, part: ValuePart) -> Iterator[tuple[Hashable, ValuePart]]:
    """A rule with several lists has a part for each combination of names. One without is a part."""
    lists = [clause for clause in condition.clauses if clause.operator in NAMING]
    if math.prod(len(clause.operands) for clause in lists) > MAX_COMBINATIONS:
        lists = []
    others = frozenset(condition.clauses).difference(lists)
    for names in product(*(clause.operands for clause in lists)):
        compared = frozenset(map(_compared, lists, names))
        yield (others, compared), part._replace(name=" + ".join(names) or None)


def _compared(clause: Clause, name: str) -> tuple[str, str]:
    return clause.attribute, text_of(name, is_exact=clause.attribute in EXACT)


def _rule_of(parts: list[ValuePart]) -> Iterator[tuple[str, Any]]:
    """The rule that consists of these parts, unless it has no name left."""
    condition = parts[0].condition or Condition(())
    old = _list_in(condition)
    if old is None:
        yield str(condition), parts[0].value
    elif names := tuple(part.name for part in parts if part.name is not None):
        has_grown = old.operator == "is" and len(names) > len(old.operands)
        new = Clause(old.attribute, "is one of" if has_grown else old.operator, names)
        clauses = tuple(new if clause is old else clause for clause in condition.clauses)
        yield str(Condition(clauses)), parts[0].value


def _merged_value(target: Any, source: Any, key: Key, keys: Collection[Key]) -> Any:
    if key in keys:
        return source
    if isinstance(target, dict) and isinstance(source, dict):
        return _merged_members(target, source, key, keys)
    if isinstance(target, list) and isinstance(source, list):
        return list(_merged_members(_items(target), _items(source), key, keys).values())
    return target


def _merged_members(
    target: Mapping[Any, Any], source: Mapping[Any, Any], key: Key, keys: Collection[Key]
) -> dict[Any, Any]:
    taken = {name for name in (*target, *source) if (*key, name) in keys}
    return {
        name: _merged_value(target.get(name), source.get(name), (*key, name), keys)
        for name in _merged_order(list(target), list(source), taken)
    }


def _merged_order(target: list[T], source: list[T], taken: Collection[T]) -> list[T]:
    """`target`, with those in `taken` added or removed as in `source`.

    A new one stays in front of the one that follows it, because a list may be a menu.
    """
    in_target = set(target)
    in_front_of: dict[T, list[T]] = {}
    new: list[T] = []
    for member in source:
        if member in in_target:
            in_front_of[member] = new
            new = []
        elif member in taken:
            new.append(member)
    merged = []
    for member in target:
        merged += in_front_of.get(member, [])
        if member in in_front_of or member not in taken:
            merged.append(member)
    return merged + new
