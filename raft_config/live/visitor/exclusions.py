"""Decides a value after the project's code has found something missing.

The rules on that attribute are skipped. But skipping an exclusion would let the visitor in:

    country is CU: off; authenticated: on; else: off

An exclusion is a rule with the base value, whose only effect is to keep visitors from later rules.
Few reads need this module.
"""

from __future__ import annotations

from typing import Any

from ...schema import Conditional
from ...schema.conditions.conditional import Clause, Condition, VisitorFacts
from ...schema.conditions.operators import HAS_VALUE, NEGATIONS
from ...schema.sameness import is_same
from .attributes import NoValueError

Missing = dict[str, NoValueError]
"""The error of each attribute without a value, so that none is looked up again."""


def case_skipping_missing(
    conditional: Conditional, visitor: VisitorFacts, salt: str, missing: Missing
) -> tuple[str, Any]:
    """Like `Conditional.case_for`, but skip the rules on what is missing. Adds to `missing`."""
    try:
        others = conditional.skipping(missing) if missing else conditional
        return others.case_for(visitor, salt)
    except NoValueError as error:
        missing[error.attribute] = error
        return case_skipping_missing(conditional, visitor, salt, missing)


def case_despite(
    error: NoValueError, conditional: Conditional, visitor: VisitorFacts, salt: str
) -> tuple[str, Any] | None:
    """The condition that decides, and its value. None if that depends on a skipped exclusion."""
    missing = {error.attribute: error}
    uncounted = Conditional(conditional.value).with_rules(conditional.rules)  # by a roll-out
    deciding, result = case_skipping_missing(uncounted, visitor, salt, missing)
    answers = []
    if not is_same(result, conditional.value):
        for text, condition, value in conditional.rules:
            if text == deciding:
                break
            is_skipped = not condition.attributes.isdisjoint(missing)
            if is_skipped and is_same(value, conditional.value):
                answers.append(_excludes(condition, visitor, missing))
    if True in answers:
        return "", conditional.value
    if None in answers:
        return None
    return case_skipping_missing(conditional, visitor, salt, missing)


def _excludes(condition: Condition, visitor: VisitorFacts, missing: Missing) -> bool | None:
    """Whether a skipped exclusion holds. None if nobody can tell."""
    answers = [_holds(clause, visitor, missing) for clause in condition.comparisons]
    if condition.share_of:
        answers.append(_holds(Clause(condition.share_of, HAS_VALUE), visitor, missing))
    if False in answers:
        return False
    return None if None in answers or condition.share is not None else True


def _holds(clause: Clause, visitor: VisitorFacts, missing: Missing) -> bool | None:
    error = missing.get(clause.attribute)
    if error is None:
        try:
            return clause.holds(visitor)
        except NoValueError as raised:
            error = missing[clause.attribute] = raised
    return clause.operator in NEGATIONS if error.has_none else None  # as for the value None
