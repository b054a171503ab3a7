"""Finds the values in one operand that looks like a list: `101,102,103`, or a row with its tabs.

This is only a guess, for a warning. It must not split values such as `9,5` and `Doe, John`.
"""

from __future__ import annotations

import re
from typing import Final

_NUMBER: Final = r"""(?x)\D*(
        (\d+|\d{1,3}(\.\d{3})+),\d\d?   # 9,5 and 1.234,56; also iPhone14,2
        | \d\d?(,\d{3})+                # 2,500 and 1,234,567
        | \d,\d+                        # 3,1416
        | \d{1,3}(,\d{3})*,000          # 100,000
        | \d{1,3}(,\d{3})+\.\d+         # 1,234.56
    )\D*"""
_ID: Final = r"(?=.*[\d@])[\w.:/@+#-]+"
"""A word with a digit, or a mail address."""
_WORDS_WITHOUT_SPACES: Final = r"[\w.-]+(,[\w.-]+)+"
_QUOTES: Final = "\"'“”„‘’‚«»`"  # noqa: RUF001 - typographic quotes
_QUOTED_ITEM: Final = rf"(?:^|,)\s*[{_QUOTES}]((?:[^{_QUOTES}]|\b'\b)+)[{_QUOTES}]\s*(?=,|$)"


def split_cells_and_ids(operand: str) -> list[str]:
    """Split at tabs and line breaks, and at the commas between ids."""
    values = []
    for cell in re.split(r"[\t\r\n]", operand):
        values += _split_ids(cell.strip())
    return [value for value in values if value]


def split_pasted_list(operand: str) -> list[str]:
    """Like `split_cells_and_ids`, and remove the commas and quotes that a pasted list has left."""
    values = []
    for cell in split_cells_and_ids(operand):
        values += _split_cell(cell)
    stripped = [value.strip() for value in values]
    return [value for value in stripped if value]


def _split_ids(cell: str) -> list[str]:
    if "," not in cell or re.fullmatch(_NUMBER, cell):
        return [cell]
    parts = [part.strip() for part in cell.split(",")]
    are_ids = all(re.fullmatch(_ID, part) for part in parts)
    return parts if are_ids else [cell]


def _split_cell(cell: str) -> list[str]:
    if re.search(_QUOTED_ITEM, cell):
        return _split_outside_quotes(cell)
    if cell.count('"') == 1 and not re.search(r'\d"', cell):  # 27" is a size
        return [cell.strip('"')]  # a spreadsheet puts quotes around a cell with several lines
    if cell.startswith(",") or cell.endswith(","):
        return cell.split(",")
    if re.fullmatch(_WORDS_WITHOUT_SPACES, cell):
        is_full_name = cell.count(",") == 1 and cell.istitle()  # Doe,John
        is_one_value = re.fullmatch(_NUMBER, cell) or is_full_name
        return [cell] if is_one_value else cell.split(",")
    return [cell]


def _split_outside_quotes(cell: str) -> list[str]:
    values = []
    position = 0
    for quoted in re.finditer(_QUOTED_ITEM, cell):
        values += cell[position : quoted.start()].split(",")
        values.append(quoted[1])
        position = quoted.end()
    return values + cell[position:].split(",")
