"""Gives a typed attribute, as in `total=49.20`, the type that it has on the site.

The type decides a comparison: the number 49.20 is below 49.5, but the version 49.20 is above it.
Attributes are not declared, so the type is that of the project's value for an example visitor.
"""

from __future__ import annotations

import datetime as dt
from collections.abc import Callable
from contextlib import suppress
from decimal import Decimal
from typing import Any, Final
from uuid import UUID

from django.conf.locale import LANG_INFO
from django.core.exceptions import ValidationError

from ...conf.loader import site_languages
from ...conf.translation import localized_message
from ...exceptions import InvalidCommandError, noop
from ...schema.conditions.comparisons import parse_duration_operand
from ...schema.conditions.conditional import Clause, values_in
from ...schema.typed_input.text import (
    parse_boolean,
    parse_decimal,
    parse_float,
    read_date,
    read_datetime,
    read_time,
)
from ..visitor.attributes import ATTRIBUTES, language_spellings
from ..visitor.visitors import Visitor
from .attribute_checks import evaluated_example, example_attributes

_PARSERS: Final[dict[type, Callable[[str], Any]]] = {
    int: parse_decimal,  # the sum of an empty basket is the int 0
    Decimal: parse_decimal,
    float: parse_float,
    dt.datetime: read_datetime,
    dt.date: read_date,
    dt.time: read_time,
    dt.timedelta: parse_duration_operand,
    UUID: UUID,
}


class _NumberOrText(str):
    """Looks like a number, but the example does not show whether the site has a number there."""

    __slots__ = ()


def with_site_types(typed: dict[str, list[str]]) -> dict[str, list[Any]]:
    """Parse the values of each attribute. Raises InvalidCommandError if the site has none such."""
    for language in filter(None, typed.get("language", ())):
        _require_language_code(language)
    own_names = typed.keys() - set(ATTRIBUTES)
    if not own_names:
        return typed
    examples = example_attributes() or {}
    parsed = dict(typed)
    for name in own_names:
        example_values = values_in(evaluated_example(name, examples.get(name)))
        example = next(iter(example_values), None)
        parsed[name] = [_parse_like(example, name, text) for text in typed[name]]
    return parsed


def _parse_like(example: Any, name: str, text: str) -> Any:
    if isinstance(example, bool):
        with suppress(ValueError):
            return parse_boolean(text)
    # False is what `user.is_authenticated and user.orders` gives for an anonymous visitor.
    if example is None or example is False:
        with suppress(ArithmeticError):
            if str(Decimal(text)) == text and Decimal(text).is_finite():
                return _NumberOrText(text)
    parse = _PARSERS.get(type(example))
    if parse is None or not text:
        return text
    try:
        return parse(text)
    except ValidationError as error:  # it has two meanings
        raise InvalidCommandError("%(problem)s", problem=localized_message(error)) from error
    except (ValueError, ArithmeticError) as error:
        problem = noop("On this site, %(attribute)s is of type %(type)s, and “%(text)s” is not.")
        facts = {"attribute": name, "type": type(example).__name__, "text": text}
        raise InvalidCommandError(problem, **facts) from error


def _require_language_code(text: str) -> None:
    known = {language_spellings(code.lower())[-1] for code in (*LANG_INFO, *site_languages())}
    if language_spellings(text.lower())[-1] not in known:
        problem = noop("“%(text)s” is not the code of a language. Write one like language=de.")
        raise InvalidCommandError(problem, text=text)


def depends_on_type(clause: Clause, visitor: Visitor) -> bool:
    """Whether the clause has another result if what was typed is a number, and not a text."""
    if not visitor.is_given(clause.attribute):
        return False
    given = visitor.attribute(clause.attribute)
    texts = values_in(given)
    if not any(isinstance(text, _NumberOrText) for text in texts):
        return False
    numbers = [Decimal(text) if isinstance(text, _NumberOrText) else text for text in texts]
    attributes: dict[str, Any] = {
        clause.attribute: numbers if isinstance(given, list) else numbers[0]
    }
    return clause.holds(Visitor(**attributes)) != clause.holds(visitor)
