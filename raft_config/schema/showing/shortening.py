"""Cuts a string down to one short line. Any module of the package `schema` may import this one."""

from __future__ import annotations

import re
from typing import Final

from django.utils.safestring import SafeString

# Control characters, which could add a line or reverse the text that follows.
_CONTROLS: Final = r"[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]"


def shorten(text: str, length: int) -> str:
    """The first `length` characters on one line, and an ellipsis if there are more.

    HTML, such as the preview of a file, is never cut.
    """
    if isinstance(text, SafeString):
        return text
    line = re.sub(_CONTROLS, " ", text[:length].replace("\n", "↵"))
    return line if len(text) <= length else f"{line}…"
