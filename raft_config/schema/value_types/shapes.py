"""The types of the values within a dict, or within a list of dicts.

    Setting({}, type=dict[str, int])                each value is checked, in every interface
    Setting({"stalls": Decimal("45")})              the same, but None is accepted too
    Setting({"fee": Decimal("1"), "on": True})      only "fee" is checked
    Setting([{"name": "Pro", "fee": Decimal("9")}])     "fee" is checked in each item
    Setting({"stalls": 45})                         any JSON is accepted

Only the types that JSON lacks are inferred from the default, because people cannot write them in
any other way. Each value is cleaned like an item of a list. The stored form is that of any JSON.
"""

from __future__ import annotations

import datetime as dt
import json
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from enum import EnumMeta
from functools import cache, partial, reduce
from itertools import chain
from operator import getitem
from typing import Any

from django.core.exceptions import ValidationError

from ...exceptions import SchemaError
from ..lists.item_types import Items, declared_items
from ..showing.masking import REPEATS_A_PART
from ..showing.shortening import shorten
from ..strict_json import plain_value
from ..typed_input.text import write
from .kinds import ITEM_KINDS, PYTHON_TYPES, ContainerField, Kind, with_typed_items

Path = tuple[str | int, ...]
"""The keys and positions that lead to a value."""
Converter = Callable[[Items, Any, Path], Any]


@dataclass(frozen=True)
class Shape:
    """The known types of one part of a JSON value. `Shape()` accepts anything."""

    items: Items | None = None
    """The type of a single value."""
    by_key: Mapping[str, Shape | None] = field(default_factory=dict)
    """In a dict: the keys of the default."""
    other_keys: Shape | None = None
    """In a dict: all other keys."""
    each: Shape | None = None
    """In a list: every item."""

    @property
    def declared_values(self) -> Items | None:
        """The `T` of `dict[str, T]`; None if the types are inferred from the default."""
        items = self.other_keys.items if self.other_keys else None
        return items if items and items.is_declared else None

    def converted(self, value: Any, convert: Converter, path: Path = ()) -> Any:
        """Copy the value, and call `convert` for each part whose type is known."""
        if self.items:
            is_optional = value is None and not self.items.is_declared
            return None if is_optional else convert(self.items, value, path)
        if isinstance(value, list | tuple) and self.each:
            places = enumerate(value)
            return [self.each.converted(item, convert, (*path, place)) for place, item in places]
        if not isinstance(value, dict):
            return value
        converted = dict(value)
        for key, inner in value.items():
            if shape := self.by_key.get(key, self.other_keys):
                converted[key] = shape.converted(inner, convert, (*path, key))
        return converted

    # -- the log

    def with_types(self, value: Any) -> Any:
        """Apply `Items.with_type` to each part whose type is known."""
        return self.converted(value, lambda items, given, _path: items.with_type(given))

    def checking(self, kind: Kind) -> Kind:
        """Return a copy of the dict or list kind that decodes and cleans values of these types."""
        load_plain = kind.reads["json"]
        typed = with_typed_items(kind)
        load_typed = typed.reads["json"]

        def read(raw: Any) -> Any:
            if items := self.declared_values:
                return _read_declared(items, load_plain(raw))
            return self.with_types(load_typed(raw))

        return replace(typed, reads={"json": read}, field=partial(ShapedField, self))

    # -- input

    def clean(self, value: Any, zone: dt.tzinfo | None = None) -> Any:
        """Clean each typed part like a single setting of its type. Raises ValidationError."""
        cleaner_of = cache(lambda items: items.cleaner(zone))

        def clean_one(items: Items, given: Any, path: Path) -> Any:
            try:
                return cleaner_of(items)(given)
            except ValidationError as error:
                facts = {"place": _in_words(path), "problem": " ".join(error.messages)}
                raise ValidationError("%(place)s: %(problem)s", REPEATS_A_PART, facts) from error

        return self.converted(value, clean_one)

    def with_exact_decimals(self, value: Any, text: str) -> Any:
        """Read the Decimals again from the JSON of `value`, because a float makes 31.1 of 31.10."""
        exact = json.loads(text, parse_float=Decimal)

        def read_again(items: Items, given: Any, path: Path) -> Any:
            return reduce(getitem, path, exact) if items.kind == "decimal" else given

        return self.converted(value, read_again)

    def without_tags(self, value: Any) -> Any:
        """The value as people write it in JSON: with "49.90" for a Decimal."""

        def write_one(items: Items, given: Any, _path: Path) -> Any:
            return write(given) if items.kind in ITEM_KINDS and items.has_type(given) else given

        return self.converted(plain_value(value), write_one)


