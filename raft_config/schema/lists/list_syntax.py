"""The separators and quotes in a typed list, and how it differs from JSON or from a table.

Nothing here depends on the type of the items. `list_text` has the rest of the format.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final

from ..typed_input.size import most_items, require_room_for_json
from ..typed_input.text import is_empty_word

SEPARATORS: Final = ",;\t\N{FULLWIDTH COMMA}\N{FULLWIDTH SEMICOLON}\N{IDEOGRAPHIC COMMA}،؛"
QUOTES: Final = "\"'“”„«»\N{LEFT SINGLE QUOTATION MARK}\N{RIGHT SINGLE QUOTATION MARK}"
# These two repeat their group once for each quote or comma. A group that is repeated for each
# character would take 200 bytes of memory for each.
_WITHIN_QUOTES: Final = r'[^"]*(?:""[^"]*)*'
_BARE_ITEM: Final = rf"[^{SEPARATORS}]*(?:(?<=\d),(?=\d)[^{SEPARATORS}]*)*"
CELL: Final = (
    rf'[^\S\t]*(?:(?:"(?P<doubled>{_WITHIN_QUOTES})"|[{QUOTES}](?P<quoted>[^{QUOTES}]*)[{QUOTES}])'
    rf"[^\S\t]*|(?P<bare>{_BARE_ITEM}))(?P<end>[{SEPARATORS}]|\Z)"
)
_QUOTED_ITEM: Final = rf'"{_WITHIN_QUOTES}"|[{QUOTES}][^{QUOTES}]*[{QUOTES}]'
_BARS: Final = "|\N{BOX DRAWINGS LIGHT VERTICAL}"
"""What sqlite3 and psql print between columns. They never separate items."""
_WITHIN_CELL: Final = rf"[^\s{SEPARATORS}{_BARS}]"
_QUOTED_CELL: Final = rf"(?<!{_WITHIN_CELL})(?P<item>{_QUOTED_ITEM})(?!{_WITHIN_CELL})"
QUOTED_ITEM_OR_COMMA: Final = rf"{_QUOTED_CELL}|,"
_MAIL_ADDRESS: Final = rf"(?<!{_WITHIN_CELL})[\w.+-]+@[\w.-]+"
_ROW_OF_IDS: Final = rf'[\d"\s.+\-{SEPARATORS}{_BARS}]+'
_END_OF_CELL: Final = rf" *(?=[{SEPARATORS}]|$)"
_COLOUR: Final = rf"#(?!\d+\b)(?:[0-9a-fA-F]{{3}}){{1,2}}{_END_OF_CELL}"
"""Not `#123`, which may be the number of a ticket."""
_TAG_CELL: Final = rf"(?:^|[{SEPARATORS}] *)#\w+{_END_OF_CELL}"
_END_OF_HOST: Final = r"\.\w+ +(?=#(?:\w{3}|[a-zA-Z]+)\b)"
"""After a host or a mail address, `#bad` and `#2fa` are words, although they are colours too."""
_REMARK: Final = rf"(?:{_END_OF_HOST}|(?:(?<=\s)|^(?=#+$|#\S*\s))(?!{_COLOUR}))(?P<remark>#.*)"
"""A `#` after a space, or before several words. A cell such as `#general` is an item."""
_RULER: Final = r"(?=.*[-─═]{4}|.*[+|┼╪]|.*-- +--)(?=.*[-─═]{2})[-+|: \u2500-\u257f]+"
"""The line above or below the header of a table, as in `----+------` or `| --- | --- |`."""
_FOOTER: Final = r"\(\d+ rows?\)"
"""The last line that psql prints."""
_WRAPPED_LINE: Final = rf"[^{SEPARATORS}]*(?P<separator>[{SEPARATORS}]) .*(?P=separator).*"
"""`1, 2,` and `1, 2, 3` are how people break a list, but not how programs save a row."""
INVISIBLE: Final = "\N{ZERO WIDTH NO-BREAK SPACE}\N{ZERO WIDTH SPACE}"
_NEEDS_QUOTES: Final = rf"\A\Z|\A[\s{QUOTES}{INVISIBLE}]|[\s{INVISIBLE}]\Z|[{SEPARATORS}\n]"
NOT_ONLY_TEXT: Final = r"-?(0|[1-9][0-9]*)(\.[0-9]+)?|true|false|null"
WITH_THOUSANDS: Final = r"[+-]?\d{1,3}(,\d{2,3})*,\d{3}(\.\d+)?"
# Also matches malformed JSON, which must not be split into items. `[draft]` and `[2024] Report` are
# ordinary items.
_BEGINS_LIKE_JSON: Final = rf"\s*(\[\s*[{QUOTES}\[{{]|\[[^\]\n]*(\n|\Z|, *\])|\{{\s*[{QUOTES}}}])"


def in_quotes_if_needed(text: str, *, is_text: bool = True) -> str:
    """Quote the item if it would otherwise be misread.

    Unless the items are known to be strings, this includes an item that looks like a number.
    """
    is_whole_list = is_empty_word(text) or is_json(text)
    is_other_type = not is_text and re.fullmatch(NOT_ONLY_TEXT, text)
    is_row = re.search(f"[{_BARS}]", text) and _has_only_ids(text)
    is_no_item = is_row or re.fullmatch(f"{_RULER}|{_FOOTER}", text.strip()) or remark_in(text)
    if re.search(_NEEDS_QUOTES, text) or is_whole_list or is_other_type or is_no_item:
        return in_quotes(text)
    return text


def in_quotes(text: str) -> str:
    return '"' + text.replace('"', '""') + '"'


def is_json(text: str) -> bool:
    """Whether the string is a JSON list, possibly malformed, rather than one item per line."""
    if re.match(_BEGINS_LIKE_JSON, text) or text.strip() == "null":
        return True
    if not text.lstrip().startswith("["):
        return False
    require_room_for_json(text)
    try:
        return isinstance(json.loads(text), list)
    except (ValueError, RecursionError):
        return False


def has_ruler_or_footer(text: str) -> bool:
    """Whether a database's shell has printed this. Its names and its header look like any items."""
    top = [line[0].strip() for line in islice(re.finditer(r"\S[^\r\n]*", text), 2)]
    if len(top) <= 1:
        return False
    last_line = text.rstrip().rpartition("\n")[2]
    has_ruler = any(re.fullmatch(_RULER, line) for line in top)
    return has_ruler or bool(re.fullmatch(_FOOTER, last_line))


