"""Fields for non-programmers: lists by line, indented JSON, and durations with a unit.

Each wraps the form field of a setting, which still validates the value. The input keeps its name,
and also accepts the wrapped field's string format, because programs post that format.
"""

from __future__ import annotations

import json
from datetime import timedelta
from typing import Any, Final

from django import forms
from django.core.exceptions import ValidationError
from django.utils.safestring import SafeString
from django.utils.timezone import get_current_timezone
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from ..schema import SchemaError, Setting, shorten
from ..schema.lists.item_types import NUMBERS, Items
from ..schema.lists.list_input import without_empty_word
from ..schema.lists.list_syntax import is_json
from ..schema.lists.list_text import ListText, at_line
from ..schema.strict_json import parse_json, plain_value, validation_error
from ..schema.typed_input.size import require_room_for_json
from ..schema.typed_input.text import amount_and_unit, parse_decimal, parse_lines, seconds_in, write
from ..schema.value_types.kinds import json_text

MAX_ROWS: Final = 20
MAX_HINT: Final = 200
DURATION_UNITS: Final = {
    "s": gettext_lazy("seconds"),
    "m": gettext_lazy("minutes"),
    "h": gettext_lazy("hours"),
    "d": gettext_lazy("days"),
}
"""The label of each unit of a duration."""

_SHOWN: Final = "-shown"


class WrappedField(forms.Field):
    """Translates between an input and the form field of a setting."""

    hint = ""
    """A hint about what to enter, shown next to the input."""

    def __init__(self, inner: forms.Field, widget: forms.Widget) -> None:
        super().__init__(
            label=inner.label, help_text=inner.help_text, disabled=inner.disabled, required=False
        )
        self.inner = inner
        self.widget = widget
        self.initial = inner.initial

    def translate(self, data: Any) -> Any:
        """Convert the submitted data for the wrapped field. Raises ValidationError."""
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


class StringField(WrappedField):
    """Drops the blank lines around a string, as constance does.

    In a textarea, pressing Enter or pasting a whole line adds one to an address or a key.
    """

    def translate(self, data: Any) -> Any:
        lines = (data or "").split("\n")
        filled = [number for number, line in enumerate(lines) if line.strip()]
        if filled:
            lines = lines[filled[0] : filled[-1] + 1]
        return "\n".join(lines).strip("\r\n")


class JSONTextField(WrappedField):
    """Shows a list of simple items with one item per line, and other values as indented JSON.

    The initial value is the raw string, so that submitted input is shown again as it was typed.
    """

    def __init__(self, inner: forms.Field, setting: Setting[Any]) -> None:
        value = plain_value(inner.initial)
        super().__init__(inner, forms.Textarea(inner.widget.attrs))
        self.setting = setting
        self.items = setting.items
        self.list_text = ListText(self.items)
        is_simple = bool(self.items.kind) or setting.lacks_item_type
        self.takes_lines = setting.kind_name == "list" and is_simple
        lines = self._lines(value)
        if lines is None and value:
            self.takes_lines = False  # JSON without its opening bracket must be an error, not lines
        self.show(self._as_json(value) if lines is None else lines)
        if setting.shape:
            inner.time_zone = get_current_timezone()  # type: ignore[attr-defined]
        self.widget.attrs |= {"spellcheck": "false", "dir": "auto"}
        if lines is None:
            classes = f"{self.widget.attrs.get('class', '')} raft-json".strip()
            self.widget.attrs |= {"class": classes, "dir": "ltr"}
        else:
            self.hint = _hint(self.items)
            self.widget.attrs["data-raft-lines"] = True  # for a pasted column
            if separators := self.list_text.ambiguous_separators:
                self.widget.attrs["data-raft-separators"] = separators

    def show(self, text: str) -> None:
        self.initial = text
        self.widget.attrs["rows"] = min(text.count("\n") + 2, MAX_ROWS)

    def _as_json(self, value: Any) -> str:
        shape = self.setting.shape
        return json_text(shape.without_tags(value) if shape else value, indent=2)

    def _lines(self, value: Any) -> str | None:
        """The value with one item per line; None if it would not survive that format."""
        if not self.takes_lines or not isinstance(value, list | tuple | None):
            return None
        if value and self.setting.checks_items and self.list_text.need_no_quotes(value):
            return "\n".join(map(str, value))  # for speed
        text = self.list_text.write(value or ())
        try:
            return text if json_text(self.to_python(text)) == json_text(value) else None
        except ValidationError:
            return None

    def translate(self, data: Any) -> Any:
        text = without_empty_word(self.setting, data or "")
        if not self.takes_lines or is_json(text):
            parsed = _parsed_json(text)
            if self.takes_lines and isinstance(parsed, list):
                return json_text(self.items.converted(parsed))
            return text
        items = self.list_text.parse(text, get_current_timezone())
        return "" if self.setting.nullable and not items else json_text(items)

    def has_changed(self, initial: Any, data: Any) -> bool:
        # A stored value may have parts that would be refused as input.
        if self.setting.shape and parse_lines(data or "") == self._as_json(initial):
            return False
        try:  # compare as JSON, because True == 1 in Python, and key order matters
            return not self.disabled and json_text(self.to_python(data)) != json_text(initial)
        except ValidationError:
            return True


def _hint(items: Items) -> str:
    if items.enum:
        return _("One on each line: %s") % shorten(", ".join(ListText(items).examples), MAX_HINT)
    if items.kind in (None, "str"):
        return _("One text on each line.")
    if items.kind in NUMBERS:
        return _("One number on each line.")
    hint = _("One on each line, like %s") % ", ".join(ListText(items).examples)
    zone = _("Time zone: %s") % get_current_timezone()
    return f"{hint} · {zone}" if items.kind == "datetime" else hint


def _parsed_json(text: str) -> Any:
    """Parse JSON. Raises ValidationError, with the position of a syntax error."""
    require_room_for_json(text)
    try:
        return parse_json(text) if text.strip() else None
    except SchemaError as error:
        cause = error.__cause__
        if not isinstance(cause, json.JSONDecodeError):
            raise validation_error(error) from error
        problem = _(
            "This is not valid JSON. Check the commas, brackets and double quotes at or before "
            "column %d."
        )
        raise at_line(cause.lineno, ValidationError(problem % cause.colno)) from error


class DurationInput(forms.MultiWidget):
    """A number input, which has the field's own name, and a select for the unit.

    A program may post the page without its selects, and a number without a unit means seconds. So a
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
        if not unit:
            unit = shown_unit if number == shown_number else "s"
        return [number, unit]

    def value_omitted_from_data(self, data: Any, files: Any, name: str) -> bool:
        return name not in data

    def id_for_label(self, id_: str) -> str:
        return f"{id_}_0"


class DurationField(WrappedField):
    """A number and a unit. Input like `1h30m` or `01:30:00` overrides the selected unit."""

    def __init__(self, inner: forms.Field, setting: Setting[Any]) -> None:
        usual_unit = amount_and_unit(setting.default)[1] if setting.default else "m"
        super().__init__(inner, DurationInput(inner.widget.attrs, usual_unit))

    def translate(self, data: Any) -> Any:
        if not isinstance(data, list):  # the initial value of a disabled field
            return data
        text = data[0] or ""
        unit = data[1]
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
