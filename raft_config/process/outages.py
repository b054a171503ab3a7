"""Logs once that a process lacks the current values: its database fails, or its node is new."""

from __future__ import annotations

import logging
from typing import Final

from django.db import Error as DatabaseFailure

from ..conf.problem_log import OngoingProblems
from ..storage.vendors import WriteFault, vendor_raising

logger = logging.getLogger("raft_config")

OUTAGE: Final = "the database cannot be queried"
EARLY_READ: Final = "a setting is read before the node has caught up"


class OutageLog:
    """Remembers whether this process has logged the current outage."""

    def __init__(self) -> None:
        self._problems = OngoingProblems()

    def note(self, problem: Exception | None, *, has_values: bool) -> None:
        """Log the start or the end of an outage. `problem` is None after a success."""
        if problem is None:
            if self._problems.ends(OUTAGE):
                logger.warning("This process has the current settings again.")
            return
        if not has_values and _is_before_migrate(problem):
            return
        if self._problems.begins(OUTAGE):
            logger.warning(
                "Cannot load settings from the database. This process uses %s: %s",
                "its last values" if has_values else "their defaults",
                problem,
                exc_info=None if isinstance(problem, DatabaseFailure | TimeoutError) else problem,
            )

    def note_early_read(self, name: str) -> None:
        """Log the first read of this process on a node that lacks the values of its cluster."""
        if self._problems.begins(EARLY_READ):
            logger.warning(
                "%s was read before this node had received the cluster's values. Until it has, "
                "settings have their defaults or old values. Run `manage.py raft_config wait` "
                "before a worker or a job, and route visitors by `health/values`.",
                name,
            )


def _is_before_migrate(problem: Exception) -> bool:
    """Whether the tables are missing. Then nothing is stored, and the defaults are correct."""
    if not isinstance(problem, DatabaseFailure):
        return False
    return vendor_raising(problem).classify_fault(problem) is WriteFault.NO_TABLES
