"""Support for stored values that cannot be decoded, because the declaration has changed.

The input shows the stored value, not the default that applies meanwhile. Otherwise an editor who
adds one line to a list that looks empty would replace the whole list.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from django import forms

from ..live.setting_state import SettingState
from ..schema import Conditional, SchemaError, Setting
from ..schema.encryption import token_of
from ..schema.lists.list_syntax import in_quotes_if_needed
from ..schema.showing.formatting import plain_in_words
from ..schema.showing.masking import reveals_unknown
from ..schema.stored_format import UnreadableValue, parse_cases
from ..schema.typed_input.fields import add_missing_choices
from ..schema.value_types.kinds import BUILTIN, ITEM_KINDS, json_text, loaded_items
from ..state_machine import has_conditions
from .wrapped_fields import JSONTextField


def may_show(setting: Setting[Any], text: str) -> bool:
    """Whether the input may show this encoded value, which the setting cannot read.

    Under the previous declaration the value may have been a password, unless it was a list and the
    setting still is one.
    """
    if token_of(text) is not None or setting.kind.stored == "file":
        return False
    try:
        _stored_type, raw, _cases = parse_cases(text)
    except SchemaError:
        return False
    is_still_a_list = isinstance(raw, list) and setting.kind_name in ("list", "choices")
    return is_still_a_list or reveals_unknown()


def would_lose_rules(state: SettingState) -> bool:
    """Whether saving a new value would drop existing rules, because they are unreadable."""
    return has_conditions(state.value_text) and bool(state.problem) and not state.cases


def decode_each(setting: Setting[Any], text: str) -> Conditional:
    """Decode the value and each rule's value; use `UnreadableValue` for those that fail."""
    try:
        stored_type, raw, raw_cases = parse_cases(text)
    except SchemaError:
        return Conditional(setting.default)
    cases = [(condition, _decode(setting, stored_type, case)) for condition, case in raw_cases]
    return Conditional(_decode(setting, stored_type, raw), cases)


def _decode(setting: Setting[Any], stored_type: Any, raw: Any) -> Any:
    try:
        return setting.load(stored_type, raw)
    except SchemaError as error:
        return UnreadableValue(stored_type, raw, error)


def _with_stored_type(value: UnreadableValue) -> Any:
    with suppress(ArithmeticError, SchemaError, TypeError, ValueError):
        if value.stored_type in ITEM_KINDS:
            return BUILTIN[value.stored_type].reads[value.stored_type](value.raw)
        return loaded_items(value.raw)
    return value.raw


def with_unreadable_value(
    field: forms.Field, setting: Setting[Any], value: UnreadableValue
) -> forms.Field:
    """Return the field with `value` as its initial value, or a text field if it cannot hold it."""
    stored = _with_stored_type(value)
    if isinstance(field, JSONTextField):
        field.show(_as_lines(stored) if field.takes_lines else json_text(stored, indent=2))
    elif isinstance(field, forms.MultipleChoiceField):
        field.initial = stored if isinstance(stored, list) else [_as_text(stored)]
        add_missing_choices(field, field.initial)
    elif isinstance(field, forms.ChoiceField):
        field.initial = _as_text(stored)
        add_missing_choices(field, [field.initial])
    else:
        return _TextField(field, setting, _as_text(stored))
    return field


class _TextField(forms.Field):
    """Parses its input in the same way as the command line."""

    def __init__(self, original: forms.Field, setting: Setting[Any], text: str) -> None:
        super().__init__(
            label=original.label,
            help_text=original.help_text,
            disabled=original.disabled,
            required=False,
            initial=text,
            widget=forms.Textarea if "\n" in text else forms.TextInput,
        )
        self.setting = setting

    def clean(self, value: Any) -> Any:
        return self.setting.parse(value or "")


def _as_lines(stored: Any) -> str:
    items = stored if isinstance(stored, list) else [stored]
    texts = [_as_text(item) for item in items]
    if isinstance(stored, str):  # it may have held one item on each line
        return texts[0]
    if any("\n" in text for text in texts):
        return json_text(stored, indent=2)
    return "\n".join(map(in_quotes_if_needed, texts))


def _as_text(stored: Any) -> str:
    if isinstance(stored, str):
        return stored.replace("\r\n", "\n")
    if isinstance(stored, bool | list | dict | None):
        return json_text(stored, indent=2)
    return plain_in_words(stored)
