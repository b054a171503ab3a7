"""How a page shows what differs between two values."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final
from unicodedata import bidirectional

from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _

from ..schema.differences import NEW, OLD, SAME, Part

MARKS: Final = {
    SAME: '<span class="raft-value">{}</span>',
    OLD: "<del>{}</del> ",
    NEW: "<ins>{}</ins>",
}
"""The markup within one line. Two columns are marked up in `_value.html` instead."""
ARROW: Final = (
    '<span class="raft-arrow" aria-hidden="true">→</span><span class="visually-hidden">{}</span> '
)


def truncated(text: str, length: int) -> str:
    """The first `length` characters, and an ellipsis if there are more. HTML is never cut."""
    return text if len(text) <= length or isinstance(text, SafeString) else f"{text[:length]}…"


def as_html(parts: Sequence[Part]) -> SafeString:
    """The parts with their marks. A whole replacement reads "old → new"."""
    if [part.kind for part in parts] != [OLD, NEW]:
        marked = "".join(format_html(MARKS[part.kind], part.text) for part in parts)
        return format_html("<bdi>{}</bdi>", SafeString(marked))
    # Without <bdi>, two values in Arabic would change places around the arrow.
    old, new = (part.text for part in parts)
    both = "<bdi><del>{}</del></bdi> {}<bdi><ins>{}</ins></bdi>"
    return format_html(both, old, format_html(ARROW, _("to")), new)


def isolated(text: str) -> str:
    """Keep right-to-left text from reordering its surroundings, as <bdi> does in HTML."""
    is_right_to_left = any(bidirectional(each) in ("R", "AL", "RLO", "RLE") for each in text)
    return (
        f"\N{FIRST STRONG ISOLATE}{text}\N{POP DIRECTIONAL ISOLATE}" if is_right_to_left else text
    )
