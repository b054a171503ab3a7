"""`manage.py import_constance`: copy the values that a project has stored with django-constance.

The declarations stay as they are: RAFT_CONFIG takes CONSTANCE_CONFIG unchanged, and the command
prints the lines to paste. The values are read through constance's own backend (database, Redis,
memory, or one of the project). Only those that differ from their default are copied, because
constance stores every default as soon as it is read.

Constance keeps an upload in the project's storage, and its path as the value. A setting that is
declared here as a file gets the file itself. One with the declaration of constance keeps the path.
"""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Mapping
from datetime import datetime, timedelta
from importlib import import_module
from types import ModuleType
from typing import Any

from django.core.exceptions import ImproperlyConfigured, ValidationError
from django.core.files.storage import default_storage
from django.core.management.base import CommandError
from django.utils import timezone
from django.utils.module_loading import import_string
from django.utils.translation import gettext as _

from ...conf.translation import localized_message
from ...exceptions import noop
from ...schema import SchemaError, declared
from ...schema.constance import file_kind
from ...schema.files import to_stored_file
from ..cli.command import TerminalCommand
from ..cli.copied_values import (
    copy_options,
    copy_values,
    declarations_to_paste,
    declare_first,
    not_declared,
)
from ..cli.old_app import review_code
from ..cli.terminal import Exit, Terminal

PASTED = {"SETTINGS": "CONFIG", "FIELDS": "ADDITIONAL_FIELDS", "FIELDSETS": "CONFIG_FIELDSETS"}
"""Maps keys of RAFT_CONFIG to the constance settings that they accept unchanged."""


class Command(TerminalCommand):
    help = noop("Copy the stored values of django-constance to this site, as one change.")

    def add_arguments(self, parser: ArgumentParser) -> None:
        copy_options(parser)

    def run(self, terminal: Terminal, options: Namespace) -> Exit:
        constance = _import_constance()
        uploads = _uploads(constance)
        undeclared = [name for name in constance.CONFIG if name not in declared()]
        notes = review_code("constance").notes if options.dry_run else []
        if undeclared and not options.partial:
            advice = _("Declare keys and passwords with secret=True, or the import will show them.")
            snippet = [f"# {advice}", *_snippet(constance, uploads)]
            return declare_first(terminal, undeclared, snippet, is_dry=options.dry_run, notes=notes)
        stored = _read_values(constance) | not_declared(undeclared)
        for name, line in uploads.items():
            if name in undeclared:
                continue
            if declared()[name].kind.stored == "file":
                notes += _replace_path(stored, name, default=constance.CONFIG[name][0])
                continue
            if stored.get(name) is False:  # "no file"
                stored[name] = ""
            note = _("%(name)s stays a path. To upload files here, declare it as %(declaration)s")
            notes.append(note % {"name": name, "declaration": line})
        notes += _notes_on_former_flags(constance)
        notes += _notes_on_datetimes(constance, stored)
        return copy_values(terminal, options, stored, app="constance", notes=notes)


def _notes_on_former_flags(constance: ModuleType) -> list[str]:
    """Name each flag that its form field, such as a ChoiceField, turns into a string here."""
    note = _(
        "%s is a string here, so False and 0 count as true. If it is a flag, remove its form field."
    )
    return [
        note % name
        for name, setting in declared().items()
        if name in constance.CONFIG
        and setting.default in ("True", "False", "1", "0")
        and isinstance(constance.CONFIG[name][0], int)  # a bool is one too
    ]


def _notes_on_datetimes(constance: ModuleType, stored: Mapping[str, Any]) -> list[str]:
    """Name each setting with a datetime, which constance returns in the zone of its input."""
    # Without a date, only a zone whose offset never changes has one. So London is not UTC.
    is_site_in_utc = timezone.get_default_timezone().utcoffset(None) == timedelta(0)
    uses_time_zones = timezone.is_aware(timezone.now())
    if is_site_in_utc or not uses_time_zones:
        return []
    note = _(
        "%s: here your code gets a datetime in UTC, not in the zone in which it was entered. "
        "Unless it is None, pass it to timezone.localtime() before you use its day or hour."
    )
    notes = []
    for name, setting in declared().items():
        if name not in constance.CONFIG:
            continue
        values = [setting.default, stored.get(name)]
        if setting.kind.stored == "datetime" or _has_datetime(values):
            notes.append(note % name)
    return notes