def numbered_lines(text: str) -> Iterator[tuple[int, str]]:
    """Each line that is not blank, with its number, and without the space around it."""
    lines = text.replace("\r\n", "\n").replace("\r", "\n").split("\n")
    for number, line in enumerate(lines, 1):
        if stripped := line.strip().strip(INVISIBLE).strip():
            yield number, stripped


def remark_in(line: str) -> str:
    """What looks like a remark outside quotes, as in `mill.example #pilot`; "" if there is none."""
    if "#" not in line:
        return ""
    matches = re.finditer(f"{_QUOTED_CELL}|{_TAG_CELL}|{_REMARK}", line)
    return next((match["remark"] for match in matches if match["remark"]), "")


def line_with_columns(text: str, *, is_free_text: bool) -> int | None:
    """The first line with several columns, if a program could have saved the text as a table.

    `1,2` above `3,4` could also be a wrapped list. It counts as a table, because that mistake costs
    only a message, whereas the opposite one gives a flag to the wrong customers.
    """
    for separator in SEPARATORS + _BARS:
        if separator not in text:
            continue
        rows = {number: re.sub(_QUOTED_CELL, '"', line) for number, line in numbered_lines(text)}
        # A single quoted cell may be a title, or an empty row.
        rows = {number: row for number, row in rows.items() if row != '"'}
        if is_free_text or separator in _BARS:  # `Doe, John` and `auth0|17` are names
            rows = {number: row for number, row in rows.items() if _has_only_ids(row)}
        if _has_columns(list(rows.values()), separator):
            return next(number for number, row in rows.items() if separator in row)
    return None


def _has_only_ids(row: str) -> bool:
    """Whether each cell is a number, a mail address, or one quote in place of a quoted cell."""
    return bool(re.fullmatch(_ROW_OF_IDS, re.sub(_MAIL_ADDRESS, "0", row)))


def _is_wrapped(rows: Sequence[str]) -> bool:
    """Whether the lines are broken as people break a list, and not as programs save rows."""
    if all(re.fullmatch(_WRAPPED_LINE, row) for row in rows[:-1]):
        return True
    continues = [row[-1] in SEPARATORS for row in rows]
    is_continued = [row[0] in SEPARATORS for row in rows]
    ends_with_item = all(continues[:-1]) and not continues[-1]
    starts_with_item = all(is_continued[1:]) and not is_continued[0]
    is_even = len({len(re.findall(f"[{SEPARATORS}]", row)) for row in rows}) == 1
    return (ends_with_item or starts_with_item) and not is_even


def _has_columns(rows: Sequence[str], separator: str) -> bool:
    """Whether two rows have the same number of cells, and more than one column is in use.

    The other rows may be shorter or longer. Among single ids, one row like `1002,5` is enough.
    """
    if all(re.fullmatch(WITH_THOUSANDS, row) for row in rows):  # `1,000` has its own message
        return False
    if len(rows) == 1 or _is_wrapped(rows):
        return False
    rows_by_width = defaultdict(list)
    for row in rows:
        rows_by_width[row.count(separator) + 1].append(row)
    if rows_by_width.keys() == {1, 2}:
        pair = rows_by_width[2][0]
        if f"{separator} " not in pair and not re.fullmatch(WITH_THOUSANDS, pair):
            return _uses_two_columns(rows_by_width[2], separator)
    return any(
        len(alike) > 1 and _uses_two_columns(alike, separator) for alike in rows_by_width.values()
    )


def _uses_two_columns(rows: Sequence[str], separator: str) -> bool:
    filled_columns = set()
    for row in rows:
        for column, cell in enumerate(row.split(separator)):
            if cell.strip():
                filled_columns.add(column)
            if len(filled_columns) > 1:
                return True
    return False


def count_matches(pattern: str, text: str) -> int:
    """Count the matches, but stop as soon as there are more than a list can hold."""
    matches = islice(re.finditer(pattern, text), most_items() + 1)
    return len(list(matches))
