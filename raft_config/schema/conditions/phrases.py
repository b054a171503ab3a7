"""Describes a condition within a sentence, in the reader's language.

A list that is too long for the sentence is cut between its names, and gets its count, as in the
admin's rule builder: “ann, bob, cyd, … (5,000 in all)”.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from django.utils.formats import number_format
from django.utils.translation import gettext as _

from ..showing.shortening import shorten
from .conditional import Condition, quoted_operand
from .localized import PEOPLE, all_of, comparison_phrase
from .operators import NAMING

MAX_AUDIENCE: Final = 50
"""How many characters a list may take in a headline."""
MAX_NAMED: Final = 3
"""How many names are enough to recognise a list, and how many clauses for a condition."""


def phrase(condition: Condition) -> str:
    """The whole condition: “staff and language is de”, “10 %”."""
    return all_of(clause.phrase for clause in condition.clauses)


def audience(condition: Condition, length: int = MAX_AUDIENCE, max_named: int = MAX_NAMED) -> str:
    """Describe a condition's audience in words that can follow “for”: “Beta testers”, “25 %”.

    The result is one line. Each list in it is cut as by `short_list`. Do not shorten it again, or
    it may lose its count and its closing quote.
    """
    first, *others = condition.clauses
    if not others and (first.is_share or (first.attribute, first.operator) in PEOPLE):
        return first.phrase
    if not others and first.attribute in ("group", "user") and first.operator in NAMING:
        return short_list(first.operands, length, max_named, write=_name_in_sentence)

    phrases: list[str] = []
    for clause in condition.clauses:
        if len(phrases) >= MAX_NAMED and len(all_of(phrases)) > length:
            phrases.append("…")
            break
        if clause.is_share or not clause.operands:
            phrases.append(shorten(clause.phrase, length))
        else:
            listed = short_list(clause.operands, length, max_named)
            phrases.append(comparison_phrase(clause.attribute, clause.operator, listed))
    return _("“%s”") % all_of(phrases)


def short_list(
    names: Sequence[str], length: int, max_named: int, write: Callable[[str], str] = quoted_operand
) -> str:
    """All names if they fit into `length` characters; else up to `max_named`, and their count."""
    fitting: list[str] = []
    used = 0
    for name in names:
        written = write(shorten(name, length))
        if fitting and used + len(written) > length:
            break
        fitting.append(written)
        used += len(written) + len(", ")
    if len(fitting) == len(names):
        return ", ".join(fitting)
    named = ", ".join(fitting[:max_named])
    count = _("(%s in all)") % number_format(len(names), force_grouping=True)
    return f"{named}, … {count}"


def with_short_lists(sentence: str, conditions: Iterable[Condition]) -> str:
    """Cut each list of these conditions, wherever the sentence quotes it in full."""
    lists = {}
    for condition in conditions:
        for clause in condition.comparisons:
            if len(clause.operands) > MAX_NAMED:
                lists[clause.listed] = short_list(clause.operands, MAX_AUDIENCE, MAX_NAMED)
    for whole in sorted(lists, key=len, reverse=True):  # one list may contain another
        sentence = sentence.replace(whole, lists[whole])
    return sentence


def has_long_list(condition: Condition, length: int) -> bool:
    """Whether it has a list of many names that takes more than `length` characters."""
    lists = (clause.operands for clause in condition.clauses if len(clause.operands) > MAX_NAMED)
    return any(len(", ".join(names)) > length for names in lists)


def quoted_if_word(name: str) -> str:
    """Quote a name that could be read as a word of the sentence, such as the language “it”.

    Ids, addresses and domains cannot, so they need no quotes.
    """
    is_id = re.search(r"[\d@.]", name) and not re.search(r"[\s,]", name)
    return name if is_id and quoted_operand(name) == name else _("“%s”") % name


def _name_in_sentence(name: str) -> str:
    return _("“%s”") % name if "," in name else name
