"""Secrets are never shown, neither as values nor within error messages."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from django.core.exceptions import ValidationError
from django.utils.translation import gettext_lazy as _

MASK: Final = "********"
"""Shown in place of every secret. Its length says nothing about the secret."""


def without_value(error: ValidationError, value: object) -> ValidationError:
    """Replace the messages that repeat a part of the value."""
    hidden = set(_leaves(value))
    messages: list[Any] = [
        _("The value is not valid. It is a secret, so it is not repeated here.")
        if any(secret in message for secret in hidden)
        else message
        for message in error.messages
    ]
    return ValidationError(messages, code="invalid")


def _leaves(value: object) -> Iterator[str]:
    """Every part of the value that a message could repeat."""
    if isinstance(value, Mapping):
        for key, inner in value.items():
            yield from _leaves(key)
            yield from _leaves(inner)
    elif isinstance(value, list | tuple):
        for inner in value:
            yield from _leaves(inner)
    elif value not in (None, ""):
        yield from (str(value), repr(value).strip("'\""))
