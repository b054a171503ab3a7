"""Reads as much of a stored value as this release can, and keeps the rest for the next save.

Another release may have written the value: one of the project, with a new Enum member, or one of
this package, with a new comparison or field.

    what is unknown here        what readers get             what carries it through a save
    the value of a rule         the rule is skipped          `UnreadableValue`
    the condition of a rule     the rule is skipped          `StoredCondition`
    a field of a rule           the field is ignored         `StoredCondition`
    a field beside the value    the field is ignored         `Conditional.unknown_fields`
    the base value              the default, and the rules
    the type                    the default

Input never gets this tolerance: `Codec.decode_given` and `clean` refuse all of it. Later releases
rely on these rules; see "Beside a later release" in docs/design/architecture.md.
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from dataclasses import replace
from typing import Any, NamedTuple

from django.utils.translation import gettext as _

from ..exceptions import SchemaError, noop
from ..state_machine import has_conditions
from .conditions import Condition, Conditional, parse_condition
from .setting import Setting
from .stored_format import (
    StoredCondition,
    UnreadableValue,
    parse_cases,
    require_known_rule,
    salt_in,
    unknown_fields_in,
)


class Reading(NamedTuple):
    """A stored value, as far as this release can decode it."""

    given: Any
    """The value; a `Conditional` if it has rules, even if some of them cannot be read."""
    problem: SchemaError | None = None
    """Why the default takes the place of the base value."""


def read_stored(setting: Setting[Any], text: str | None) -> Reading:
    """Decode a stored value that is not switched off. None stands for the default."""
    if text is None:
        return Reading(setting.default)
    try:
        base = Reading(setting.decode(text))
    except SchemaError as error:
        base = Reading(setting.default, error.with_traceback(None))
    # A secret cannot have rules, but the setting may have become secret after they were stored.
    if setting.secret or not has_conditions(text):
        return base
    try:
        return _with_rules(setting, text, base)
    except SchemaError as error:
        return Reading(setting.default, error.with_traceback(None))


def _with_rules(setting: Setting[Any], text: str, base: Reading) -> Reading:
    stored_type, _raw, raw_cases = parse_cases(text)
    has_other_type = base.problem and stored_type != setting.kind.stored
    if has_other_type or not raw_cases:
        return base
    cases = []
    for condition, raw in raw_cases:
        try:
            require_known_rule(condition)
            value = setting.load(stored_type, raw)
        except SchemaError as error:
            problem = error.with_traceback(None)
            if raw is None and not setting.nullable:
                problem = SchemaError(noop("is None, which this setting does not allow"))
            value = UnreadableValue(stored_type, raw, problem, is_masked=bool(base.problem))
        cases.append((plain_if_known(condition), value))
    fields = unknown_fields_in(text)
    conditional = Conditional(base.given, cases, salt_in(text), unknown_fields=fields)
    return Reading(conditional, base.problem)


def plain_if_known(condition: str) -> str:
    """Return an ordinary string, unless the stored condition has something unknown to carry."""
    if has_unknown_fields(condition) or not parse_condition(condition).is_readable:
        return condition
    return str(condition)


def marked_as_stored(value: Any) -> Any:
    """Mark the rules of a value from the history or an export, so that no later check refuses them.

    A condition that is not in its stored spelling was edited by hand, and stays unmarked.
    """
    if not isinstance(value, Conditional):
        return value
    cases = []
    for text, condition, rule_value in value.rules:
        is_as_stored = type(text) is str and text == str(condition)
        cases.append((StoredCondition(text) if is_as_stored else text, rule_value))
    return replace(value, when=cases)


def has_unknown_fields(condition: str) -> bool:
    return isinstance(condition, StoredCondition) and bool(condition.unknown_fields)


def is_readable_rule(condition: str, value: Any) -> bool:
    if isinstance(value, UnreadableValue):
        return False
    return not isinstance(condition, StoredCondition) or parse_condition(condition).is_readable


def unreadable_rules(given: Any) -> list[tuple[str, Any]]:
    """The rules of this value that readers skip."""
    cases = given.cases if isinstance(given, Conditional) else ()
    return [case for case in cases if not is_readable_rule(*case)]


def rule_problems(given: Any) -> list[str]:
    """A sentence for each rule that readers skip."""
    return [rule_problem(condition, value) for condition, value in unreadable_rules(given)]


def rule_problem(condition: str, value: Any) -> str:
    """Say why readers skip this rule, which must be one of `unreadable_rules`."""
    from ..conf.translation import localized_message  # noqa: PLC0415 - only for display
    from .showing.shortening import shorten  # noqa: PLC0415 - likewise

    facts = {"condition": shorten(condition, 60)}
    if parse_condition(condition).is_readable:
        facts["problem"] = localized_message(value.problem)
        return _("The rule “%(condition)s” is skipped, because its value %(problem)s.") % facts
    return _("The rule “%(condition)s” is skipped, because this release cannot read it.") % facts


def with_unknown_fields(new: Conditional, stored: Conditional) -> Conditional:
    """Give `new` the unknown fields of `stored`, and of each rule whose condition is unchanged."""
    earlier: defaultdict[Condition, list[str]] = defaultdict(list)  # a share may occur twice
    for text, condition, _value in stored.rules:
        earlier[condition].append(text)
    cases = list(new.cases)
    for position, (text, value) in enumerate(new.cases):
        with suppress(SchemaError):  # it is reported when the value is cleaned
            matches = earlier[parse_condition(text)]
            match = matches.pop(0) if matches else text
            if has_unknown_fields(match) and not has_unknown_fields(text):
                cases[position] = (match, value)
    return replace(new, when=cases, unknown_fields=stored.unknown_fields)
