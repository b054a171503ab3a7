"""Chooses an input for a setting that can hold the value unchanged, and submits it as typed.

Browsers silently alter what an input cannot hold. A text input drops line breaks, a colour picker
turns an empty colour into black, and a number input drops the comma of 5,90. So a special input is
used only for a value that it can hold, and plain text for any other.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from django import forms
from django.core.exceptions import ValidationError
from django.core.validators import MinValueValidator
from django.http import QueryDict
from django.utils.timezone import is_aware, now

from ..schema import Setting
from ..schema.constance import StringSetting
from ..schema.stored_format import UnreadableValue
from ..schema.typed_input.fields import add_missing_choices
from ..schema.typed_input.text import read_duration
from ..schema.value_types.kinds import BUILTIN
from .datetime_field import LocalDateTimeField
from .media import is_editor, stand_in
from .own_widgets import (
    has_custom_value_lookup,
    is_project_code,
    is_submitted_unchanged,
    read_by_setting_name,
)
from .unreadable import with_unreadable_value
from .wrapped_fields import DurationField, JSONTextField, StringField

_DAY: Final = r"\d{4}-\d\d-\d\d"
_CLOCK: Final = r"\d\d:\d\d(:\d\d)?"
PICKERS: Final = {
    "color": "#[0-9a-f]{6}",
    "date": f"({_DAY})?",
    "time": f"({_CLOCK})?",
    "datetime-local": f"({_DAY}[T ]{_CLOCK})?",
}
"""The input types that have a picker, each with a pattern of the strings that it can hold."""

CONSTRAINTS: Final = ("min", "max", "minlength", "maxlength", "pattern", "required")
"""Removed from each input: they would truncate pasted text, or reject an untouched value."""

MAX_IN_TEXT_INPUT: Final = 100
"""A longer string is edited in a textarea."""
STANDS_IN: Final = "data-raft-stands-in"
"""The attribute that marks a plain input as a substitute for an editor (see `media`)."""


def field_of(
    name: str,
    setting: Setting[Any],
    value: Any,
    key: str = "",
    data: Mapping[str, Any] | None = None,
    *,
    with_editor: bool = False,
    widget: forms.Widget | None = None,
) -> forms.Field:
    """The form field for a setting, with `value` as its initial value unless it is secret.

    `key` is the field's name in the form. `data` is the posted data, which the widget must be able
    to hold too. `widget` replaces the setting's own.
    """
    if isinstance(value, UnreadableValue):
        return with_unreadable_value(field_of(name, setting, setting.default, key), setting, value)
    field = _formfield(setting, widget)
    field.label = name
    if not setting.is_secret:
        field.initial = value
        field = _with_input(field, setting, key, data, with_editor=with_editor)
    if key != name and has_custom_value_lookup(field.widget):
        read_by_setting_name(name, field.widget)
    return field


def _formfield(setting: Setting[Any], widget: forms.Widget | None) -> forms.Field:
    if widget is None:
        return setting.formfield()
    field = setting.formfield(widget=widget)
    if isinstance(field, forms.ChoiceField):  # a project's field was built with another widget
        field.widget.choices = field.choices
    return field


def _with_input(
    field: forms.Field,
    setting: Setting[Any],
    key: str,
    data: Mapping[str, Any] | None,
    *,
    with_editor: bool,
) -> forms.Field:
    value = field.initial
    lacks_editor = not with_editor and is_editor(field.widget)
    if lacks_editor:
        field.widget = stand_in(field.widget)
    field = _wrapped(field, setting, key)
    if isinstance(field, forms.MultipleChoiceField):
        add_missing_choices(field, value or ())
    elif isinstance(field, forms.ChoiceField):
        add_missing_choices(field, [value, None] if setting.nullable else [value])
    elif isinstance(field.widget, forms.MultiWidget):
        parts = zip(field.widget.widgets, _texts(field), strict=True)
        field.widget.widgets = [_widget_that_holds(widget, [text]) for widget, text in parts]
    else:
        sent = (data or {}).get(key, "")
        _adapt_widget(field, setting, str(sent))
    if data and isinstance(field, LocalDateTimeField):
        field.read_extra_inputs(data)
    if lacks_editor:
        field.widget.attrs[STANDS_IN] = True
    return field


def _wrapped(field: forms.Field, setting: Setting[Any], key: str) -> forms.Field:
    """Return a version of the field that is easier to fill in, unless the project defines it.

    A field with a project's own widget is left alone too. Datetime fields are wrapped either way.
    """
    # With USE_TZ = False, Django ignores the editor's time zone too.
    is_datetime = isinstance(field, forms.DateTimeField | forms.SplitDateTimeField)
    if is_datetime and setting.kind.stored == "datetime" and is_aware(now()):
        return LocalDateTimeField(field, key)
    is_plain = type(field.widget) in (forms.TextInput, forms.Textarea)
    if not is_plain or is_project_code(type(field).__bases__[-1]):  # see `setting_field`
        return field
    if isinstance(field, forms.JSONField):
        return JSONTextField(field, setting)
    if getattr(field, "parser", None) is read_duration:
        return DurationField(field, setting)
    if isinstance(setting, StringSetting) and setting.has_textarea:
        return StringField(field, field.widget)
    is_own_text = setting.kind is BUILTIN["str"] and isinstance(field, forms.CharField)
    if is_own_text and len(field.initial or "") > MAX_IN_TEXT_INPUT:
        field.widget = forms.Textarea(field.widget.attrs)
    return field


def number_input(attrs: Mapping[str, Any]) -> forms.Widget:
    """The widget for a non-negative number that is not a setting's value, such as a duration."""
    return forms.TextInput({"class": "raft-number", "inputmode": "decimal", **attrs})


