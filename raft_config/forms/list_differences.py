"""Describes a colleague's edit of a list, for a conflict in the admin or in a `SettingsForm`."""

from __future__ import annotations

from typing import Any, Final

from django.utils.translation import gettext as _

from ..schema.conditions.phrases import short_list
from ..schema.lists.list_changes import ListChange

MAX_NAMED: Final = 20
MAX_CHARACTERS: Final = 1000


def edits_of_list(old: Any, new: Any) -> str:
    """Say which items were added and removed, which nobody sees in a long list. May be ""."""
    if not (isinstance(old, list) and isinstance(new, list)):
        return ""
    change = ListChange(list(map(str, old)), list(map(str, new)))
    sentences = []
    if added := sorted(change.added):
        sentences.append(_("Added: %s.") % short_list(added, MAX_CHARACTERS, MAX_NAMED))
    if removed := sorted(change.removed):
        sentences.append(_("Removed: %s.") % short_list(removed, MAX_CHARACTERS, MAX_NAMED))
    return " ".join(sentences)
