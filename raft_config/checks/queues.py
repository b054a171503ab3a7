"""Checks of the Celery app, if the process that runs the checks has one."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from typing import Any, Final

from django.core.checks import CheckMessage, Warning  # noqa: A004

from ..conf import RaftConfig
from .base import Checks

checks: Final = Checks()

TICK: Final = "raft_config.tick"
"""The name of `tasks.tick`, which this layer must not import."""


@checks.add
def check_queue(config: RaftConfig) -> Iterator[CheckMessage]:
    """W023: on a shared broker, another node's worker would take the ticks of this one."""
    # If the project has a Celery app, it has already imported Celery.
    celery = sys.modules.get("celery")
    if celery is None or not config.has_peers:
        return
    conf = celery.current_app.conf
    queues = sorted(set(_tick_queues(conf)))
    is_shared = not str(conf.broker_url or "").startswith("memory:")
    if is_shared and queues and config.queue not in queues:
        yield Warning(
            f"Celery sends the ticks of node {config.node_id!r} to the queue {', '.join(queues)}. "
            "On a shared broker, another node's worker takes them, and nothing drives this node.",
            hint="Use the schedule of raft_config.tasks.beat_schedule(), and start this node's "
            f"worker with -Q {config.queue} in addition to its other queues.",
            id="raft_config.W023",
        )


def _tick_queues(conf: Any) -> Iterator[str]:
    """Yield the queue of each beat entry for the tick task.

    Celery's own router is not used: it would add these queues to those that a worker consumes, and
    the checks run in workers too.
    """
    for entry in (conf.beat_schedule or {}).values():
        if entry.get("task") == TICK:
            options = entry.get("options") or {}
            queue = options.get("queue") or _routed_queue(conf)
            yield str(getattr(queue, "name", queue))


def _routed_queue(conf: Any) -> object:
    routes = conf.task_routes
    route = routes.get(TICK) if isinstance(routes, Mapping) else None
    queue = route.get("queue") if isinstance(route, Mapping) else route
    return queue or conf.task_default_queue
