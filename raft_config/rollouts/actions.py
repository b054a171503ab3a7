"""What a project's code can do with a roll-out once it has started."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..writing.answering.options import SettingOptions, check_options
from ..writing.building.command_builder import known_setting
from . import changes, progress
from .progress import RolloutStatus

if TYPE_CHECKING:
    from typing_extensions import Unpack


def status(name: str) -> RolloutStatus | None:
    """The setting's roll-out that is under way, or else its last one; None if it had none."""
    known_setting(name)
    return progress.status(name)


def pause(name: str, **options: Unpack[SettingOptions]) -> int:
    """Take no further step. The guard goes on."""
    check_options("rollouts.pause", options, SettingOptions)
    return changes.act(name, changes.PAUSE, **options)


def unpause(name: str, **options: Unpack[SettingOptions]) -> int:
    """Go on after a pause; the time of the step begins again."""
    check_options("rollouts.unpause", options, SettingOptions)
    return changes.act(name, changes.CONTINUE, **options)


def next_step(name: str, **options: Unpack[SettingOptions]) -> int:
    """Take the next step now, without waiting. After the last one, all have the value."""
    check_options("rollouts.next_step", options, SettingOptions)
    return changes.act(name, changes.NEXT, **options)


def take_back(name: str, **options: Unpack[SettingOptions]) -> int:
    """Set the setting as it was before the roll-out."""
    check_options("rollouts.take_back", options, SettingOptions)
    return changes.act(name, changes.TAKE_BACK, **options)
