"""What a project's code can do with a roll-out once it has started."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..writing.building.command_builder import known_setting
from . import changes, progress
from .progress import RolloutStatus

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from ..writing.answering.from_python import RolloutOptions


def status(name: str) -> RolloutStatus | None:
    """The setting's roll-out that is under way, or else its last one; None if it had none."""
    known_setting(name)
    return progress.status(name)


def pause(name: str, **options: Unpack[RolloutOptions]) -> int:
    """Take no further step. The guard goes on."""
    return changes.act(name, changes.PAUSE, **options)


def unpause(name: str, **options: Unpack[RolloutOptions]) -> int:
    """Go on after a pause; the time of the step begins again."""
    return changes.act(name, changes.CONTINUE, **options)


def next_step(name: str, **options: Unpack[RolloutOptions]) -> int:
    """Take the next step now, without waiting. After the last one, all have the value."""
    return changes.act(name, changes.NEXT, **options)


def take_back(name: str, **options: Unpack[RolloutOptions]) -> int:
    """Set the setting as it was before the roll-out."""
    return changes.act(name, changes.TAKE_BACK, **options)
