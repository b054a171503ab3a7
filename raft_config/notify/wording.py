"""A setting's change as one line of plain text, within a given width. Secrets are masked."""

from __future__ import annotations

from functools import partial
from typing import Final

from django.utils.translation import gettext as _

from ..history.change_summary import Style, summarize
from ..history.comparison import shown_items
from ..live.setting_state import state_in
from ..schema import display, display_text, setting_of, shorten
from ..schema.showing.formatting import count_remark

WIDTHS_PER_LINE: Final = 4
NARROWING: Final = 5
"""If the line of a list is too long, each of its values gets this many times less room."""


def changed_value(
    name: str,
    old: str | None,
    new: str | None,
    width: int,
    *,
    is_temporary: bool = False,
    is_expiry: bool = False,
) -> str:
    """Describe the change between two encoded values. None stands for the default."""
    describe = partial(summarize, name, old, new, is_temporary=is_temporary, is_expiry=is_expiry)
    line_length = WIDTHS_PER_LINE * width
    sentence = describe(Style(width=width))
    if len(sentence) > line_length and _is_list(name):  # a cut would drop the last counts
        sentence = describe(Style(width=width // NARROWING))
    return shorten(sentence, line_length)


def _is_list(name: str) -> bool:
    setting = setting_of(name)
    return setting is not None and isinstance(setting.default, list | tuple)


def coming_value(name: str, present: str | None, new: str | None, width: int) -> str:
    """Show a scheduled or requested value; if it is too long, how it differs from `present`."""
    shown = _displayed(name, new)
    if len(shown) > width and shown != _displayed(name, present):
        return changed_value(name, present, new, width)
    line = shorten(shown, width)
    if len(shown) > width and (items := shown_items(state_in(name, new))):
        line += count_remark(items)
    if new is None and setting_of(name):
        return _("%(value)s (default)") % {"value": line}
    return line


def _displayed(name: str, text: str | None) -> str:
    setting = setting_of(name)
    if text is None and setting:
        return display(setting, setting.default)
    return display_text(name, text)
