"""`manage.py raft_node`: this node's Celery worker and beat, as threads of one process.

The broker is in the memory of the process, so no server is needed. A project that has a broker runs
`celery worker -Q raft.<node_id>` and `celery beat` instead.
"""

from __future__ import annotations

import os
import threading
from datetime import timedelta
from typing import Any

from celery import Celery, current_app
from celery.beat import Scheduler, Service

from ...checks import NODE_TAG
from ...compat import let_celery_stop_without_output
from ...exceptions import noop
from ...tasks import KEPT_BEATS, SteadySchedule, queue_name, seconds_between_beats, tick
from ..cli.command import TranslatedCommand, require_own_tables

BROKER = "memory://localhost"
"""The host has no meaning, but kombu warns if there is none."""

POLLING_SECONDS = 0.05
"""How often the memory broker polls for messages. Its default of 1 s would delay ticks."""

INTERVALS = 10
"""How many tick intervals one task covers.

A long task delays nothing, because this worker has no other tasks. Sending a task takes more CPU
time than a resting node uses in a second.
"""


def private_schedule() -> dict[str, dict[str, Any]]:
    """Return the beat schedule of this process. The first tick is due immediately."""
    seconds = INTERVALS * seconds_between_beats()
    schedule = SteadySchedule(seconds)
    entry = {
        "task": tick.name,
        "args": (INTERVALS,),
        "kwargs": {"blocking": True},  # an idle worker would keep polling the broker
        "schedule": schedule,
        "last_run_at": schedule.now() - timedelta(seconds=seconds),
        "options": {"queue": queue_name(), "expires": KEPT_BEATS * seconds},
    }
    return {tick.name: entry}


def make_app() -> Celery:
    """A Celery app for this process alone: one queue, one thread, the memory broker."""
    app = Celery("raft_config", broker=BROKER, set_as_current=False)
    app.conf.update(
        # CELERY_BROKER_URL in the environment overrides every broker setting except these two.
        broker_read_url=BROKER,
        broker_write_url=BROKER,
        beat_schedule=private_schedule(),
        broker_connection_retry_on_startup=True,
        broker_transport_options={"polling_interval": POLLING_SECONDS},
        task_default_queue=queue_name(),
        task_ignore_result=True,
        worker_hijack_root_logger=False,
    )
    return app


class PatientScheduler(Scheduler):
    """Sleeps until the next beat is due.

    Celery's own scheduler wakes up 10 ms early and then polls, which would add a fifth to the CPU
    time of a resting node.
    """

    def adjust(self, n: float, drift: float = 0.0) -> float:  # noqa: ARG002 - Celery's signature
        """How long to sleep if the next beat is due in `n` seconds."""
        return n


class Command(TranslatedCommand):
    """Runs until SIGTERM or Ctrl-C, which the worker handles."""

    help = noop("Run this node's Celery worker and beat in one process, without a broker server.")
    requires_system_checks = (NODE_TAG,)

    def handle(self, *_: Any, **__: Any) -> None:
        require_own_tables()
        os.environ.setdefault("CELERY_SKIP_CHECKS", "1")  # the worker would run all system checks
        # Bind the methods of the project's app now: the `current_app` proxy is about to change.
        set_current, set_default = current_app.set_current, current_app.set_default
        app = make_app()
        worker = app.Worker(
            pool="solo",
            queues=[queue_name()],
            without_gossip=True,
            without_mingle=True,
            without_heartbeat=True,
            loglevel="WARNING",
        )
        # A new worker makes its own app the one that `shared_task` uses. Restore the project's app,
        # or tasks started by signal receivers would go to the in-memory broker and be lost.
        set_current()
        set_default()
        beat = Service(app, scheduler_cls=PatientScheduler)
        threading.Thread(target=beat.start, name="raft-beat", daemon=True).start()
        let_celery_stop_without_output()
        try:
            worker.start()
        finally:
            beat.stop()