def declared_shape(value_type: Any) -> Shape | None:
    """The shape of `dict[str, value_type]`; None for `Any`. Raises SchemaError."""
    if value_type is Any:
        return None
    enum: Any = value_type if isinstance(value_type, EnumMeta) else None
    try:
        items = declared_items(value_type, None, enum)
    except SchemaError as error:
        raise SchemaError(
            f"has values of the type {value_type!r}, which a dict cannot check. Give a type that "
            "the items of a list can have; for any other JSON, dict[str, Any]"
        ) from error
    return Shape(other_keys=Shape(items))


def inferred_shape(default: Any) -> Shape | None:
    """The places at which the default has types that JSON lacks; None if there are none."""
    if isinstance(default, dict):
        return _shape_of_dicts([default])
    if isinstance(default, list | tuple):
        each = _shape_of_all(default)
        return Shape(each=each) if each else None
    kind = PYTHON_TYPES.get(type(default))
    return Shape(Items(kind)) if kind in ITEM_KINDS else None


def _shape_of_dicts(dicts: Sequence[Mapping[Any, Any]]) -> Shape | None:
    """One shape for all of them, although some may lack a key, or leave it empty."""
    values_by_key: dict[Any, list[Any]] = defaultdict(list)
    for each in dicts:
        for key, value in each.items():
            values = values_by_key[plain_value(key)]
            if not _is_empty(value):
                values.append(value)
    by_key = {key: _shape_of_all(values) for key, values in values_by_key.items()}
    if not any(by_key.values()):
        return None
    all_values = list(chain.from_iterable(values_by_key.values()))
    return Shape(by_key=by_key, other_keys=_shape_of_all(all_values))


def _is_empty(value: object) -> bool:
    """Whether no type can be inferred from it, as from a free plan's 0 among Decimals."""
    return value is None or (type(value) in (int, list, dict) and not value)


def _shape_of_all(values: Sequence[Any]) -> Shape | None:
    if all(isinstance(value, dict) for value in values):
        return _shape_of_dicts(values)
    shapes = [inferred_shape(value) for value in values]
    are_alike = all(shape == shapes[0] for shape in shapes)
    return shapes[0] if are_alike else None


def _read_declared(items: Items, stored: Mapping[str, Any]) -> dict[str, Any]:
    values = items.read_all(list(stored.values()))
    if items.enum:
        values = [items.enum(value) for value in values]
    return dict(zip(stored, values, strict=True))


def _in_words(path: Path) -> str:
    """Such as `plans > 2 > fee`. People count the items of a list from 1."""
    steps = [str(step + 1) if isinstance(step, int) else shorten(step, 60) for step in path]
    return " > ".join(steps)


class ShapedField(ContainerField):
    """JSON of which some parts have known types."""

    time_zone: dt.tzinfo | None = None

    def __init__(self, shape: Shape, **options: Any) -> None:
        super().__init__(**options)
        self.shape = shape

    def to_python(self, value: Any) -> Any:
        parsed = super().to_python(value)
        if isinstance(value, str) and parsed is not None:
            parsed = self.shape.with_exact_decimals(parsed, value)
        return self.with_clean_items(parsed)

    def with_clean_items(self, value: Any) -> Any:
        return self.shape.clean(value, self.time_zone)
