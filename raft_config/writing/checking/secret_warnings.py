"""Warnings about mistakes in a secret, which nobody could see behind its mask.

The value is always stored as it was given: a password may really end with a space.
"""

from __future__ import annotations

from typing import Any

from django.utils.translation import gettext as _

from ...history.timeline_text import Wording
from ...live.setting_state import state_in
from ...schema import Conditional, for_everybody


def secret_warning(name: str, secret: Any, old_text: str | None, wording: Wording) -> str:
    """A warning about the new value `secret`, which is in plain text; "" if there is none."""
    text = _text_warning(secret)
    if _is_empty(secret):
        old = state_in(name, old_text)
        if old.problem or not _is_empty(old.value):
            text = _("This change empties the secret %s.")
    return text % wording.name(name) if text else ""


def is_doubtful(secret: Any) -> bool:
    """Whether this new value may get a warning. It needs no query."""
    return _is_empty(secret) or bool(_text_warning(secret))


def _is_empty(secret: Any) -> bool:
    return for_everybody(secret) in (None, "", [], {})


def _text_warning(secret: Any) -> str:
    values = [for_everybody(secret)]
    if isinstance(secret, Conditional):
        values += [value for _condition, value in secret.cases]
    for value in values:
        if not isinstance(value, str):
            continue
        if value.isspace():
            return _("The secret given for %s has only spaces or line breaks. Enter it again.")
        if _has_outer_space(value):
            return _(
                "The secret given for %s begins or ends with a space or a line break. "
                "If that is a mistake, enter it again."
            )
    return ""


def _has_outer_space(value: str) -> bool:
    stripped = value.strip()
    if "\n" in stripped:  # several lines, such as a PEM key, usually end with a line break
        return stripped != value.rstrip("\r\n")
    return stripped != value
