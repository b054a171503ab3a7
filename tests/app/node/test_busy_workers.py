"""Three real nodes whose own Celery drives them, in the ways in which sites run it."""

import os
import subprocess
import sys
from importlib.util import find_spec

import pytest
from celery import Celery

from benchmarks.nodes import running, wait_for
from demo_site import processes
from tests.system.e2e.databases import terms, wait_for_ticks

pytestmark = [pytest.mark.e2e, pytest.mark.long]

BUSY_SECONDS = 6
"""Several election timeouts, and more ticks than a queue keeps."""

WORKERS = {
    "prefork, one child": ["-P", "prefork", "-c", "1", "-B"],
    "prefork, three children": ["-P", "prefork", "-c", "3", "-B"],
    "threads, beat apart": ["-P", "threads", "-c", "2"],
    "solo": ["-P", "solo", "-c", "1", "-B"],
    "gevent, beat apart": ["-P", "gevent", "-c", "2"],
}


@pytest.fixture(scope="module")
def nodes():
    with running(3, settings_module="tests.app.node.busy_site.settings") as found:
        yield found


def celery(nodes, node_id, *words):
    """Start a Celery process of a node, to be stopped with the others."""
    node = nodes.cluster.node(node_id)
    with (node.log_folder / "celery.log").open("ab") as log:
        process = subprocess.Popen(  # noqa: S603 - our own command
            [sys.executable, "-m", "celery", "-A", "tests.app.node.busy_site", *words],
            env={**os.environ, **nodes.cluster.environment(node)},
            stdout=log,
            stderr=log,
            start_new_session=True,
        )
    nodes.children[node_id].append(processes.Child(node_id, processes.RAFT, process))


def drive_by_celery(nodes, options):
    """Let a worker and a beat take the place of what has driven each node."""
    for node_id in "abc":
        nodes.kill(node_id, processes.RAFT)
        schedule = ["-s", str(nodes.cluster.node(node_id).folder / "beat")]
        if "-B" not in options:
            celery(nodes, node_id, "beat", *schedule)
        queues = ["-Q", f"celery,raft.{node_id}", "-n", f"{node_id}@%h"]
        celery(nodes, node_id, "worker", *queues, *options, *(schedule if "-B" in options else ()))


def keep_busy(nodes, tasks_per_node):
    """Give each worker so many long tasks, and wait until it has begun them all."""
    broker = nodes.cluster.data_dir / "broker"
    folders = {"data_folder_in": str(broker), "data_folder_out": str(broker)}
    app = Celery(broker="filesystem://", set_as_current=False)
    app.conf.broker_transport_options = {**folders, "control_folder": str(broker / "control")}
    begun = []
    for node in nodes.cluster.nodes:
        for number in range(tasks_per_node):
            begun.append(node.folder / f"busy-{number}")
            begun[-1].unlink(missing_ok=True)
            name = "tests.app.node.busy_site.celery.long_task"
            app.send_task(name, (number, BUSY_SECONDS), queue=f"raft.{node.node_id}")
    wait_for(lambda: all(marker.exists() for marker in begun))


@pytest.mark.parametrize("name", WORKERS)
def test_busy_worker_costs_no_leadership(nodes, name):
    if "gevent" in name and not find_spec("gevent"):
        pytest.skip("gevent is not installed")
    options = WORKERS[name]
    wait_for(lambda: len({str(term) for term in terms(nodes).values()}) == 1)
    before = terms(nodes)
    drive_by_celery(nodes, options)
    keep_busy(nodes, int(options[3]))
    assert terms(nodes) == before
    wait_for_ticks(nodes)
    assert terms(nodes) == before


def test_nodes_whose_workers_have_stopped_elect_a_leader(nodes):
    """All workers stop, as for an upgrade of the broker; then the leader's machine fails."""
    drive_by_celery(nodes, WORKERS["prefork, one child"])
    wait_for_ticks(nodes)
    children = [child for node_id in "abc" for child in nodes.children[node_id]]
    workers = [
        child.process for child in children if child.kind == processes.RAFT and child.running
    ]
    for worker in workers:
        # Not its children as well: Celery waits 10 s for the task of a child that was ended.
        worker.terminate()
    for worker in workers:
        worker.wait(60)
    leader = nodes.wait_for_leader()
    nodes.kill(leader)
    survivor = next(node_id for node_id in "abc" if node_id != leader)
    assert "error" not in nodes.agents[survivor].ask(set="after an election", timeout=60)
    nodes.start(leader)  # the other tests need all three
    wait_for(nodes.are_level)
