"""Warnings about comparisons that do not fit the type of an attribute: `time after 9`.

Attributes are not declared. Their types are those of the values that the project's functions return
for an example visitor. If that value is None, a mismatch is found only by a read, which logs it.
"""

from __future__ import annotations

import datetime as dt
import re
from collections.abc import Collection, Iterator
from dataclasses import replace
from decimal import Decimal
from operator import ge, gt
from typing import Any, Final

from django.utils.translation import gettext as _

from ...live.inspecting.attribute_checks import evaluated_example, example_attributes
from ...live.visitor.attributes import ATTRIBUTES
from ...schema.conditions import Clause
from ...schema.conditions.comparisons import is_in_order, is_time
from ...schema.conditions.operators import EQUALITIES, ORDERS
from ...schema.typed_input.text import parse_date

_HOUR: Final = r"(?P<hour>[01]?\d|2[0-3])(?:[.h](?P<minute>[0-5]\d)|h)?"


def type_warnings(clauses: Collection[Clause]) -> Iterator[str]:
    """Yield at most one warning for each clause."""
    # Only the project's own attributes are checked.
    own = [clause for clause in clauses if clause.operands and clause.attribute not in ATTRIBUTES]
    if not own:
        return
    examples = example_attributes() or {}
    # The project may return a function for a value that is slow to compute. Call it only for an
    # ordering comparison, such as "at least".
    ordered_attributes = {clause.attribute for clause in own if clause.operator in ORDERS}
    for name in ordered_attributes:
        examples[name] = evaluated_example(name, examples.get(name))
    for clause in own:
        example = examples.get(clause.attribute)
        warning = _mismatch_warning(clause, example) or _midnight_warning(clause, example)
        if warning:
            yield warning


def _shows_type(example: Any, operator: str) -> bool:
    """Whether the example says enough about other visitors to judge this comparison."""
    if isinstance(example, dt.date | dt.time | dt.timedelta):
        return operator in ORDERS or operator in EQUALITIES
    if isinstance(example, str):
        return operator in ORDERS and is_time(example)
    # False is what `user.is_authenticated and user.date_joined` gives for an anonymous visitor.
    is_number = isinstance(example, int | float | Decimal) and not isinstance(example, bool)
    return operator in ORDERS and is_number


def _mismatch_warning(clause: Clause, example: Any) -> str:
    if not _shows_type(example, clause.operator):
        return ""
    incomparable = [operand for operand in clause.operands if not _can_compare(example, operand)]
    if not incomparable:
        return ""
    text = _("In “%(condition)s”, “%(text)s” cannot be compared with the value of %(attribute)s.")
    warning = text % {"condition": clause, "text": incomparable[0], "attribute": clause.attribute}
    operands = tuple(map(_as_time_of_day, clause.operands))
    if all(_can_compare(example, operand) for operand in operands):
        advice = _("Did you mean “%s”?") % replace(clause, operands=operands)
    else:
        advice = _("Write a number, date, time or duration like 1.5, 2025-12-31, 09:30 or 30 days.")
    return f"{warning} {advice}"


def _can_compare(example: Any, operand: str) -> bool:
    return is_in_order(example, ge, operand) is not None


def _as_time_of_day(operand: str) -> str:
    """Convert "9", "9.00" or "9h" to "09:00". Any other operand is returned unchanged."""
    match = re.fullmatch(_HOUR, operand)
    if match is None:
        return operand
    return f"{int(match['hour']):02}:{match['minute'] or '00'}"


def _midnight_warning(clause: Clause, example: Any) -> str:
    """Warn that `after` a day includes most of that day.

    It means after the day's first moment, whereas `at most` includes the whole day.
    """
    is_plain_date = isinstance(example, dt.date) and not isinstance(example, dt.datetime)
    if ORDERS.get(clause.operator) is not gt or is_plain_date:
        return ""
    try:
        day = parse_date(clause.operands[0])
        next_day = day + dt.timedelta(days=1)
    except (ValueError, OverflowError):
        return ""
    text = _(
        "“%(condition)s” also holds during that day if %(attribute)s has a time of day. Write "
        "“%(excluding)s” to leave that day out, or “%(including)s” to include it."
    )
    return text % {
        "condition": clause,
        "attribute": clause.attribute,
        "excluding": Clause(clause.attribute, "at least", (next_day.isoformat(),)),
        "including": Clause(clause.attribute, "at least", (day.isoformat(),)),
    }
