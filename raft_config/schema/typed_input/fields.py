"""The form fields that edit and clean values. All of them parse text in the same way.

Django parses a string according to the visitor's language and time zone, but input for a setting
must mean the same for everybody. So `setting_field` makes any field use the single parser for its
type (see `text`) and the site's time zone, unless the admin passes the editor's zone. This module
also defines the fields that Django does not have.

The types of settings themselves are in `kinds`: add a new one there.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from contextlib import AbstractContextManager, nullcontext
from datetime import datetime, tzinfo
from decimal import Decimal
from enum import EnumMeta
from functools import cache
from typing import Any, ClassVar, Final, TypeVar

from django import forms
from django.core.exceptions import ValidationError
from django.core.validators import RegexValidator, URLValidator
from django.utils import timezone
from django.utils.choices import flatten_choices, normalize_choices
from django.utils.functional import Promise
from django.utils.translation import gettext_lazy as _

from ... import schema  # submodules are loaded on first use
from ...exceptions import SchemaError
from ..strict_json import parse_json, plain_value, validation_error
from .text import (
    empty_word,
    is_empty_word,
    parse_decimal,
    parse_float,
    parse_integer,
    parse_lines,
    read_boolean,
    read_date,
    read_datetime,
    read_duration,
    read_time,
    write,
)

Field = TypeVar("Field", bound=forms.Field)

# For each of Django's parsers: the one that replaces it, and its error message.
_PARSERS: Final[Mapping[Any, tuple[Callable[[str], Any], Promise | None]]] = {
    forms.BooleanField.to_python: (read_boolean, _("Enter true or false.")),
    forms.NullBooleanField.to_python: (read_boolean, _("Enter true or false.")),
    forms.IntegerField.to_python: (parse_integer, None),
    forms.FloatField.to_python: (parse_float, None),
    forms.DecimalField.to_python: (parse_decimal, None),
    forms.DateField.to_python: (read_date, _("Enter a date like 2030-01-31.")),
    forms.TimeField.to_python: (read_time, _("Enter a time like 08:30 or 08:30:15.")),
    forms.DateTimeField.to_python: (
        read_datetime,
        _("Enter a date and time like 2030-01-31T08:30."),
    ),
    forms.DurationField.to_python: (
        read_duration,
        _("Enter a duration like 5 minutes, 3 days or 1h30m."),
    ),
    forms.CharField.to_python: (parse_lines, None),
}
_FORMATS: Final[Mapping[type[forms.widgets.DateTimeBaseInput], str]] = {
    forms.DateInput: "%Y-%m-%d",
    forms.TimeInput: "%H:%M:%S",
    forms.DateTimeInput: "%Y-%m-%dT%H:%M:%S",
}


def setting_field(field: Field, *, last: Iterable[Callable[[Any], None]] = ()) -> Field:
    """Make the field parse strings like every other setting. The `last` validators run last."""
    if not isinstance(field, SettingField):
        base: Any = type(field)
        field.__class__ = _setting_field_class(base)
        parts = field.fields if isinstance(field, forms.MultiValueField) else [field]
        for part in parts:
            if part is not field:
                setting_field(part)
        if not any(_has_own_formats(part) for part in parts):
            # Show dates in the ISO format that is parsed, not in the visitor's locale format.
            for widget in getattr(field.widget, "widgets", [field.widget]):
                _use_iso_format(widget)
    converted: Any = field
    converted.last_validators = (*converted.last_validators, *last)
    return field


def _use_iso_format(widget: forms.Widget) -> None:
    for widget_class, iso_format in _FORMATS.items():
        if isinstance(widget, widget_class) and widget.format is None:
            widget.format = iso_format


def _has_own_formats(field: forms.Field) -> bool:
    """Whether the project set `input_formats`: then the field accepts exactly those."""
    return "input_formats" in vars(field)


class SettingField(forms.Field):
    """The mixin that `setting_field` adds to a field of any class."""

    parser: ClassVar[Any] = None
    parser_message: ClassVar[Any] = None
    last_validators: tuple[Callable[[Any], None], ...] = ()
    holds_container = False
    """Whether its values are lists or dicts. A string is then raw user input."""
    time_zone: tzinfo | None = None
    """The time zone for parsing and showing a datetime; None for the site's time zone."""

    def to_python(self, value: Any) -> Any:
        if isinstance(value, str) and is_empty_word(value) and self._reads_empty_word:
            value = ""
        if self.parser and isinstance(value, str) and not _has_own_formats(self):
            value = self._parse(self.parser, value)
        try:
            with _in_time_zone(self):
                return super().to_python(value)
        # A project's field may not catch its parser's errors.
        except (ValueError, RecursionError) as error:
            raise ValidationError(_("Enter a valid value."), code="invalid") from error

    @property
    def _reads_empty_word(self) -> bool:
        """Whether "(empty)" means an empty value. In free text and custom fields it is literal."""
        if isinstance(self, forms.EmailField | forms.URLField | forms.UUIDField):
            return True
        return isinstance(self, ColourField | ChoiceField) or self.parser not in (None, parse_lines)

    def _parse(self, parser: Callable[[str], Any], value: str) -> Any:
        if not isinstance(self, forms.CharField):
            value = value.strip()
        # An empty string is invalid for a boolean, unless the field also allows None.
        is_null = isinstance(self, forms.NullBooleanField)
        is_yes_or_no = isinstance(self, forms.BooleanField) and not is_null
        if value in self.empty_values and not is_yes_or_no:
            return value
        try:
            if parser is read_datetime:
                return read_datetime(value, self.time_zone)
            return parser(value)
        except ValueError as error:
            default_message = self.default_error_messages.get("invalid")
            problem: Any = self.error_messages.get("invalid", default_message)
            if self.parser_message and problem == default_message:  # a project's message wins
                problem = self.parser_message
            raise ValidationError(problem, code="invalid") from error

    def clean(self, value: Any) -> Any:
        with _in_time_zone(self):
            cleaned = super().clean(value)
        if cleaned in self.empty_values:
            return cleaned
        errors: list[ValidationError] = []
        for validate in self.last_validators:
            try:
                validate(cleaned)
            except ValidationError as error:  # noqa: PERF203 -- all of them are reported at once
                errors.extend(error.error_list)
        if errors:
            raise ValidationError(errors)
        return cleaned

    def prepare_value(self, value: Any) -> Any:
        if (
            self.holds_container
            and isinstance(value, str)
            and not isinstance(self, forms.JSONField)
        ):
            return value
        with _in_time_zone(self):
            shown = super().prepare_value(plain_value(value))
        if isinstance(shown, datetime) and timezone.is_aware(shown):
            shown = timezone.make_naive(shown, self.time_zone or timezone.get_default_timezone())
        is_one_text = not isinstance(self, forms.MultiValueField)
        return write(shown) if is_one_text and isinstance(shown, float | Decimal) else shown

    def has_changed(self, initial: Any, data: Any) -> bool:
        """A value submitted as it was shown is unchanged, even if cleaning would alter it."""
        initial = plain_value(initial)
        if isinstance(data, str) and not isinstance(self, forms.MultiValueField):
            shown = self.widget.format_value(self.prepare_value(initial))
            if isinstance(shown, str) and parse_lines(data) == parse_lines(shown):
                return False
        if isinstance(self, forms.MultipleChoiceField):  # its value need not be a list
            initial = self.prepare_value(initial)
        with _in_time_zone(self):
            if super().has_changed(initial, data):
                return True
            return self._is_reordered(initial, data) or self._has_other_digits(initial, data)

    def _has_other_digits(self, initial: Any, data: Any) -> bool:
        """Whether a Decimal has other digits: 5.5 equals 5.50, but is printed differently."""
        if self.disabled or not isinstance(initial, Decimal):
            return False
        return str(self.to_python(data)) != str(initial)

    def _is_reordered(self, initial: Any, data: Any) -> bool:
        """Whether a dict's keys were reordered, which Django's fields do not count as a change."""
        if self.disabled or not _key_order(initial):
            return False
        submitted_order = _key_order(self.to_python(data))
        # A JavaScript widget submits the value as it parsed it, which may reorder the keys even if
        # the user changed nothing.
        has_script = bool(self.widget.media.render_js())
        if has_script and submitted_order == _key_order(initial, arrange=_as_in_javascript):
            return False
        return submitted_order != _key_order(initial)


