"""Values as people see them. What is shown can be typed again; a secret is never shown."""

from __future__ import annotations

import datetime as dt
import json
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final, TypeVar

from django.utils import timezone
from django.utils.translation import gettext as _

from ..exceptions import SchemaError
from ..state_machine import inner_texts, is_off
from .conditions import Conditional
from .encryption import token_of
from .fields import NOTHING, are_lazy, choice_pairs
from .files import StoredFile
from .form_fields import is_factory, sample_field
from .kinds import Encoder
from .masking import MASK
from .resolution import own, setting_of
from .setting import Setting
from .strict_json import parse_json, plain_value
from .text import write

MAX_UNREADABLE: Final = 200

T = TypeVar("T")


def display(setting: Setting, value: object) -> str:
    """A value of the setting, in full."""
    if isinstance(value, Conditional):
        return value.in_words(lambda plain: display(setting, plain))
    if value is None:
        return NOTHING
    if setting.is_secret:
        return MASK
    choices, value = setting.offered_choices, plain_value(value)
    if is_factory(setting.type):  # a form field has its own, if any
        choices = getattr(sample_field(setting.type), "choices", None)
    if are_lazy(choices) or not choices:  # lazy ones are evaluated only where a value is entered
        return _plain(value)
    labels = {str(key): str(label) for key, label in choice_pairs(choices)}
    keys = value if isinstance(value, list) else [value]
    return ", ".join(labels.get(str(key), str(key)) for key in keys) or _plain("")


def json_value(setting: Setting, value: Any) -> Any:
    """A value as JSON, or the mask; as a string, if it is a default that cannot be stored."""
    if setting.is_secret:
        if not isinstance(value, Conditional):
            return MASK
        return {"value": MASK, "when": [{"if": text, "value": MASK} for text, _case in value.cases]}
    try:
        return setting.to_json(value)
    except SchemaError:
        return str(value)


def display_text(name: str, text: str | None) -> str:
    """Display an encoded value, even if its setting was renamed, removed or given another type.

    None stands for the default. An encrypted value stays masked, even where it can be decrypted.
    """
    return NOTHING if text is None else described_text(name, text, display)


def described_text(name: str, text: str, write: Callable[[Setting, object], str]) -> str:
    """Like `written_text`; it also says if the setting is switched off, and what it keeps."""
    value, kept_text = written_text(name, text, write), inner_texts(text)[0]
    if not is_off(text):
        return value
    kept = _("the default") if kept_text is None else written_text(name, kept_text, write)
    facts = {"value": value, "kept": kept.removesuffix(".")}
    return _("%(value)s (switched off for everybody; kept: %(kept)s)") % facts


def written_text(name: str, text: str, write: Callable[[Setting, object], T]) -> T | str:
    """An encoded value as `write` formats it; failing that, the mask or the raw value."""
    setting = setting_of(name)
    inner = inner_texts(text)[1] or "null"
    if token_of(inner) is not None or (setting is not None and setting.is_secret):
        return MASK
    if setting is None:
        return _raw(inner)
    try:
        return write(setting, setting.decode(text) if is_off(text) else setting.decode_given(text))
    except SchemaError:
        return _raw(inner)


def _raw(text: str) -> str:
    """What is stored, where no declaration says how to read it."""
    try:
        found = parse_json(text)
    except SchemaError:
        return text[:MAX_UNREADABLE]
    return _json(found["value"] if isinstance(found, dict) and "value" in found else found)


def _plain(value: object) -> str:
    if isinstance(value, bool):
        return _("on") if value else _("off")
    if isinstance(value, dt.datetime):
        with suppress(OverflowError, ValueError):  # datetime.max for "never"; a naive one
            value = timezone.localtime(value)
        return value.isoformat(" ")
    if isinstance(value, StoredFile):
        return value.described()
    if isinstance(value, list | dict):
        return _json(own(value))
    return write(value) or "“”"


def _json(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, cls=Encoder)
