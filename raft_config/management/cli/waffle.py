"""import_waffle: copy the flags, switches and samples that a project has stored with django-waffle.

    waffle                          raft_config
    flag "new-checkout"       -->   NEW_CHECKOUT: on for some visitors, by conditions
    switch "maintenance"      -->   MAINTENANCE: on or off
    sample "profiling", 5 %   -->   PROFILING: on for 5 % of the visitors

Each visitor keeps the answer where a condition can express it. All other cases are listed.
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

from ...conf.loader import has_locale_middleware, site_languages
from ...exceptions import noop
from ...schema import Conditional, SchemaError, declared
from ...schema.conditions import Clause, Condition
from ...schema.conditions.conditional import ALL, WAFFLE_COOKIE
from .command import Subcommand
from .copied_values import copy_options, copy_values, declarations_to_paste, declare_first
from .terminal import Exit, Terminal


def setting_name(name: str) -> str:
    """The setting for a flag: `new-checkout` is NEW_CHECKOUT, unless it is declared as it is."""
    found = name if name in declared() else re.sub(r"\W", "_", name).upper()
    return found if found[:1].isalpha() else f"FLAG_{found}"


def _copy(terminal: Terminal, options: Namespace) -> Exit:
    found = _stored()
    values: dict[str, Any] = {}
    for name, stored in found.items():
        several = noop("waffle has more than one of this name: %(names)s")
        names = ", ".join(f"{type(toggle).__name__} {toggle}" for toggle in stored)
        values[name] = SchemaError(several, names=names) if stored[1:] else _value_of(stored[0])
    undeclared = [name for name in found if name not in declared()]
    if undeclared:
        lines = [
            f'        "{name}": (False, {getattr(found[name][0], "note", "")!r}),'
            for name in undeclared
        ]
        snippet = declarations_to_paste({"SETTINGS": "\n".join(["{", *lines, "    }"])})
        return declare_first(terminal, undeclared, snippet, is_dry=options.dry_run)
    notes = [
        f"{name}: {note}" for name, stored in found.items() for note in _notes(name, stored[0])
    ]
    notes += [
        _("WAFFLE_%s has no counterpart here") % key
        for key in ("OVERRIDE", "FLAG_DEFAULT", "SWITCH_DEFAULT", "SAMPLE_DEFAULT")
        if _waffle_setting(key)
    ]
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
            for toggle in kind._default_manager.order_by("name"):  # noqa: SLF001 - Django's own API
                found.setdefault(setting_name(toggle.name), []).append(toggle)
    except DatabaseError as error:
        raise CommandError(_("The tables of waffle cannot be read: %s") % error) from error
    return found


def _waffle_setting(key: str) -> Any:
    from waffle.utils import get_setting  # noqa: PLC0415 - an app that few projects have

    return get_setting(key)


def _value_of(stored: Any) -> Any:
    if hasattr(stored, "active"):
        return stored.active
    if not hasattr(stored, "everyone"):
        is_share = 0 < stored.percent < ALL
        return Conditional(False, {_share(stored): True}) if is_share else bool(stored.percent)  # noqa: FBT003
    if stored.everyone is not None:
        return stored.everyone
    when = dict.fromkeys(_conditions(stored), True)
    if stored.percent:
        if _has_usual_cookie():  # waffle has drawn lots, and each browser remembers its own
            when |= {
                str(Clause(WAFFLE_COOKIE, "is", (f"{stored.name}={is_on}",))): is_on
                for is_on in (True, False)
            }
        when[_share(stored)] = True
    return Conditional(False, when) if when else False  # noqa: FBT003 - the value


def _share(stored: Any) -> str:
    return f"{stored.percent.normalize():f} %"


def _has_usual_cookie() -> bool:
    return bool(_waffle_setting("COOKIE") == "dwf_%s")


def _languages(flag: Any) -> tuple[list[str], list[str]]:
    """Those that can decide in waffle, which reads `request.LANGUAGE_CODE`, and the others."""
    named = [language.strip() for language in flag.languages.split(",") if language.strip()]
    possible = site_languages() if has_locale_middleware() else {}
    return [language for language in named if language in possible], [
        language for language in named if language not in possible
    ]


def _conditions(flag: Any) -> Iterator[str]:
    """In the order in which waffle evaluates them."""
    languages, _others = _languages(flag)
    users = [user.get_username() for user in flag.users.all()] if hasattr(flag, "users") else []
    groups = [group.name for group in flag.groups.all()] if hasattr(flag, "groups") else []
    if languages:
        # Here "de" includes "de-ch", but not in waffle.
        variants = [
            language
            for language in site_languages()
            if language not in languages and language.partition("-")[0] in languages
        ]
        without = [Clause("language", "is not", tuple(variants))] if variants else []
        yield str(Condition((_one_of("language", languages), *without)))
    if flag.authenticated:
        yield "authenticated"
    if flag.staff and not flag.authenticated:
        yield "staff"
    if flag.superusers and not flag.authenticated:
        yield "superuser"
    if users:
        yield str(_one_of("user", users))
    if groups:
        yield str(_one_of("group", groups))


def _one_of(attribute: str, operands: list[str]) -> Clause:
    return Clause(attribute, "is one of", tuple(sorted(operands)))


def _notes(name: str, stored: Any) -> Iterator[str]:
    """Notes on the cases in which a visitor may get a different answer than from waffle."""
    if name not in {stored.name, stored.name.upper().replace("-", "_")}:
        yield _("in waffle its name is %s") % stored.name
    if hasattr(stored, "everyone") and stored.everyone is None:
        if stored.testing:
            yield _("the testing mode is not copied; for one visitor, add a condition on the user")
        if never := _languages(stored)[1]:
            text = _(
                "these languages are not copied, because LocaleMiddleware never chooses them: %s"
            )
            yield text % ", ".join(never)
        if stored.percent and _has_usual_cookie():
            yield _(
                "a visitor keeps waffle's answer until its cookie expires; then the share decides"
            )
        elif stored.percent:
            yield _("the share has other visitors than in waffle, because WAFFLE_COOKIE is set")
    elif not hasattr(stored, "everyone") and 0 < getattr(stored, "percent", 0) < ALL:
        yield _(
            "waffle decides again at each call; here a visitor keeps the answer, and without a "
            "request or a named user, as in a task, it is off"
        )
    own = {field.name for field in stored._meta.get_fields()} - _KNOWN_FIELDS  # noqa: SLF001 - likewise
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
    Subcommand(
        "import_waffle",
        noop("copy the flags, switches and samples of django-waffle, as one change"),
        copy_options,
        _copy,
    ),
)
