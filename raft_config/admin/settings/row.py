"""One setting in the list or in an editor: what is shown of it, and the fields that change it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from django import forms
from django.core.validators import BaseValidator, MaxValueValidator, MinValueValidator
from django.utils.translation import gettext as _

from ...schema.fields import NOTHING
from ..forms.settings import CHOICE, RESET, VALUE, SettingsForm
from .details import SettingDetails
from .summary import Summary

MAX_ON_ONE_LINE: Final = 40
MAX_IN_TEXT_AREA: Final = 200
"""The longest values, in characters, whose inputs the list shows without folding them."""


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
        if isinstance(self.value.field.widget, forms.Textarea):
            attributes["rows"] = "2"
        return self.value.as_widget(attrs=attributes)

    @cached_property
    def summary(self) -> Summary:
        return Summary(self.details)

    @property
    def folded(self) -> str:
        """The text that the list shows in place of an input that is folded away."""
        return _("empty") if self.details.value in ("", NOTHING) else self.details.value

    @property
    def limits(self) -> str:
        validators = self.details.setting.validators
        least, most = _limit(validators, MinValueValidator), _limit(validators, MaxValueValidator)
        if None not in (least, most):
            return _("%(least)s to %(most)s") % {"least": least, "most": most}
        if least is not None:
            return _("at least %s") % str(least)
        return "" if most is None else _("at most %s") % str(most)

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
            return length <= MAX_IN_TEXT_AREA and not self.details.setting.is_secret
        is_one_line = isinstance(widget, (forms.widgets.Input, forms.Select))
        if isinstance(widget, forms.FileInput):
            return self.details.value == NOTHING
        is_shown = not isinstance(widget, (forms.PasswordInput, forms.SelectMultiple))
        return is_one_line and is_shown and length <= MAX_ON_ONE_LINE


def _limit(validators: Iterable[Any], kind: type[BaseValidator]) -> Any:
    """What a validator of this kind compares with; None if there is none."""
    found = (each.limit_value for each in validators if isinstance(each, kind))
    return next((each for each in found if not callable(each)), None)
