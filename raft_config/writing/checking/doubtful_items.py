"""Finds the items of a named list that will not match as they were meant.

These patterns are far narrower than the guesses for a rule (`schema.conditions.mistakes`). A list
has thousands of real names, such as E*TRADE or "Acme, Inc.", and each is a chance of a false alarm.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from typing import Final

from django.utils.translation import gettext as _

from ...schema.conditions.operands import network_in
from ...schema.conditions.phrases import short_list

MAX_NAMED: Final = 10
MAX_CHARACTERS: Final = 300
"""A longer item is not searched, and a longer list is cut."""

_MAIL: Final = r"[\w.+-]+@[\w-]+(?:\.[\w-]+)+"
_IPV4: Final = r"\d{1,3}(?:\.\d{1,3}){3}"
_IPV6: Final = r"[\da-f]{0,4}(?::[\da-f]{0,4}){2,7}"
_IP: Final = rf"(?:{_IPV4}|{_IPV6})"
_ADDRESS: Final = rf"(?:{_MAIL}|{_IP}(?:/\d+)?)"
_DOMAIN: Final = r"[\w-]+(?:\.[\w-]+)*\.[a-z]{2,}"
_INVISIBLE: Final = r"[\s\u200b\ufeff]"

_MISTAKES: Final = (
    # Wildcards
    r"\*\S*|\S+\*",  # *@spam.example, test-*
    r"\S*(?:\*[@.]|[@./]\*)\S*",  # ada@*.example, 10.*.0.1
    rf"[%.@]@?{_DOMAIN}",  # @spam.example, .spam.example, %@spam.example
    r"(?:\d{1,3}\.){1,3}x(?:\.x)*",  # 10.0.0.x
    r"\^\S+|\S*\\\.\S+",  # a regular expression
    # Ranges
    rf"{_IP} ?(?:-|\N{{EN DASH}}|\.\.| to ) ?[\da-f.:]+",
    r"\d+(?: ?\.\. ?| to )\d+",
    # Remarks, and several values in one item
    rf"{_ADDRESS}(?:\s.*|[,;#].*)",  # 10.0.0.0/8 # office
    rf".*<{_MAIL}>|mailto:.*",  # Ada <ada@example.org>
    r"(?:#|//) .*|\S+\s+(?:#|//) .*",  # "# testers", "ada # until May"
    # What a spreadsheet or a copied text leaves behind
    r"-",
    rf"{_INVISIBLE}.*|.*{_INVISIBLE}|.*[\t\r\n].*",
)
_MISTAKE: Final = re.compile("|".join(_MISTAKES), re.IGNORECASE | re.DOTALL)
_NETWORK: Final = re.compile(rf"{_IP}/\d+", re.IGNORECASE)
_PLAIN: Final = re.compile(rf"\w+|{_MAIL}")


def doubts_about(name: str, items: Sequence[str]) -> list[str]:
    """One warning for all doubtful items, or none. `name` is how it calls the list."""
    doubtful = [item for item in dict.fromkeys(items) if _is_doubtful(item)]
    if not doubtful:
        return []
    text = _(
        "%(name)s has items that match only exactly as they are written: %(items)s. A named "
        "list has no wildcards, ranges or remarks, so write one value or one network like "
        "10.0.0.0/8 in each item."
    )
    listed = short_list(doubtful, MAX_CHARACTERS, MAX_NAMED, write=_in_quotes)
    return [text % {"name": name, "items": listed}]


def _is_doubtful(item: str) -> bool:
    if len(item) > MAX_CHARACTERS or _PLAIN.fullmatch(item):  # for speed
        return False
    if _NETWORK.fullmatch(item):
        return network_in(item) is None  # such as 10.0.0.0/33
    return bool(_MISTAKE.fullmatch(item))


def _in_quotes(item: str) -> str:
    """The quotes show a space at either end."""
    return json.dumps(item, ensure_ascii=False)
