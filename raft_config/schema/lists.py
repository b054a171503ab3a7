"""The items of a list: their type, and how people write them.

    Setting([], type=list[int])     each item is checked, in every interface
    Setting([10])                   any JSON is accepted, but what people type is read as numbers
    Setting([])                     any JSON is accepted, and nothing says what `17` is

People write one item on each line. A comma or a semicolon also separates items, unless it could be
a part of one: then the line is refused, and quotes, as a spreadsheet writes them, make it clear.
"""

from __future__ import annotations

import datetime as dt
import json
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from enum import Enum
from itertools import islice
from typing import Any, Final

from django import forms
from django.core.exceptions import ValidationError
from django.utils import timezone
from django.utils.translation import gettext as _

from ..exceptions import SchemaError, noop
from .enums import kind_of_enum, label_of_member, values_by_label
from .fields import JSONField, setting_field
from .kinds import BUILTIN, ITEM_KINDS, PYTHON_TYPES, TYPE, VALUE, Encoder, Kind, with_typed_items
from .masking import REPEATS_A_PART
from .registry import kind_of_value, type_of_kind
from .size import most_items, require_room_for_items, require_room_for_json
from .strict_json import plain_value
from .text import amount_and_unit, parse_float, write

NUMBERS: Final = ("int", "float", "decimal")
SIMPLE_KINDS: Final = ("bool", "int", "float", "str", "email", "url", "colour", *ITEM_KINDS)
"""The kinds that the items of a list can be declared as."""

_JSON_KINDS: Final = {bool: "bool", int: "int", float: "float", str: "str"}
_EXAMPLES: Final = {
    "bool": "true|false",
    "email": "ada@example.com",
    "url": "https://example.com",
    "colour": "#0080ff",
    "date": "2030-01-31",
    "datetime": "2030-01-31 08:30",
    "time": "08:30",
    "timedelta": "90s|30m|12h|14d",
    "uuid": "123e4567-e89b-12d3-a456-426614174000",
}
_MAY_HAVE_COMMAS: Final = (None, "str", "url", "timedelta")  # 1 day, 2:00:00

_SEPARATORS: Final = ",;\t\N{FULLWIDTH COMMA}\N{FULLWIDTH SEMICOLON}\N{IDEOGRAPHIC COMMA}،؛"
_QUOTES: Final = "\"'“”„«»\N{LEFT SINGLE QUOTATION MARK}\N{RIGHT SINGLE QUOTATION MARK}"
_CELL: Final = (
    rf'[^\S\t]*(?:(?:"(?P<doubled>(?:[^"]|"")*)"|[{_QUOTES}](?P<quoted>[^{_QUOTES}]*)[{_QUOTES}])'
    rf"[^\S\t]*|(?P<bare>(?:[^{_SEPARATORS}]|(?<=\d),(?=\d))*))(?P<end>[{_SEPARATORS}]|\Z)"
)
_HAS_MARKS: Final = f"[{_SEPARATORS}{_QUOTES}]"
_INVISIBLE: Final = "\N{ZERO WIDTH NO-BREAK SPACE}\N{ZERO WIDTH SPACE}"
_NEEDS_QUOTES: Final = rf"\A\Z|\A[\s{_QUOTES}{_INVISIBLE}]|[\s{_INVISIBLE}]\Z|[{_SEPARATORS}\n]"
_NOT_ONLY_TEXT: Final = r"-?(0|[1-9][0-9]*)(\.[0-9]+)?|true|false|null"
_WITH_THOUSANDS: Final = r"[+-]?\d{1,3}(,\d{2,3})*,\d{3}(\.\d+)?"
_WITH_DECIMAL_COMMA: Final = r"[+-]?(\d+|\d{1,3}(\.\d{3})+),\d+"
_BETWEEN_DURATIONS: Final = r"(?<=[a-z])\s+(?=[\d.]+\s*[a-z])"
# Also JSON with a mistake, which must not become items. `[draft]` and `[2024] Sale` are items.
_BEGINS_LIKE_JSON: Final = rf"\s*(\[\s*[{_QUOTES}\[{{]|\[[^\]\n]*(\n|\Z|, *\])|\{{\s*[{_QUOTES}}}])"


