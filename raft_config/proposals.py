"""Changing settings from code, where `config.set` is not enough."""

from .writing.delivery import catch_up, earlier_answer, read_index, read_latest, submit
from .writing.proposals import propose
from .writing.schedule_changes import cancel_schedule, edit_schedule, end_now, keep_for_good

__all__ = [
    "cancel_schedule",
    "catch_up",
    "earlier_answer",
    "edit_schedule",
    "end_now",
    "keep_for_good",
    "propose",
    "read_index",
    "read_latest",
    "submit",
]
