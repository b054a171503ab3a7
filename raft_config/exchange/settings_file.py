"""The content of a settings file, independent of its format.

A file is the output of `export`, an object of names and values, or the `dumpdata` output of another
settings app. Each value is interpreted by its setting.
"""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import timedelta
from decimal import Decimal
from typing import Any, Final

from django.core.exceptions import ValidationError
from django.utils.translation import gettext as _

from ..conf.translation import localized_message
from ..exceptions import InvalidImportError
from ..schema import Conditional, SchemaError, Setting, present_names, resolve, shorten
from ..schema.lists.list_input import from_variable, takes_items
from ..schema.lists.list_syntax import in_quotes_if_needed, is_json
from ..schema.stored_format import require_known_form, salt_in
from ..schema.stored_values import marked_as_stored
from ..schema.strict_json import require_json, too_deep
from ..schema.typed_input.text import is_typed_seconds

EXPORT_FORMAT: Final = 1

SWITCHED_OFF: Final = "switched_off"
"""A key next to `type` and `value` in an export. Without those, the setting has its default."""

Names = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class GivenValue:
    """What a file says about one setting."""

    value: Any
    line: int | None = None
    is_text: bool = False
    """Whether the value is text to be parsed for any type of setting, like form input."""
    is_stored_form: bool = False
    """Whether the value is encoded as in the log, with its type."""
    is_exact: bool = False
    """Whether a program wrote the value. If so, the point in 1.250 is not a thousands separator."""
    short_name: str = ""
    """The name without its section, if no other section uses the same name."""
    is_off: bool | None = None
    """Whether to switch the setting off for everybody; None leaves its switch unchanged."""
    item_texts: tuple[str | None, ...] = ()
    """The list's items as written, for a format that does not distinguish "17" from 17."""
    problem: SchemaError | ValidationError | None = None
    """Why the value cannot be read. This is only an error if the name belongs to a setting."""
    is_variable: bool = False
    """Whether it is from a .env file, where commas separate the items of a list."""
    is_preference: bool = False
    """Whether django-dynamic-preferences wrote it, which has its own format for lists."""

    @property
    def is_only_switch(self) -> bool:
        return self.is_off is not None and not self.value

    @property
    def is_plain_json(self) -> bool:
        """Whether it is from an object of names and values, perhaps as `get --json` printed it."""
        return not (self.is_text or self.is_stored_form or self.is_exact or self.problem)

    def read_as(self, setting: Setting) -> Any:
        """The value for this setting. Raises SchemaError, ValidationError."""
        setting.require_room(self.item_texts or self.value)
        if self.item_texts and setting.checks_items:  # the item type makes the strings unambiguous
            return setting.clean(list(self.item_texts))
        if self.problem:
            raise self.problem
        if self.is_stored_form:
            return _read_stored_form(setting, self.value)
        if self.is_exact:
            return self._read_dumped(setting)
        if setting.kind.stored == "timedelta" and _is_number(self.value):
            is_seconds = is_typed_seconds(self.value)
            return setting.clean(self.value) if is_seconds else setting.clean_json(self.value)
        return self._read_as_typed(setting)

    def _read_dumped(self, setting: Setting) -> Any:
        stored = setting.kind.stored
        if stored in {"float", "decimal"} and re.fullmatch(r"-?\d+\.\d+", str(self.value)):
            return setting.clean(Decimal(str(self.value)))
        is_digits = re.fullmatch(r"-?\d+(\.\d+)?", str(self.value))
        if stored == "timedelta" and (is_digits or _is_number(self.value)):
            return setting.clean(float(self.value))  # seconds, however many
        if self.is_preference and self.value is None and not setting.nullable:
            return setting.parse("")
        if self.is_preference and self.is_text and takes_items(setting):
            return setting.parse(_preference_as_lines(self.value))
        return self._read_as_typed(setting)

    def _read_as_typed(self, setting: Setting) -> Any:
        # In a JSON file, "[1]" is a string for a JSON setting, but is parsed for a list setting.
        if isinstance(self.value, str) and (self.is_text or setting.kind_name != "json"):
            text = from_variable(setting, self.value) if self.is_variable else self.value
            return setting.parse(text)
        if setting.kind_name == "list" and isinstance(self.value, list):
            return setting.clean(setting.items.converted(self.value, self.item_texts))
        return setting.clean(self.value)


