"""Formats values for display, as the admin's inputs do, in the reader's language and time zone.

`display` is the only function that formats a value for people, and `brief` shortens its result for
use in a sentence. A secret is never shown. Programs and the command line get `Setting.write` or
`json_value` instead.
"""

from __future__ import annotations

import datetime as dt
from collections.abc import Callable, Sequence
from contextlib import suppress
from enum import Enum
from functools import partial
from typing import Any, Final, TypeVar

from django.utils.formats import number_format
from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...exceptions import SchemaError
from ...state_machine import inner_texts, is_off
from ..conditions import Conditional
from ..conditions.phrases import audience
from ..conditions.summary import Audience, cases_summary, flag_summary
from ..encryption import token_of
from ..files import StoredFile
from ..lists.list_input import can_write_items, written_items
from ..lists.list_syntax import in_quotes_if_needed
from ..lists.list_text import ListText
from ..resolution import setting_of
from ..setting import Setting
from ..stored_format import UnreadableValue, parse_cases
from ..stored_values import read_stored
from ..strict_json import is_flat, parse_json, plain_value
from ..typed_input.labels import Labels, setting_labels
from ..typed_input.text import amount_and_unit, clock, date_and_time, empty_word, write
from ..value_types.enums import label_of_member
from ..value_types.kinds import json_text
from .masking import MASK, reveals_unknown
from .shortening import shorten
from .wording import isolated

NOTHING: Final = "\N{EN DASH}"
"""Shown when no value is stored."""
MAX_UNREADABLE: Final = 200
MAX_BRIEF: Final = 32
"""Long enough for a date with its time and zone."""
MAX_UNCOUNTED: Final = 5
"""A list with up to this many items is never shown as its size."""

T = TypeVar("T")


def display(setting: Setting, value: object) -> str:
    """Format a value in full.

    The setting's input accepts the result, except for empty free text.
    """
    if isinstance(value, Conditional):
        return value.in_words(lambda plain: display(setting, plain))
    if value is None:
        return empty_word()
    if setting.is_secret:
        return MASK
    if isinstance(value, UnreadableValue):
        return _("%s (cannot be read)") % shorten(setting.write(value), MAX_UNREADABLE)
    if setting.kind.stored == "json":
        return _display_json(setting, value)
    return setting_labels(setting).label_of(plain_value(value)) or plain_in_words(value)


def _display_json(setting: Setting, value: object) -> str:
    """The items of a simple list; any other value as JSON."""
    is_container = isinstance(value, list | tuple | dict)
    if is_container and not value and not setting.nullable:  # if nullable, the word means None
        return empty_word()
    if isinstance(value, list | tuple) and value and can_write_items(setting, value):
        return _display_items(setting, value)
    if setting.shape:
        return setting.write(value)
    try:
        return json_text(value)
    except TypeError:  # a project's kind, whose values only its `dump` turns into JSON
        return str(value)


def _display_items(setting: Setting, values: Sequence[object]) -> str:
    labels = setting_labels(setting)
    if is_flat(values) and not labels:
        texts = ListText(setting.items).write_each(values)
    else:
        texts = [_display_item(setting, value, labels) for value in values]
    return ListText(written_items(setting, labels)).on_one_line(texts)


def _display_item(setting: Setting, item: object, labels: Labels) -> str:
    """Format one list item so that it cannot be mistaken for several."""
    plain = plain_value(item)
    if labels:
        return in_quotes_if_needed(labels.label_of(plain) or write(plain))
    if isinstance(plain, bool | dt.timedelta):
        return plain_in_words(plain)
    return ListText(setting.items).write_one(plain)


def brief(
    setting: Setting,
    value: object,
    length: int = MAX_BRIEF,
    *,
    counts_items: bool = False,
    describe: Audience = audience,
) -> str:
    """Format a value for a sentence: on one line, and about `length` characters per value.

    A string of several words is quoted, to set it apart from the sentence. With `counts_items`, a
    long list is written as its size; without, it is cut and gets its count. `describe` says whom a
    condition is for.
    """
    if isinstance(value, Conditional):
        write_plain = partial(brief, setting, length=length, counts_items=counts_items)
        if not value.cases:
            return write_plain(value.value)
        if setting.is_flag and not setting.is_secret:
            return flag_summary(value, describe)
        return cases_summary(value, write_plain, describe, is_masked=setting.is_secret)
    if counts_items and (size := counted(setting, value, length)):
        return size
    whole = display(setting, value)
    text = isolated(shorten(whole, length))
    if isinstance(value, list | tuple):
        needs_count = len(whole) > length and not (counts_items or setting.is_secret)
        return text + count_remark(value) if needs_count else text
    is_text = isinstance(plain_value(value), str) or bool(setting_labels(setting))
    return quoted(text) if is_text else text


