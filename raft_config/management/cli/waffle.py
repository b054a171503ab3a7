"""import_waffle: copy the flags, switches and samples that a project has stored with django-waffle.

    waffle                          raft_config
    flag "new-checkout"       -->   NEW_CHECKOUT: on for some visitors, by conditions
    switch "maintenance"      -->   MAINTENANCE: on or off
    sample "profiling", 5 %   -->   PROFILING: on for 5 % of the visitors

What no condition can express is listed, and the rest is copied.
"""

from __future__ import annotations

import re
from argparse import Namespace
from collections.abc import Iterator
from typing import Any

from django.apps import apps
from django.core.management.base import CommandError
from django.db import DatabaseError, models
from django.utils.translation import gettext as _

from ...exceptions import noop
from ...schema import Conditional, SchemaError, declared
from ...schema.conditions import Clause
from .copied_values import copy_options, copy_values, declarations_to_paste, declare_first
from .terminal import Action, Exit, Terminal


def setting_name(name: str) -> str:
    """The setting for a flag: `new-checkout` is NEW_CHECKOUT, unless it is declared as it is."""
    return name if name in declared() else re.sub(r"\W", "_", name).upper()


def _copy(terminal: Terminal, options: Namespace) -> Exit:
    found = _stored()
    values: dict[str, Any] = {}
    for name, stored in found.items():
        several = noop("waffle has more than one of this name: %(names)s")
        names = ", ".join(f"{type(each).__name__} {each}" for each in stored)
        values[name] = SchemaError(several, names=names) if stored[1:] else _value_of(stored[0])
    undeclared = [name for name in found if name not in declared()]
    if undeclared:
        lines = [
            f'        "{name}": (False, {getattr(found[name][0], "note", "")!r}),'
            for name in undeclared
        ]
        snippet = declarations_to_paste({"SETTINGS": "\n".join(["{", *lines, "    }"])})
        return declare_first(terminal, undeclared, snippet, is_dry=options.dry_run)
    notes = [f"{name}: {note}" for name, stored in found.items() for note in _notes(stored[0])]
    return copy_values(terminal, options, values, app="waffle", notes=notes)


def _stored() -> dict[str, list[models.Model]]:
    """All that waffle has, by the name of its setting."""
    if not apps.is_installed("waffle"):
        raise CommandError(
            _("django-waffle is not in INSTALLED_APPS. Its flags can only be read while it is.")
        )
    import waffle  # noqa: PLC0415 - an app that few projects have

    kinds = (
        waffle.get_waffle_flag_model(),
        waffle.get_waffle_switch_model(),
        waffle.get_waffle_sample_model(),
    )
    found: dict[str, list[models.Model]] = {}
    try:
        for kind in kinds:
            for each in kind._default_manager.order_by("name"):  # noqa: SLF001 - Django's own API
                found.setdefault(setting_name(each.name), []).append(each)
    except DatabaseError as error:
        raise CommandError(_("The tables of waffle cannot be read: %s") % error) from error
    return found


def _value_of(stored: Any) -> Any:
    if hasattr(stored, "active"):
        return stored.active
    if not hasattr(stored, "everyone"):
        return _unless_empty({f"{stored.percent.normalize():f} %": True} if stored.percent else {})
    if stored.everyone is not None:
        return stored.everyone
    return _unless_empty(dict.fromkeys(_conditions(stored), True))


def _unless_empty(when: dict[str, bool]) -> Any:
    return Conditional(False, when) if when else False  # noqa: FBT003 - the value


def _conditions(flag: Any) -> Iterator[str]:
    """In the order in which waffle asks them."""
    languages = [each.strip() for each in flag.languages.split(",") if each.strip()]
    users = [each.get_username() for each in flag.users.all()] if hasattr(flag, "users") else []
    groups = [each.name for each in flag.groups.all()] if hasattr(flag, "groups") else []
    if languages:
        yield _one_of("language", languages)
    if flag.authenticated:
        yield "authenticated"
    if flag.staff and not flag.authenticated:
        yield "staff"
    if flag.superusers and not flag.authenticated:
        yield "superuser"
    if users:
        yield _one_of("user", users)
    if groups:
        yield _one_of("group", groups)
    if flag.percent:
        yield f"{flag.percent.normalize():f} %"


def _one_of(attribute: str, operands: list[str]) -> str:
    return str(Clause(attribute, "is one of", tuple(sorted(operands))))


def _notes(stored: Any) -> Iterator[str]:
    """What a condition cannot say."""
    if getattr(stored, "testing", False) and stored.everyone is None:
        yield _("the testing mode is not copied; for one visitor, add a condition on the user")
    if not hasattr(stored, "active") and not hasattr(stored, "everyone"):
        yield _("waffle decides again at each call; here a visitor keeps the answer")
    own = {each.name for each in stored._meta.get_fields()} - _KNOWN_FIELDS  # noqa: SLF001 - likewise
    if own:
        yield _("these fields are the project's own, and are not copied: %s") % ", ".join(
            sorted(own)
        )


_KNOWN_FIELDS = frozenset(
    {
        *("id", "name", "note", "created", "modified", "active", "everyone", "percent", "rollout"),
        *("testing", "superusers", "staff", "authenticated", "languages", "groups", "users"),
    }
)

ACTIONS = (
    Action(
        "import_waffle",
        noop("copy the flags, switches and samples of django-waffle, as one change"),
        copy_options,
        _copy,
    ),
)
