"""Prepares the values of django-constance for an import, however they were read.

Constance keeps an upload in the project's storage, and its path as the value. A setting that is
declared here as a file gets the file itself. One with the declaration of constance keeps the path.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any

from django.core.exceptions import ValidationError
from django.core.files.storage import default_storage
from django.utils import timezone
from django.utils.translation import gettext as _

from ....conf.translation import localized_message
from ....exceptions import noop
from ....schema import SchemaError, declared
from ....schema.constance import file_kind
from ....schema.files import to_stored_file


def convert_values(
    stored: dict[str, Any], declarations: Mapping[str, Any], fields: Mapping[Any, Any]
) -> list[str]:
    """Convert the uploads in `stored`, and return notes on what behaves differently here.

    `declarations` and `fields` are as in CONSTANCE_CONFIG and CONSTANCE_ADDITIONAL_FIELDS.
    """
    notes = []
    for name, line in find_uploads(declarations, fields).items():
        if name not in declared():
            continue
        if declared()[name].kind.stored == "file":
            notes += replace_path(stored, name, default=declarations[name][0])
            continue
        if stored.get(name) is False:  # "no file"
            stored[name] = ""
        note = _("%(name)s stays a path. To upload files here, declare it as %(declaration)s")
        advice = _("If you do that after the import, upload the file again.")
        notes.append(note % {"name": name, "declaration": line} + f". {advice}")
    notes += _notes_on_former_flags(declarations)
    notes += _notes_on_datetimes(declarations, stored)
    return notes


def _notes_on_former_flags(declarations: Mapping[str, Any]) -> list[str]:
    """Name each flag that its form field, such as a ChoiceField, turns into a string here."""
    note = _(
        "%s is a string here, so False and 0 count as true. If it is a flag, remove its form field."
    )
    return [
        note % name
        for name, setting in declared().items()
        if name in declarations
        and setting.default in ("True", "False", "1", "0")
        and isinstance(declarations[name][0], int)  # a bool is one too
    ]


def _notes_on_datetimes(declarations: Mapping[str, Any], stored: Mapping[str, Any]) -> list[str]:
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
        if name not in declarations and name not in stored:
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


def find_uploads(declarations: Mapping[str, Any], fields: Mapping[Any, Any]) -> dict[str, str]:
    """The settings whose form field takes an upload, each with its declaration as a file."""
    uploads = {}
    for name, declaration in declarations.items():
        field = declaration[2:]  # after the default and the help text
        if not field or not isinstance(declaration, list | tuple):
            continue
        if kind := file_kind(field[0], fields):
            uploads[name] = f'Setting(None, CONSTANCE_CONFIG["{name}"][1], type="{kind}")'
    return uploads


def replace_path(stored: dict[str, Any], name: str, default: object) -> list[str]:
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
