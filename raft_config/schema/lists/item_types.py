"""The type of a list's items: how it is declared, and how items are decoded and cleaned.

    Setting([], type=list[int])     each item is checked, in every interface
    Setting([10])                   any JSON is accepted, but what people type is read as numbers
    Setting([])                     any JSON is accepted, and a typed `17` has no known type

`list_text` has the form in which people write the items.
"""

from __future__ import annotations

import datetime as dt
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from enum import Enum
from itertools import filterfalse
from typing import Any, Final

from django.core.exceptions import ValidationError
from django.core.validators import validate_email
from django.utils.translation import gettext as _
from django.utils.translation import override

from ...exceptions import SchemaError, noop
from ..conversions import as_input, is_convertible
from ..showing.masking import REPEATS_A_PART
from ..strict_json import plain_value, validation_error
from ..typed_input.fields import setting_field
from ..typed_input.labels import member_labels
from ..value_types.enums import kind_of_enum, label_of_member
from ..value_types.kinds import (
    BUILTIN,
    ITEM_KINDS,
    PYTHON_TYPES,
    TYPE,
    VALUE,
    is_tagged,
    loaded_items,
    require_accepted_type,
)
from ..value_types.registry import kind_of_value, type_of_kind
from .list_syntax import in_quotes_if_needed

CHOICE: Final = "choice"
NUMBERS: Final = ("int", "float", "decimal")
SIMPLE_KINDS: Final = ("bool", "int", "float", "str", "email", "url", "colour", *ITEM_KINDS)
"""The kinds that the items of a list can be declared as."""

_JSON_KINDS: Final = {bool: "bool", int: "int", float: "float", str: "str"}
PLAIN_TYPES: Final[Mapping[str | None, type]] = {"int": int, "str": str, "email": str}
_USUAL_ADDRESS: Final = re.compile(
    r"[\w+-]{1,64}(?:\.[\w+-]{1,30}){0,3}@(?:[a-z0-9]{1,20}(?:-[a-z0-9]{1,20})?\.){1,3}[a-z]{2,20}",
    re.ASCII,
)
"""Django accepts all of these addresses, but takes ten times as long to tell."""
_UNREADABLE: Final = (
    ArithmeticError,
    KeyError,
    SchemaError,
    TypeError,
    ValidationError,
    ValueError,
)


@dataclass(frozen=True)
class Items:
    """The item type of a list. For an Enum, all methods return the members' values, not members."""

    kind: str | None = None
    """One of SIMPLE_KINDS, or CHOICE; None if the type is unknown."""
    enum: type[Enum] | None = None
    is_declared: bool = False
    """False if the type is only inferred from the default.

    The list then accepts other items too.
    """

    # -- the log

    def read_all(self, stored: Sequence[Any]) -> list[Any]:
        """Decode the stored items, accepting each one that would be valid as input.

        A list that was stored before its type was declared may contain "2.50" for 2.5, or a label.
        """
        if self.are_plain(stored):  # `require_json` has checked their range and their characters
            return list(stored)
        with suppress(*_UNREADABLE):
            return [self._read(item) for item in stored]
        with override(None):  # every reader must get the same value
            clean = self.cleaner()
            return [self._read_as_input(item, clean) for item in stored]

    def are_plain(self, items: Sequence[Any]) -> bool:
        """Whether these are ids, names or valid addresses, so that none needs a conversion."""
        if self.enum or self.kind not in PLAIN_TYPES:
            return False
        if set(map(type, items)) != {PLAIN_TYPES[self.kind]}:
            return False
        if self.kind == "email":
            try:
                for address in filterfalse(_USUAL_ADDRESS.fullmatch, items):
                    validate_email(address)
            except ValidationError:
                return False
        return True

    def has_type(self, item: object) -> bool:
        return PYTHON_TYPES.get(type(item)) == self.kind

    def with_type(self, item: Any) -> Any:
        """Give a type that JSON lacks to an item that was stored or sent without it, if it fits."""
        if self.kind in ITEM_KINDS and not self.has_type(item):
            with suppress(SchemaError):
                return self.read_all([item])[0]
        return item

    def _read(self, raw: Any) -> Any:
        """Decode an item in this type's stored form. Raises one of _UNREADABLE."""
        kind = BUILTIN[str(self.kind)]
        stored, content = _type_and_content(raw)
        # Only people write 1.085 for 1085. In a program's JSON it is a Decimal without its tag.
        read = kind.reads[kind.stored if stored == "text" else stored]
        item = read(content)
        return self.enum(item).value if self.enum else item

    def _read_as_input(self, raw: Any, clean: Callable[[Any], Any]) -> Any:
        kind = BUILTIN[str(self.kind)]
        with suppress(*_UNREADABLE):
            return self._read(raw)
        stored, content = _type_and_content(raw)
        try:
            if is_convertible(stored, kind.stored):
                item = clean(as_input(content, stored, kind.stored))
            else:
                item = clean(loaded_items(raw))
            return kind.reads[kind.stored](kind.dump(item))  # input must be storable too
        except _UNREADABLE as error:
            name = self.enum.__name__ if self.enum else self.kind
            problem = noop("has an item that is not of type %(kind)s")
            raise SchemaError(problem, kind=name) from error

    # -- programs

    def clean(self, items: Sequence[Any], zone: dt.tzinfo | None = None) -> list[Any]:
        """Clean each item like a single setting of its type. Raises ValidationError."""
        if self.are_plain(items):
            return list(items)
        clean = self.cleaner(zone)
        cleaned = []
        for number, item in enumerate(items, 1):
            try:
                cleaned.append(clean(item))
            except ValidationError as error:  # noqa: PERF203 - the first one ends the loop
                raise error_at(_("Item %(number)d: %(problem)s"), number, error) from error
        return cleaned

    def converted(self, items: Sequence[Any], texts: Sequence[str | None] = ()) -> list[Any]:
        """Convert items from a file or from JSON, which lack types such as dates, to the item type.

        `texts` holds the items as they were written, for a format that does not distinguish "17"
        from 17. An item that cannot be converted is left unchanged; `clean` rejects it if the type
        is declared.
        """
        if self.kind is None or not (texts or self.kind in ITEM_KINDS):
            return list(items)
        clean = self.cleaner()
        converted = list(items)
        for position, item in enumerate(texts or items):
            with suppress(ValidationError):
                converted[position] = clean(item)
        return converted

    def mistyped_items(self, items: Sequence[Any]) -> list[Any]:
        """Return the items whose type differs from that of the default's items."""
        if self.kind is None or self.is_declared or self.enum:
            return []
        expected_types = (
            (int, float) if self.kind in ("int", "float") else (type_of_kind(self.kind),)
        )
        return [item for item in plain_value(list(items)) if type(item) not in expected_types]

    def cleaner(self, zone: dt.tzinfo | None = None) -> Callable[[Any], Any]:
        """Return a function that cleans one item, and raises ValidationError."""
        name = "str" if self.kind in (None, CHOICE) else str(self.kind)
        kind = BUILTIN[name]
        field: Any = setting_field(kind.field(nullable=False, required=not kind.may_be_blank))
        field.time_zone = zone

        def clean(item: Any) -> Any:
            if _JSON_KINDS.get(type(item)) == name:  # a form field would take ten times as long
                return item
            if name in ITEM_KINDS and is_tagged(item):  # as `to_json` writes it
                with _refusing_unreadable(name):
                    return self._read(item)
            if name == "timedelta" and isinstance(item, int | float):
                raise ValidationError(_('A duration needs a unit, such as "90s" or "2h".'))
            require_accepted_type(kind, name, item)
            cleaned = field.clean(item)
            if name in ITEM_KINDS:  # a form field accepts more than can be stored
                with _refusing_unreadable(name):
                    kind.reads[name](kind.dump(cleaned))
            return cleaned

        return _enum_cleaner(self.enum, clean) if self.enum else clean


