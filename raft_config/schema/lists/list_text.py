"""How people write the items of a list.

Each item stands on its own line, in the same form as a single value. A comma or semicolon also
separates items, unless it could be part of an item. In that case the line is rejected, and the user
can resolve the ambiguity with quotes, as in a CSV file. A table is rejected too: its other columns
would become items. So is a remark after a `#`, which would become an item or a part of one.
"""

from __future__ import annotations

import datetime as dt
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, Final

from django.core.exceptions import ValidationError
from django.utils.translation import gettext as _

from ...exceptions import noop
from ..showing.shortening import shorten
from ..strict_json import plain_value
from ..typed_input.labels import member_labels
from ..typed_input.size import require_room, require_room_for_items
from ..typed_input.text import (
    MAX_REPEATED_CHARACTERS,
    amount_and_unit,
    clock,
    date_and_time,
    duration_parts,
    is_empty_word,
    parse_decimal,
    parse_float,
    read_datetime,
    read_duration,
    read_time,
    two_meanings,
    write,
)
from ..value_types.kinds import BUILTIN
from .item_types import CHOICE, NUMBERS, PLAIN_TYPES, Items, error_at
from .list_syntax import (
    CELL,
    NOT_ONLY_TEXT,
    QUOTED_ITEM_OR_COMMA,
    QUOTES,
    SEPARATORS,
    WITH_THOUSANDS,
    count_matches,
    has_ruler_or_footer,
    in_quotes,
    in_quotes_if_needed,
    line_with_columns,
    numbered_lines,
    remark_in,
)

UNCLEAR_SEPARATOR: Final = noop(
    "A comma or a semicolon may separate items, or be a part of one. Put each item on its own "
    "line, without it; or put the item in quotes to keep it."
)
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
_FREE_TEXT: Final = (None, "str")
_PARSERS_WITH_COMMAS: Final[Mapping[str, Callable[[str], object]]] = {
    "float": parse_float,
    "decimal": parse_decimal,
    "time": read_time,
    "datetime": read_datetime,
    "timedelta": read_duration,
}
_HAS_MARKS: Final = f"[{SEPARATORS}{QUOTES}]"
_PLAIN_ITEMS: Final[Mapping[str | None, str]] = {
    "int": r"[0-9]{1,18}",
    "str": r"(?!null\Z|[+-]+\Z)[\w.@+-]+",
    "email": r"\w[\w.+'-]*@[\w.-]+",
}
"""An id, an address or a simple name, which has only one meaning and never needs quotes."""
_WITH_DECIMAL_COMMA: Final = r"[+-]?(\d+|\d{1,3}(\.\d{3})+),\d+"
_SEPARATING_COMMA: Final = r",[^;\r\n]*,|, +\S"
_ROUND_THOUSANDS: Final = r"\d,000\b"
_BETWEEN_DURATIONS: Final = r"(?<=[^\W\d])\s+(?=[\d.,]+\s*[^\W\d])"


