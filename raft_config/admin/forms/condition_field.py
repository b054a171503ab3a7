"""The text input for a condition. In the browser, rules.js replaces it with a builder."""

from __future__ import annotations

import json
import re
from contextlib import suppress
from dataclasses import astuple, replace
from typing import Any, Final

from django import forms
from django.http import QueryDict
from django.utils.formats import number_format
from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _

from ...schema import SchemaError
from ...schema.conditions import Clause, Condition, parse_condition
from ...schema.conditions.operators import ORDERS, TEXTS, pattern_of
from ...schema.stored_format import StoredCondition, reworded
from ...schema.strict_json import parse_json, validation_error
from ...schema.typed_input.text import parse_decimal

IF: Final = "if-"
BLANK: Final = "__number__"
"""The row number in the template of a new row; rules.js replaces it with a real one."""
MAX_UNCOUNTED: Final = 5
"""Below the text of a condition, a list of more values than this gets its count."""
_ENDS_IN_LIST: Final = re.compile(
    rf"\b(?P<operator>(?:{pattern_of(TEXTS)})( one of)?)(?=\s|$)(?!.*\sand(\s|$))",
    re.IGNORECASE,
)


class ConditionInput(forms.Textarea):
    """Submits a condition as text, or as a JSON list of clauses if the builder made it.

    It is a textarea, because a text input would join the lines of a pasted column with spaces.
    """

    def get_context(self, name: str, value: Any, attrs: dict[str, Any] | None) -> dict[str, Any]:
        clauses = _clauses_as_json(_with_commas(value or ""))
        own_attrs = {"aria-label": _("For"), "dir": "ltr", "rows": 1, "data-raft-clauses": clauses}
        return super().get_context(name, value, {**(attrs or {}), **own_attrs})

    def render(self, name: str, value: Any, attrs: Any = None, renderer: Any = None) -> SafeString:
        """Add the length of a long list, because the textarea shows only its first lines."""
        textarea = super().render(name, value, attrs, renderer)
        condition = typed_condition(value or "")
        clauses = condition.clauses if condition else ()
        count = max((len(clause.operands) for clause in clauses), default=0)
        if count <= MAX_UNCOUNTED:
            return textarea
        hint = _(
            "The list has %s values. Find one with your browser's search, and type or paste new "
            "ones at the end of the list."
        )
        hint %= number_format(count, force_grouping=True)
        return format_html('{}<p class="raft-list-hint">{}</p>', textarea, hint)


class ConditionField(forms.CharField):
    """Cleans to the condition in its stored form, or to "" if it was left empty."""

    widget = ConditionInput

    def __init__(self, **options: Any) -> None:
        super().__init__(required=False, **options)

    def to_python(self, value: Any) -> str:
        text = super().to_python(value) or ""
        if isinstance(self.initial, StoredCondition) and text == self.initial:
            return self.initial
        if text != self.initial:
            text = _with_commas(text)
        if clauses := _clauses_from_json(text):
            if not all(clause.attribute and all(clause.operands) for clause in clauses):
                raise forms.ValidationError(_("Finish this condition, or remove it."))
            text = str(Condition(tuple(map(_with_decimal_points, clauses))))
        try:
            return reworded(self.initial, str(parse_condition(text))) if text else ""
        except SchemaError as error:
            raise validation_error(error) from error


def row_numbers(data: QueryDict) -> list[str]:
    """The numbers of the submitted rows, in the page's order. A moved row keeps its number."""
    numbers = []
    for key in data:
        suffix = key.removeprefix(IF)
        if key.startswith(IF) and suffix.isascii() and suffix.isdigit():
            numbers.append(suffix)
    return numbers


def typed_condition(sent: str) -> Condition | None:
    """The condition that was typed as text; None if it is invalid, or comes from the builder."""
    try:
        return parse_condition(_with_commas(sent))
    except SchemaError:
        return None


def _with_commas(text: str) -> str:
    """Join the lines of a pasted column with commas. Other line breaks become spaces."""
    lines = [line.strip() for line in text.split("\n") if line.strip()]
    if not lines:
        return ""
    joined = lines[0]
    list_match = _ENDS_IN_LIST.search(joined)
    for line in lines[1:]:
        if line.lower().startswith("and ") or not list_match:
            joined += f" {line}"
            list_match = _ENDS_IN_LIST.search(joined)
            continue
        # A line of the column is one value, unless its commas show that it was typed as a list.
        if joined.endswith(",") or line.endswith(",") or line.startswith('"'):
            operands = line
        else:
            cells = tuple(cell for cell in line.split("\t") if cell)
            operands = Clause("", "", cells).listed
        expects_operand = joined.endswith(",") or list_match.end("operator") == len(joined)
        joined += f" {operands}" if expects_operand else f", {operands}"
    return joined


def _clauses_from_json(sent: str) -> tuple[Clause, ...]:
    """Parse the clauses that rules.js submitted as JSON; return () for any other input."""
    with suppress(SchemaError, IndexError, TypeError, ValueError):
        clauses = []
        for attribute, operator, operands in parse_json(sent):
            stripped = tuple(str(operand).strip() for operand in operands)
            clauses.append(Clause(str(attribute), str(operator), stripped))
        str(Condition(tuple(clauses)))  # raises IndexError for a share without a percentage
        return tuple(clauses)
    return ()


def _with_decimal_points(clause: Clause) -> Clause:
    """Turn decimal commas into points. Raises ValidationError for an ambiguous number: 1,000."""
    if clause.operator not in ORDERS:
        return clause
    with suppress(ValueError):  # a date, a version, or a mistake that the save reports
        numbers = (
            str(parse_decimal(operand)) if "," in operand else operand
            for operand in clause.operands
        )
        return replace(clause, operands=tuple(numbers))
    return clause


def _clauses_as_json(text: str) -> str:
    """The clauses as JSON, even incomplete ones; "null" if the condition is edited as text."""
    try:
        clauses = _clauses_from_json(text)
        is_from_builder = bool(clauses)
        if not is_from_builder and text.strip():
            clauses = parse_condition(str(text)).clauses
    except SchemaError:
        return "null"
    operands = [operand for clause in clauses for operand in clause.operands]
    is_printable = all(operand.isprintable() for operand in operands)
    if is_printable and (is_from_builder or all(operands)):
        return json.dumps([astuple(clause) for clause in clauses])
    return "null"
