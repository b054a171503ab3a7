"""Lets the web processes of a single node do its driver's work, at no cost while there is none.

Each process looks at the node's row once a second anyway, and the same query says when work is due
next (`queries.stored_outlook`). Only then is the driver imported, and run for a moment. Any number
of processes may do so at once: the row's lock puts them in order, and each change is made once.

Timed work for the driver therefore has to name its time in that query. Work that follows from a new
release of the site is named in `_has_upkeep`. The query also says whether a roll-out is under way.
"""

from __future__ import annotations

import os
import sys
import threading
import time
from random import SystemRandom
from typing import Final

from django.utils.module_loading import import_string

from ..compat import is_under_test
from ..conf import RaftConfig
from ..schema import present_names
from ..storage.local.version_file import CHECK_SECONDS, version_file_of

DRIVER: Final = "raft_config.cluster.driver.drive_briefly"
"""A dotted path, because it imports all that a node needs, and most processes only read."""

SENDER: Final = "raft_config.live.notify.sender.sender"
SUPERVISOR: Final = "raft_config.cluster.rollouts.supervise"

DELAYS_SECONDS: Final = (0.0, 0.6, 0.8, 1.0)
"""Each process chooses one, and begins so much late. So most of them find the work done."""

PREPARE_SECONDS: Final = 10.0
"""How early those without a delay import the driver. If all did, they would slow each other."""


class Alarm:
    """One per process, for the thread of its watcher."""

    def __init__(self) -> None:
        self._delay_seconds = SystemRandom().choice(DELAYS_SECONDS)
        self._importer: threading.Thread | None = None
        self._has_driven = False
        self._retry_at = 0.0

    def drive_if_due(self, config: RaftConfig) -> None:
        """Look at the node's row if that is due, and drive the node if it has work."""
        file = version_file_of(config)
        version = file.version()
        if config.notify and version:  # not before `migrate`
            import_string(SENDER).look(self._delay_seconds)
        if file.has_rollout:
            supervise_rollouts()
        if time.monotonic() < self._retry_at:
            return
        due_in = file.work_at - time.time()
        if due_in < PREPARE_SECONDS and not self._delay_seconds:
            self._is_importing()
        if due_in < -self._delay_seconds:
            file.check_at = 0.0  # another process may have done it since the last look
            version = file.version()
            if file.work_at > time.time():
                return
        elif self._has_driven or not (version and _has_upkeep(config)):
            return
        if self._is_importing():
            return
        self._retry_at = time.monotonic() + CHECK_SECONDS
        import_string(DRIVER)()
        self._has_driven = True
        if file.version() != version:  # it works, and more may be due
            self._retry_at = 0.0

    def _is_importing(self) -> bool:
        """Import the driver in another thread: this one must not hold up signals meanwhile."""
        if self._importer is None and DRIVER.rpartition(".")[0] not in sys.modules:
            self._importer = threading.Thread(None, import_string, "raft-import", [DRIVER])
            self._importer.start()
        return self._importer is not None and self._importer.is_alive()


_supervising: Final[dict[int, object]] = {}
"""By process. It has no lock, which a fork could leave held."""


def supervise_rollouts() -> None:
    """Have a thread of this process look after the roll-outs, until none is left. Not in tests."""
    pid, mine = os.getpid(), object()

    def run() -> None:
        try:
            import_string(SUPERVISOR)()
        finally:
            del _supervising[pid]

    if (
        pid not in _supervising
        and not is_under_test()
        and _supervising.setdefault(pid, mine) is mine
    ):
        threading.Thread(target=run, name="raft-rollouts", daemon=True).start()


def _has_upkeep(config: RaftConfig) -> bool:
    """Whether `node.upkeep` may find something to correct."""
    return bool(config.state_machines or present_names())
