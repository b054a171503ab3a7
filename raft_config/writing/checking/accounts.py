"""Looks up users and groups by name. A site may have far too many to load them all.

`kind` is the attribute that a rule tests: "user" or "group". With a `reader`, only the users that
they may see are found.
"""

from __future__ import annotations

import string
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Any, Final

from django.apps import apps
from django.core.exceptions import FieldError, ValidationError
from django.db.models import Q, QuerySet

from ...live.inspecting.visible_accounts import accounts_for
from ...live.visitor.attributes import user_model

MAX_GROUPS: Final = 1000
"""With more groups, the admin has no menu of them, and their names are typed."""
MAX_GUESSED_LENGTH: Final = 60
"""Each character of a name adds about 80 possible typos to look up."""
MAX_FOUND_BY_ADDRESS: Final = 20
_NAMES_PER_QUERY: Final = 500
_MAX_LOOKED_UP: Final = 1000
"""Up to this many names are always looked up by the index."""
_READS_PER_LOOKUP: Final = 2
"""Reading this many names of the whole table takes no longer than looking up one."""
_USUAL_CHARACTERS: Final = string.ascii_lowercase + string.digits + "@.-_ "


def all_groups() -> list[str] | None:
    """The name of every group; None if there are more than `MAX_GROUPS`."""
    if not apps.is_installed("django.contrib.auth"):
        return []
    names = list(_groups().values_list("name", flat=True)[: MAX_GROUPS + 1])
    return names if len(names) <= MAX_GROUPS else None


def existing_names(kind: str, names: Iterable[str], reader: Any = None) -> set[str]:
    """Those of `names` that belong to a user, or to a group."""
    wanted = set(names)
    if kind != "user":
        return _names_in(_groups(), "name", wanted)
    accounts = accounts_for(reader)
    field = user_model().USERNAME_FIELD
    existing: set[str] = set()
    for users in accounts.lists:
        with accounts.tolerating_failure():
            existing |= _names_in(users, field, wanted)
    return existing


def _names_in(rows: QuerySet[Any], field: str, wanted: set[str]) -> set[str]:
    all_names = rows.order_by().values_list(field, flat=True)
    if _is_faster_to_read_all(all_names, len(wanted)):
        return wanted.intersection(map(str, all_names))
    return set(map(str, _look_up(all_names, field, sorted(wanted))))


def _is_faster_to_read_all(all_names: QuerySet[Any, Any], wanted_count: int) -> bool:
    """Whether a long list covers much of the table. A count would read all of a large one."""
    if wanted_count <= _MAX_LOOKED_UP:
        return False
    return not all_names[wanted_count * _READS_PER_LOOKUP :].exists()


def _look_up(all_names: QuerySet[Any, Any], field: str, wanted: Sequence[str]) -> list[Any]:
    found: list[Any] = []
    for start in range(0, len(wanted), _NAMES_PER_QUERY):
        batch = wanted[start : start + _NAMES_PER_QUERY]
        with suppress(ValidationError, ValueError):  # the username field is not a text field
            found += all_names.filter(**{f"{field}__in": batch})
    return found


def names_by_address(addresses: Sequence[str], reader: Any = None) -> dict[str, list[str]]:
    """The names of the users who have each mail address. This may read the whole table."""
    accounts = accounts_for(reader)
    field = user_model().get_email_field_name()
    has_address = Q(pk__in=[])
    for address in addresses:
        has_address |= Q(**{f"{field}__iexact": address})
    found = set()  # an account may be in several lists
    for users in accounts.lists:
        # FieldError: the project's users have no address.
        with accounts.tolerating_failure(), suppress(FieldError):
            for user in users.filter(has_address)[:MAX_FOUND_BY_ADDRESS]:
                if user.get_username() and accounts.may_open(user):
                    found.add((str(user.get_username()), getattr(user, field).casefold()))
    return {
        address: sorted(name for name, own_address in found if own_address == address.casefold())
        for address in addresses
    }


def intended_name(kind: str, typed: str, reader: Any = None) -> str:
    """The only name that differs from `typed` by one typo; "" if there is none, or several.

    Looking up each possible correction uses the index, while a search would read the whole table.
    """
    if len(typed) > MAX_GUESSED_LENGTH:
        return ""
    found = existing_names(kind, _corrections(typed), reader)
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


def _groups() -> Any:
    return apps.get_model("auth", "Group")._default_manager.all()  # noqa: SLF001 - Django's API
