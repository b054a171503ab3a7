"""The reasons on the page "What does somebody get?", including why each rule did not decide."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from django.utils.formats import number_format
from django.utils.translation import gettext as _

from ...live.explanation import Explanation, failed_clause, visitor_name
from ...live.inspecting.lookup import rules_before_decision
from ...live.visitor.attributes import USER_ATTRIBUTES
from ...live.visitor.visitors import Visitor
from ...schema.conditions import Clause, Condition
from ...schema.conditions.comparisons import text_of
from ...schema.conditions.conditional import values_in
from ...schema.conditions.localized import comparison_phrase
from ...schema.conditions.operators import EQUALITIES, NEGATIONS
from ...schema.conditions.phrases import MAX_NAMED, phrase, short_list, with_short_lists

MAX_VALUES: Final = 10
MAX_VALUE_CHARACTERS: Final = 150


def why_not(explanation: Explanation, visitor: Visitor) -> list[tuple[str, str]]:
    """Each rule that did not decide, with the reason. Call this right after `look_up`."""
    reasons = []
    for condition, verdict in rules_before_decision(explanation, visitor):
        if not condition.is_readable:  # the explanation itself reports it
            continue
        clause = failed_clause(condition, visitor)
        if clause and clause.operands:
            reason = _fact_against(clause, visitor)
        elif clause and len(condition.clauses) == 1:
            reason = _("it does not hold for %s") % visitor_name(visitor)
        else:
            reason = verdict.reason
        reasons.append((with_counted_users(phrase(condition), [condition]), reason))
    return reasons


def _fact_against(clause: Clause, visitor: Visitor) -> str:
    """A phrase with the visitor's value that fails the clause."""
    attribute = clause.attribute
    is_from_account = attribute in USER_ATTRIBUTES and not visitor.is_given(attribute)
    if is_from_account and visitor.attribute("user") is None:
        return _("not logged in")

    values = [text_of(value, is_exact=True) for value in values_in(visitor.attribute(attribute))]
    if attribute == "language":
        values = values[:1]  # the others are spellings of the same language
    facts = {
        "who": visitor_name(visitor),
        "attribute": comparison_phrase(attribute, operator="", listed_operands=""),
        "value": short_list(values, MAX_VALUE_CHARACTERS, MAX_VALUES),
    }
    if attribute == "group":
        text = _("%(who)s is in %(value)s") if values else _("%(who)s is in no group")
    elif not any(values):
        text = _("%(who)s has no %(attribute)s")
    elif attribute == "user" and (clause.segment or _lists_many_users(clause)):
        is_listed = clause.operator in NEGATIONS
        text = _("%(who)s is listed") if is_listed else _("%(who)s is not listed")
    else:
        text = _("the %(attribute)s is %(value)s")
    return text % facts


def with_counted_users(sentence: str, conditions: Sequence[Condition]) -> str:
    """Count the users of a long list, whose first names say nothing about this visitor.

    Other long lists are cut.
    """
    counted = {}
    for condition in conditions:
        for clause in filter(_lists_many_users, condition.comparisons):
            is_negated = clause.operator in NEGATIONS
            text = _("not one of %s named users") if is_negated else _("one of %s named users")
            counted[clause.phrase] = text % number_format(len(clause.operands), force_grouping=True)
    for whole in sorted(counted, key=len, reverse=True):  # one list may contain another
        sentence = sentence.replace(whole, counted[whole])
    return with_short_lists(sentence, conditions)


def _lists_many_users(clause: Clause) -> bool:
    names_users = clause.attribute == "user" and clause.operator in EQUALITIES
    return names_users and len(clause.operands) > MAX_NAMED
