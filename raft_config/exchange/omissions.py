"""What an export leaves out.

The file contains each setting's stored value, but nothing that is scheduled for it. Where visitors
of the importing site would get different values than here, every interface warns with these
messages.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from typing import Final, NamedTuple

from django.utils.translation import gettext as _

from ..exceptions import noop
from ..live.setting_state import SettingState
from ..schema import DecryptionError

OLD_VALUES: Final = noop(
    "This node is still catching up with its cluster, so the file has old values. Make it on "
    "another node, or wait until this one has caught up."
)
KEPT_VALUES: Final = noop(
    "The file has no value for these settings, so they stay as they are: %(names)s. An export "
    "leaves out defaults. If they have their default on the other site, reset them here."
)
_SECRET: Final = noop(
    "The file does not include these secrets: %(names)s. Set them on the other site, or use "
    "`raft_config export --with-secrets`."
)
_UNREADABLE: Final = noop(
    "The stored values of these settings cannot be read, so their defaults apply here: %(names)s. "
    "Correct them in the admin, and export again."
)
_UNREADABLE_RULES: Final = noop(
    "These settings have rules that cannot be read, and are skipped here: %(names)s. Correct them "
    "in the admin, and export again."
)
_ENVIRONMENT: Final = noop(
    "The file does not include the values that these settings get from environment variables: "
    "%(names)s. Set the variables on the other site too."
)
_DEFAULT: Final = noop(
    "The file has no value for these settings, because they have their default: %(names)s. The "
    "other site keeps its own values, unless you reset them there."
)
_TEMPORARY: Final = noop(
    "The file has these temporary values without their end: %(names)s. An import makes them "
    "permanent, so set the end on the other site."
)
_ROLLOUT: Final = noop(
    "The file has only the current step of these roll-outs: %(names)s. An import stays at that "
    "step and has no guard, so start the roll-out on the other site instead."
)
_SCHEDULED: Final = noop(
    "The file does not include the scheduled changes of these settings: %(names)s. Schedule them "
    "on the other site too."
)


class Omission(NamedTuple):
    """One kind of omission from the file, and the settings that it affects."""

    message: str
    names: list[str]

    def in_words(self, write_names: Callable[[list[str]], str] = ", ".join) -> str:
        return _(self.message) % {"names": write_names(self.names)}


def find_omissions(
    states: Iterable[SettingState], in_file: Collection[str], *, is_selection: bool
) -> list[Omission]:
    """List the omissions. Settings at their default count only if they were asked for by name."""
    names_by_message: dict[str, list[str]] = {}
    for state in states:
        for message in _messages_about(state, in_file, is_selection=is_selection):
            names_by_message.setdefault(message, []).append(state.name)
    return [Omission(message, names) for message, names in names_by_message.items()]


def is_unreadable(state: SettingState) -> bool:
    """Whether the value or a rule does not match the declaration, ignoring decryption errors."""
    if state.unreadable_rules:
        return True
    return state.problem is not None and not isinstance(state.problem, DecryptionError)


def _messages_about(
    state: SettingState, in_file: Collection[str], *, is_selection: bool
) -> list[str]:
    messages = []
    is_from_environment = state.setting is not None and state.setting.is_from_environment
    if state.is_default:
        if is_selection:
            messages.append(_ENVIRONMENT if is_from_environment else _DEFAULT)
    elif is_unreadable(state):
        messages.append(_UNREADABLE if state.problem else _UNREADABLE_RULES)
    elif state.name not in in_file:
        messages.append(_SECRET)
    elif is_from_environment:
        messages.append(_ENVIRONMENT)
    if state.name in in_file and state.end:
        messages.append(_TEMPORARY)
    if state.name in in_file and state.rollout_record:
        messages.append(_ROLLOUT)
    if state.planned:
        messages.append(_SCHEDULED)
    return messages