def _key_order(value: Any, arrange: Callable[[Any], list[Any]] = list) -> list[Any]:
    """The keys of all dicts within a value, in the order in which they are written."""
    if isinstance(value, dict):
        keys = arrange(value)
        return [*keys, *_key_order([value[key] for key in keys], arrange)]
    items = value if isinstance(value, list) else ()
    return [key for item in items for key in _key_order(item, arrange)]


def _as_in_javascript(keys: Iterable[str]) -> list[str]:
    """Order keys as a JavaScript object does: array indexes first, in ascending order."""

    def place(key: str) -> int:
        is_number = re.fullmatch(r"0|[1-9][0-9]{0,9}", str(key))
        return min(int(key), _MAX_ARRAY_LENGTH) if is_number else _MAX_ARRAY_LENGTH

    return sorted(keys, key=place)


_MAX_ARRAY_LENGTH: Final = 2**32 - 1


@cache
def _setting_field_class(base: Any) -> Any:
    parser, message = _PARSERS.get(base.to_python, (None, None))
    content = {"parser": staticmethod(parser) if parser else None, "parser_message": message}
    return type(f"Setting{base.__name__}", (SettingField, base), content)


def _in_time_zone(field: SettingField) -> AbstractContextManager[object]:
    """Activate the field's time zone, because Django's fields would use the visitor's."""
    if isinstance(field, (forms.CharField, forms.IntegerField, forms.BooleanField)):
        return nullcontext()
    zone = field.time_zone or timezone.get_default_timezone()
    # The zone is usually active already, and activating it takes as long as cleaning a number.
    return nullcontext() if timezone.get_current_timezone() is zone else timezone.override(zone)


