"""Fields for people who do not program: lists by line, indented JSON, durations with a unit.

Each wraps the form field of a setting, which still validates the value. The input keeps its name,
and also takes the string that the wrapped field takes, because programs post that.
"""

from __future__ import annotations

import json
import re
from datetime import timedelta
from typing import Any, Final

from django import forms
from django.core.exceptions import ValidationError
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from ...conf.translation import localized_message
from ...schema import SchemaError, Setting
from ...schema.kinds import Encoder
from ...schema.strict_json import parse_json, plain_value
from ...schema.text import (
    amount_and_unit,
    parse_decimal,
    parse_float,
    parse_integer,
    seconds_in,
    write,
)

MAX_ROWS: Final = 20
DURATION_UNITS: Final = {
    "s": gettext_lazy("seconds"),
    "m": gettext_lazy("minutes"),
    "h": gettext_lazy("hours"),
    "d": gettext_lazy("days"),
}
"""The label of each unit of a duration."""

_SHOWN: Final = "-shown"
# Also JSON with a mistake, which must not become one item. `[draft]` and `[::1]` are items.
_BEGINS_LIKE_JSON: Final = re.compile(
    r"""\s*(\[\s*([-\d"'“„\[\]{]|true\b|false\b|null\b|\Z)|\{\s*["'}]|null\s*\Z)"""
)


class WrappedField(forms.Field):
    """Translates between an input and the form field of a setting."""

    hint = ""
    """What to enter; it is shown at the input."""

    def __init__(self, inner: forms.Field, widget: forms.Widget) -> None:
        super().__init__(
            label=inner.label, help_text=inner.help_text, disabled=inner.disabled, required=False
        )
        self.inner, self.widget, self.initial = inner, widget, inner.initial

    def translate(self, data: Any) -> Any:
        """What the wrapped field gets for the submitted data. Raises ValidationError."""
        return data

    def to_python(self, value: Any) -> Any:
        return self.inner.to_python(self.translate(value))

    def clean(self, value: Any) -> Any:
        return self.inner.clean(self.translate(value))

    def has_changed(self, initial: Any, data: Any) -> bool:
        try:
            return not self.disabled and self.inner.has_changed(initial, self.translate(data))
        except ValidationError:
            return True


class JSONTextField(WrappedField):
    """A list of strings or of numbers has one item on each line; other JSON is indented.

    The initial value is the raw string, so that submitted input is shown again as it was typed.
    """

    def __init__(self, inner: forms.Field, setting: Setting[Any]) -> None:
        value = plain_value(inner.initial)
        super().__init__(inner, forms.Textarea(inner.widget.attrs))
        is_list = setting.kind_name == "list"
        self.item_type = _item_type(plain_value(setting.default), value) if is_list else None
        self.nullable = setting.nullable
        lines = self._lines(value)
        self.has_lines = lines is not None
        """Whether the value is shown by line. One that lines would alter is shown as JSON."""
        if lines is None and value:
            self.item_type = None  # JSON that has lost its first bracket is a mistake
        self.initial = _indented(value) if lines is None else lines
        rows = min(self.initial.count("\n") + 2, MAX_ROWS)
        self.widget.attrs |= {"rows": rows, "spellcheck": "false", "dir": "auto"}
        if not self.has_lines:
            classes = f"{self.widget.attrs.get('class', '')} raft-json".strip()
            self.widget.attrs |= {"class": classes, "dir": "ltr"}
        elif self.item_type is str:
            self.hint = _("One text on each line.")
        else:
            self.hint = _("One number on each line.")

    def _lines(self, value: Any) -> str | None:
        if self.item_type is None or not isinstance(value, list | tuple | None):
            return None
        text = "\n".join(map(write, value or ()))
        try:
            return text if _indented(self.to_python(text)) == _indented(value) else None
        except ValidationError:
            return None

    def translate(self, data: Any) -> Any:
        text = data or ""
        if self.item_type is None or _BEGINS_LIKE_JSON.match(text):
            _require_json(text)
            return text
        lines = enumerate((line.strip() for line in text.splitlines()), 1)
        items = [self._item(number, line) for number, line in lines if line]
        return "" if self.nullable and not items else json.dumps(items)

    def _item(self, number: int, line: str) -> Any:
        if "\t" in line:
            raise _at_line(number, _("This has several columns. Paste only one."))
        if self.item_type is str:
            return line
        try:
            if self.item_type is int and re.fullmatch(r"[+-]?\d+", line):
                return parse_integer(line)
            return parse_float(line)
        except ValueError as error:
            raise _at_line(number, _("“%s” is not a number.") % line) from error
        except ValidationError as error:
            raise _at_line(number, " ".join(error.messages)) from error

    def has_changed(self, initial: Any, data: Any) -> bool:
        try:  # as JSON, because True == 1 in Python, and the order of a dict counts
            return not self.disabled and _indented(self.to_python(data)) != _indented(initial)
        except ValidationError:
            return True


