"""Lets many programs overwrite one setting at once, without conflicts between them.

A plain value expects the index at which its writer saw no rules, or it could replace a new rule
(`writing.building.plain_values`). Of fifty such commands in flight, only the first would succeed.
So a process that has lost such a race marks its later commands with `expects_plain`.

The state machine cannot expect "no rules" instead of an index, because nodes of release 2.0 apply
the same log. So the node that appends a command decides, since it knows every earlier entry. The
invariant: it drops an expectation only if the setting is certain to have no rules at that entry.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import TypeGuard

from ..exceptions import CommandError, StateMachineError
from ..state_machine import (
    AnyCommand,
    Bookmark,
    Command,
    MachineCommand,
    Value,
    decode_command,
    encode_command,
)
from ..state_machine.commands import EXPECTS_PLAIN
from ..state_machine.values import has_more_than_value


def without_needless_expectations(
    commands: Sequence[bytes],
    stored_values: Callable[[set[str]], Mapping[str, Value]],
    unapplied: Callable[[], Sequence[bytes] | None],
) -> tuple[bytes, ...]:
    """The commands to append in place of these.

    `unapplied` returns every command between the stored values and the new entries, or None if
    that is not known. The caller must ensure that no other entry gets in between.
    """
    # The usual write has no rival, and must not pay for decoding and a query.
    if not any(EXPECTS_PLAIN in data for data in commands):
        return tuple(commands)
    earlier = unapplied()
    if earlier is None:
        return tuple(commands)

    decoded = [_decoded(data) for data in commands]
    names = {name for command in filter(_expects_plain, decoded) for name in command.expected}
    # Read the values last. If more entries are applied meanwhile, they are only considered twice.
    stored = stored_values(names)
    plain = names - {name for name, value in stored.items() if has_more_than_value(value.text)}
    for data in filter(None, earlier):  # a no-op or a change of members has no command
        plain = _plain_after(_decoded(data), plain)

    to_append = list(commands)
    for position, command in enumerate(decoded):
        if _expects_plain(command) and plain.issuperset(command.expected.keys() & command.values):
            # The other names are those of the settings that a check such as CLEAN has read.
            others = command.expected.keys() - command.values.keys()
            checked = {name: command.expected[name] for name in others}
            relaxed = replace(command, expected=checked, expects_plain=False)
            # It is packed only if the original was.
            to_append[position] = encode_command(relaxed, max_bytes=len(commands[position]))
        plain = _plain_after(command, plain)
    return tuple(to_append)


def _decoded(data: bytes) -> AnyCommand | None:
    """None for a command that this release cannot read, such as one of a later release."""
    try:
        return decode_command(data)
    except (StateMachineError, CommandError):
        return None


def _expects_plain(command: AnyCommand | None) -> TypeGuard[Command]:
    return isinstance(command, Command) and command.expects_plain


def _plain_after(command: AnyCommand | None, plain: set[str]) -> set[str]:
    """The names in `plain` that still have no rules, whether the command succeeds or not."""
    if isinstance(command, Bookmark | MachineCommand):
        return plain
    if not isinstance(command, Command):
        return set()  # it may apply values that are stored elsewhere, such as scheduled ones
    with_rules = {name for name, text in command.values.items() if has_more_than_value(text)}
    return plain - with_rules - command.switch.keys()
