"""Logs the consequences of a change from Python, which has no other place to show them."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from django.db import Error as DatabaseFailure

from ..exceptions import AwaitingApprovalError
from ..node.node import get_node
from ..state_machine import Origin
from .command_builder import Author
from .consequences import Consequence
from .delivery import refuse_within_atomic

logger = logging.getLogger("raft_config")


def consequences_for(author: Author, find: Callable[[], list[Consequence]]) -> list[Consequence]:
    """What `find` returns, if the change comes from Python. A failure there is only logged."""
    if author.origin != Origin.PYTHON:
        return []
    refuse_within_atomic(get_node())
    try:
        return find()
    except Exception as error:  # noqa: BLE001 - a line of the log must never stop a change
        # Log only the type: the message may contain a secret. If the database is down, the write
        # itself reports that.
        level = logging.INFO if isinstance(error, DatabaseFailure) else logging.WARNING
        logger.log(level, "What follows from a change is not known: %s", type(error).__name__)
        return []


@contextmanager
def logged(consequences: Sequence[Consequence]) -> Iterator[None]:
    """Log the consequences once the block has made the change, or has filed a request for it."""

    def log() -> None:
        for consequence in consequences:
            level = logging.WARNING if consequence.is_warning else logging.INFO
            logger.log(level, "%s", consequence.text)

    try:
        yield
    except AwaitingApprovalError:
        log()
        raise
    log()