@dataclass(frozen=True)
class Items:
    """What is known of the items of a list. All methods give the values of members, not members."""

    kind: str | None = None
    """One of SIMPLE_KINDS; None if nothing says it."""
    enum: type[Enum] | None = None
    is_declared: bool = False
    """False if only the default has this type. The list then accepts other items too."""

    # -- the log

    def checking(self, kind: Kind) -> Kind:
        """The same kind of list, but it reads only items of this type; its field cleans them."""
        load = kind.reads["json"]

        def field(*, nullable: bool, **options: Any) -> forms.Field:
            return ListField(self, nullable=nullable, **options)

        reads = {"json": lambda raw: [self._read(item) for item in load(raw)]}
        checked = replace(with_typed_items(kind), reads=reads)
        return replace(checked, field=field) if kind is BUILTIN["list"] else checked

    def _read(self, raw: Any) -> Any:
        is_typed = isinstance(raw, dict) and raw.keys() == {TYPE, VALUE}
        stored = raw[TYPE] if is_typed else _JSON_KINDS.get(type(raw), "")
        reads = BUILTIN[str(self.kind)].reads
        if read := reads.get("text" if stored == "str" else stored):
            return read(raw[VALUE] if is_typed else raw)
        # Before its type was declared, a list may have got "17" for 17. Nothing is lost by that.
        with suppress(ValidationError):
            if stored == "str" and write(item := self._cleaner()(raw)) == raw:
                return item
        raise SchemaError(noop("has an item that is not of type %(kind)s"), kind=self.kind)

    # -- programs

    def clean(self, given: Sequence[Any], zone: dt.tzinfo | None = None) -> list[Any]:
        """Each item as a single setting of its type would take it. Raises ValidationError."""
        clean, found = self._cleaner(zone), []
        for number, item in enumerate(given, 1):
            try:
                found.append(clean(item))
            except ValidationError as error:  # noqa: PERF203 - the first one ends the loop
                raise _at(_("Item %(number)d: %(problem)s"), number, error) from error
        return found

    def converted(self, given: Sequence[Any], texts: Sequence[str | None] = ()) -> list[Any]:
        """The items of a file or of JSON, which have no dates and the like, in their own type.

        `texts` are the items as they were written, in a format that does not tell "17" from 17.
        What is not of the type is left as it is: `clean` refuses it, if the type is declared.
        """
        if self.kind is None or not (texts or self.kind in ITEM_KINDS):
            return list(given)
        clean, found = self._cleaner(), list(given)
        for place, item in enumerate(texts or given):
            with suppress(ValidationError):
                found[place] = clean(item)
        return found

    def strangers(self, given: Sequence[Any]) -> list[Any]:
        """The items that have another type than those of the default."""
        if self.kind is None or self.is_declared or self.enum:
            return []
        usual = (int, float) if self.kind in ("int", "float") else (type_of_kind(self.kind),)
        return [item for item in plain_value(list(given)) if type(item) not in usual]

    def _cleaner(self, zone: dt.tzinfo | None = None) -> Callable[[Any], Any]:
        name = self.kind or "str"
        kind = BUILTIN[name]
        field: Any = setting_field(kind.field(nullable=False, required=not kind.may_be_blank))
        field.time_zone = zone

        def clean(item: Any) -> Any:
            if _JSON_KINDS.get(type(item)) == name:  # a form field would take ten times as long
                return item
            if isinstance(item, dict) and self.kind in ITEM_KINDS:  # as `to_json` writes it
                with suppress(ArithmeticError, SchemaError, TypeError, ValueError):
                    return self._read(item)
            if name == "timedelta" and isinstance(item, int | float):
                raise ValidationError(_('A number has no unit. Write a text like "90s" or "2h".'))
            if not isinstance(item, (str, *kind.accepts)) or isinstance(item, kind.refuses):
                problem = _("must be of type %(kind)s, not %(type)s")
                facts = {"kind": name, "type": type(item).__name__}
                raise ValidationError(_("The value %(problem)s.") % {"problem": problem % facts})
            return field.clean(item)

        return _choosing(self.enum, clean) if self.enum else clean

    # -- people

    @property
    def examples(self) -> list[str]:
        """What can be typed, for a type that people do not know how to write."""
        if self.enum:
            return [self.write_one(member.value) for member in self.enum]
        return _EXAMPLES[str(self.kind)].split("|")

    def parse(self, text: str, zone: dt.tzinfo | None = None) -> list[Any]:
        """The items on these lines. Raises ValidationError, which names the line."""
        clean, found = self._cleaner(zone), list[Any]()
        require_room_for_items(len(list(islice(re.finditer(r"\S.*", text), most_items() + 1))))
        for number, line in enumerate(re.split(r"\r\n?|\n", text), 1):
            try:
                cells = self._cells(line.strip().strip(_INVISIBLE).strip(), len(found))
                found += [self._parsed(cell, clean) for cell in cells]
            except ValidationError as error:  # noqa: PERF203 - the first one ends the loop
                raise at_line(number, error) from error
        return found

    def _parsed(self, cell: str, clean: Callable[[Any], Any]) -> Any:
        try:  # a column of ids may be long, and the form field is slow
            is_whole = self.kind == "int" and re.fullmatch(r"[0-9]{1,18}", cell)
            return clean(int(cell) if is_whole and not self.enum else cell)
        except ValidationError as error:
            if self.kind == "int" and not (self.is_declared or self.enum):
                with suppress(ValueError):  # such a list has always taken fractions
                    return parse_float(cell)
            if getattr(error, "code", None) == "ambiguous":  # its message has the text
                raise
            raise ValidationError(f"{_('“%s”') % cell}: {' '.join(error.messages)}") from error

    def _cells(self, line: str, count: int) -> list[str]:
        """The items of a line, without their quotes. `count` is the number of those before it."""
        if not re.search(_HAS_MARKS, line):
            return self._unquoted(line, line) if line else []
        ends = re.finditer(rf"[^{_SEPARATORS}\s]\s?[{_SEPARATORS}]", line)
        require_room_for_items(count + len(list(islice(ends, most_items() + 1))))
        cells = list(re.finditer(_CELL, line))
        if any(cell["end"] == "\t" for cell in cells):
            raise ValidationError(_("This has several columns. Paste only one."))
        found = []
        for cell in cells:
            if cell["bare"] is None:
                quoted = cell["quoted"]
                found.append(cell["doubled"].replace('""', '"') if quoted is None else quoted)
            elif bare := cell["bare"].strip():
                found += self._unquoted(bare, line)
        return found

    def _unquoted(self, text: str, line: str) -> list[str]:
        if text.startswith('"') and line.count('"') == 1:
            problem = _(
                "The quote is not closed on this line. An item with a line break needs JSON, like "
                '["two\\nlines"].'
            )
            raise ValidationError(problem)
        if text.startswith('"'):
            raise ValidationError(
                _('Put the whole item in quotes, and write each quote within it twice: "a ""b""".')
            )
        if self.kind in _MAY_HAVE_COMMAS and not self.enum:
            if text != line or "," in text:
                problem = _(
                    "A comma or a semicolon may separate items, or be a part of one. Put each item "
                    "on its own line, without it; or put the item in quotes to keep it."
                )
                raise ValidationError(problem)
            if self.kind is None and re.fullmatch(_NOT_ONLY_TEXT, text):
                raise _two_meanings(text, _('"%s" for a text') % text, _("JSON, like [%s]") % text)
            if self.kind == "timedelta" and (parts := re.split(_BETWEEN_DURATIONS, text))[1:]:
                raise _two_meanings(text, f'"{text}"', ", ".join(f'"{part}"' for part in parts))
        elif self.kind in NUMBERS:
            has_fractions = self.kind != "int" or not self.is_declared
            if re.fullmatch(_WITH_THOUSANDS, text):
                raise _two_meanings(text, text.replace(",", ""), text.replace(",", ", "))
            if has_fractions and re.fullmatch(_WITH_DECIMAL_COMMA, text):
                one = text.replace(".", "").replace(",", ".")
                raise _two_meanings(text, one, text.replace(",", ", "))
        return text.split(",")

    def write(self, items: Sequence[Any]) -> str:
        """One item on each line. `parse` reads most lists back, but not one with other types."""
        return "\n".join(self.write_one(item) for item in plain_value(list(items)))

    def write_one(self, item: object) -> str:
        """An item as it is typed. It is in quotes if it could be taken for several, or for none."""
        if self.enum and (label := _label_to_type(self.enum, item)):
            return in_quotes_if_needed(label)
        if isinstance(item, str):
            is_text = self.kind is not None and BUILTIN[self.kind].stored == "text"
            return in_quotes_if_needed(item, is_text=is_text)
        if isinstance(item, dt.timedelta):
            amount, unit = amount_and_unit(item)
            return f"{amount}{unit}"
        if not isinstance(item, dt.datetime):
            return write(item)
        with suppress(OverflowError, ValueError):  # datetime.max for "never"; a naive one
            item = timezone.localtime(item)
        return item.isoformat(" ", "auto" if item.second or item.microsecond else "minutes")


