"""Warns of values that their attribute cannot have, such as a username that nobody has."""

from __future__ import annotations

import difflib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from django.conf.locale import LANG_INFO
from django.utils.formats import number_format
from django.utils.translation import gettext as _

from ...history.timeline_text import Wording
from ...live.inspecting.visible_accounts import accounts_for
from ...schema import shorten
from ...schema.conditions.conditional import EXACT
from ...schema.conditions.phrases import short_list
from .accounts import existing_names, intended_name, names_by_address

MAX_SINGLE_WARNINGS: Final = 3
"""More unknown values than this share one warning."""
MAX_GUESSES: Final = 3
"""For how many unknown users or groups a typo is looked for. Each takes a few queries."""
MAX_NAMED: Final = 20
MAX_CHARACTERS: Final = 300


@dataclass(frozen=True, slots=True)
class KnownValues:
    """The values of one attribute that the operands are checked against."""

    choices: Mapping[str, str]
    corrections: Mapping[str, str] | None = None
    """What unknown names may have meant. It is set if `choices` has only the names in the rules,
    because the closest of those would be somebody else."""
    is_complete: bool = True
    """False if an unknown name may be that of an account which the reader may not see."""


def look_up(attribute: str, names: Sequence[str], reader: Any) -> KnownValues:
    """Find out which of these users or groups exist, and what the others may have meant."""
    spellings = (spelling for name in names for spelling in _spellings(name))
    existing = existing_names(attribute, spellings, reader)
    ignoring_case = {name.casefold(): name for name in sorted(existing)}
    corrections = {}
    mistyped = []
    for name in dict.fromkeys(names):
        if name.casefold() in ignoring_case:
            corrections[name] = ignoring_case[name.casefold()]
        else:
            mistyped.append(name)
    for name in mistyped[-MAX_GUESSES:]:  # new names are usually at the end
        corrections[name] = intended_name(attribute, name, reader)
    addresses = [name for name in mistyped if "@" in name][-MAX_GUESSES:]
    if attribute == "user" and addresses:  # a rule needs the username
        for address, usernames in names_by_address(addresses, reader).items():
            if len(usernames) == 1:
                corrections[address] = usernames[0]
    is_complete = attribute != "user" or accounts_for(reader).is_complete
    return KnownValues({name: name for name in existing}, corrections, is_complete)


def _spellings(name: str) -> set[str]:
    """The name with its usual capitals. A query that ignores case would read the whole table."""
    person, at_sign, domain = name.lower().partition("@")
    # Django writes the domain of an address in small letters.
    address = person.title() + at_sign + domain
    return {name, name.lower(), name.title(), name.capitalize(), address}


def is_among(attribute: str, operand: str, choices: Mapping[str, str]) -> bool:
    if attribute in EXACT:
        return operand in choices
    codes = {choice.casefold() for choice in choices}
    if attribute == "language":  # "de" includes "de-ch"
        codes |= {code.partition("-")[0] for code in codes}
        operand = operand.replace("_", "-")
    return operand.casefold() in codes


def unknown_warnings(
    attribute: str, unknown: Sequence[str], values: KnownValues, wording: Wording
) -> list[str]:
    """A warning for each of a few unknown values, or one for all of them."""
    distinct = list(dict.fromkeys(unknown))
    if len(distinct) > MAX_SINGLE_WARNINGS:
        return [_warning_about_many(attribute, distinct, values, wording)]
    return [_warning_about_one(attribute, operand, values, wording) for operand in distinct]


def _warning_about_one(attribute: str, operand: str, values: KnownValues, wording: Wording) -> str:
    if not values.is_complete:
        text = _("“%(text)s” was not checked, because it is not among the users that you may view.")
    elif wording.names_node():
        text = _("“%(text)s” is not a known %(attribute)s on this node.")
    else:
        text = _("“%(text)s” is not a known %(attribute)s.")
    text %= {"text": shorten(operand, MAX_CHARACTERS), "attribute": attribute}
    return text + did_you_mean(_correction(attribute, operand, values))


def _warning_about_many(
    attribute: str, unknown: Sequence[str], values: KnownValues, wording: Wording
) -> str:
    if not values.is_complete:
        text = _(
            "%(count)s names were not checked, because they are not among the users that you may "
            "view: %(names)s."
        )
    elif wording.names_node():
        text = _("%(count)s values are not a known %(attribute)s on this node: %(names)s.")
    else:
        text = _("%(count)s values are not a known %(attribute)s: %(names)s.")
    count = number_format(len(unknown), force_grouping=True)
    sentences = [text % {"count": count, "attribute": attribute, "names": _listed(unknown)}]
    if attribute in EXACT:
        sentences.append(_("Capital and small letters have to match."))
    # Without `corrections`, each guess is compared with every choice, which is slow.
    guessed = unknown[:MAX_NAMED] if values.corrections is None else unknown
    corrections = [_correction(attribute, operand, values) for operand in guessed]
    meant = [name for name in dict.fromkeys(corrections) if name]
    if len(meant) > 1:
        sentences.append(_("Did you mean %s?") % _listed(meant))
    elif meant:
        sentences.append(_("Did you mean “%s”?") % meant[0])
    return " ".join(sentences)


def _listed(names: Sequence[str]) -> str:
    return short_list(names, MAX_CHARACTERS, MAX_NAMED)


def did_you_mean(meant: str) -> str:
    """A sentence to append; "" without a suggestion."""
    return " " + _("Did you mean “%s”?") % meant if meant else ""


def _correction(attribute: str, operand: str, values: KnownValues) -> str:
    if values.corrections is not None:
        return values.corrections.get(operand, "")
    choices = values.choices
    spellings = {
        spelling.casefold(): key for key, label in choices.items() for spelling in (label, key)
    }
    if attribute == "language":
        for code in choices:
            info = LANG_INFO.get(code, {})
            for key in ("name", "name_local"):
                spellings[str(info.get(key, code)).casefold()] = code
    matches = difflib.get_close_matches(operand.casefold(), spellings, n=1)
    return spellings[matches[0]] if matches else ""