def _item_type(default: Any, value: Any) -> type | None:
    """The type of a list's items: str, float, or int for any number. None if it has others."""
    lists = (given for given in (default, value) if isinstance(given, list | tuple))
    types = {type(item) for items in lists for item in items}
    if types <= {str}:
        return str
    if types == {float}:
        return float
    return int if types <= {int, float} else None


def _indented(value: Any) -> str:
    return json.dumps(plain_value(value), indent=2, ensure_ascii=False, cls=Encoder)


def _require_json(text: str) -> None:
    try:
        if text.strip():
            parse_json(text)
    except SchemaError as error:
        cause = error.__cause__
        if not isinstance(cause, json.JSONDecodeError):
            problem = _("The value %(problem)s.") % {"problem": localized_message(error)}
            raise ValidationError(problem, code="invalid") from error
        problem = _(
            "This is not valid JSON. Check the commas, brackets and double quotes at or before "
            "column %d."
        )
        raise _at_line(cause.lineno, problem % cause.colno) from error


def _at_line(number: int, problem: str) -> ValidationError:
    message = _("Line %(number)d: %(problem)s")
    return ValidationError(message, code="invalid", params={"number": number, "problem": problem})


class DurationInput(forms.MultiWidget):
    """A number, which has the name of the field, and its unit.

    A program may send a page back without its selects, and a number alone means seconds. So a
    hidden input repeats the number with its unit, and an unchanged number keeps that unit.
    """

    use_fieldset = False

    def __init__(self, attrs: dict[str, Any], usual_unit: str) -> None:
        units = list(DURATION_UNITS.items())
        number = forms.TextInput({"class": "raft-number", **attrs})
        super().__init__([number, forms.Select({"class": "raft-unit"}, units)])
        self.widgets_names = ["", "-unit"]  # no setting has a hyphen in its name
        self.usual_unit = usual_unit

    def decompress(self, value: timedelta | None) -> list[str]:
        if not value:
            return ["" if value is None else "0", self.usual_unit]
        amount, unit = amount_and_unit(value)
        return [write(amount), unit]

    def get_context(self, name: str, value: Any, attrs: dict[str, Any] | None) -> dict[str, Any]:
        context = super().get_context(name, value, attrs)
        context["widget"]["subwidgets"][1]["attrs"]["aria-label"] = _("Unit")
        return context

    def render(self, name: str, value: Any, *args: Any, **kwargs: Any) -> SafeString:
        number, unit = value if isinstance(value, list) else self.decompress(value)
        shown = forms.HiddenInput().render(name + _SHOWN, f"{number} {unit}")
        return shown + super().render(name, value, *args, **kwargs)

    def value_from_datadict(self, data: Any, files: Any, name: str) -> list[Any]:
        number, unit = super().value_from_datadict(data, files, name)
        shown_number, _space, shown_unit = data.get(name + _SHOWN, "").rpartition(" ")
        return [number, unit or (shown_unit if number == shown_number else "s")]

    def value_omitted_from_data(self, data: Any, files: Any, name: str) -> bool:
        return name not in data

    def id_for_label(self, id_: str) -> str:
        return f"{id_}_0"


class DurationField(WrappedField):
    """A number and a unit. `1h30m` and `01:30:00` have units of their own, which win."""

    def __init__(self, inner: forms.Field, setting: Setting[Any]) -> None:
        usual_unit = amount_and_unit(setting.default)[1] if setting.default else "m"
        super().__init__(inner, DurationInput(inner.widget.attrs, usual_unit))

    def translate(self, data: Any) -> Any:
        if not isinstance(data, list):  # the initial value of a disabled field
            return data
        text, unit = data[0] or "", data[1]
        try:
            amount = parse_decimal(text)
        except ValueError:
            return text
        try:
            return timedelta(microseconds=round(amount * seconds_in(unit) * 1_000_000))
        except (ArithmeticError, KeyError, ValueError) as error:
            raise ValidationError(_("Enter a number, and choose its unit."), "invalid") from error

    def clean(self, value: Any) -> Any:
        try:
            self.to_python(value)
        except ValidationError as error:
            if getattr(error, "code", "") != "invalid":
                raise
            raise ValidationError(_("Enter a number, and choose its unit."), "invalid") from error
        return super().clean(value)
