"""Which settings are written as items, and not as JSON. `lists` reads and writes the items."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

from .form_fields import is_factory
from .labels import Labels, setting_labels
from .lists import CHOICE, Items, is_json
from .registry import type_of_kind, without_none
from .strict_json import plain_value
from .text import is_empty_word

if TYPE_CHECKING:
    from .codec import Codec

_CHOSEN: Final = Items(CHOICE)
"""Labels or keys. The setting's field checks them, so any comma can separate them."""


def takes_items(setting: Codec[Any]) -> bool:
    """Whether it is a list of choices, of one simple type, or of which nothing is known."""
    if setting.kind_name != "list":
        return setting.kind_name == "choices"
    if is_factory(setting.type):
        return bool(setting_labels(setting))
    is_plain = without_none(setting.type) in (None, list, tuple, "list")
    return bool(setting.items.kind) or (is_plain and not setting.default)


def written_items(setting: Codec[Any], labels: Labels) -> Items:
    """The type that its items are written as."""
    has_choices = setting.kind_name == "choices" or (labels and not setting.enum)
    return _CHOSEN if has_choices else setting.items


def can_write_items(setting: Codec[Any], values: Sequence[Any]) -> bool:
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


def parse_items(setting: Codec[Any], text: str) -> list[Any] | None:
    """The list that was typed; None for no items, if that is a value. Raises ValidationError."""
    labels = setting_labels(setting)
    items = written_items(setting, labels)
    if items is _CHOSEN:
        found = [_key_or_text(labels, cell) for cell in items.parse(text)]
    else:
        found = items.parse(text)
    return None if setting.nullable and not found else found


def _key_or_text(labels: Labels, text: str) -> Any:
    try:
        return labels.key_of(text)
    except KeyError:
        return text  # a lazy choice, or a mistake that the field reports


def from_variable(setting: Codec[Any], text: str) -> str:
    """What `Setting.parse` gets for a variable of the environment or of a .env file.

    Commas separate the items of a list there, even where they could be a part of one.
    """
    if not takes_items(setting) or is_json(text):
        return text
    return written_items(setting, setting_labels(setting)).with_commas_as_separators(text)


def without_empty_word(setting: Codec[Any], text: str) -> str:
    """For a setting that takes JSON: the JSON of its empty value, if that is what the text says."""
    if not is_empty_word(text):
        return text
    if setting.nullable:
        return "null"
    return "{}" if setting.kind_name == "dict" else "[]"
