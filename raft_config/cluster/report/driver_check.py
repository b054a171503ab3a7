"""Checks this node's driver and, if none runs, whether the worker, beat or broker is missing."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from django.utils.translation import gettext as _

from ...process.threads import Call, spawn, wait
from . import findings
from .finding_types import Finding
from .status import ClusterStatus

if TYPE_CHECKING:
    from celery import Celery

ANSWER_SECONDS = 1
"""How long to wait for the workers to report their queues."""

BROKER_SECONDS = 10
"""How long to wait for all answers of the broker together."""

TICKING_SECONDS = 5
"""A driver that was seen this recently is still at work. `is_driven` lasts for half a minute."""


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
    from celery.app import app_or_default  # noqa: PLC0415 - the status page needs no Celery

    app = app_or_default()
    if str(app.conf.broker_url or "memory:").startswith("memory:"):
        return None
    # In a thread, because Celery waits without limit for a broker that accepts but never answers.
    query = Call(_query_broker)
    spawn("raft-doctor", query, app, name)
    wait(query.done, BROKER_SECONDS)
    if not query.done.is_set():
        return Queue(name, problem=_("It was silent for %d s.") % BROKER_SECONDS)
    try:
        return query.result()
    except Exception as problem:  # noqa: BLE001 - each broker has errors of its own
        return Queue(name, problem=str(problem) or type(problem).__name__)


def _query_broker(app: Celery, name: str) -> Queue:
    with app.connection_for_read() as connection:
        connection.ensure_connection(max_retries=1, timeout=ANSWER_SECONDS)
        waiting = count_waiting(connection, connection.channel(), name)
        consumers = []
        for worker, queues in _ask_workers(app, connection, "active_queues").items():
            queue_names = [queue["name"] for queue in queues]
            if name in queue_names:
                consumers.append(worker)
        consumers.sort()
        if consumers and not waiting:
            waiting = _prefetched_ticks(name, _ask_workers(app, connection, "reserved", consumers))
    return Queue(name, tuple(consumers), waiting)


def is_redis(connection: Any) -> bool:
    """Whether this connection of kombu leads to Redis, directly or through Sentinel."""
    return bool(connection.transport.driver_type == "redis")


def count_waiting(connection: Any, channel: Any, queue: str) -> int:
    """Count the messages of all priorities in a queue, without creating it."""
    # With a global_keyprefix, a passive declaration finds no queue. In Redis, an ordinary one
    # creates nothing either.
    passive = not is_redis(connection)
    with suppress(*connection.channel_errors):  # there is no such queue yet
        return int(channel.queue_declare(queue, passive=passive).message_count)
    return 0


def _ask_workers(
    app: Celery, connection: Any, command: str, workers: list[str] | None = None
) -> dict[str, Any]:
    """Return the replies to a command of `celery inspect`, by worker. By default all are asked."""
    # A new client, because `app.control` gets replies only in the first thread that has used it.
    control: Any = type(app.control)(app)
    replies = control.broadcast(
        command, destination=workers, connection=connection, reply=True, timeout=ANSWER_SECONDS
    )
    by_worker: dict[str, Any] = {}
    for reply in replies or ():
        by_worker.update(reply)
    return by_worker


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
    remedy = ""
    if is_blocked:
        remedy = findings.TICKS_NEED_A_WORKER
    elif kind is findings.DRIVER_LATE and consumers:
        remedy = findings.TICKS_WERE_INTERRUPTED
    yield kind("driver", remedy=remedy, node=here.node_id, age=here.driver_age_seconds, late=late)
    if queue is None:
        return
    remedy = ""
    if queue.problem:
        age = here.driver_age_seconds
        is_ticking = age is not None and age < TICKING_SECONDS
        kind = findings.BROKER_NOT_NEEDED if is_ticking else findings.BROKER_DOWN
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
