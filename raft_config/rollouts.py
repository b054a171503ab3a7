"""Roll-outs from code.

    rollouts.start("NEW_CHECKOUT", True, [("staff", "1h"), ("10 %", "1d")])

Each change takes `user`, `comment`, `expected_index`, `request_id` and `timeout_seconds`, returns
the index of its entry, and raises as `config.set`.
"""

from typing import Any

from .live.rollouts import changes
from .live.rollouts import status as statuses
from .live.rollouts.changes import start
from .live.rollouts.status import RolloutStatus, under_way
from .live.writing.command_builder import known_setting

__all__ = [
    "RolloutStatus",
    "next_step",
    "pause",
    "start",
    "status",
    "take_back",
    "under_way",
    "unpause",
]


def status(name: str) -> RolloutStatus | None:
    """The setting's roll-out that is under way, or else its last one; None if it had none."""
    known_setting(name)
    return statuses.status(name)


def pause(name: str, **options: Any) -> int:
    """Take no further step. The guard goes on."""
    return changes.act(name, changes.PAUSE, **options)


def unpause(name: str, **options: Any) -> int:
    """Go on after a pause; the time of the step begins again."""
    return changes.act(name, changes.CONTINUE, **options)


def next_step(name: str, **options: Any) -> int:
    """Take the next step now, without waiting. After the last one, all have the value."""
    return changes.act(name, changes.NEXT, **options)


def take_back(name: str, **options: Any) -> int:
    """Set the setting as it was before the roll-out."""
    return changes.act(name, changes.TAKE_BACK, **options)
