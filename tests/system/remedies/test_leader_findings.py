"""Findings about a leader that is slow or missing, although no data was lost."""

from __future__ import annotations

import os
import shutil
import sqlite3
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from demo_site import processes
from tests.system.e2e.growing import Cluster

from .diagnosis import PATIENCE_SECONDS, await_health, await_remedy, run_commands, summary
from .operator import REAL_NODES, change, edit_settings, file_of, start, stop

pytestmark = REAL_NODES

SLOW_WHILE_BUSY = """
import time
from django.core.signals import request_started

def queue(sleep=time.sleep, busy=DATA_DIR / "busy", **_):
    sleep(1.2 if busy.exists() else 0)

request_started.connect(queue, weak=False)
"""


def roles(nodes: Cluster) -> list[str]:
    """The leader, then the others."""
    leader = nodes.wait_for_leader()
    return [leader, *sorted(nodes.agents.keys() - {leader})]


@contextmanager
def locked(database: Path) -> Iterator[None]:
    with closing(sqlite3.connect(database, isolation_level=None, timeout=60)) as program:
        program.execute("BEGIN IMMEDIATE")
        yield


@pytest.mark.follows("leader-slow")
def test_leader_with_a_busy_web_server_lets_another_node_lead(shared: Cluster) -> None:
    """A delay before each request stands for the queue of a busy web server."""
    edit_settings(shared, "a", SLOW_WHILE_BUSY)
    shared.deploy("a")
    busy = shared.cluster.node("a").folder / "busy"

    def remedy() -> str | None:
        if shared.agents["b"].ask()["leader"] != "a":
            busy.unlink(missing_ok=True)
            shared.manage("a", "raft_transfer", "a", "--yes")
        busy.touch()
        found = summary(shared, "b")
        is_slow = found["code"] == "leader-slow" and found["text"].startswith("Node a")
        return found["remedy"] if is_slow else None

    run_commands(shared, wait_for(remedy, PATIENCE_SECONDS))
    wait_for(lambda: shared.agents["b"].ask()["leader"] in ("b", "c"))
    change(shared, "b", "led by another")
    busy.unlink()
    await_health(shared, "led by another")


@pytest.mark.follows("no-quorum", "may-be-behind")
def test_changes_work_again_once_the_named_nodes_are_started(shared: Cluster) -> None:
    change(shared, "a", "before the outage")
    stop(shared, *"bc")
    await_remedy(shared, "a", "no-quorum", "Start the nodes that are down (b, c)")
    await_remedy(shared, "a", "may-be-behind", "catches up by itself")
    start(shared, *"bc")
    await_health(shared, "before the outage")
    change(shared, "a", "after the outage")


@pytest.mark.follows("no-leader")
def test_survivors_elect_a_leader_once_their_drivers_run(shared: Cluster) -> None:
    for node_id in "bc":
        edit_settings(shared, node_id, 'RAFT_CONFIG["STANDBY_DRIVER"] = False')
        shared.deploy(node_id)
    wait_for(lambda: shared.manage("a", "raft_transfer", "a", "--yes").returncode == 0)
    stop(shared, "c")
    stop(shared, "a")
    wait_for(lambda: shared.agents["b"].ask()["leader"] is None)
    shared.stop("b", processes.RAFT)
    shared.start_one("c", processes.WEB)
    await_remedy(shared, "b", "no-leader", "check that a driver runs on each node")
    for node_id in "bc":
        shared.start_one(node_id, processes.RAFT)
    change(shared, "b", "driven again")
    start(shared, "a")
    await_health(shared, "driven again")


@pytest.mark.follows("drained")
def test_drained_survivors_elect_a_leader_by_themselves(shared: Cluster) -> None:
    for node_id in "bc":
        wait_for(
            lambda node_id=node_id: shared.manage(node_id, "raft_drain", "--yes").returncode == 0
        )
    await_remedy(shared, "b", "drained", "`manage.py raft_drain c --off`")
    stop(shared, "a")
    change(shared, "b", "led again")
    for node_id in "bc":  # a drain lasts if the other node was elected first
        shared.do("b", "raft_drain", node_id, "--off", "--yes")
    start(shared, "a")
    await_health(shared, "led again")


@pytest.mark.follows("drained", "not-driven")
def test_node_whose_driver_was_stopped_is_healthy_once_it_runs(shared: Cluster) -> None:
    leader, other, _ = roles(shared)
    shared.stop(other, processes.RAFT)
    await_remedy(shared, leader, "drained", "If its driver is stopped, start it")
    await_remedy(shared, leader, "not-driven", "Start `raft_node`")
    change(shared, leader, "without a driver")
    shared.start_one(other, processes.RAFT)
    await_health(shared, "without a driver")


@pytest.mark.follows("database-locked")
@pytest.mark.skipif(not shutil.which("fuser"), reason="fuser is not installed")
def test_program_that_locks_the_database_is_found_and_the_node_continues(shared: Cluster) -> None:
    change(shared, "a", "before the lock")
    database = file_of(shared, "a")
    with locked(database):
        await_remedy(shared, "a", "database-locked", "`fuser -v`")
        command = ["fuser", "-v", str(database)]
        listed = subprocess.run(command, capture_output=True, text=True, check=True)  # noqa: S603
        assert str(os.getpid()) in listed.stdout.split()
    await_health(shared, "before the lock")
    change(shared, "a", "after the lock")


@pytest.mark.follows("With `no-quorum`, if enough")
def test_locked_majority_is_not_taken_for_lost(shared: Cluster) -> None:
    change(shared, "a", "before two locks")
    with locked(file_of(shared, "b")), locked(file_of(shared, "c")):
        await_remedy(shared, "a", "no-quorum", "Enough nodes answer")
        await_remedy(shared, "a", "database-locked", "End that program")
    await_health(shared, "before two locks")
