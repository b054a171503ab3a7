"""The form that starts a roll-out, and the form with the buttons of a running one."""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final

from django import forms
from django.core.validators import MinValueValidator
from django.http import QueryDict
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from ...forms.inputs import field_of, number_input
from ...forms.wrapped_fields import DURATION_UNITS
from ...live.setting_state import SettingState
from ...rollouts import changes
from ...rollouts.shares import suggested_conditions
from ...schema import Conditional, Setting
from ...schema.typed_input.text import parse_decimal, seconds_in
from .condition_field import BLANK, IF, ConditionField, row_numbers
from .why_and_when import CommentForm

AMOUNT: Final = "for-"
UNIT: Final = "unit-"
UNITS: Final = {key: DURATION_UNITS[key] for key in "mhd"}
EMPTY: Final = ("", "1", "d")


class ActionForm(CommentForm):
    """The buttons of a roll-out that is under way."""

    action = forms.ChoiceField(choices=[(action, action) for action in changes.ACTIONS])
    index = forms.IntegerField(min_value=0)
    rollout_id = forms.CharField(required=False)


@dataclass(frozen=True, slots=True)
class StepRow:
    """One step in the form: its condition and its duration."""

    number: str
    condition: forms.BoundField
    amount: forms.BoundField
    unit: forms.BoundField


class StartForm(CommentForm):
    """The new value, and rows of steps. A row without a condition is ignored."""

    index = forms.IntegerField(min_value=0)
    guard = forms.BooleanField(
        required=False,
        initial=True,
        label=gettext_lazy("Guard"),
        help_text=gettext_lazy(
            "Takes the roll-out back if requests fail more often with the new value. It compares "
            "while a share of the visitors has it."
        ),
    )

    def __init__(self, state: SettingState, setting: Setting[Any], data: QueryDict | None) -> None:
        super().__init__(data and _with_units(data), auto_id="start_%s")
        value = not state.value if isinstance(state.value, bool) else state.value
        self.fields["value"] = field_of(state.name, setting, value, "value", self.data)
        self.fields["value"].label = _("New value")
        self.fields["value"].help_text = ""
        positive_integer = Setting(None, type=int, validators=[MinValueValidator(1)])
        field = self.fields["min_requests"] = field_of(_("Requests needed"), positive_integer, None)
        field.help_text = _(
            "Optional. Each step with a share then waits for this many requests with each value."
        )
        # The new value is known here only for a flag. For other settings, assume a value that no
        # rule uses.
        new = value if isinstance(value, bool) else object()
        conditions = suggested_conditions(state.conditional or Conditional(state.value), new)
        rows = [(text, "1", "h" if text == "staff" else "d") for text in conditions]
        suggested = {str(number): row for number, row in enumerate([*rows, EMPTY, EMPTY])}
        self.numbers = row_numbers(data) if data else list(suggested)
        for number in self.numbers:
            self.fields |= _row(number, *suggested.get(number, EMPTY))

    @property
    def rows(self) -> list[StepRow]:
        return [
            StepRow(number, self[IF + number], self[AMOUNT + number], self[UNIT + number])
            for number in self.numbers
        ]

    @property
    def blank_row(self) -> StepRow:
        blank = forms.Form(use_required_attribute=False, auto_id=self.auto_id)
        blank.fields = _row(BLANK, *EMPTY)
        return StepRow(BLANK, *blank)

    def clean(self) -> dict[str, Any]:
        cleaned_data = self.cleaned_data
        cleaned_data["steps"] = []
        for number in self.numbers:
            if not cleaned_data.get(IF + number):
                continue
            try:
                duration = _parse_duration(
                    cleaned_data.get(AMOUNT + number, ""), cleaned_data.get(UNIT + number, "")
                )
                cleaned_data["steps"].append((cleaned_data[IF + number], duration))
            except forms.ValidationError as error:
                self.add_error(AMOUNT + number, error)
        return cleaned_data


def _row(number: str, condition: str, amount: str, unit: str) -> dict[str, forms.Field]:
    return {
        IF + number: ConditionField(initial=condition),
        AMOUNT + number: forms.CharField(
            required=False, initial=amount, widget=number_input({"aria-label": _("How long")})
        ),
        UNIT + number: forms.ChoiceField(
            required=False,
            initial=unit,
            choices=list(UNITS.items()),
            widget=forms.Select({"aria-label": _("Unit")}),
        ),
    }


def _with_units(data: QueryDict) -> QueryDict:
    """Move a typed unit, as in "2h", to the unit's select, so that the page shows what applies."""
    data = data.copy()
    for number in row_numbers(data):
        amount = str(data.get(AMOUNT + number, ""))
        if match := re.fullmatch(r"\s*([\d.,]+)\s*([mhd])\s*", amount):
            data[AMOUNT + number], data[UNIT + number] = match.groups()
    return data


def _parse_duration(amount: str, unit: str) -> timedelta:
    try:
        seconds = round(parse_decimal(amount) * seconds_in(unit))
    except (ArithmeticError, KeyError, ValueError) as error:
        raise forms.ValidationError(_("Enter a number, and choose its unit.")) from error
    if not 1 <= seconds <= changes.MAX_SECONDS:
        raise forms.ValidationError(_("A step lasts from a second to 365 days."))
    return timedelta(seconds=seconds)