def items_of(item_type: Any, default: object, enum: type[Enum] | None) -> Items:
    """What a declaration says about items. Raises SchemaError."""
    if item_type is Any:
        return Items()
    if item_type is None:
        items = default if isinstance(default, list | tuple) else ()
        kinds = {kind_of_value(item) for item in items}
        kind = kinds.pop() if len(kinds) == 1 else "int" if kinds == {"int", "float"} else None
        return Items(kind, enum) if kind in SIMPLE_KINDS else Items()
    kind = item_type if isinstance(item_type, str) else PYTHON_TYPES.get(item_type)
    kind = kind_of_enum(enum) if enum else kind
    if kind not in SIMPLE_KINDS:
        raise SchemaError(
            f"has items of the type {item_type!r}, which a list cannot check. Give an Enum, or one "
            f"of {', '.join(SIMPLE_KINDS)}; for any other JSON, list[Any]"
        )
    return Items(kind, enum, is_declared=True)


def in_quotes_if_needed(text: str, *, is_text: bool = True) -> str:
    """Unless the items are known to be strings, one that looks like a number needs them too."""
    if re.search(_NEEDS_QUOTES, text) or (not is_text and re.fullmatch(_NOT_ONLY_TEXT, text)):
        return '"' + text.replace('"', '""') + '"'
    return text