def counted(setting: Setting, value: object, length: int) -> str:
    """The size of a list that has many items and would be cut, such as "47 items"; else ""."""
    if setting.is_secret or not isinstance(value, list | tuple) or len(value) <= MAX_UNCOUNTED:
        return ""
    return "" if fits(setting, value, length) else size_in_words(len(value))


def size_in_words(count: int) -> str:
    text = ngettext("%(count)s item", "%(count)s items", count)
    return text % {"count": number_format(count, force_grouping=True)}


def count_remark(items: Sequence[object]) -> str:
    """What to append to a list that is cut: " (47 in all)". One long item needs no count."""
    if len(items) <= 1:
        return ""
    return " " + _("(%s in all)") % number_format(len(items), force_grouping=True)


def fits(setting: Setting, items: Sequence[object], length: int) -> bool:
    """Whether a list is displayed in `length` characters. A far longer one is not formatted."""
    return len(items) <= length and len(display(setting, items)) <= length


def quoted(text: str) -> str:
    """The text in quotes, unless it is one word."""
    return _("“%s”") % text if " " in text else text


def json_value(setting: Setting, value: Any) -> Any:
    """Return the value as JSON, masked if secret. A default that cannot be stored is a string."""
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
    """Like `written_text`, but also say if the setting is switched off, and which value is kept."""
    kept_text = inner_texts(text)[0]
    kept = _("the default") if kept_text is None else _with_rules(name, kept_text, write)
    if not is_off(text):
        return kept
    facts = {"value": written_text(name, text, write), "kept": kept.removesuffix(".")}
    return _("%(value)s (switched off for everybody; kept: %(kept)s)") % facts


def _with_rules(name: str, text: str, write: Callable[[Setting, object], str]) -> str:
    """Like `written_text`, but also show the conditions of a setting that is not declared."""
    value = written_text(name, text, write)
    if value != MASK and setting_of(name) is None:
        with suppress(SchemaError):
            rules = [f"{condition}: {json_text(raw)}" for condition, raw in parse_cases(text)[2]]
            return "; ".join([*rules, _("else: %s") % value]) if rules else value
    return value


def written_text(
    name: str, text: str, write: Callable[[Setting, object], T], length: int | None = None
) -> T | str:
    """Format an encoded value with `write`. If that fails, return the mask or the raw value.

    A raw value is shown only within `revealing_unknown`, and is cut to `length`.
    """
    setting = setting_of(name)
    inner = inner_texts(text)[1] or "null"
    if token_of(inner) is not None or (setting is not None and setting.is_secret):
        return MASK
    if setting is not None:
        with suppress(SchemaError):
            if is_off(text):
                return write(setting, setting.decode(text))
            reading = read_stored(setting, text)
            if not reading.problem:
                return write(setting, reading.given)
    if not reveals_unknown():
        return MASK
    return shorten(_display_raw(inner), length) if length else _display_raw(inner)


def _display_raw(text: str) -> str:
    """Format an encoded value that no declaration can decode."""
    try:
        content = parse_json(text)
    except SchemaError:
        return shorten(text, MAX_UNREADABLE)
    if isinstance(content, dict) and "value" in content:
        return json_text(content["value"])
    return json_text(content)


def plain_in_words(value: object) -> str:
    """Format a value without labels or masking. For the value of a setting, use `display`."""
    match value:
        case Enum():
            text = label_of_member(value)
        case bool():
            text = _("on") if value else _("off")
        case dt.datetime():
            text = date_and_time(value)
        case dt.time():
            text = clock(value)
        case dt.timedelta():
            text = duration_in_words(value)
        case StoredFile():
            text = value.described()
        case dict():
            text = json_text(value)
        case _:
            text = write(plain_value(value))
    return text or empty_word()


def duration_in_words(value: dt.timedelta) -> str:
    """Format a duration in the largest unit that gives a whole number, as its input does."""
    amount, unit = amount_and_unit(value)
    count = abs(int(amount))
    if count != abs(amount):
        return _("%s seconds") % write(amount)
    texts = {
        "s": ngettext("%d second", "%d seconds", count),
        "m": ngettext("%d minute", "%d minutes", count),
        "h": ngettext("%d hour", "%d hours", count),
        "d": ngettext("%d day", "%d days", count),
    }
    return texts[unit] % int(amount)