def _is_number(value: object) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _read_stored_form(setting: Setting, entry: Any) -> Any:
    """Read an entry of an export. Raises SchemaError, ValidationError."""
    # json.dumps gives the same string on every Python version. `decode_given` rejects anything that
    # is not an encoded value.
    text = json.dumps(entry)
    try:
        return setting.clean(marked_as_stored(setting.decode_given(text)))
    except SchemaError:
        if not (isinstance(entry, dict) and entry.get("type") == setting.kind.stored):
            raise
    # The type is right, so the file may have been edited by hand.
    require_known_form(text)
    value = _read_edited(setting, entry["value"])
    cases = [(condition, _read_edited(setting, raw)) for condition, raw in entry.get("if", [])]
    edited = Conditional(value, cases, salt_in(text)) if cases else value
    return setting.clean(marked_as_stored(edited))


def _read_edited(setting: Setting, raw: Any) -> Any:
    """Read one value of an export. It may be written as people do, like 4 for 4.0."""
    try:
        return setting.load(setting.kind.stored, raw)
    except SchemaError:
        if not (isinstance(raw, str) or _is_number(raw) or setting.kind.stored == "json"):
            raise
    return GivenValue(raw, is_text=isinstance(raw, str)).read_as(setting)


@dataclass(frozen=True, slots=True)
class SettingsFile:
    """The content of a file in any of the formats."""

    values: Mapping[str, GivenValue] = field(repr=False)  # some may be secret
    has_secrets: bool = False
    """Whether the file was exported with secrets, so that a missing secret is intentional."""
    skipped_models: Names = ()
    """The models in a dump whose rows belong to one user or object, and so are not settings."""
    is_export: bool = False

    def values_for(self, settings: Mapping[str, Setting]) -> tuple[dict[str, GivenValue], Names]:
        """Return the values by the current names of `settings`, and the file's unknown names.

        A file may use a setting's former name, or different capitalization.
        """
        present = {former: name for former, name in present_names().items() if name in settings}
        present |= {name: name for name in settings}
        spellings = defaultdict(list)
        for name in present:
            spellings[name.casefold()].append(name)
        entries = {name: entry for name, entry in self.values.items() if name in present}
        taken = {present[name] for name in entries}
        unknown = []
        respelled = []
        for name, entry in self.values.items():
            if name in present:
                continue
            matches = spellings.get(name.casefold())
            if not matches:
                matches = spellings.get(entry.short_name.casefold(), [])
            if entry.is_stored_form or len(matches) != 1 or present[matches[0]] in taken:
                unknown.append(name)
            else:
                respelled.append((matches[0], entry))
        if respelled:
            entries.update(collect_values(respelled).values)
        entries = resolve(entries)
        ordered = {name: entries[name] for name in settings if name in entries}
        return ordered, tuple(sorted(unknown))


def collect_values(values: Iterable[tuple[str, GivenValue]]) -> SettingsFile:
    """Collect the values. Raises InvalidImportError for a duplicate name or an empty file."""
    entries: dict[str, GivenValue] = {}
    for name, entry in values:
        if name in entries:
            facts = {"line": entries[name].line, "again": entry.line}
            problem = _("appears on line %(line)s and again on line %(again)s") % facts
            raise InvalidImportError({name: problem if entry.line else _("appears more than once")})
        entries[name] = entry
    if not entries:
        raise InvalidImportError(_("the file holds no settings"))
    return SettingsFile(entries)


def _require_strict_json(content: object) -> None:
    """Raise InvalidImportError for a value such as NaN, with the name of its setting."""
    try:
        require_json(content)
    except SchemaError as error:
        problems = _problems_by_name(content) or _("the file %s") % localized_message(error)
        raise InvalidImportError(problems) from error


def _problems_by_name(content: object) -> dict[str, str]:
    """The first entry that is not strict JSON, in an export or an object of names and values."""
    entries = content.get("settings", content) if isinstance(content, dict) else None
    if not isinstance(entries, dict):
        return {}
    for name, value in entries.items():
        if not (isinstance(name, str) and name.isprintable()):
            continue
        try:
            require_json(value)
        except SchemaError as error:
            return {shorten(name, 100): localized_message(error)}
    return {}


