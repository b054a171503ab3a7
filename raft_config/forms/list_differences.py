"""Describes a colleague's edit of a list, for a conflict in the admin or in a `SettingsForm`."""

from __future__ import annotations

from typing import Any, Final

from django.utils.translation import gettext as _

from ..schema.conditions.phrases import short_list

MAX_NAMED: Final = 20
MAX_CHARACTERS: Final = 1000


def edits_of_list(old: Any, new: Any) -> str:
    """Say which items were added and removed, which nobody sees in a long list. May be ""."""
    if not (isinstance(old, list) and isinstance(new, list)):
        return ""
    old_items = {str(item) for item in old}
    new_items = {str(item) for item in new}
    sentences = []
    if added := sorted(new_items - old_items):
        sentences.append(_("Added: %s.") % short_list(added, MAX_CHARACTERS, MAX_NAMED))
    if removed := sorted(old_items - new_items):
        sentences.append(_("Removed: %s.") % short_list(removed, MAX_CHARACTERS, MAX_NAMED))
    return " ".join(sentences)
