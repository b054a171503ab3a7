"""What differs between two values: by key for JSON objects, by word for long strings."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from difflib import SequenceMatcher
from typing import Any, Final, NamedTuple

from django.utils.safestring import SafeString
from django.utils.translation import gettext as _

from .strict_json import is_same_value

SAME: Final = "same"
OLD: Final = "old"
NEW: Final = "new"

SHORT_CHARACTERS: Final = 40
"""Values up to this length are shown whole, because they are easy to compare by eye."""
MAX_WORDS: Final = 1000
"""More changed words than this are shown as one difference."""
CONTEXT_CHARACTERS: Final = 40
MAX_SHORTENED: Final = 400
"""The maximum number of characters of one difference to show in a list."""


class Part(NamedTuple):
    """A run of text that is in both values, only in the old one, or only in the new one."""

    kind: str
    text: str


def difference(old: str, new: str) -> list[Part]:
    """Return an inline diff, or a whole replacement if a diff would be confusing."""
    whole = [Part(OLD, old), Part(NEW, new)]
    has_file = isinstance(old, SafeString) or isinstance(new, SafeString)
    if old == new or has_file or max(len(old), len(new)) <= SHORT_CHARACTERS:
        return whole
    objects = _object(old), _object(new)
    if None not in objects:
        return list(_by_key(*objects)) or whole
    shorter = min(old, new, key=len)
    if len(shorter) <= SHORT_CHARACTERS and " " not in shorter:
        return whole  # a short word like “on” may occur in the other value by chance
    parts = _by_word(old, new)
    common = sum(len(part.text) for part in parts if part.kind == SAME)
    return parts if 2 * common >= min(len(old), len(new)) else whole


def shortened(parts: list[Part]) -> Iterator[Part]:
    """Keep a few words of context around each difference, and only the ends of a long one."""
    for place, part in enumerate(parts):
        start = part.text[:CONTEXT_CHARACTERS].rpartition(" ")[0] if place > 0 else ""
        is_last = place == len(parts) - 1
        end = "" if is_last else part.text[-CONTEXT_CHARACTERS:].partition(" ")[2]
        if part.kind == SAME and len(part.text) > 2 * CONTEXT_CHARACTERS:
            yield Part(SAME, f"{start and f'{start} '}…{end and f' {end}'}")
        elif len(part.text) > MAX_SHORTENED and not isinstance(part.text, SafeString):
            half = MAX_SHORTENED // 2
            yield Part(part.kind, f"{part.text[:half]} … {part.text[-half:]}")
        else:
            yield part


def _object(text: str) -> Any:
    try:
        found = json.loads(text) if text.startswith("{") else None
    except ValueError:
        return None
    return found if isinstance(found, dict) else None


def _by_key(old: dict[str, Any], new: dict[str, Any], prefix: str = "") -> Iterator[Part]:
    separator = ""
    if [key for key in old if key in new] != [key for key in new if key in old]:
        title = _("order of %s") % prefix.removesuffix(".") if prefix else _("order")
        yield from (Part(SAME, f"{title}: "), Part(OLD, ", ".join(old)), Part(NEW, ", ".join(new)))
        separator = "\n"
    for key in dict.fromkeys([*old, *new]):
        before, after = old.get(key), new.get(key)
        if key in old and key in new and is_same_value(before, after):
            continue
        yield Part(SAME, separator)
        separator = "\n"
        if isinstance(before, dict) and isinstance(after, dict):
            yield from _by_key(before, after, f"{prefix}{key}.")
            continue
        yield Part(SAME, f"{prefix}{key}: ")
        if key in old:
            yield Part(OLD, json.dumps(before, ensure_ascii=False))
        if key in new:
            yield Part(NEW, json.dumps(after, ensure_ascii=False))


def _by_word(old: str, new: str) -> list[Part]:
    before, after = (re.findall(r"\w+|\s+|[^\w\s]", text) for text in (old, new))
    start = 0
    while start < min(len(before), len(after)) and before[start] == after[start]:
        start += 1
    end = 0
    while end < min(len(before), len(after)) - start and before[-1 - end] == after[-1 - end]:
        end += 1
    first, second = before[start : len(before) - end], after[start : len(after) - end]
    parts = [Part(SAME, "".join(before[:start]))]
    if len(first) + len(second) > MAX_WORDS:
        parts += [Part(OLD, "".join(first)), Part(NEW, "".join(second))]
    else:
        removed = added = ""
        for kind, i, j, k, m in SequenceMatcher(None, first, second, autojunk=False).get_opcodes():
            left, right = "".join(first[i:j]), "".join(second[k:m])
            # Consecutive changed words form one difference, including the spaces between them.
            if kind == "equal" and (left.strip() or not (removed and added)):
                parts += [Part(OLD, removed), Part(NEW, added), Part(SAME, left)]
                removed = added = ""
            else:
                removed, added = removed + left, added + right
        parts += [Part(OLD, removed), Part(NEW, added)]
    parts.append(Part(SAME, "".join(before[len(before) - end :])))
    return [part for part in parts if part.text]
