"""Looks up users and groups by name. A site may have far too many to load them all.

`kind` is the attribute that a rule tests: "user" or "group".
"""

from __future__ import annotations

import string
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, Final

from django.apps import apps
from django.core.exceptions import ValidationError

from ...live.attributes import user_model

MAX_GROUPS: Final = 1000
"""With more groups, the admin has no menu of them, and their names are typed."""
MAX_GUESSED_LENGTH: Final = 60
"""Each character of a name adds about 80 possible typos to look up."""
_NAMES_PER_QUERY: Final = 500
_USUAL_CHARACTERS: Final = string.ascii_lowercase + string.digits + "@.-_ "


def all_groups() -> list[str] | None:
    """The name of every group; None if there are more than `MAX_GROUPS`."""
    if not apps.is_installed("django.contrib.auth"):
        return []
    groups, _field = _names_query("group")
    names = list(groups[: MAX_GROUPS + 1])
    return names if len(names) <= MAX_GROUPS else None


def existing_names(kind: str, names: Iterable[str]) -> set[str]:
    """Those of `names` that belong to a user, or to a group."""
    query, field = _names_query(kind)
    wanted = sorted(set(names))
    existing: list[Any] = []
    for start in range(0, len(wanted), _NAMES_PER_QUERY):
        batch = wanted[start : start + _NAMES_PER_QUERY]
        with suppress(ValidationError, ValueError):  # the username field is not a text field
            existing += query.filter(**{f"{field}__in": batch})
    return {str(name) for name in existing}


def intended_name(kind: str, typed: str) -> str:
    """The only name that differs from `typed` by one typo; "" if there is none, or several.

    Looking up each possible correction uses the index, while a search would read the whole table.
    """
    if len(typed) > MAX_GUESSED_LENGTH:
        return ""
    found = existing_names(kind, _corrections(typed))
    return found.pop() if len(found) == 1 else ""


def _corrections(typed: str) -> set[str]:
    """The text with one character removed, swapped with the next, added or replaced."""
    corrections = set()
    for position in range(len(typed) + 1):
        start = typed[:position]
        rest = typed[position:]
        corrections.add(start + rest[1:])
        corrections.add(start + rest[1:2] + rest[:1] + rest[2:])
        for character in _USUAL_CHARACTERS:
            corrections.add(start + character + rest)
            corrections.add(start + character + rest[1:])
    return corrections


def _names_query(kind: str) -> tuple[Any, str]:
    """A query for all names, and the field that has them."""
    if kind == "user":
        model = user_model()
        field = model.USERNAME_FIELD
    else:
        model = apps.get_model("auth", "Group")
        field = "name"
    return model._default_manager.values_list(field, flat=True), field  # noqa: SLF001 - Django's API
