"""How a page shows what differs between two values."""

from __future__ import annotations

from itertools import pairwise
from typing import Final

from django.utils.html import conditional_escape, format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...history.change_summary import Style
from ...schema.showing.differences import MARKS, NEW, OLD, SAME, Part, shortened

MAX_DIFFERENCES: Final = 20

ARROW: Final = (
    '<span class="raft-arrow" aria-hidden="true">→</span><span class="visually-hidden">{}</span>'
)


def first_differences(parts: list[Part]) -> list[Part]:
    """The parts for a row of a list, `shortened`. All keys of a large dict may have changed."""
    ends = []
    for place, (part, following) in enumerate(pairwise([*parts, Part(SAME, "")]), start=1):
        if part.kind != SAME and following.kind == SAME:
            ends.append(place)
    more = len(ends) - MAX_DIFFERENCES
    if more <= 0:
        return list(shortened(parts))
    rest = ngettext("and %(more)s more", "and %(more)s more", more) % {"more": more}
    return [*shortened(parts[: ends[MAX_DIFFERENCES - 1]]), Part(SAME, f" … {rest}")]


def inline_difference(parts: list[Part]) -> str:
    """All parts in HTML, with an arrow from each old part to the new one that replaces it."""
    marked = ""
    previous_kind = SAME
    for part in parts:
        if previous_kind == OLD and part.kind == NEW:
            marked += format_html(" {} ", format_html(ARROW, _("to")))
        marked += format_html("<bdi>{}</bdi>", part.html)
        previous_kind = part.kind
    return SafeString(marked)


class HtmlStyle(Style):
    """Renders the summary of a change as HTML. Everything except a SafeString is escaped."""

    quotes_words = False
    itemizes_named_lists = True

    def fill(self, template: str, **facts: str) -> str:
        escaped = {key: conditional_escape(fact) for key, fact in facts.items()}
        return SafeString(conditional_escape(template) % escaped)

    def mark(self, line: str, kind: str = SAME) -> str:
        # Without <bdi>, two values in Arabic would change places around the arrow.
        return format_html("<bdi>{}</bdi>", format_html(MARKS[kind], line))

    def between(self, old: str, new: str) -> str:
        return format_html("{} {} {}", old, format_html(ARROW, _("to")), new)

    def by_word(self, parts: list[Part]) -> str:
        marked = ""
        for part in first_differences(parts):
            marked += part.html
            if part.kind == OLD:
                marked += " "
        return format_html("<bdi>{}</bdi>", SafeString(marked))
