"""The broker, the worker or the beat of a node's Celery is missing."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from demo_site import processes
from tests.system.e2e.growing import Cluster, growing
from tests.system.e2e.redis_server import Redis

from .diagnosis import await_remedy
from .operator import (
    REAL_NODES,
    SETTINGS,
    Operator,
    await_finding,
    check,
)
from .with_etcd import is_healthy

pytestmark = [
    *REAL_NODES,
    pytest.mark.skipif(
        os.environ.get("RAFT_CONFIG_TEST_REDIS") != "1", reason="needs redis-server: see .ci/setup"
    ),
]

LONG_TASK = """
import time
from demo_site.celery import app

@app.task(name="report")
def report():
    time.sleep(600)
"""

ONE_BEAT = """
from demo_site.celery import app

@app.on_after_finalize.connect
def drive_both_nodes(sender, **kwargs):
    from raft_config.tasks import beat_schedule

    sender.conf.beat_schedule = beat_schedule("a", "b")
"""


@pytest.fixture
def redis(tmp_path: Path) -> Iterator[Redis]:
    server = Redis(tmp_path)
    yield server
    server.stop()


@pytest.fixture
def nodes(redis: Redis, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """Nodes a and b, each driven by a worker with a beat inside."""
    # For the doctor: unlike most projects, the demo imports its Celery app only in the worker.
    monkeypatch.setenv("CELERY_BROKER_URL", redis.url)
    with growing(2, room=3, settings_module=SETTINGS, broker_url=redis.url) as found:
        assert "error" not in found.agents["a"].ask(set="old", timeout=60)
        wait_for(lambda: is_healthy(found))
        yield found


def run(nodes: Cluster, node_id: str, kind: str, command: str) -> None:
    """Start a command in the folder of a node. It ends with the node."""
    node = nodes.cluster.node(node_id)
    process = subprocess.Popen(  # noqa: S603 - our own command
        [sys.executable, "-m", *command.replace("PROJECT", "demo_site").split()],
        cwd=node.folder,
        env={**os.environ, **nodes.cluster.environment(node), "PYTHONPATH": str(processes.ROOT)},
        start_new_session=True,
    )
    nodes.children[node_id].append(processes.Child(node_id, kind, process))


def check_healthy(nodes: Cluster) -> None:
    wait_for(lambda: is_healthy(nodes), 120)  # a worker waits longer after each failure to connect
    check(nodes, Operator(nodes), "old")


@pytest.mark.follows("broker-down")
def test_nodes_are_driven_again_once_the_broker_is_started(nodes: Cluster, redis: Redis) -> None:
    redis.stop()
    assert "Start it" in await_finding(nodes, "a", "broker-down")["remedy"]
    await_finding(nodes, "a", "not-driven")
    redis.start()
    check_healthy(nodes)


@pytest.mark.follows("broker-down")
def test_nodes_are_driven_again_once_a_frozen_broker_is_restarted(
    nodes: Cluster, redis: Redis
) -> None:
    redis.process.send_signal(signal.SIGSTOP)
    try:
        assert "restart it if it hangs" in await_finding(nodes, "a", "broker-down")["remedy"]
    finally:
        redis.process.kill()
        redis.process.wait()
    redis.start()
    check_healthy(nodes)


@pytest.mark.follows("no-worker")
def test_waiting_ticks_are_taken_by_the_worker_that_the_doctor_names(nodes: Cluster) -> None:
    nodes.kill("a", processes.RAFT)
    run(nodes, "a", "beat", "celery -A PROJECT beat")
    wait_for(lambda: "; 0 ticks" not in await_finding(nodes, "a", "no-worker")["text"])
    run(nodes, "a", "worker", await_finding(nodes, "a", "no-worker")["remedy"].split("`")[1])
    check_healthy(nodes)


@pytest.mark.follows("worker-busy")
def test_ticks_behind_a_long_task_are_taken_by_the_worker_that_the_doctor_names(
    nodes: Cluster,
) -> None:
    nodes.kill("a", processes.RAFT)
    (nodes.cluster.node("a").folder / "busy.py").write_text(LONG_TASK)
    run(nodes, "a", "call", "celery -A busy call report --queue reports")
    run(nodes, "a", "busy", "celery -A busy worker -Q reports,raft.a -c 1 -n busy")
    run(nodes, "a", "beat", "celery -A PROJECT beat")
    run(nodes, "a", "worker", await_remedy(nodes, "a", "worker-busy").split("`")[1])
    check_healthy(nodes)


@pytest.mark.follows("no-beat")
def test_one_beat_drives_the_nodes_whose_ids_it_is_given(nodes: Cluster) -> None:
    for node_id in "ab":
        nodes.kill(node_id, processes.RAFT)
        run(
            nodes,
            node_id,
            "worker",
            f"celery -A PROJECT worker -Q raft.{node_id} -n {node_id}@%h -c 2",
        )
    assert "Start celery beat" in await_finding(nodes, "a", "no-beat")["remedy"]
    run(nodes, "a", "beat", "celery -A PROJECT beat")
    wait_for(
        lambda: (
            "queue"
            in [finding["code"] for finding in nodes.agents["a"].ask(doctor=True)["findings"]]
        )
    )
    assert "`beat_schedule('a', 'b')`" in await_finding(nodes, "b", "no-beat")["remedy"]
    nodes.kill("a", "beat")
    (nodes.cluster.node("a").folder / "one_beat.py").write_text(ONE_BEAT)
    run(nodes, "a", "beat", "celery -A one_beat beat")
    check_healthy(nodes)
