"""Translates errors for the user. Logs and messages to other nodes stay in English."""

from __future__ import annotations

from enum import Enum

from django.core.exceptions import ValidationError
from django.utils.translation import gettext

from ..exceptions import RaftConfigError


def localized_message(error: BaseException, **reworded: str) -> str:
    """The error's message, translated if the error is one of this package.

    `reworded` overrides entries of `error.facts`, which fill the message's placeholders.
    """
    if isinstance(error, ValidationError):
        return " ".join(error.messages)
    if not isinstance(error, RaftConfigError) or not error.sentence:
        return str(error)
    sentence = gettext(error.sentence)
    if not error.facts:
        return sentence
    # A reason from a fixed list is translated too. Text that a person wrote is not.
    return sentence % {
        name: gettext(fact.value) if isinstance(fact, Enum) else fact
        for name, fact in {**error.facts, **reworded}.items()
    }