def is_json(text: str) -> bool:
    """Whether the text is a list in JSON, perhaps with a mistake, and not one item on each line."""
    if re.match(_BEGINS_LIKE_JSON, text) or text.strip() == "null":
        return True
    if not text.lstrip().startswith("["):
        return False
    require_room_for_json(text)
    try:
        return isinstance(json.loads(text), list)
    except (ValueError, RecursionError):
        return False


class ListField(JSONField):
    """A list with a declared type of items. It takes JSON, or one item on each line."""

    def __init__(self, items: Items, *, nullable: bool, **options: Any) -> None:
        super().__init__(**{**options, "required": False}, encoder=Encoder)
        self.items, self.empty_values = items, [None] if nullable else []

    def to_python(self, value: Any) -> Any:
        if not isinstance(value, str) or is_json(value):
            return self.with_clean_items(super().to_python(value))
        return self.items.parse(value) or (None if self.empty_values else [])

    def with_clean_items(self, value: Any) -> Any:
        return self.items.clean(value) if isinstance(value, list | tuple) else value


def _spellings(enum: type[Enum]) -> dict[str, Any]:
    """The values of the members, by label and by how they are written. The latter wins."""
    return values_by_label(enum) | {write(member.value): member.value for member in enum}


def _label_to_type(enum: type[Enum], value: object) -> str:
    """The label of the member with this value; "" if there is none, or it would mean another."""
    label = next((label_of_member(member) for member in enum if member.value == value), "")
    return label if _spellings(enum).get(label) == value else ""


def _choosing(enum: type[Enum], clean: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Like `clean`, but it takes only the values of the members, or their labels."""
    known = _spellings(enum)

    def choose(item: Any) -> Any:
        if isinstance(item, str) and item in known:
            return known[item]
        with suppress(ValidationError, ValueError):
            return enum(clean(item)).value
        labels = (in_quotes_if_needed(label_of_member(member)) for member in enum)
        problem = _("is not one of %(values)s") % {"values": ", ".join(labels)}
        raise ValidationError(_("The value %(problem)s.") % {"problem": problem})

    return choose


def at_line(number: int, error: ValidationError) -> ValidationError:
    return _at(_("Line %(number)d: %(problem)s"), number, error)


def _at(place: str, number: int, error: ValidationError) -> ValidationError:
    facts = {"number": number, "problem": " ".join(error.messages)}
    return ValidationError(place, code=REPEATS_A_PART, params=facts)


def _two_meanings(text: str, first: str, second: str) -> ValidationError:
    facts = {"text": text, "first": first, "second": second}
    return ValidationError(_("“%(text)s” has two meanings. Write %(first)s or %(second)s.") % facts)
