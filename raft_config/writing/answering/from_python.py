"""How the Python interface reports a write: it returns an answer or raises, and logs messages."""

from __future__ import annotations

import logging
from collections.abc import Callable

from django.core.exceptions import ValidationError
from django.db import Error as DatabaseFailure
from django.utils import translation

from ...exceptions import CommandError
from ...node.node import get_node
from ...schema import declared, shorten
from ...state_machine import Answer, Origin
from ..building.command_builder import Author
from ..forecasting.consequences import ConsequenceKind, Effects, muted_warnings
from ..forecasting.trial import is_node_muted
from ..sending.transactions import refuse_within_atomic
from .outcomes import Writable, write
from .replay import Replay

logger = logging.getLogger("raft_config")


def write_from_python(
    make_plan: Callable[[], Writable | None], author: Author, *, may_wait: bool = True
) -> Answer:
    """`write` for a program. Raises AwaitingApprovalError if the change has become a request."""
    describe = _effects_to_log if author.origin == Origin.PYTHON else _secret_warnings_to_log
    outcome = write(make_plan, author, describe, may_wait=may_wait)
    for consequence in outcome.consequences:
        level = logging.WARNING if consequence.is_warning else logging.INFO
        # The text may quote names, which must not begin a line of their own in the log.
        logger.log(level, "%s", shorten(consequence.text, len(consequence.text)))
    if outcome.waiting:
        raise outcome.waiting
    return Answer(outcome.index)


def _secret_warnings_to_log(plan: Writable | Replay) -> Effects:
    """For a caller with its own origin: only the mistakes that a mask would hide from everybody."""
    settings = declared()
    if not any(name in settings and settings[name].is_secret for name in plan.names):
        return Effects([], [])
    warnings = [
        consequence
        for consequence in _effects_to_log(plan).consequences
        if consequence.kind is ConsequenceKind.DOUBTFUL_SECRET
    ]
    return Effects([], warnings)


def _effects_to_log(plan: Writable | Replay) -> Effects:
    """The plan's effects in English, or none if they cannot be computed."""
    refuse_within_atomic(get_node())
    try:
        # The values of a program's `ChangePlan` are not validated yet, and most such plans are too
        # simple to need a trial. `trial_to_log` handles both.
        trial = plan.effects if isinstance(plan, Replay) else plan.trial_to_log()
        if trial:
            with translation.override(None):
                return trial()
        if is_node_muted():
            with translation.override(None):
                return Effects([], muted_warnings())
    except (ValidationError, CommandError):
        pass  # the write itself raises the same error, in the caller's language
    except Exception as error:  # noqa: BLE001 - a line of the log must never stop a change
        # Log only the type: the message may contain a secret. If the database is down, the write
        # itself reports that.
        level = logging.INFO if isinstance(error, DatabaseFailure) else logging.WARNING
        logger.log(level, "Cannot compute the consequences of a change: %s", type(error).__name__)
    return Effects([], [])
