"""One setting in the list or in an editor: what is shown of it, and the fields that change it."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from django import forms
from django.core.validators import BaseValidator, MaxValueValidator, MinValueValidator
from django.utils.translation import gettext as _

from ...forms.inputs import STANDS_IN
from ...forms.media import is_editor
from ...forms.wrapped_fields import DurationInput, JSONTextField
from ...schema import shorten
from ...schema.files import StoredFile
from ...schema.showing.formatting import plain_in_words
from ...schema.typed_input.text import empty_word
from ...schema.value_types.pictures import PICTURE_TYPES
from ..forms.settings import CHOICE, RESET, VALUE, EditorForm
from .details import SettingDetails
from .summary import Summary

MAX_ON_ONE_LINE: Final = 80
"""The longest value, in characters, whose input the list shows without folding it."""
MAX_SUMMARY: Final = 200
"""The length to which a folded value is shortened; more than fits on its single line."""
CALENDAR_INPUTS: Final = ("date", "time", "datetime-local")
"""Browsers show these in their own format, so the list folds them behind the formatted value."""


@dataclass(frozen=True)
class Row:
    """One setting on the page. Without a `value` field, the setting is read-only."""

    details: SettingDetails
    value: forms.BoundField | None = None
    reset: forms.BoundField | None = None
    choice: forms.BoundField | None = None
    kept: str = ""
    """The encrypted form of a secret that was typed but is not saved yet."""

    @classmethod
    def of(cls, details: SettingDetails, form: EditorForm) -> Row:
        names = (prefix + details.name for prefix in (VALUE, RESET, CHOICE))
        value, reset, choice = (form[name] if name in form.fields else None for name in names)
        return cls(details, value, reset, choice)

    @property
    def control(self) -> str:
        """The widget's HTML for the list, with `aria-label` because there is no `<label>`."""
        if self.value is None:
            return ""
        attributes: dict[str, str | bool] = {"aria-label": self.details.label}
        if self.is_short and isinstance(self.value.field.widget, forms.Textarea):
            attributes["rows"] = "1"
        return self.value.as_widget(attrs=attributes)

    @property
    def reset_control(self) -> str:
        """The checkbox's HTML. A page has many of them, so `aria-label` names the setting."""
        if self.reset is None:
            return ""
        label = f"{self.reset.label}: {self.details.label}"
        return self.reset.as_widget(attrs={"aria-label": label})

    @cached_property
    def summary(self) -> Summary:
        return Summary(self.details)

    @property
    def folded(self) -> str:
        """The text that the list shows in place of an input that is folded away."""
        value = self.details.state.value
        if isinstance(value, StoredFile) and value.content_type not in PICTURE_TYPES:
            return value.described()  # its preview is a link, which a <summary> must not have
        return self.details.size or shorten(self.details.value, MAX_SUMMARY)

    @property
    def is_edited_elsewhere(self) -> bool:
        """Whether this input substitutes for an editor widget, and nothing was typed into it."""
        if self.value is None or STANDS_IN not in self.value.field.widget.attrs:
            return False
        form: Any = self.value.form
        return not (form.is_bound and self.details.name in form.typed_names)

    @property
    def lists_users(self) -> bool:
        """Whether it is a named list that a rule compares with the user, with a name per line."""
        if self.value is None or "data-raft-lines" not in self.value.field.widget.attrs:
            return False
        return any(use.attribute == "user" for use in self.details.uses)

    @property
    def without_script(self) -> str:
        """A textarea for browsers without JavaScript, if the editor has no visible input."""
        if self.value is None or not is_editor(self.value.field.widget):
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
        """The formatted limit of a validator of this class; None if there is none."""
        for validator in self.details.setting.validators:
            if isinstance(validator, kind) and not callable(validator.limit_value):
                limit = validator.limit_value
                return None if limit is None else plain_in_words(limit)
        return None

    @property
    def is_switch(self) -> bool:
        return self.value is not None and isinstance(self.value.field.widget, forms.CheckboxInput)

    @property
    def is_short(self) -> bool:
        """Whether the input is small enough for the list to show it unfolded."""
        if self.value is None:
            return False
        if isinstance(self.value.field, JSONTextField):
            return False
        widget = self.value.field.widget
        length = self.details.length
        if isinstance(widget, forms.Textarea):
            is_text = not self.details.setting.is_secret
            return is_text and length <= MAX_ON_ONE_LINE and "\n" not in self.details.value
        if getattr(widget, "input_type", None) in CALENDAR_INPUTS:
            return False
        is_one_line = isinstance(widget, (forms.widgets.Input, forms.Select, DurationInput))
        if isinstance(widget, forms.FileInput):
            return self.details.value == empty_word()
        is_shown = not isinstance(widget, (forms.PasswordInput, forms.SelectMultiple))
        return is_one_line and is_shown and length <= MAX_ON_ONE_LINE