def _has_datetime(value: object) -> bool:
    if isinstance(value, dict):
        return any(map(_has_datetime, value.values()))
    if isinstance(value, list | tuple):
        return any(map(_has_datetime, value))
    return isinstance(value, datetime)


def _uploads(constance: ModuleType) -> dict[str, str]:
    """The settings whose form field takes an upload, each with its declaration as a file."""
    fields = constance.ADDITIONAL_FIELDS
    uploads = {}
    for name, declaration in constance.CONFIG.items():
        field = declaration[2:]  # after the default and the help text
        if not field or not isinstance(declaration, list | tuple):
            continue
        if kind := file_kind(field[0], fields):
            uploads[name] = f'Setting(None, CONSTANCE_CONFIG["{name}"][1], type="{kind}")'
    return uploads


def _snippet(constance: ModuleType, uploads: Mapping[str, str]) -> list[str]:
    sources = {key: f"CONSTANCE_{name}" for key, name in PASTED.items() if getattr(constance, name)}
    if not uploads:
        return declarations_to_paste(sources)
    lines = [f'        "{name}": {line},' for name, line in uploads.items()]
    remark = _("In a template, the value of a file is its whole URL: leave MEDIA_URL out.")
    sources["SETTINGS"] = "\n".join(
        ["{", "        **CONSTANCE_CONFIG,", f"        # {remark}", *lines, "    }"]
    )
    return ["from raft_config import Setting", "", *declarations_to_paste(sources)]


def _replace_path(stored: dict[str, Any], name: str, default: object) -> list[str]:
    """Replace the path in `stored` with the file, or with the read error. Return notes.

    Constance's default is copied too, because the default of a file setting is None here.
    """
    path = stored.pop(name, default)
    if isinstance(path, SchemaError):
        stored[name] = path
    elif path:
        try:
            with default_storage.open(str(path)) as file:
                stored[name] = to_stored_file(file)
        except ValidationError as error:
            stored[name] = error
        except Exception as error:  # noqa: BLE001 - each storage has errors of its own
            problem = SchemaError(
                noop("%(path)s cannot be read from the storage (%(error)r)"), path=path, error=error
            )
            if path == default and isinstance(error, FileNotFoundError):  # perhaps a static file
                return [f"{name}: {localized_message(problem)}"]
            stored[name] = problem
    return []


def _import_constance() -> ModuleType:
    try:
        return import_module("constance.settings")
    except ImportError as error:
        raise CommandError(
            _("django-constance is not installed. Its values can only be read while it is.")
        ) from error


def _read_values(constance: ModuleType) -> dict[str, Any]:
    """Return the stored values by name, with a SchemaError for each unreadable one.

    They are read one by one, because constance's bulk read returns nothing if its table is missing.
    """
    try:
        backend = import_string(constance.BACKEND)()
    except (ImportError, ImproperlyConfigured, RuntimeError) as error:
        facts = {"backend": constance.BACKEND, "error": error}
        raise CommandError(
            _("The backend %(backend)s cannot be used: %(error)s") % facts
        ) from error
    values: dict[str, Any] = {}
    for name in constance.CONFIG:
        try:
            values[name] = backend.get(name)
        except (ValueError, TypeError, KeyError) as error:  # noqa: PERF203 -- all errors are reported
            values[name] = SchemaError(noop("constance cannot read it (%(error)r)"), error=error)
        except Exception as error:
            # From a database, from Redis, or from a backend of the project.
            problem = _(
                "constance cannot read %(name)s: %(error)s. Its storage must be available for this "
                "command."
            )
            raise CommandError(problem % {"name": name, "error": error}) from error
    # Constance returns None for a name that is not stored.
    return {name: value for name, value in values.items() if value is not None}
