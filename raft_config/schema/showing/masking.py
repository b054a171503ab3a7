"""Secrets are never shown, neither as values nor within error messages."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Final

from django.core.exceptions import ValidationError
from django.utils.translation import gettext_lazy as _

from ... import schema  # submodules load on first use, not when settings.py is imported

MASK: Final = "********"
"""Shown in place of every secret. Its length says nothing about the secret."""
REPEATS_A_PART: Final = "invalid_item"
"""The code of an error whose message may quote part of the input, such as one list item."""

_reveals: Final[ContextVar[bool]] = ContextVar("raft_config_reveals", default=False)


@contextmanager
def revealing_unknown(*, is_allowed: bool) -> Iterator[None]:
    """Inside the block, show stored values that no declaration in this release can decode.

    Only a declaration marks a value as masked, and a declaration that was removed or changed may
    have done so. These values therefore stay masked unless the user may change all settings.
    """
    token = _reveals.set(is_allowed)
    try:
        yield
    finally:
        _reveals.reset(token)


def reveals_unknown() -> bool:
    return _reveals.get()


def without_value(error: ValidationError, value: object) -> ValidationError:
    """Replace the error messages that contain any part of the value."""
    hides_all = getattr(error, "code", None) == REPEATS_A_PART
    secrets = set() if hides_all else set(_leaves(value))
    messages: list[Any] = []
    for message in error.messages:
        if hides_all or any(secret in message for secret in secrets):
            messages.append(
                _("The value is not valid. It is a secret, so it is not repeated here.")
            )
        else:
            messages.append(message)
    return ValidationError(messages, code="invalid")


def _leaves(value: object) -> Iterator[str]:
    """Yield every part of the value that a message could contain, at any depth."""
    parts = [value]
    seen = set()
    while parts:
        part = parts.pop()
        if isinstance(part, Mapping | list | tuple):
            if id(part) not in seen:  # it may contain itself
                seen.add(id(part))
                parts += [*part, *part.values()] if isinstance(part, Mapping) else part
        elif isinstance(part, schema.Conditional):
            parts += [part.value, *(case for _condition, case in part.cases)]
        elif part not in (None, ""):
            yield from (str(part), repr(part).strip("'\""))
