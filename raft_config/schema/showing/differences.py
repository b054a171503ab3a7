"""What differs between two values: by key for JSON objects, by word for long strings."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from difflib import SequenceMatcher
from itertools import groupby, pairwise
from typing import Any, Final, NamedTuple

from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _

from ..lists.list_changes import ListChange, common_ends
from ..sameness import is_same

Splitter = Callable[[str], list[str]]

SAME: Final = "same"
OLD: Final = "old"
NEW: Final = "new"

SHORT_CHARACTERS: Final = 40
"""Values up to this length are shown whole, because they are easy to compare by eye."""
MAX_WORDS: Final = 1000
"""More changed words than this are shown as one difference. Items are then compared faster."""
CONTEXT_CHARACTERS: Final = 40
MAX_SHORTENED: Final = 400
"""The maximum number of characters of one difference to show in a list."""
MARKS: Final = {
    SAME: '<span class="raft-value">{}</span>',
    OLD: "<del>{}</del>",
    NEW: "<ins>{}</ins>",
}
_ENCODER: Final = json.JSONEncoder(ensure_ascii=False)


class Part(NamedTuple):
    """A run of text that is in both values, only in the old one, or only in the new one."""

    kind: str
    text: str

    @property
    def html(self) -> SafeString:
        return format_html(MARKS[self.kind], self.text)


def words_in(text: str) -> list[str]:
    return re.findall(r"\w+|\s+|[^\w\s]", text)


def items_in(text: str) -> list[str]:
    """Split a written list into its items and what stands between them."""
    return re.findall(r'"[^"]*"|,\s*|[\[\]\n]|[^,\[\]\n]+', text)


def difference(old: str, new: str, split: Splitter = words_in) -> list[Part]:
    """Return an inline diff, or a whole replacement if a diff would be confusing.

    `split` divides a text into the pieces that are compared, and marked only as a whole.
    """
    whole = [Part(OLD, old), Part(NEW, new)]
    has_file = isinstance(old, SafeString) or isinstance(new, SafeString)
    if old == new or has_file or max(len(old), len(new)) <= SHORT_CHARACTERS:
        return whole
    objects = _json_object(old), _json_object(new)
    if None not in objects:
        return list(_by_key(*objects)) or whole
    shorter = min(old, new, key=len)
    if len(shorter) <= SHORT_CHARACTERS and " " not in shorter:
        return whole  # a short word like “on” may occur in the other value by chance
    parts = _by_word(split(old), split(new), has_items=split is not words_in)
    common = sum(len(part.text) for part in parts if part.kind == SAME)
    return parts if 2 * common >= min(len(old), len(new)) else whole


def shortened(parts: list[Part]) -> Iterator[Part]:
    """Keep a few words of context around each difference, and only the ends of a long one."""
    for place, part in enumerate(parts):
        start = part.text[:CONTEXT_CHARACTERS].rpartition(" ")[0] if place > 0 else ""
        is_last = place == len(parts) - 1
        end = "" if is_last else part.text[-CONTEXT_CHARACTERS:].partition(" ")[2]
        if part.kind == SAME and len(part.text) > 2 * CONTEXT_CHARACTERS:
            yield Part(SAME, " ".join(words for words in (start, "…", end) if words))
        elif len(part.text) > MAX_SHORTENED and not isinstance(part.text, SafeString):
            half = MAX_SHORTENED // 2
            yield Part(part.kind, f"{part.text[:half]} … {part.text[-half:]}")
        else:
            yield part


def _json_object(text: str) -> Any:
    if not text.startswith("{"):
        return None
    try:
        return json.loads(text)
    except ValueError:
        return None


def _by_key(old: dict[str, Any], new: dict[str, Any], prefix: str = "") -> Iterator[Part]:
    separator = ""
    old_order = [key for key in old if key in new]
    new_order = [key for key in new if key in old]
    if old_order != new_order:
        title = _("order of %s") % prefix.removesuffix(".") if prefix else _("order")
        yield Part(SAME, f"{title}: ")
        yield Part(OLD, ", ".join(old))
        yield Part(NEW, ", ".join(new))
        separator = "\n"
    for key in dict.fromkeys([*old, *new]):
        before, after = old.get(key), new.get(key)
        is_equal = key in old and key in new and before == after  # first, for speed
        if is_equal and is_same(before, after):
            continue
        yield Part(SAME, separator)
        separator = "\n"
        if isinstance(before, dict) and isinstance(after, dict):
            yield from _by_key(before, after, f"{prefix}{key}.")
            continue
        yield Part(SAME, f"{prefix}{key}: ")
        if key in old:
            yield Part(OLD, _json(before))
        if key in new:
            yield Part(NEW, _json(after))


def _json(value: Any) -> str:
    return str(value) if type(value) is int else _ENCODER.encode(value)  # `dumps` is slow to start


def _by_word(before: list[str], after: list[str], *, has_items: bool) -> list[Part]:
    prefix_length, suffix_length = common_ends(before, after)
    old_middle = before[prefix_length : len(before) - suffix_length]
    new_middle = after[prefix_length : len(after) - suffix_length]
    parts = [Part(SAME, "".join(before[:prefix_length]))]
    is_long = len(old_middle) + len(new_middle) > MAX_WORDS
    if is_long and has_items:
        pieces = (part for part in _by_item(old_middle, new_middle) if part.text)
        for kind, run in groupby(pieces, lambda part: part.kind):
            parts.append(Part(kind, "".join(part.text for part in run)))
    elif is_long:
        parts += [Part(OLD, "".join(old_middle)), Part(NEW, "".join(new_middle))]
    else:
        removed = added = ""
        matcher = SequenceMatcher(None, old_middle, new_middle, autojunk=False)
        for kind, old_start, old_end, new_start, new_end in matcher.get_opcodes():
            old_words = "".join(old_middle[old_start:old_end])
            new_words = "".join(new_middle[new_start:new_end])
            # Consecutive changed words form one difference, including the spaces between them.
            if kind == "equal" and (old_words.strip() or not (removed and added)):
                parts += [Part(OLD, removed), Part(NEW, added), Part(SAME, old_words)]
                removed = added = ""
            else:
                removed += old_words
                added += new_words
        parts += [Part(OLD, removed), Part(NEW, added)]
    parts.append(Part(SAME, "".join(before[len(before) - suffix_length :])))
    return [part for part in parts if part.text]


def _by_item(before: list[str], after: list[str]) -> Iterator[Part]:
    """Compare two long lists, for which SequenceMatcher would take quadratic time."""
    change = ListChange(_keys_of(before), _keys_of(after))
    old_start = new_start = 0
    for old_place, new_place in change.unmoved_places:
        yield Part(OLD, "".join(before[old_start:old_place]))
        yield Part(NEW, "".join(after[new_start:new_place]))
        yield Part(SAME, after[new_place])
        old_start = old_place + 1
        new_start = new_place + 1
    yield Part(OLD, "".join(before[old_start:]))
    yield Part(NEW, "".join(after[new_start:]))


def _keys_of(pieces: list[str]) -> list[tuple[str, str]]:
    """Separators all look alike, so each is identified by the piece before it."""
    keys = []
    for previous, piece in pairwise(["", *pieces]):
        is_separator = not piece.strip(", \n")
        keys.append((previous if is_separator else "", piece))
    return keys
