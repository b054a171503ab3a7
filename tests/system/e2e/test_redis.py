"""The stock celery command line, with a real Redis that all nodes share, and that stops.

Runs when RAFT_CONFIG_TEST_REDIS=1 says that redis-server is installed, as `.ci/more` does.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from benchmarks.nodes import Nodes, running, wait_for

from .databases import check_invariants
from .redis_server import Redis

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.skipif(
        os.environ.get("RAFT_CONFIG_TEST_REDIS") != "1", reason="needs redis-server: see .ci/setup"
    ),
]


@pytest.fixture
def redis(tmp_path: Path) -> Iterator[Redis]:
    server = Redis(tmp_path)
    yield server
    server.stop()


@pytest.fixture
def nodes(redis: Redis, monkeypatch: pytest.MonkeyPatch) -> Iterator[Nodes]:
    # For the doctor: unlike most projects, the demo imports its Celery app only in the worker.
    monkeypatch.setenv("CELERY_BROKER_URL", redis.url)
    with running(3, broker_url=redis.url) as found:
        yield found


def findings_of(nodes: Nodes, node_id: str) -> set[str]:
    return {finding["code"] for finding in nodes.agents[node_id].ask(doctor=True)["findings"]}


def test_cluster_outlives_its_broker(nodes: Nodes, redis: Redis) -> None:
    """While it is away, the web processes drive the nodes: they also elect another leader."""
    leader = nodes.wait_for_leader()
    assert "error" not in nodes.agents[leader].ask(set="with a broker")
    redis.stop()
    assert "error" not in nodes.agents[leader].ask(set="without")
    nodes.kill(leader)
    survivor = next(node_id for node_id in nodes.agents if node_id != leader)
    assert "error" not in nodes.agents[survivor].ask(set="after an election", timeout=60)
    wait_for(lambda: "broker-down" in findings_of(nodes, survivor))
    redis.start()
    wait_for(lambda: "broker-down" not in findings_of(nodes, survivor))
    nodes.start(leader)
    wait_for(nodes.are_level)
    wait_for(
        lambda: {agent.ask()["value"] for agent in nodes.agents.values()} == {"after an election"}
    )
    check_invariants(nodes, nodes.agents)
