"""The items of a list as people write them."""

from __future__ import annotations

import datetime as dt
import json
import re
from contextlib import suppress
from typing import Final

from django.utils import timezone

from .text import write

_NEEDS_QUOTES: Final = r"""\A\Z|\A[\s"'“”„‘‚«»\[{]|\s\Z|[,;，、；\x00-\x1f\x85\u2028\u2029]"""  # noqa: RUF001
_NOT_TEXT: Final = r"(?i)[-+]?[\d.][\d.:e+-]*|true|false|null|none"


def quoted_item(text: str, *, is_text: bool = True) -> str:
    """A string among items: in quotes if it could be taken for several, or for none.

    Unless the items are known to be strings, one that looks like a number is in quotes too.
    """
    needs_quotes = re.search(_NEEDS_QUOTES, text) or (not is_text and re.fullmatch(_NOT_TEXT, text))
    return json.dumps(text, ensure_ascii=False) if needs_quotes else text


def write_item(item: object) -> str:
    """An item that is not a string. A datetime is in the reader's zone, and names its offset."""
    if not isinstance(item, dt.datetime):
        return write(item)
    with suppress(OverflowError, ValueError):  # datetime.max for "never"; a naive one
        item = timezone.localtime(item)
    return item.isoformat(" ", "auto" if item.second or item.microsecond else "minutes")
