"""One setting in the list or in an editor: what is shown of it, and the fields that change it."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from django import forms
from django.core.validators import BaseValidator, MaxValueValidator, MinValueValidator
from django.utils.translation import gettext as _

from ...schema import shorten
from ...schema.formatting import plain_in_words
from ...schema.text import empty_word
from ..forms.inputs import STANDS_IN
from ..forms.media import is_editor
from ..forms.settings import CHOICE, RESET, VALUE, SettingsForm
from ..forms.wrapped_fields import DurationInput, JSONTextField
from .details import SettingDetails
from .summary import Summary

MAX_ON_ONE_LINE: Final = 40
"""The longest value, in characters, whose input the list shows without folding it."""
MAX_SUMMARY: Final = 200
"""More than fits on the one line of a folded value."""
CALENDAR_INPUTS: Final = ("date", "time", "datetime-local")
"""A browser shows these in a format of its own, so the list folds them behind the printed value."""


@dataclass(frozen=True)
class Row:
    """One setting of the page. Without a field it is only shown."""

    details: SettingDetails
    value: forms.BoundField | None = None
    reset: forms.BoundField | None = None
    choice: forms.BoundField | None = None
    kept: str = ""
    """A secret that was typed and is not saved yet, encrypted."""

    @classmethod
    def of(cls, details: SettingDetails, form: SettingsForm) -> Row:
        names = (prefix + details.name for prefix in (VALUE, RESET, CHOICE))
        value, reset, choice = (form[name] if name in form.fields else None for name in names)
        return cls(details, value, reset, choice)

    @property
    def control(self) -> str:
        """The widget for the list, which has no `<label>` for it."""
        if self.value is None:
            return ""
        attributes: dict[str, str | bool] = {"aria-label": self.details.label}
        if self.is_short and isinstance(self.value.field.widget, forms.Textarea):
            attributes["rows"] = "1"
        return self.value.as_widget(attrs=attributes)

    @cached_property
    def summary(self) -> Summary:
        return Summary(self.details)

    @property
    def folded(self) -> str:
        """The text that the list shows in place of an input that is folded away."""
        return shorten(self.details.value, MAX_SUMMARY)

    @property
    def is_edited_elsewhere(self) -> bool:
        """Whether only the setting's own page has its editor, and nothing was typed here."""
        if self.value is None or STANDS_IN not in self.value.field.widget.attrs:
            return False
        form: Any = self.value.form
        return not (form.is_bound and self.details.name in form.typed_names)

    @property
    def has_editor(self) -> bool:
        return self.value is not None and is_editor(self.value.field.widget)

    @property
    def without_script(self) -> str:
        """A textarea for a browser without JavaScript, if the editor has no input to see."""
        if self.value is None or not self.has_editor:
            return ""
        if isinstance(self.value.field.widget, forms.Textarea | forms.SelectMultiple):
            return ""
        attributes: dict[str, str | bool] = {
            "id": f"{self.value.auto_id}_plain",
            "aria-label": self.details.label,
        }
        return self.value.as_widget(forms.Textarea(), attributes)

    @property
    def limits(self) -> str:
        least, most = self._limit(MinValueValidator), self._limit(MaxValueValidator)
        if None not in (least, most):
            return _("%(least)s to %(most)s") % {"least": least, "most": most}
        if least is not None:
            return _("at least %s") % least
        return "" if most is None else _("at most %s") % most

    def _limit(self, kind: type[BaseValidator]) -> str | None:
        """What a validator of this kind compares with, in words; None if there is none."""
        setting = self.details.setting
        found = (it.limit_value for it in setting.validators if isinstance(it, kind))
        limit = next((limit for limit in found if not callable(limit)), None)
        return None if limit is None else plain_in_words(limit)

    @property
    def is_switch(self) -> bool:
        return self.value is not None and isinstance(self.value.field.widget, forms.CheckboxInput)

    @property
    def is_short(self) -> bool:
        """Whether the input is small enough for the list to show it unfolded."""
        if self.value is None:
            return False
        widget, length = self.value.field.widget, self.details.length
        if isinstance(widget, forms.Textarea):
            is_text = not (
                isinstance(self.value.field, JSONTextField) or self.details.setting.is_secret
            )
            return is_text and length <= MAX_ON_ONE_LINE and "\n" not in self.details.value
        if getattr(widget, "input_type", None) in CALENDAR_INPUTS:
            return False
        is_one_line = isinstance(widget, (forms.widgets.Input, forms.Select, DurationInput))
        if isinstance(widget, forms.FileInput):
            return self.details.value == empty_word()
        is_shown = not isinstance(widget, (forms.PasswordInput, forms.SelectMultiple))
        return is_one_line and is_shown and length <= MAX_ON_ONE_LINE
