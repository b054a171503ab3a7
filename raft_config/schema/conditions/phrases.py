"""Describes a condition within a sentence, in the reader's language."""

from __future__ import annotations

from django.utils.translation import gettext as _

from .conditional import Condition
from .localized import PEOPLE, all_of
from .operators import NAMING


def phrase(condition: Condition) -> str:
    """The whole condition: “staff and language is de”, “10 %”."""
    return all_of(clause.phrase for clause in condition.clauses)


def audience(condition: Condition) -> str:
    """Describe a condition's audience in words that can follow “for”: “Beta testers”, “25 %”."""
    clause, *others = condition.clauses
    if not others and (clause.is_share or (clause.attribute, clause.operator) in PEOPLE):
        return clause.phrase
    if not others and clause.attribute in ("group", "user") and clause.operator in NAMING:
        return ", ".join(_("“%s”") % name if "," in name else name for name in clause.operands)
    return _("“%s”") % phrase(condition)
