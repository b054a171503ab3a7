"""Refuses a write that would drop, or bring back, something that this release cannot read.

Most such parts are simply kept; see `schema.stored_values`.
"""

from __future__ import annotations

from typing import Any

from ...exceptions import InvalidCommandError, SchemaError, noop
from ...live.setting_state import SettingState
from ...schema import KINDS, declared
from ...schema.encryption import token_of
from ...schema.stored_format import UnreadableValue, parse_typed, unknown_form
from ...schema.stored_values import marked_as_stored
from ...state_machine import has_conditions


def require_known_rules(state: SettingState) -> None:
    """Raise InvalidCommandError if a save would drop rules or a roll-out of a later release."""
    has_unknown_rollout = state.rollout is None and state.has_unreadable_rollout
    if has_unknown_rollout or _has_rules_of_unknown_type(state):
        raise unreadable_rules_error(state.name)


def _has_rules_of_unknown_type(state: SettingState) -> bool:
    if not (state.value_text and has_conditions(state.value_text) and state.problem):
        return False
    try:
        stored_type, _raw = parse_typed(state.value_text)
    except SchemaError:
        return True
    return all(kind.stored != stored_type for kind in KINDS.values())


def unreadable_rules_error(name: str) -> InvalidCommandError:
    problem = noop(
        "%(name)s has rules or a roll-out that this release cannot read. Make this change with the "
        "release that stored them, or first take the roll-out back or remove the rules."
    )
    return InvalidCommandError(problem, name=name)


def value_to_set_again(old: SettingState, current: SettingState) -> Any:
    """Decode a value from the history, or from a request for approval.

    Raises SchemaError if it has an unreadable part that the `current` value does not have.
    """
    text = old.value_text or ""
    setting = declared()[old.name]
    if old.problem or (token_of(text) and not setting.secret):
        return setting.decode_given(text)  # it says why that is refused
    for condition, value in old.unreadable_rules:
        if (condition, value) not in current.cases:
            raise value.problem if isinstance(value, UnreadableValue) else unknown_form()
    if old.rollout is None and old.has_unreadable_rollout:
        raise unknown_form()
    return marked_as_stored(old.whole if old.whole.unknown_fields else old.given)
