"""Translates the words of conditions. The typed and stored syntax is always English."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import reduce
from typing import Any, Final

from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from .operators import OPERATORS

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
PEOPLE: Final[Mapping[tuple[str, str], Any]] = {
    ("staff", ""): gettext_lazy("staff"),
    ("staff", "not"): gettext_lazy("all but staff"),
    ("superuser", ""): gettext_lazy("superusers"),
    ("superuser", "not"): gettext_lazy("all but superusers"),
    ("authenticated", ""): gettext_lazy("logged-in users"),
    ("authenticated", "not"): gettext_lazy("anonymous visitors"),
}


def all_of(phrases: Iterable[str]) -> str:
    # Django's own catalogue has a plain "and", which would then be translated even in languages
    # that this app has no catalogue for.
    text = _("%(first)s and %(second)s")
    return reduce(lambda first, second: text % {"first": first, "second": second}, phrases)


def share_phrase(percentage: str, attribute: str = "") -> str:
    """A share of the visitors, or of an attribute: “10 %”, “10 % of tenant”."""
    share = f"{percentage} %"
    if not attribute:
        return share
    facts = {"share": share, "attribute": _IN_A_SENTENCE.get(attribute, attribute)}
    return _("%(share)s of %(attribute)s") % facts


def comparison_phrase(attribute: str, operator: str, listed_operands: str) -> str:
    """One comparison: “anonymous visitors”, “language is de”."""
    if people := PEOPLE.get((attribute, operator)):
        return str(people)
    name = str(_IN_A_SENTENCE.get(attribute, attribute))
    if not operator:
        return name
    if operator == "not":
        return _("not %s") % name
    return f"{name} {COMPARISONS[operator]} {listed_operands}".rstrip()


def joined(words: Sequence[str]) -> str:
    """A list in a sentence: “a, b and c”."""
    *first, last = words
    return all_of([", ".join(first), last]) if first else last


def for_each(audiences: Sequence[str]) -> str:
    """Join the audiences of several rules, after a “for”: “staff and for 25 %”.

    With a plain “and”, they would read like the one rule for a quarter of the staff.
    """
    *first, last = audiences
    if not first:
        return last
    return _("%(first)s and for %(second)s") % {"first": ", ".join(first), "second": last}


def any_of(audiences: Sequence[str]) -> str:
    """Join the audiences after a “not” or an “except”, which a second “for” would seem to end."""
    *first, last = audiences
    if not first:
        return last
    return _("%(first)s or %(second)s") % {"first": ", ".join(first), "second": last}