def settings_in(content: object) -> SettingsFile:
    """Read the settings from parsed JSON: an export, an object of names and values, or a dump.

    Raises InvalidImportError.
    """
    _require_strict_json(content)
    if isinstance(content, list) and content and all(map(_is_dumped_row, content)):
        return _read_dump(content)
    if not isinstance(content, dict) or not content:
        raise InvalidImportError(_("the file holds no settings"))
    if not content.keys() & {"format", "settings"}:
        return SettingsFile({name: GivenValue(value) for name, value in content.items()})
    if not content.keys() >= {"format", "settings"}:
        raise InvalidImportError(_("the file is not one that raft_config exports"))
    # Check the type too, because True == 1 in Python.
    if type(content["format"]) is not int or content["format"] != EXPORT_FORMAT:
        problem = _("the file has the format %(found)r, and this release reads %(known)d")
        facts = {"found": content["format"], "known": EXPORT_FORMAT}
        raise InvalidImportError(problem % facts)
    if unknown := content.keys() - {"format", "cluster_id", "index", "secrets", "settings"}:
        raise InvalidImportError(_("the file has an unknown key %r") % min(unknown))
    if not isinstance(content["settings"], dict):
        raise InvalidImportError(_("the file's settings must be an object"))
    values = {name: _read_exported_value(value) for name, value in content["settings"].items()}
    return SettingsFile(values, has_secrets=content.get("secrets") is True, is_export=True)


def _read_exported_value(value: Any) -> GivenValue:
    if not (isinstance(value, dict) and isinstance(value.get(SWITCHED_OFF), bool)):
        return GivenValue(value, is_stored_form=True)
    held = {key: inner for key, inner in value.items() if key != SWITCHED_OFF}
    return GivenValue(held, is_stored_form=True, is_off=value[SWITCHED_OFF])


# -- dumps of other settings apps


def _is_dumped_row(row: object) -> bool:
    return (
        isinstance(row, dict)
        and isinstance(row.get("fields"), dict)
        and isinstance(row.get("model"), str)
    )


def _read_dump(rows: list[dict[str, Any]]) -> SettingsFile:
    """The names and values in what `manage.py dumpdata` writes."""
    skipped_models = set()
    site_wide_rows = []
    for row in rows:
        fields = row["fields"]
        if fields.get("instance") is None and fields.get("user") is None:
            site_wide_rows.append(row)
        else:
            skipped_models.add(row["model"])
    entries = [_read_row(row) for row in site_wide_rows]
    counts = Counter(name for _section, name, _entry in entries)
    values = []
    for section, name, entry in entries:
        # django-dynamic-preferences names its settings this way.
        whole_name = f"{section}__{name}" if section else name
        values.append((whole_name, replace(entry, short_name=name if counts[name] == 1 else "")))
    return replace(collect_values(values), skipped_models=tuple(sorted(skipped_models)))


def _read_row(row: dict[str, Any]) -> tuple[object, str, GivenValue]:
    """The section, the name and the value."""
    fields = row["fields"]
    name = fields.get("key", fields.get("name"))
    if row["model"] in {"constance.constance", "database.constance"}:
        value = _constance_value(str(name), fields.get("value"))
        return None, str(name), GivenValue(value, is_exact=True)
    keys = ("value", "raw_value", f"value_{fields.get('value_type')}")
    key = next((key for key in keys if key in fields), None)
    if name is None or key is None:
        problem = _("the dump has rows of %s, which have no name and value")
        raise InvalidImportError(problem % row["model"])
    is_text = isinstance(fields[key], str)
    is_preference = key == "raw_value"
    entry = GivenValue(fields[key], is_text=is_text, is_exact=True, is_preference=is_preference)
    return fields.get("section"), str(name), entry


def _preference_as_lines(text: str) -> str:
    """Rewrite a multiple choice, in which a comma separates, and two commas stand for one."""
    items = [item.replace(",,", ",") for item in re.findall(r"[^,]+(?:,,[^,]*)*", text)]
    # A preference of another class may hold a list that somebody has typed.
    is_json_list = is_json(text) and text != "null"
    is_typed = is_json_list or "\n" in text or any(item != item.strip() for item in items)
    return text if is_typed else "\n".join(map(in_quotes_if_needed, items))


def _constance_value(name: str, text: object) -> Any:
    def unwrap(decoded: dict[str, Any]) -> Any:
        if decoded.keys() != {"__type__", "__value__"}:
            return decoded
        value = decoded["__value__"]
        if decoded["__type__"] == "timedelta" and _is_number(value):
            return timedelta(seconds=value)
        return value

    try:
        return None if text is None else json.loads(str(text), object_hook=unwrap)
    except OverflowError as error:
        raise InvalidImportError({name: _("is not valid")}) from error
    except RecursionError as error:
        raise InvalidImportError({name: localized_message(too_deep())}) from error
    except ValueError as error:
        problem = _(
            "was stored by constance 3 or older; run `manage.py import_constance` where constance "
            "is installed"
        )
        raise InvalidImportError({name: problem}) from error
