"""A setting's change as one line of plain text, within a given width. Secrets are masked."""

from __future__ import annotations

from django.utils.translation import gettext as _

from ..history.change_summary import Style, summarize
from ..schema import display, display_text, setting_of, shorten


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
    style = Style(width=width)
    sentence = summarize(name, old, new, style, is_temporary=is_temporary, is_expiry=is_expiry)
    return shorten(sentence, 4 * width)


def coming_value(name: str, present: str | None, new: str | None, width: int) -> str:
    """Show a scheduled or requested value; if it is too long, how it differs from `present`."""
    shown = _displayed(name, new)
    if len(shown) > width and shown != _displayed(name, present):
        return changed_value(name, present, new, width)
    line = shorten(shown, width)
    if new is None and setting_of(name):
        return _("%(value)s (default)") % {"value": line}
    return line


def _displayed(name: str, text: str | None) -> str:
    setting = setting_of(name)
    if text is None and setting:
        return display(setting, setting.default)
    return display_text(name, text)