class DateTimeField(forms.DateTimeField):
    """An aware datetime that is not a setting, such as the time of a scheduled change.

    The value is in the current time zone, which the page displays.
    """

    def to_python(self, value: Any) -> Any:
        moment = super().to_python(value)
        return timezone.make_aware(moment) if moment and timezone.is_naive(moment) else moment


_LABEL: Final = "[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?"
_HOST: Final = (
    r"(?i)[a-z]+://(?:[^\s:@/]+(?::[^\s:@/]*)?@)?"  # a scheme, perhaps a user and a password
    rf"((?=[^:/?#]*[a-z])(?![^:/?#]{{254}}){_LABEL}(?:\.{_LABEL})*)(?=[:/?#]|\Z)"
)


class HostURLValidator(URLValidator):
    """A URLValidator that allows hosts without a dot, such as a container's `http://web:8000`."""

    def __call__(self, value: Any) -> None:
        match = re.match(_HOST, value) if isinstance(value, str) else None
        if match:
            value = f"{value[: match.start(1)]}host.internal{value[match.end(1) :]}"
        super().__call__(value)


class URLField(forms.URLField):
    """Adds `https://` to `example.com`, but not to a single word, which is not an address."""

    default_validators = [HostURLValidator()]  # noqa: RUF012 -- as Django types it

    def to_python(self, value: Any) -> Any:
        is_word = isinstance(value, str) and re.fullmatch(r"\s*(?!localhost\b)[\w-]+\s*", value)
        return value if is_word else super().to_python(value)


validate_colour = RegexValidator(r"\A#[0-9a-f]{6}\Z", _("Enter a colour like #0080ff."))


class ColourField(forms.CharField):
    """A colour in a colour picker's form: six lower-case hex digits. `#FFF` becomes `#ffffff`."""

    default_validators = [validate_colour]  # noqa: RUF012 -- as Django types it

    def to_python(self, value: Any) -> Any:
        colour = super().to_python(value)
        if not isinstance(colour, str):
            return colour
        colour = colour.lower()
        if re.fullmatch(r"#[0-9a-f]{3}", colour):
            return "#" + "".join(digit * 2 for digit in colour[1:])
        return colour


class JSONField(forms.JSONField):
    """A JSON field that accepts an empty list, and rejects deep nesting and duplicate keys."""

    default_error_messages: ClassVar = {
        "invalid": _('Enter JSON, like ["a", "b"], {"a": 1} or "text".')
    }

    def to_python(self, value: Any) -> Any:
        if not isinstance(value, str):
            return value
        schema.size.require_room_for_json(value)
        try:
            parsed = parse_json(value) if value.strip() else None
        except SchemaError as error:
            (problem,) = validation_error(error).messages
            if isinstance(error.__cause__, json.JSONDecodeError):
                problem = f"{self.error_messages['invalid']} {problem}"
            raise ValidationError(problem, "invalid") from error
        schema.size.require_room(parsed)
        return parsed

    def with_clean_items(self, value: Any) -> Any:
        """Prepare a Python value for the validators. A subclass may convert its items."""
        return value

    def bound_data(self, data: Any, initial: Any) -> Any:
        try:
            return super().bound_data(data, initial)
        except (ValueError, RecursionError):
            return forms.fields.InvalidJSONInput(data)


