"""Translates conditions for display. The typed and stored syntax is always English."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import reduce
from typing import TYPE_CHECKING, Any, Final

from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from .operators import NAMING, OPERATORS

if TYPE_CHECKING:
    from .conditional import Clause, Condition

COMPARISONS: Final = {name: operator.label for name, operator in OPERATORS.items()}
"""Each operator of a `Clause`, in the reader's language."""

LABELS: Final[Mapping[str, Any]] = {
    "staff": gettext_lazy("Staff"),
    "superuser": gettext_lazy("Superuser"),
    "authenticated": gettext_lazy("Logged in"),
    "user": gettext_lazy("User"),
    "group": gettext_lazy("Group"),
    "language": gettext_lazy("Language"),
    "site": gettext_lazy("Site"),
    "node": gettext_lazy("Node"),
}
"""The labels of the built-in attributes, for a select box."""

_IN_A_SENTENCE: Final[Mapping[str, Any]] = {
    "user": gettext_lazy("user"),
    "group": gettext_lazy("group"),
    "language": gettext_lazy("language"),
    "site": gettext_lazy("site"),
    "node": gettext_lazy("node"),
}
_PEOPLE: Final[Mapping[tuple[str, str], Any]] = {
    ("staff", ""): gettext_lazy("staff"),
    ("staff", "not"): gettext_lazy("all but staff"),
    ("superuser", ""): gettext_lazy("superusers"),
    ("superuser", "not"): gettext_lazy("all but superusers"),
    ("authenticated", ""): gettext_lazy("logged-in users"),
    ("authenticated", "not"): gettext_lazy("anonymous visitors"),
}


def phrase(condition: Condition) -> str:
    """The whole condition: “staff and language is de”, “10 %”."""
    return all_of(map(clause_phrase, condition.clauses))


def all_of(phrases: Iterable[str]) -> str:
    # Django's own catalogue has a plain "and", which would then be translated even in languages
    # that this app has no catalogue for.
    text = _("%(first)s and %(second)s")
    return reduce(lambda first, second: text % {"first": first, "second": second}, phrases)


def clause_phrase(clause: Clause) -> str:
    name = clause.attribute
    operator = clause.operator
    operands = clause.operands
    if clause.is_share:
        share = f"{operands[0]} %"
        if len(operands) == 1:
            return share
        facts = {"share": share, "attribute": _IN_A_SENTENCE.get(operands[1], operands[1])}
        return _("%(share)s of %(attribute)s") % facts
    if people := _PEOPLE.get((name, operator)):
        return str(people)
    name = str(_IN_A_SENTENCE.get(name, name))
    if not operator:
        return name
    if operator == "not":
        return _("not %s") % name
    return f"{name} {COMPARISONS[operator]} {clause.listed}".rstrip()


def audience(condition: Condition) -> str:
    """Describe a condition's audience in words that can follow “for”: “Beta testers”, “25 %”."""
    clause, *others = condition.clauses
    if not others and (clause.is_share or (clause.attribute, clause.operator) in _PEOPLE):
        return clause_phrase(clause)
    if not others and clause.attribute in ("group", "user") and clause.operator in NAMING:
        return ", ".join(_("“%s”") % name if "," in name else name for name in clause.operands)
    return _("“%s”") % phrase(condition)


def joined(words: Sequence[str]) -> str:
    """A list in a sentence: “a, b and c”."""
    *first, last = words
    return all_of([", ".join(first), last]) if first else last
