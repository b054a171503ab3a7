"""Findings about a driver that is missing or late."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from demo_site import processes
from tests.system.e2e.growing import MANAGE, Cluster
from tests.system.e2e.redis_server import Redis

from .diagnosis import await_health, await_remedy, await_voters
from .operator import REAL_NODES, Operator, edit_settings, start, stop

pytestmark = REAL_NODES

CELERY = ("-m", "celery", "-A", "demo_site.celery")
LONG_TASK = """
import time
from celery import shared_task

@shared_task(name="report")
def report():
    time.sleep(6)

if PROCESS == "beat":
    from celery.signals import beat_init

    def schedule_reports(sender, **_):
        sender.scheduler.add(name="report", task="report", schedule=9, options={"queue": "celery"})

    beat_init.connect(schedule_reports, weak=False)
"""


def spawn(nodes: Cluster, node_id: str, kind: str, *words: str) -> None:
    """Start a Python process on a node; it ends with the node."""
    node = nodes.cluster.node(node_id)
    with (node.log_folder / f"{kind}.log").open("ab") as log:
        process = subprocess.Popen(  # noqa: S603 - our own command
            [sys.executable, *words],
            cwd=processes.ROOT,
            env={**os.environ, **nodes.cluster.environment(node), "PROCESS": kind},
            stdout=log,
            stderr=log,
            start_new_session=True,
        )
    nodes.children[node_id].append(processes.Child(node_id, kind, process))


def codes(nodes: Cluster, node_id: str) -> set[str]:
    return {finding["code"] for finding in Operator(nodes).wrong(node_id)}


@pytest.mark.follows("schedule-needs-driver", "change-overdue", "Nothing keeps time")
def test_scheduled_changes_of_a_single_node_are_made_once_its_driver_runs(alone: Cluster) -> None:
    alone.kill("a")  # its web server would begin to drive it when raft_doctor calls
    alone.do("a", "raft_config", "set", "SHOP_NAME=later", "--apply-at", "+1h")
    await_remedy(alone, "a", "schedule-needs-driver", "Start `raft_node`")
    alone.do("a", "raft_config", "set", "SHOP_NAME=sale", "--apply-at", "+10s")
    await_remedy(alone, "a", "change-overdue", "start `raft_node` on node a")
    assert alone.agents["a"].ask()["value"] == "old"
    alone.start_one("a", processes.RAFT)
    wait_for(lambda: alone.agents["a"].ask()["value"] == "sale")
    alone.start_one("a", processes.WEB)
    await_health(alone, "sale")


@pytest.mark.follows("change-overdue")
def test_change_that_was_due_without_a_quorum_is_made_afterwards(nodes: Cluster) -> None:
    nodes.do("a", "raft_config", "set", "SHOP_NAME=sale", "--apply-at", "+20s")
    stop(nodes, *"bc")
    await_remedy(nodes, "a", "change-overdue", "See the other findings")
    await_remedy(nodes, "a", "no-quorum", "Start the nodes that are down (b, c)")
    start(nodes, *"bc")
    await_health(nodes, "sale")


@pytest.mark.follows("Nothing keeps time")
def test_new_node_can_be_verified_once_its_driver_runs(alone: Cluster) -> None:
    stop(alone, "a")
    alone.wipe("a")
    assert "this node has stored nothing yet" in alone.manage("a", "raft_verify").stdout
    spawn(alone, "a", "tick", MANAGE, "raft_tick")
    wait_for(lambda: "match a replay of the log" in alone.manage("a", "raft_verify").stdout)


@pytest.fixture
def broker(tmp_path: Path) -> Iterator[Redis]:
    if not shutil.which("redis-server"):
        pytest.skip("redis-server is not installed")
    redis = Redis(tmp_path)
    yield redis
    redis.stop()


@pytest.mark.follows("not-driven", "driver-late", "Nothing keeps time")
def test_celery_drives_on_time_once_the_ticks_have_their_own_worker(
    broker: Redis, alone: Cluster, tmp_path: Path
) -> None:
    """The election timeout is long, so that only the project's task makes the driver late."""
    settings = (
        "RAFT_CONFIG.update(ELECTION_TIMEOUT_SECONDS=4, WRITE_TIMEOUT_SECONDS=20)\n"
        f"os.environ['CELERY_BROKER_URL'] = {broker.url!r}"
    )
    alone.grow_by(1)
    await_voters(alone, 2)
    edit_settings(alone, "b", settings + LONG_TASK)
    alone.deploy("b")
    alone.kill("b")  # its web server would drive it while the worker is busy
    await_remedy(alone, "b", "not-driven", "or its Celery worker and beat")
    await_remedy(alone, "b", "no-worker", "Start celery beat as well")
    spawn(alone, "b", "worker", *CELERY, "worker", "-Q", "celery,raft.b", "-c", "1")
    spawn(alone, "b", "beat", *CELERY, "beat", "-s", str(tmp_path / "schedule"))

    remedy = await_remedy(alone, "b", "driver-late", "start a worker for its ticks alone")
    command = remedy.split("`")[1].replace("PROJECT", "demo_site.celery")
    spawn(alone, "b", "ticks", "-m", *command.split())
    wait_for(lambda: not {"driver-late", "not-driven"} & codes(alone, "b"), 120)
    alone.start_one("b", processes.WEB)
    await_health(alone, "old")
