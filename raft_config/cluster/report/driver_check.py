"""Checks this node's driver and, if none runs, whether the worker, beat or broker is missing."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from . import findings
from .finding_types import Finding
from .status import ClusterStatus

ANSWER_SECONDS = 1
"""How long to wait for the workers to report their queues."""


@dataclass(frozen=True, slots=True)
class Queue:
    """The Celery queue with the ticks of a node."""

    name: str
    consumers: tuple[str, ...] = ()
    """The workers that consume from the queue."""
    waiting: int = 0
    """How many ticks wait: in the broker, or else in workers that have prefetched them."""
    problem: str = ""
    """Why the broker does not answer."""


def inspect_queue(name: str) -> Queue | None:
    """Query the broker. Return None for an in-memory broker, which only the driver can reach."""
    from celery import current_app  # noqa: PLC0415 - a page that shows the status needs no Celery

    if str(current_app.conf.broker_url or "memory:").startswith("memory:"):
        return None
    try:
        with current_app.connection_for_read() as connection:
            connection.ensure_connection(max_retries=1, timeout=ANSWER_SECONDS)
            waiting = 0
            channel: Any = connection.channel()
            with suppress(*connection.channel_errors):  # there is no such queue yet
                waiting = channel.queue_declare(name, passive=True).message_count
            inspector = current_app.control.inspect(timeout=ANSWER_SECONDS, connection=connection)
            answers = inspector.active_queues() or {}
            consumers = []
            for worker, queues in answers.items():
                queue_names = [queue["name"] for queue in queues]
                if name in queue_names:
                    consumers.append(worker)
            consumers.sort()
            if consumers and not waiting:
                inspector = current_app.control.inspect(
                    destination=consumers, timeout=ANSWER_SECONDS, connection=connection
                )
                waiting = _prefetched_ticks(name, inspector.reserved() or {})
    except Exception as problem:  # noqa: BLE001 - each broker has errors of its own
        return Queue(name, problem=str(problem) or type(problem).__name__)
    return Queue(name, tuple(consumers), waiting)


def _prefetched_ticks(name: str, reserved: Mapping[str, Any]) -> int:
    """Count the ticks that workers have prefetched from the queue.

    A busy worker takes several messages from the broker for each of its processes.
    """
    count = 0
    for tasks in reserved.values():
        for task in tasks:
            delivery_info = task.get("delivery_info") or {}
            if delivery_info.get("routing_key") == name:
                count += 1
    return count


def check_driver(here: ClusterStatus, queue: Queue | None) -> Iterator[Finding]:
    """Whether the driver of this node runs and is on time; if not, what has to be started."""
    kind = findings.NOT_DRIVEN
    if here.is_driven:
        kind = findings.DRIVER_LATE if here.is_late else findings.DRIVER
    late = int(here.lateness_seconds * 1000)
    consumers = queue.consumers if queue else ()
    waiting = queue.waiting if queue else 0
    is_blocked = bool(consumers and waiting and not here.is_driven)
    has_busy_worker = is_blocked or (kind is findings.DRIVER_LATE and consumers)
    remedy = findings.TICKS_NEED_A_WORKER if has_busy_worker else ""
    yield kind("driver", remedy=remedy, node=here.node_id, age=here.driver_age_seconds, late=late)
    if queue is None:
        return
    remedy = ""
    if queue.problem:
        kind = findings.BROKER_DOWN
    elif is_blocked:
        kind = findings.WORKER_BUSY
    elif queue.consumers:
        kind = findings.QUEUE if here.is_driven else findings.NO_BEAT
    elif here.is_driven:
        kind = findings.QUEUE_NOT_NEEDED
    else:
        kind = findings.NO_WORKER
        remedy = "" if queue.waiting else findings.NO_WORKER_NOR_BEAT
    yield kind(
        "queue",
        remedy=remedy,
        node=here.node_id,
        queue=queue.name,
        waiting=queue.waiting,
        problem=queue.problem,
        workers=", ".join(queue.consumers),
    )
