"""The input of a list setting: JSON, or plain items (`list_text`) where its type allows them."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from django.core.exceptions import ValidationError

from ..strict_json import plain_value
from ..typed_input.form_fields import is_factory
from ..typed_input.labels import Labels, setting_labels
from ..typed_input.text import is_empty_word
from ..value_types.kinds import BUILTIN, ContainerField, Kind, with_typed_items
from ..value_types.registry import type_of_kind, without_none
from .item_types import CHOICE, Items
from .list_syntax import is_json, remark_in
from .list_text import ListText

if TYPE_CHECKING:
    from ..codec import DeclaredType

_CHOSEN: Final = Items(CHOICE)
"""Items that are labels or keys. The setting's field validates them, so every comma separates."""


def takes_items(setting: DeclaredType[Any]) -> bool:
    """Whether the setting is a list of choices, of one simple type, or of an unknown item type."""
    if setting.kind_name != "list":
        return setting.kind_name == "choices"
    if is_factory(setting.type):
        return bool(setting_labels(setting))
    is_plain = without_none(setting.type) in (None, list, tuple, "list")
    return bool(setting.items.kind) or (is_plain and not setting.default)


def written_items(setting: DeclaredType[Any], labels: Labels) -> Items:
    """Return the item type that is used to write and parse the setting's items."""
    has_choices = setting.kind_name == "choices" or (labels and not setting.enum)
    return _CHOSEN if has_choices else setting.items


def can_write_items(setting: DeclaredType[Any], values: Sequence[Any]) -> bool:
    """Whether `parse_items` would read these back with their types; otherwise they need JSON."""
    if not takes_items(setting):
        return False
    items = written_items(setting, setting_labels(setting))
    plain = plain_value(list(values))
    if any(isinstance(item, str) and ("\n" in item or "\r" in item) for item in plain):
        return False
    item_type = type_of_kind(items.kind or "str") if items is not _CHOSEN else None
    if item_type is None:
        return True
    allowed = (int, float) if item_type is int else (item_type,)
    return all(type(item) in allowed for item in plain)


def parse_items(setting: DeclaredType[Any], text: str) -> list[Any] | None:
    """Parse the typed items. An empty list becomes None if nullable. Raises ValidationError."""
    labels = setting_labels(setting)
    items = written_items(setting, labels)
    values = ListText(items).parse(text)
    if items is _CHOSEN:
        values = [_key_or_text(labels, cell) for cell in values]
    return None if setting.nullable and not values else values


def _key_or_text(labels: Labels, text: str) -> Any:
    try:
        return labels.key_of(text)
    except KeyError:
        return text  # a lazy choice, or a mistake that the field reports


def from_variable(setting: DeclaredType[Any], text: str) -> str:
    """Prepare the value of an environment or .env variable for `Setting.parse`.

    In such a variable, commas separate list items even where they could be part of an item.
    """
    if not takes_items(setting) or is_json(text):
        return text
    list_text = ListText(written_items(setting, setting_labels(setting)))
    text = list_text.with_commas_as_separators(text)
    with suppress(ValidationError):  # `Setting.parse` reports it, and hides a secret
        # Nobody puts a table or a remark into a variable, so write the items unmistakably.
        return list_text.write(list_text.parse_lines(text))
    return text


def from_argument(setting: DeclaredType[Any], text: str) -> str:
    """Prepare an argument of a command. It has no remark, unless it holds the lines of a file."""
    if takes_items(setting) and "\n" not in text and remark_in(text) and not is_json(text):
        list_text = ListText(written_items(setting, setting_labels(setting)))
        with suppress(ValidationError):  # `Setting.parse` reports it
            return list_text.write(list_text.parse_lines(text))
    return text


def without_empty_word(setting: DeclaredType[Any], text: str) -> str:
    """Replace "(empty)" with the JSON for the setting's empty value. Other input is unchanged."""
    if not is_empty_word(text):
        return text
    if setting.nullable:
        return "null"
    return "{}" if setting.kind_name == "dict" else "[]"


class ListField(ContainerField):
    """A list with a declared type of items. It takes JSON, or one item on each line."""

    def __init__(self, items: Items, **options: Any) -> None:
        super().__init__(**options)
        self.items = items

    def to_python(self, value: Any) -> Any:
        if not isinstance(value, str) or is_json(value):
            return self.with_clean_items(super().to_python(value))
        items = ListText(self.items).parse(value)
        is_nullable = bool(self.empty_values)
        return None if is_nullable and not items else items

    def with_clean_items(self, value: Any) -> Any:
        return self.items.clean(value) if isinstance(value, list | tuple) else value


def with_item_type(kind: Kind, items: Items) -> Kind:
    """Return a copy of the list kind that decodes and cleans only items of this type."""
    load = kind.reads["json"]
    reads = {"json": lambda raw: items.read_all(load(raw))}
    checked = replace(with_typed_items(kind), reads=reads)
    return replace(checked, field=partial(ListField, items)) if kind is BUILTIN["list"] else checked
