"""Filters for the app's own admin pages. They are not part of the public API."""

from __future__ import annotations

import re
from typing import Final

from django import template
from django.utils.html import escape
from django.utils.safestring import SafeString

register = template.Library()

_DATE: Final = r"\d{4}-\d\d-\d\d(?: \d\d:\d\d)?"


@register.filter
def whole_dates(text: str) -> str:
    """Keep each date in a plain text on one line: browsers would break it at a hyphen.

    Special hyphens would do that too, but a date that is copied from the page must stay valid.
    """
    if isinstance(text, SafeString) or not re.search(_DATE, str(text)):
        return text
    return SafeString(re.sub(_DATE, r'<span class="raft-date">\g<0></span>', escape(text)))
