"""How a page shows what differs between two values."""

from __future__ import annotations

from typing import Final
from unicodedata import bidirectional

from django.utils.html import conditional_escape, format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _

from ..history.change_summary import Style
from ..schema.differences import NEW, OLD, SAME, Part, shortened

MARKS: Final = {
    SAME: '<span class="raft-value">{}</span>',
    OLD: "<del>{}</del>",
    NEW: "<ins>{}</ins>",
}
"""The markup within one line. Two columns are marked up in `_value.html` instead."""
ARROW: Final = (
    '<span class="raft-arrow" aria-hidden="true">→</span><span class="visually-hidden">{}</span>'
)


class HtmlStyle(Style):
    """Writes the summary of a change as HTML. Everything except a SafeString is escaped."""

    def fill(self, template: str, **facts: str) -> str:
        escaped = {key: conditional_escape(fact) for key, fact in facts.items()}
        return SafeString(conditional_escape(template) % escaped)

    def value(self, text: str, kind: str = SAME) -> str:
        # Without <bdi>, two values in Arabic would change places around the arrow.
        return format_html("<bdi>{}</bdi>", format_html(MARKS[kind], truncated(text, self.width)))

    def between(self, old: str, new: str) -> str:
        return format_html("{} {} {}", old, format_html(ARROW, _("to")), new)

    def by_word(self, parts: list[Part]) -> str:
        marked = "".join(
            format_html(MARKS[part.kind], part.text) + (" " if part.kind == OLD else "")
            for part in shortened(parts)
        )
        return format_html("<bdi>{}</bdi>", SafeString(marked))


def truncated(text: str, length: int) -> str:
    """The first `length` characters, and an ellipsis if there are more. HTML is never cut."""
    return text if len(text) <= length or isinstance(text, SafeString) else f"{text[:length]}…"


def isolated(text: str) -> str:
    """Keep right-to-left text from reordering its surroundings, as <bdi> does in HTML."""
    is_right_to_left = any(
        bidirectional(character) in ("R", "AL", "RLO", "RLE") for character in text
    )
    return (
        f"\N{FIRST STRONG ISOLATE}{text}\N{POP DIRECTIONAL ISOLATE}" if is_right_to_left else text
    )
