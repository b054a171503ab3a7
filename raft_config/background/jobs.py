"""Starts the threads for notifications and roll-outs, in a driver or a web process.

Every web process imports this module, so it imports their code only when there is such work.
"""

from __future__ import annotations

import atexit
import os
from functools import cache
from typing import Final

from ..compat import is_under_test
from ..process.threads import start_thread


def send_notifications(delay_seconds: float = 0.0) -> None:
    """Have threads of this process send the notifications that wait, if there are any."""
    from ..notify.sender import sender  # noqa: PLC0415 - only with NOTIFY

    sender.poll(delay_seconds)


_supervising: Final[dict[int, object]] = {}
"""A marker for each process id whose thread is running. No lock: a fork could leave one held."""


def supervise_rollouts() -> None:
    """Have a thread of this process supervise the roll-outs, until none is left. Not in tests."""
    pid, mine = os.getpid(), object()

    def run() -> None:
        try:
            from .rollout_supervisor import supervise  # noqa: PLC0415 - only during a roll-out

            supervise()
        finally:
            del _supervising[pid]

    if (
        pid not in _supervising
        and not is_under_test()
        and _supervising.setdefault(pid, mine) is mine
    ):
        start_thread("raft-rollouts", run)


def store_counts() -> None:
    """Store this process's request counts regularly, and at exit. Each counted request calls it."""
    _register_exit_handler()
    supervise_rollouts()


@cache
def _register_exit_handler() -> None:
    atexit.register(_store_counts_at_exit)


def _store_counts_at_exit() -> None:
    """Store the last counts of a worker that is recycled, or stopped after a timeout."""
    if not is_under_test():
        from ..rollouts.batch import batch  # noqa: PLC0415 - only during a roll-out

        batch.store_at_exit()
