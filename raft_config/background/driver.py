"""Drives a node: does the timed work that no request triggers, such as heartbeats.

The driver is Celery, `raft_node` or `raft_tick`. While it is busy with a project's own tasks, has
stopped, or is misconfigured, web processes drive the node: a leader without heartbeats loses its
leadership, and a follower without a driver starts no election. Two drivers do no harm, so they need
no coordination. Each records in shared memory when it will tick next. When that time has passed, a
web process takes over for a second at a time. With `DRIVER = "web"`, the web process is the driver
itself, and keeps driving.

A single node has no heartbeats, so it needs no driver: `timed_work` calls `drive_briefly` in its
web processes whenever there is work.
"""

from __future__ import annotations

import logging
import os
import time
from functools import lru_cache

from django.db import Error as DatabaseFailure
from django.db import connections

from ..cluster.operate.join import join_cluster
from ..cluster.operate.leadership import (
    resume_after_other_driver,
    resume_if_leaderless,
    resume_if_missed,
)
from ..cluster.report.consistency_check import comparison
from ..compat import has_failed
from ..conf import ETCD, get_config
from ..conf.isolation import may_work_in_background
from ..conf.problem_log import OngoingProblems
from ..exceptions import CopiedDatabaseError, RolledBackError
from ..node.node import Node, get_node
from ..process.connections import own_connections
from ..process.poll_connection import RENEW_SECONDS
from ..process.queries import query_committed
from ..process.refresher import refresher_of
from ..process.threads import start_thread
from ..storage.local.version_file import version_file_of
from ..storage.write_faults import is_fault_of_database
from .jobs import send_notifications, supervise_rollouts, unused_files

logger = logging.getLogger("raft_config")

TAKEOVER_SECONDS = 1.0
"""How long a web process drives before it checks whether the driver is back."""

BRIEF_SECONDS = 0.05
"""How long a web process drives a single node that has work."""


def drive(node: Node, seconds: float, *, as_standby: bool = False) -> None:
    """Drive the node for `seconds`, or wait if its database fails. Drivers call this in a loop."""
    problems = _ongoing_problems(node)
    try:
        drive_or_raise(node, seconds, as_standby=as_standby)
    except CopiedDatabaseError as error:
        if problems.begins("this database may be a copy"):
            logger.warning("%s", error)
        time.sleep(max(0.0, seconds))
    except (DatabaseFailure, RolledBackError) as error:
        is_copy = isinstance(error, RolledBackError)
        if problems.begins("the older copy" if is_copy else "this node is not driven"):
            is_known = is_copy or is_fault_of_database(error)
            text = "This node is not driven while its database fails: %s"
            logger.warning(text, error, exc_info=None if is_known else error)
        time.sleep(max(0.0, seconds))
    else:
        problems.note_success()


def drive_briefly() -> None:
    """Do what is due, in a web process of a single node."""
    drive(get_node(), BRIEF_SECONDS, as_standby=True)


def drive_to_catch_up(node: Node, seconds: float) -> None:
    """Do only what a node needs to get its values, in a process that will exit soon.

    It begins no other work of a driver, such as notifications, and does not count as a driver.
    Raises like `drive_or_raise`, and the errors of etcd.
    """
    node.copies.require_original()
    join_cluster()
    node.catch_up_for(seconds)


@lru_cache(maxsize=1)
def _ongoing_problems(node: Node) -> OngoingProblems:
    return OngoingProblems(node.monotonic)


def drive_or_raise(node: Node, seconds: float, *, as_standby: bool = False) -> None:
    """Drive the node for this time. Raises if its database fails, or is a copy of any kind."""
    node.copies.require_original()
    resume_if_missed(node)
    if not as_standby:
        resume_after_other_driver(node)
    # Only the driver sends a new node's request to JOIN. Until it runs, an operator can add the
    # node by hand, and decide whether it gets a vote.
    waits_for_driver = as_standby and node.config.join and not node.state.configuration.members
    if not waits_for_driver:
        join_cluster()
    comparison.run_if_due()
    if node.config.notify and node.does_work_of_leader():
        send_notifications()
    if unused_files.is_due and node.does_work_of_leader():
        unused_files.drop()
    if refresher_of(node.config).poll_result(waits=False).has_rollout:
        supervise_rollouts()
    node.run_for(seconds, as_standby=as_standby)
    resume_if_leaderless(node)


class StandbyDriver:
    """The thread of a web process that drives the node while its driver does not."""

    def __init__(self) -> None:
        self._pid = 0
        self._is_driver = False
        """With `DRIVER = "web"`: whether this process drove last, and so continues at once."""

    def start(self) -> None:
        """Start the thread, also after a fork; called with each request.

        Requests from peers are not enough: after a full restart, there may be no driver at all.
        """
        config = get_config()
        is_wanted = config.standby_driver and config.engine != ETCD
        if is_wanted and self._pid != os.getpid() and may_work_in_background():
            self._pid = os.getpid()
            start_thread("raft-standby", self._run)

    def _run(self) -> None:
        while True:
            seconds = TAKEOVER_SECONDS
            try:
                seconds = self._drive_while_needed(get_node())
            except Exception as error:  # noqa: BLE001 - the thread has to outlive any failure
                logger.debug("This web process cannot drive its node: %s", error)
            time.sleep(seconds)

    def _drive_while_needed(self, node: Node) -> float:
        """Drive while no other driver does; return the seconds until the next check.

        It opens a connection only if it drives, and keeps it for about RENEW_SECONDS at most.
        """
        refresher = refresher_of(node.config)
        refresher.load_changes()
        if seconds := self._time_left_to_driver(node):
            return seconds
        renew_at = time.monotonic() + RENEW_SECONDS
        with own_connections(node.config.database):
            while True:
                seconds = self.drive_if_overdue(node)
                refresher.load_changes()
                if seconds:
                    break
                if time.monotonic() > renew_at or has_failed(connections[node.config.database]):
                    break
        return seconds

    def _time_left_to_driver(self, node: Node) -> float:
        """How long to leave the node to a local driver; 0 if none is on time. Makes no query."""
        grace = _grace_seconds(node)
        # After a reboot, the planned time on the monotonic clock may lie far in the future.
        next_tick_in = version_file_of(node.config).planned() - node.monotonic()
        # If this process drove last, its own planned tick is due by now. So a tick that is planned
        # for the future means that another process has taken over.
        earliest = 0.0 if self._is_driver else -grace
        if earliest < next_tick_in <= node.longest_sleep_seconds:
            self._is_driver = False
            return next_tick_in + grace
        return 0.0

    def drive_if_overdue(self, node: Node) -> float:
        """Drive the node if its driver does not; return the seconds until the next check."""
        if seconds := self._time_left_to_driver(node):
            return seconds
        grace = _grace_seconds(node)
        self._is_driver = False
        if node.config.driver == "web":
            drive(node, TAKEOVER_SECONDS)
            self._is_driver = True
            return 0.0
        # The driver may run on another machine: then only the node's row shows that it works.
        state = query_committed(node.config, node.storage.load) or node.state
        due_in = node.due_in(state)
        if due_in > -grace:
            # Without a poll, `load_changes` would miss what that machine has applied.
            refresher_of(node.config).poll_result(waits=False)
            return min(due_in, node.longest_sleep_seconds) + grace
        drive_or_raise(node, TAKEOVER_SECONDS, as_standby=True)
        return grace


def _grace_seconds(node: Node) -> float:
    """How late a driver may be. Random, so that the web processes do not all take over at once."""
    return node.config.timing.heartbeat_interval_seconds * (1 + node.jitter()) / 2


standby_driver = StandbyDriver()
