"""A stored value, and what a process that only reads has to know about it."""

from __future__ import annotations

import re
from dataclasses import dataclass

from .switching import is_off

INTERNAL = "raft_config:"
"""The prefix of the package's own records. They are stored with the values, but are not settings:
they are never shown, and users cannot change them."""

SEAL = "raft_config:engine"
"""While this name is set, other commands are refused: the settings are moving to another engine.

It is also the conflict that those commands get.
"""

ROLLOUTS = "raft_config:rollouts"
"""Set by each step of a roll-out, and reset when no roll-out is left.

So one row shows whether there is a roll-out to supervise. A command that sets this name gets a
conflict if one of its settings is switched off.

Its value is `true`. The guard sets it to `{"waits": NAME}`, which triggers a notification.
"""

SALTED = '{"hash_salt":'
"""The prefix of an encoded value whose shares have their own salt."""


@dataclass(frozen=True, slots=True)
class Value:
    """The JSON-encoded value of a setting, and the index of the entry that set it."""

    text: str
    index: int


def is_internal(name: str) -> bool:
    """Whether the name belongs to one of the package's own records, and not to a setting."""
    return name.startswith(INTERNAL)


def has_conditions(text: object) -> bool:
    """Whether an encoded value has conditions or is switched off. It is not parsed."""
    if not isinstance(text, str) or text.startswith('{"type":'):
        return False
    # Keys are sorted, so a field of a later release may come before the conditions.
    return is_off(text) or text.startswith(('{"if":', SALTED)) or ',"if":[' in text


def has_more_than_value(text: str) -> bool:
    """Whether an encoded value has something that a save may have to keep, such as conditions."""
    return re.match(r'\{"type":"[^"]*","value":', text) is None
