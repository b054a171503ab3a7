"""A setting's change as one line of plain text, within a given width. Secrets are masked."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from itertools import groupby
from os.path import commonprefix
from typing import Final

from django.utils.translation import gettext as _

from ...schema import display, display_text, setting_of
from ...schema.differences import NEW, OLD, SAME, SHORT_CHARACTERS, difference, shortened

SAME_BEGINNING_CHARACTERS: Final = 10
"""What is kept of the beginning that two long differences share."""


def one_line(text: str, width: int) -> str:
    """Cut to `width`, and blank out control characters, which could add lines or reverse text."""
    line = "".join(each if each.isprintable() else " " for each in text[:width])
    return line if len(line) == len(text) else f"{line}…"


def changed_value(name: str, old: str | None, new: str | None, width: int) -> str:
    """Both stored texts in full if they are short, and else what differs. None is the default."""
    before, after = _displayed(name, old), _displayed(name, new)
    is_short = max(len(before), len(after)) <= min(width, 2 * SHORT_CHARACTERS)
    if before == after or (is_short and one_line(before, width) != one_line(after, width)):
        return f"{_marked(name, old, one_line(before, width))} → " + _marked(
            name, new, one_line(after, width)
        )
    found = _by_item(before, after, width) or "".join(_by_word(before, after, width))
    return _marked(name, new, one_line(found, 3 * width))


def coming_value(name: str, present: str | None, new: str | None, width: int) -> str:
    """A value that is planned or requested; if it is too long, how it differs from the present."""
    shown = _displayed(name, new)
    if len(shown) > width and shown != _displayed(name, present):
        return changed_value(name, present, new, width)
    return _marked(name, new, one_line(shown, width))


def _displayed(name: str, text: str | None) -> str:
    setting = setting_of(name)
    if text is None and setting:
        return display(setting, setting.default)
    return display_text(name, text)


def _marked(name: str, text: str | None, line: str) -> str:
    return _("%s (default)") % line if text is None and setting_of(name) else line


def _by_item(old: str, new: str, width: int) -> str:
    """What two lists do not share; "" for other values, and if only the order differs."""
    before, after = _items(old), _items(new)
    if before is None or after is None:
        return ""
    labelled = ((_("added %s"), after - before), (_("removed %s"), before - after))
    return "; ".join(
        label % one_line(", ".join(items.elements()), width) for label, items in labelled if items
    )


def _items(text: str) -> Counter[str] | None:
    with suppress(ValueError):
        if text.startswith("["):
            return Counter(json.dumps(each, ensure_ascii=False) for each in json.loads(text))
    return None


def _by_word(old: str, new: str, width: int) -> Iterator[str]:
    """Each difference in brackets, between a few of the words that have stayed."""
    parts = difference(old, new)
    is_whole = all(part.kind != SAME for part in parts)
    short = [
        cut if cut.kind == SAME else part for part, cut in zip(parts, shortened(parts), strict=True)
    ]
    for is_same, group in groupby(short, lambda part: part.kind == SAME):
        if is_same:
            yield "".join("; " if part.text == "\n" else part.text for part in group)
            continue
        texts = {part.kind: part.text.replace("\n", "↵") for part in group}
        if len(texts) == 1:
            ((kind, text),) = texts.items()
            yield f"[{'+' if kind == NEW else '-'} {one_line(text, width)}]"
        else:
            both = " → ".join(_from_first_difference(texts[OLD], texts[NEW], width))
            yield both if is_whole else f"[{both}]"


def _from_first_difference(old: str, new: str, width: int) -> list[str]:
    """Both texts, cut to `width` so that their first difference stays visible."""
    shared = len(commonprefix([old, new]))  # noqa: RUF071 - these are no paths
    is_hidden = max(len(old), len(new)) > width and shared > width // 2
    start = max(0, shared - SAME_BEGINNING_CHARACTERS) if is_hidden else 0
    return [one_line(f"…{text[start:]}" if start else text, width) for text in (old, new)]
