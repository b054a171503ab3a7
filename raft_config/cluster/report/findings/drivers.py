"""Drivers, the scheduled changes that need one, and Celery's queue."""

from __future__ import annotations

from typing import Final

from ....exceptions import noop
from ..finding_types import error, ok, warning

DRIVER: Final = ok(
    "driver",
    noop("The driver of node %(node)s is running: seen %(age).0f s ago, at most %(late)d ms late."),
)
NO_DRIVER_NEEDED: Final = ok("no-driver-needed", noop("A site that runs alone needs no driver."))
NOT_DRIVEN: Final = error(
    "not-driven",
    noop("No driver is running on node %(node)s."),
    noop("Start `raft_node` on it, or `raft_tick`, or its Celery worker and beat."),
)
"""As long as requests reach the node's web server, its processes do the most urgent work. If the
server stops as well, the node sends no heartbeats and begins no election. With `RAFT_DRIVER=web`, a
web process begins to drive with its first request: start the web server and get its `health/live`.
"""
DRIVER_LATE: Final = warning(
    "driver-late",
    noop("The driver of node %(node)s was up to %(late)d ms late, which can cause an election."),
    noop(
        "After a restart, or an outage of Celery's broker or beat, this passes within a minute. "
        "If it lasts, check what else keeps its machine busy."
    ),
)
"""The driver has paused, or other work on the same machine delays it. An outage of etcd counts as a
pause too. If Celery drives the node, other tasks may occupy its worker: `raft_doctor` on that node
then shows how to start one for the ticks.
"""
TICKS_NEED_A_WORKER: Final = noop(
    "Start a worker for its ticks alone: `celery -A PROJECT worker -Q raft.%(node)s -c 1 "
    "-n ticks.%(node)s`. Check what else keeps its machine busy."
)
TICKS_WERE_INTERRUPTED: Final = noop(
    "After a restart, or an outage of Celery's broker or beat, this passes within a minute. "
    "If it lasts, start a worker for its ticks alone: `celery -A PROJECT worker -Q raft.%(node)s "
    "-c 1 -n ticks.%(node)s`."
)
SCHEDULE_NEEDS_DRIVER: Final = warning(
    "schedule-needs-driver",
    noop("A change is scheduled, but no driver is running to apply it on time."),
    NOT_DRIVEN.remedy,
)
"""The web processes of a single node make scheduled changes themselves, but not with etcd, with
`PEERS` or `JOIN`, or if `STANDBY_DRIVER` is off. Do not schedule it again: it is still stored.
"""
CHANGE_OVERDUE: Final = error(
    "change-overdue",
    noop("A scheduled change is overdue: it was due %(seconds)d s ago."),
    noop("It is applied as soon as settings can be changed again. See the other findings."),
)
"""If the node has no leader or cannot write, it follows its schedule by itself, and `raft_status`
shows what visitors get. Otherwise the old value is still in force. Do not schedule the change
again: it is still stored.
"""
OVERDUE_WITHOUT_DRIVER: Final = noop(
    "No driver is running: start `raft_node` on node %(node)s, or `raft_tick`, or its Celery "
    "worker and beat."
)
OVERDUE_WITHOUT_SITE: Final = noop(
    "Start the site's web server, or `raft_node`. If one is running, its log says what fails."
)

# -- Celery's queue of this node

QUEUE: Final = ok(
    "queue", noop("Workers on the queue %(queue)s: %(workers)s. Waiting ticks: %(waiting)d.")
)
QUEUE_NOT_NEEDED: Final = ok(
    "queue-not-needed",
    noop("No worker uses the queue %(queue)s: raft_node or raft_tick drives this node."),
)
BROKER_NOT_NEEDED: Final = ok(
    "broker-not-needed",
    noop(
        "The Celery broker does not answer, but the driver is running: raft_node and raft_tick "
        "need no broker."
    ),
)
BROKER_DOWN: Final = error(
    "broker-down",
    noop("The Celery broker does not answer. %(problem)s"),
    noop(
        "Start it, restart it if it hangs, or correct the broker URL of the Celery app. Or start "
        "`raft_node`, which needs no broker."
    ),
)
"""If [your own Celery](../cluster/celery.md) drives this node, its ticks go through the broker."""
NO_WORKER: Final = error(
    "no-worker",
    noop("No Celery worker uses the queue %(queue)s; %(waiting)d ticks are waiting."),
    noop(
        "Start a worker with `celery -A PROJECT worker -Q %(queue)s`, in addition to its other "
        "queues."
    ),
)
"""Ticks arrive in the queue, but nobody takes them out. Do not let the worker of another node take
them: it cannot drive this one.
"""
NO_WORKER_NOR_BEAT: Final = noop(
    "Start a worker with `celery -A PROJECT worker -Q %(queue)s`, in addition to its other queues. "
    "Start celery beat as well: it has sent nothing."
)
WORKER_BUSY: Final = error(
    "worker-busy",
    noop("%(waiting)d ticks wait in the queue %(queue)s, whose workers are busy: %(workers)s."),
    noop(
        "Start a worker for its ticks alone: `celery -A PROJECT worker -Q raft.%(node)s -c 1 "
        "-n ticks.%(node)s`. Then take that queue away from the other workers."
    ),
)
"""Long tasks of the project occupy every process of the worker. Do not start another beat: it would
run each periodic task of the project twice.
"""
NO_BEAT: Final = error(
    "no-beat",
    noop("No ticks arrive in the queue %(queue)s. Workers that wait for them: %(workers)s."),
    noop(
        "Start celery beat, with the schedule of `raft_config.tasks.beat_schedule()`. If one beat "
        "serves several nodes, give it their ids: `beat_schedule('a', 'b')`."
    ),
)
"""Celery beat sends the ticks. Do not start a second beat if one is running: it would run each
periodic task of the project twice.
"""
