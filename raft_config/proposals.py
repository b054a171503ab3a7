"""Changing settings from code, where `config.set` is not enough."""

from .live.writing.proposals import (
    cancel_schedule,
    catch_up,
    earlier_answer,
    propose,
    read_index,
    read_latest,
    submit,
)

__all__ = [
    "cancel_schedule",
    "catch_up",
    "earlier_answer",
    "propose",
    "read_index",
    "read_latest",
    "submit",
]
