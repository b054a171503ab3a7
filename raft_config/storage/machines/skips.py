"""Commands that an operator has skipped, because they stop every node.

The `SkipCommand` comes later in the log than the command that it skips. So a node searches the
later committed entries before it applies a command. It cannot always see far enough: a node that
catches up with corrected code may apply the command first. It detects that when it reaches the
skip, and undoes the command.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Final

from ...exceptions import StateMachineError, noop
from ...models import LogEntry
from ...state_machine import (
    SKIP_PREFIX,
    Answer,
    AnyCommand,
    MachineCommand,
    SkipCommand,
    decode_command,
)
from ..queries import name_of, select

SKIPPED_RESULT: Final = json.dumps({"raised": "An operator skipped this command.", "skip": True})
"""The result by which a node recognises that it has skipped a command. Never change it."""

_SKIPS: Final = f"""
    SELECT "command" FROM {name_of(LogEntry)} WHERE "index" > %(after)s AND "index" <= %(through)s
    AND SUBSTR("command", 1, {len(SKIP_PREFIX)}) = %(prefix)s
"""  # noqa: S608 - our own name


class AppliedSkippedError(StateMachineError):
    """This node has applied a command that the others have skipped."""

    def __init__(self, skip: SkipCommand) -> None:
        super().__init__(
            noop(
                "This node has applied entry %(index)d, which the others have skipped, and cannot "
                "take it back. Run `raft_snapshot` on the leader, then let this node join again."
            ),
            index=skip.index,
        )
        self.skip = skip


def skipped_among(alias: str, commands: Mapping[int, AnyCommand], committed: int) -> set[int]:
    """Return the indexes skipped by these commands, or by later entries up to `committed`."""
    candidates = list(commands.values())
    last = max(commands)
    if last < committed and any(isinstance(command, MachineCommand) for command in candidates):
        rows = select(alias, _SKIPS, {"after": last, "through": committed, "prefix": SKIP_PREFIX})
        candidates += (decode_command(bytes(data)) for (data,) in rows)
    return {command.index for command in candidates if isinstance(command, SkipCommand)}


def require_skipped(skip: SkipCommand, answer: Answer | None) -> None:
    """Raise AppliedSkippedError if this is the answer of a command that was applied."""
    if answer is not None and answer.result != SKIPPED_RESULT:
        raise AppliedSkippedError(skip)