@dataclass(frozen=True)
class ListText:
    """Parses and formats the items of one type. For an Enum, the items are the members' values."""

    items: Items

    @property
    def examples(self) -> list[str]:
        """Example inputs, for item types whose format is not obvious."""
        if self.items.enum:
            return [self.write_one(member.value) for member in self.items.enum]
        return _EXAMPLES[str(self.items.kind)].split("|")

    @property
    def ambiguous_separators(self) -> str:
        """The separators that `parse` refuses beside any unquoted item: all, in free text."""
        return SEPARATORS if self.items.kind in _FREE_TEXT and not self.items.enum else ""

    def parse(self, text: str, zone: dt.tzinfo | None = None) -> list[Any]:
        """Parse the items. Raises a ValidationError that includes the line number."""
        require_room_for_items(count_matches(r"\S.*", text))
        self._require_no_remark(text)
        self._require_no_table(text)
        return self.parse_lines(text, zone)

    def _require_no_remark(self, text: str) -> None:
        # A colour has a `#`, and a label may have one. With a remark, neither would be valid.
        if "#" not in text or self.items.enum or self.items.kind in (CHOICE, "colour"):
            return
        problem = _("“%s” looks like a remark. Remove it, or put the item in quotes to keep it.")
        for number, line in numbered_lines(text):
            if remark := remark_in(line):
                error = ValidationError(problem % shorten(remark, MAX_REPEATED_CHARACTERS))
                raise at_line(number, error)

    def _require_no_table(self, text: str) -> None:
        advice = _("If it is not a table, put each item on its own line, or write JSON.")
        rows = self._without_inner_commas(text)
        if number := line_with_columns(rows, is_free_text=bool(self.ambiguous_separators)):
            problem = _("This has several columns. Paste only one.")
            raise at_line(number, ValidationError([problem, advice]))
        if has_ruler_or_footer(text):
            problem = _(
                "This is a table. Paste only one column, without the header and the footer."
            )
            raise at_line(1, ValidationError([problem, advice]))

    def _without_inner_commas(self, text: str) -> str:
        """A comma within one value, such as `2,50` or a URL, does not begin a column."""
        if self.items.kind == "url":
            return re.sub(r'[,;](?=[^\s"])', "", text)
        if self.items.kind not in _PARSERS_WITH_COMMAS:
            return text
        cell = r"[^;\t\r\n]+"
        return re.sub(cell, lambda found: "0" if self._is_one_value(found[0]) else found[0], text)

    def parse_lines(self, text: str, zone: dt.tzinfo | None = None) -> list[Any]:
        """Like `parse`, for a text that is known to have only items."""
        if is_empty_word(text):
            return []
        clean = self.items.cleaner(zone)
        items: list[Any] = []
        lines = dict(numbered_lines(text))
        if self._are_written_plainly(lines.values()):
            require_room(max(lines.values(), key=len, default=""))
            plain = list(map(PLAIN_TYPES[self.items.kind], lines.values()))
            if self.items.are_plain(plain):  # otherwise the loop finds the line with the mistake
                return plain
        is_column = len(lines) > 1 and not re.search(_SEPARATING_COMMA, text)
        for number, line in lines.items():
            if len(lines) > 1 and self._is_empty_cell(line):
                continue
            try:
                cells = self._cells(line, len(items), is_column=is_column)
                items += [self._parse_cell(cell, clean) for cell in cells]
            except ValidationError as error:
                raise at_line(number, error) from error
        return items

    def _is_empty_cell(self, line: str) -> bool:
        """Whether this is an empty row of a CSV file. In a list of strings, it is an item."""
        if line != '""' or self.items.kind in (None, CHOICE):
            return False
        return not BUILTIN[str(self.items.kind)].may_be_blank

    def _are_written_plainly(self, texts: Iterable[str]) -> bool:
        """Whether each text is one id or one simple name. A long column usually has no others."""
        if self.items.enum or self.items.kind not in _PLAIN_ITEMS:
            return False
        pattern = re.compile(_PLAIN_ITEMS[self.items.kind])
        return all(map(pattern.fullmatch, texts))

    def _parse_cell(self, cell: str, clean: Callable[[Any], Any]) -> Any:
        try:  # a row of ids may be long, and the form field is slow
            is_integer = self.items.kind == "int" and re.fullmatch(_PLAIN_ITEMS["int"], cell)
            return clean(int(cell) if is_integer and not self.items.enum else cell)
        except ValidationError as error:
            if self.items.kind == "int" and not (self.items.is_declared or self.items.enum):
                # A list with an inferred type has always accepted fractions.
                with suppress(ValueError):
                    return parse_float(cell)
            if getattr(error, "code", None) == "ambiguous":  # the message already quotes the input
                raise
            quoted_cell = _("“%s”") % shorten(cell, MAX_REPEATED_CHARACTERS)
            problem = " ".join(error.messages)
            raise ValidationError(f"{quoted_cell}: {problem}") from error

    def _cells(self, line: str, count: int, *, is_column: bool) -> list[str]:
        """Split a line into items and unquote them. `count` is the number of items so far.

        In a column, `7,19` is one number. Anywhere else, it could also be two.
        """
        require_room(line)
        if not re.search(_HAS_MARKS, line):
            return self._unquoted(line, line)
        item_end = rf"[^{SEPARATORS}\s]\s?[{SEPARATORS}]"
        require_room_for_items(count + count_matches(item_end, line))
        cells = list(re.finditer(CELL, line))
        if any(cell["end"] == "\t" for cell in cells):
            raise ValidationError(_("This has several columns. Paste only one."))
        if self.items.kind == "timedelta":  # without a unit, `30,60` is more often two durations
            self._require_clear_commas(line)
        if self._is_one_value(line):
            if not is_column:
                self._require_clear_commas(line)
            return [line]
        if self._may_be_one_duration(line):
            parts = [part.strip() for part in line.split(",")]
            raise two_meanings(line, " ".join(parts), ", ".join(map(in_quotes, parts)))
        items = []
        for cell in cells:
            if cell["quoted"] is not None:
                items.append(cell["quoted"])
            elif cell["doubled"] is not None:
                items.append(cell["doubled"].replace('""', '"'))
            elif bare := cell["bare"].strip():
                # A URL has no spaces, so a separator that is followed by one is not a part of it.
                is_closed = not cell["end"] or line.startswith(" ", cell.end())
                stands_alone = self.items.kind == "url" and is_closed
                items += self._unquoted(bare, bare if stands_alone else line)
        return items

    def _is_one_value(self, text: str) -> bool:
        """Whether the comma is part of one valid value, as in `2,50` or `1 day, 2:00:00`."""
        parser = _PARSERS_WITH_COMMAS.get(str(self.items.kind))
        if parser is None or self.items.enum or text.count(",") != 1:
            return False
        try:
            parser(text)
        except (ValidationError, ValueError):
            return False
        return True

    def _may_be_one_duration(self, line: str) -> bool:
        """Whether the line could also mean a single duration, like `1 hour, 30 minutes`."""
        parts = line.split(",")
        return self.items.kind == "timedelta" and len(parts) > 1 and _has_decreasing_units(parts)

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
        if self.items.enum:
            return text.split(",")
        if self.items.kind in _FREE_TEXT or self.items.kind == "url":
            self._require_one_text(text, line)
        elif self.items.kind == "timedelta":
            parts = re.split(_BETWEEN_DURATIONS, text)
            if len(parts) > 1 and not _has_decreasing_units(parts):
                raise two_meanings(text, in_quotes(text), ", ".join(map(in_quotes, parts)))
        # In `2,50; 3,75` and `1,5h, 2h`, the comma within an item does not look like a separator.
        if (";" in line or self.items.kind == "timedelta") and self._is_one_value(text):
            return [text]
        if self.items.kind in NUMBERS:
            self._require_clear_commas(text)
        return text.split(",")

    def _require_one_text(self, text: str, line: str) -> None:
        """Raise ValidationError if a separator on the line could be a part of the item."""
        if text != line or "," in text:
            raise ValidationError(_(UNCLEAR_SEPARATOR))
        if self.items.kind is None and re.fullmatch(NOT_ONLY_TEXT, text):
            raise two_meanings(text, _('"%s" for a text') % text, _("JSON, like [%s]") % text)

    def _require_clear_commas(self, text: str) -> None:
        """Raise ValidationError if the string could be one number, or several."""
        several = text.replace(",", ", ")
        if re.fullmatch(WITH_THOUSANDS, text):
            raise two_meanings(text, text.replace(",", ""), several)
        has_fractions = self.items.kind != "int" or not self.items.is_declared
        if has_fractions and re.fullmatch(_WITH_DECIMAL_COMMA, text):
            raise two_meanings(text, text.replace(".", "").replace(",", "."), several)

    def with_commas_as_separators(self, text: str) -> str:
        """Rewrite an environment variable for `parse`: each unquoted comma separates items.

        `2,50; 3,75` and `1,000` were not written that way, so they are read like any other input.
        """
        if self.items.kind in _PARSERS_WITH_COMMAS and ";" in text:
            return text
        if self.items.kind in NUMBERS and re.search(_ROUND_THOUSANDS, text):
            return text
        if self.items.kind in _FREE_TEXT or self.items.kind == "url":
            separator = "\n"
        elif self.items.kind == "timedelta":
            separator = " ; "
        else:
            separator = ", "
        return re.sub(QUOTED_ITEM_OR_COMMA, lambda match: match["item"] or separator, text)

    def on_one_line(self, texts: Sequence[str]) -> str:
        """Join formatted items. Quote each one if `parse` could read the result as one item."""
        line = ", ".join(texts)
        is_free_text = self.items.kind in _FREE_TEXT and not self.items.enum
        if len(texts) > 1 and (is_free_text or self._may_be_one_duration(line)):
            return ", ".join(text if text.startswith('"') else in_quotes(text) for text in texts)
        return line

    def write(self, items: Sequence[Any]) -> str:
        """Format one item per line. `parse` reads this back, unless items have other types."""
        return "\n".join(self.write_each(plain_value(list(items))))

    def write_each(self, items: Sequence[Any]) -> list[str]:
        """`write_one` for each item."""
        if self.need_no_quotes(items):
            return list(map(str, items))
        return [self.write_one(item) for item in items]

    def need_no_quotes(self, items: Sequence[Any]) -> bool:
        """Whether these are ids or simple names, which `parse` reads back as they are."""
        if not self.items.are_plain(items):
            return False
        return self.items.kind == "int" or self._are_written_plainly(items)

    def write_one(self, item: object) -> str:
        """Format one item as input. Quote it if it could be mistaken for several items, or none."""
        if self.items.enum and (label := member_labels(self.items.enum).label_of(item)):
            return in_quotes_if_needed(label)
        if isinstance(item, str):
            kind = BUILTIN.get(self.items.kind or "")
            return in_quotes_if_needed(item, is_text=kind is not None and kind.stored == "text")
        if isinstance(item, dt.timedelta):
            amount, unit = amount_and_unit(item)
            return f"{amount}{unit}"
        if isinstance(item, dt.datetime):
            return date_and_time(item)
        return clock(item) if isinstance(item, dt.time) else write(item)


def _has_decreasing_units(durations: Sequence[str]) -> bool:
    """Whether the strings could be parts of one duration, because their units decrease."""
    parts = [duration_parts(text.strip()) for text in durations]
    units = [unit for part in parts for _amount, unit in part]
    return all(parts) and all(first > second for first, second in pairwise(units))


def at_line(number: int, error: ValidationError) -> ValidationError:
    return error_at(_("Line %(number)d: %(problem)s"), number, error)