def _adapt_widget(field: forms.Field, setting: Setting[Any], sent: str) -> None:
    widget = field.widget
    value = field.initial
    kind = getattr(widget, "input_type", None)
    if kind == "color" and not field.required:  # a colour picker cannot be cleared
        widget = forms.TextInput(widget.attrs)
    elif (kind in PICKERS and not _reads_back(field)) or _lacks_year(widget, value):
        # The picker would lose something: fractions of a second, or a year that it does not offer.
        local = getattr(field, "local", None)
        field.initial = local.isoformat() if local else setting.write(value)
        widget = forms.TextInput(widget.attrs)
    elif kind in ("email", "url", "tel"):
        widget.attrs["inputmode"] = kind
    elif kind == "number":
        widget.attrs.setdefault("class", "raft-number")
        if _is_never_negative(field):  # a phone's numeric keypad has no minus sign
            widget.attrs["inputmode"] = "decimal"
    field.widget = widget
    initial_texts = _texts(field)
    field.widget = _widget_that_holds(widget, [*initial_texts, sent or initial_texts[0]])


def _widget_that_holds(widget: Any, texts: list[str]) -> forms.Widget:
    """The widget, or a plainer one that can hold each of the strings."""
    for name in CONSTRAINTS:
        widget.attrs.pop(name, None)
    kind = getattr(widget, "input_type", None)
    if isinstance(widget, forms.widgets.Input) and kind not in ("hidden", "checkbox", "file"):
        if any("\n" in text or "\r" in text for text in texts):
            widget = forms.Textarea(widget.attrs)
        elif isinstance(widget, forms.PasswordInput):  # of a public setting
            widget.render_value = True
            widget.attrs["autocomplete"] = "new-password"
        elif kind not in PICKERS or not all(re.fullmatch(PICKERS[kind], text) for text in texts):
            widget.input_type = "text"
            widget.attrs.pop("step", None)
    if isinstance(widget, forms.Textarea | forms.TextInput):
        widget.attrs.setdefault("dir", "auto")
    suitable_widget: forms.Widget = widget
    return suitable_widget


def _reads_back(field: forms.Field) -> bool:
    try:
        return bool(field.to_python(_texts(field)[0]) == field.initial)
    except ValidationError:
        return False


def _lacks_year(widget: forms.Widget, day: Any) -> bool:
    return isinstance(widget, forms.SelectDateWidget) and bool(day) and day.year not in widget.years


def _is_never_negative(field: forms.Field) -> bool:
    limits = [
        validator.limit_value
        for validator in field.validators
        if isinstance(validator, MinValueValidator)
    ]
    return any(not callable(limit) and limit >= 0 for limit in limits)


def _texts(field: forms.Field) -> list[str]:
    """The initial value as it is rendered: one string for each input of the field."""
    widget = field.widget
    value = field.prepare_value(field.initial)
    if not isinstance(widget, forms.MultiWidget):
        texts = [widget.format_value(value)]
    else:
        inputs = widget.get_context("", value, None)["widget"]["subwidgets"]
        texts = [subwidget["value"] for subwidget in inputs]
    return [str(text or "") for text in texts]


def is_untouched(
    name: str,
    setting: Setting[Any],
    value: Any,
    key: str,
    data: Mapping[str, Any],
    *,
    with_editor: bool = False,
) -> bool:
    """`is_sent_as_shown`, for the setting's own field."""
    field = field_of(name, setting, value, key, with_editor=with_editor)
    return is_sent_as_shown(field, value, key, data)


def is_sent_as_shown(field: forms.Field, value: Any, key: str, data: Mapping[str, Any]) -> bool:
    """Whether the input for `value` was submitted unchanged, or not submitted at all.

    The strings are compared first, because parsing may change a value (surrounding whitespace,
    fractions of a second), and an untouched field must never be saved.
    """
    if field.widget.value_omitted_from_data(data, {}, key):
        return True
    if isinstance(field, LocalDateTimeField):
        field.read_extra_inputs(data)
        if field.has_other_fold:
            return False
    shown = [re.sub(r"\r\n?", "\n", text) for text in _texts(field)]
    if has_custom_value_lookup(field.widget) and is_submitted_unchanged(field, shown[0], key, data):
        return True
    sent = field.widget.value_from_datadict(data, {}, key)
    if isinstance(field.widget, forms.MultiWidget):
        # A time input sends 08:00:00 as 08:00.
        parts = zip(sent, shown, strict=True)
        if all(text in (part, f"{part}:00") for part, text in parts):
            return True
    if isinstance(value, UnreadableValue):
        is_choice = isinstance(field, forms.ChoiceField)
        return not field.has_changed(field.initial, sent) if is_choice else [sent] == shown
    return [sent] == shown or not field.has_changed(value, sent)


def with_plain_line_ends(data: QueryDict) -> QueryDict:
    """Normalize line breaks to LF. Browsers submit those of a textarea as CR LF."""
    normalized = data.copy()
    for name, values in data.lists():
        normalized.setlist(name, [value.replace("\r\n", "\n") for value in values])
    return normalized