def declared_items(item_type: Any, default: object, enum: type[Enum] | None) -> Items:
    """Determine the item type from a declaration. Raises SchemaError."""
    if item_type is Any:
        return Items()
    if item_type is None:
        items = default if isinstance(default, list | tuple) else ()
        kinds = {kind_of_value(item) for item in items}
        if kinds == {"int", "float"}:
            kinds = {"int"}  # an inferred "int" also accepts fractions
        kind = kinds.pop() if len(kinds) == 1 else None
        return Items(kind, enum) if kind in SIMPLE_KINDS else Items()
    kind = item_type if isinstance(item_type, str) else PYTHON_TYPES.get(item_type)
    if enum:
        kind = kind_of_enum(enum)
    if kind not in SIMPLE_KINDS:
        raise SchemaError(
            f"has items of the type {item_type!r}, which a list cannot check. Give an Enum, or one "
            f"of {', '.join(SIMPLE_KINDS)}; for any other JSON, list[Any]"
        )
    return Items(kind, enum, is_declared=True)


def _type_and_content(raw: Any) -> tuple[Any, Any]:
    """The type of a stored item, named as in an encoded value, and its JSON without the tag."""
    if is_tagged(raw):
        return raw[TYPE], raw[VALUE]
    if isinstance(raw, str):
        return "text", raw
    return _JSON_KINDS.get(type(raw)), raw


@contextmanager
def _refusing_unreadable(kind_name: str) -> Iterator[None]:
    try:
        yield
    except SchemaError as error:
        raise validation_error(error) from error
    except _UNREADABLE as error:
        problem = SchemaError(noop("is not a valid %(kind)s"), kind=kind_name)
        raise validation_error(problem) from error


def _enum_cleaner(enum: type[Enum], clean: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Wrap `clean` so that it accepts only the values or labels of the Enum's members."""
    labels = member_labels(enum)

    def choose(item: Any) -> Any:
        if isinstance(item, str):
            with suppress(KeyError):
                return labels.key_of(item)
        with suppress(ValidationError, ValueError):
            return enum(clean(item)).value
        listed = ", ".join(in_quotes_if_needed(label_of_member(member)) for member in enum)
        raise validation_error(SchemaError(noop("is not one of %(values)s"), values=listed))

    return choose


def error_at(place: str, number: int, error: ValidationError) -> ValidationError:
    facts = {"number": number, "problem": " ".join(error.messages)}
    return ValidationError(place, code=REPEATS_A_PART, params=facts)