class ChoiceField(forms.ChoiceField):
    """Returns the choice itself, which need not be a string."""

    def to_python(self, value: Any) -> Any:
        choice = next((key for key in choice_keys(self.choices) if str(key) == str(value)), None)
        if choice is not None or value in self.empty_values:
            return choice
        message = self.error_messages["invalid_choice"]
        raise ValidationError(message, "invalid_choice", {"value": value})

    def has_changed(self, initial: Any, data: Any) -> bool:
        """Compare as strings, so that a value that is no longer a choice can stay unchanged."""
        return _submitted_text(initial) != _submitted_text(data)


class MultipleChoiceField(forms.MultipleChoiceField):
    """Returns the chosen keys, which need not be strings, in the order of the choices."""

    widget = forms.CheckboxSelectMultiple

    def to_python(self, value: Any) -> Any:
        if not isinstance(value, list | tuple):
            super().to_python(value)  # raises unless the value is empty
            return []
        chosen = {str(choice) for choice in value}
        for choice in chosen - {str(key) for key in choice_keys(self.choices)}:
            message = self.error_messages["invalid_choice"]
            raise ValidationError(message, "invalid_choice", {"value": choice})
        return [key for key in choice_keys(self.choices) if str(key) in chosen]

    def has_changed(self, initial: Any, data: Any) -> bool:
        initial_keys = {str(choice) for choice in initial or ()}
        submitted_keys = {str(choice) for choice in data or ()}
        return initial_keys != submitted_keys


class WriteOnlyTextarea(forms.Textarea):
    """A textarea that never shows its value."""

    def format_value(self, value: Any) -> str:  # noqa: ARG002 -- that is the point
        return ""


class SecretField(forms.Field):
    """A field that never shows its secret. If left blank, it is unchanged and cleans to None.

    `parse` converts the input to the value. `widget` is the widget that the setting would have if
    it were not secret.
    """

    def __init__(self, parse: Callable[[str], Any], *, widget: Any, **options: Any) -> None:
        attributes = {"autocomplete": "new-password", "spellcheck": "false"}
        if isinstance(widget, forms.PasswordInput):
            widget.attrs.update(attributes)
        elif isinstance(widget, forms.Textarea):
            widget = WriteOnlyTextarea(attributes)
        else:
            widget = forms.PasswordInput(attributes)
        super().__init__(**{**options, "widget": widget, "required": False, "initial": None})
        self._parse = parse

    @property
    def show_hidden_initial(self) -> bool:
        """Always False, because a hidden input would show the secret."""
        return False

    @show_hidden_initial.setter
    def show_hidden_initial(self, value: bool) -> None: ...

    def prepare_value(self, value: Any) -> None:  # noqa: ARG002 -- not even as an attribute
        return None

    def has_changed(self, initial: Any, data: Any) -> bool:  # noqa: ARG002 -- no initial value
        return not self.disabled and data not in self.empty_values

    def clean(self, value: Any) -> Any:
        return None if self.disabled or value in self.empty_values else self._parse(value)


def _submitted_text(value: Any) -> str:
    """The string that a browser submits for this choice."""
    return "" if value is None else str(plain_value(value))


def add_missing_choices(field: forms.ChoiceField, values: Iterable[Any]) -> None:
    """Add these values to the widget's choices, although `clean` may refuse them.

    If no option is selected, a browser submits the first one, although the user did not choose it.
    """
    known = {_submitted_text(key) for key in choice_keys(field.choices)}
    others = dict.fromkeys(text for text in map(_submitted_text, values) if text not in known)
    if others:
        added = [(text, text or empty_word()) for text in others]
        field.widget.choices = [*added, *field.widget.choices]


def are_lazy(choices: Any) -> bool:
    """Whether the choices come from the project's code, such as a function or a QuerySet."""
    return not isinstance(choices, Sequence | Mapping | AbstractSet | EnumMeta | None)


def choice_keys(choices: Any) -> list[Any]:
    """The keys of Django choices in any form: pairs, groups, a dict, a callable, an enumeration."""
    return [key for key, _label in choice_pairs(choices)]


def choice_pairs(choices: Any) -> list[tuple[Any, Any]]:
    """Keys and labels, without the groups. Raises SchemaError."""
    pairs: Any = normalize_choices(choices)
    try:
        flat: Any = flatten_choices(pairs)
        return [(key, label) for key, label in flat]
    except (TypeError, ValueError) as error:
        raise SchemaError("has choices that are not pairs of a key and a label") from error
