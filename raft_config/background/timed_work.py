"""Lets the web processes of a single node do its driver's work, at no cost while there is none.

Each process polls the node's row once a second anyway, and the same query returns when work is due
next (`queries.PollResult`). Only then is the driver imported, and run briefly. Any number of
processes may do so at once: the row's lock serialises them, and each change is made once.

So any new kind of timed work must add its due time to that query, and work that a deployment causes
must be added to `_has_upkeep`. The query also says whether a roll-out is under way.

Every web process imports this module, so it imports what a node needs only when there is work.
"""

from __future__ import annotations

import time
from contextlib import suppress
from random import SystemRandom
from typing import Final

from ..conf import RaftConfig, get_config
from ..conf.isolation import may_work_in_background
from ..exceptions import ConfigurationError
from ..history.watcher import watcher
from ..process.connections import own_connections
from ..process.forks import on_fork, warn_without_threads
from ..process.refresher import POLL_SECONDS, refresher_of
from ..process.worker import TURN_SECONDS, Worker
from ..schema import present_names
from .jobs import send_notifications, supervise_rollouts, unused_files

DELAYS_SECONDS: Final = (0.0, 0.6, 0.8, 1.0)
"""Each process delays its work by one of these, at random, so that most find it already done."""


class TimedWork:
    """A job for the worker of a web process."""

    def __init__(self) -> None:
        self._worker: Worker | None = None
        self._has_served = False
        self._begin_process()

    def _begin_process(self) -> None:
        self._delay_seconds = SystemRandom().choice(DELAYS_SECONDS)
        self._has_driven = False
        self._retry_at = 0.0

    def start(self, *, has_request: bool = False) -> None:
        """Called in a web process: drive a single node from now on. Does nothing in tests.

        Before its first request, the process may be a server's main process, which only forks the
        workers. So the work starts after a second, and moves to the children if the process forks.
        """
        if self._has_served or not may_work_in_background():
            return
        self._has_served = has_request
        with suppress(ConfigurationError):  # the checks report it
            config = get_config()
            refresher = refresher_of(config)
            worker = refresher.worker
            if has_request:
                refresher.idle_polls.note_first_request()
                warn_without_threads()
                worker.restart()  # gevent may have patched this process since
            if config.is_single_and_web_driven:
                self._worker = worker
                worker.add(self.do_what_is_due, TURN_SECONDS if has_request else POLL_SECONDS)

    def stop(self) -> None:
        if self._worker is not None:
            self._worker.remove(self.do_what_is_due)
        self._worker = None
        self._has_served = False

    def leave_to_child(self) -> None:
        """After a fork, in the parent: stop if it has had no request, as a main process has not."""
        if self._worker is not None and not self._has_served:
            self._worker.remove(self.do_what_is_due)

    def continue_in_child(self) -> None:
        """After a fork, in the child: a server's worker does the work, but not a worker's child."""
        if self._has_served:
            self.stop()
        self._begin_process()
        if self._worker is not None:
            self.start()

    def do_what_is_due(self) -> None:
        """Poll the node's row if that is due, and drive the node if it has work."""
        config = get_config()
        refresher = refresher_of(config)
        watcher.listen()  # in a web process that has had no request
        poll_result = refresher.poll_result()
        if refresher.problem is not None:
            return
        refresher.load_changes()
        version = refresher.file.version()
        if config.notify and version:  # not before `migrate`
            send_notifications(self._delay_seconds)
        if version and unused_files.is_due:
            unused_files.drop()
        if poll_result.has_rollout:
            supervise_rollouts()
        if time.monotonic() < self._retry_at:
            return
        due_in = poll_result.work_at - time.time()
        if due_in < -self._delay_seconds:
            refresher.expire()  # another process may have done it since the last poll
            if refresher.poll_result().work_at > time.time():
                return
        elif self._has_driven or not (version and _has_upkeep(config)):
            return
        self._drive(config)

    def _drive(self, config: RaftConfig) -> None:
        from .driver import drive_briefly  # noqa: PLC0415 - see above

        file = refresher_of(config).file
        self._retry_at = time.monotonic() + POLL_SECONDS
        version = file.version()
        with own_connections(config.database):
            drive_briefly()
        self._has_driven = True
        if file.version() != version:  # an entry was applied, and more may be due
            self._retry_at = 0.0


def _has_upkeep(config: RaftConfig) -> bool:
    """Whether `node.upkeep` may find something to correct."""
    return bool(config.state_machines or present_names())


timed_work: Final = TimedWork()
on_fork(in_parent=timed_work.leave_to_child, in_child=timed_work.continue_in_child)
