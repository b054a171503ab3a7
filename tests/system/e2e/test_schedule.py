"""A real node that has lost the others follows its schedule, and agrees with them afterwards."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time

import pytest

from benchmarks.nodes import running, wait_for
from raft_config import config
from raft_config._time import utc_datetime_at

from ...support.releases import ROOT
from .databases import check_invariants

pytestmark = [pytest.mark.e2e, pytest.mark.long]

LEAD_SECONDS = 10
SALE_SECONDS = 15


def schedule_sale(start):
    """Called in a process of a node."""
    apply_at = utc_datetime_at(start)
    expires_at = utc_datetime_at(start + SALE_SECONDS)
    config.set("SHOP_NAME", "Sale", apply_at=apply_at, expires_at=expires_at)


def status_of(nodes, node_id):
    """What `raft_status` prints. Its process is new, so it has not seen the outage begin."""
    environment = {**os.environ, **nodes.cluster.environment(nodes.cluster.node(node_id))}
    command = [sys.executable, "-m", "django", "raft_status"]
    ended = subprocess.run(  # noqa: S603 - our own command line
        command, cwd=ROOT, env=environment, capture_output=True, text=True, timeout=60, check=False
    )
    return ended.stdout + ended.stderr


def signal_nodes(nodes, node_ids, number):
    for node_id in node_ids:
        for child in nodes.children[node_id]:
            child.signal_group(number)


@pytest.mark.parametrize("was_leader", [False, True])
def test_node_without_a_majority_starts_and_ends_a_sale(was_leader):
    with running(3) as nodes:
        leader = nodes.wait_for_leader()
        alone = leader if was_leader else min(nodes.agents.keys() - {leader})
        others = nodes.agents.keys() - {alone}
        agent = nodes.agents[alone]
        assert "error" not in agent.ask(set="Shop")
        start = time.time() + LEAD_SECONDS
        answer = agent.ask(call=f"{__name__}.schedule_sale", arguments={"start": start})
        assert "error" not in answer, answer
        wait_for(nodes.are_level)
        before = agent.ask()
        signal_nodes(nodes, others, signal.SIGSTOP)
        try:
            wait_for(lambda: agent.ask()["value"] == "Sale")
            assert time.time() >= start
            wait_for(lambda: agent.ask()["value"] == "Shop")
            assert time.time() >= start + SALE_SECONDS
            assert agent.ask()["applied"] == before["applied"]
            assert "Its visitors get:\n  SHOP_NAME = Shop\n" in status_of(nodes, alone)
        finally:
            signal_nodes(nodes, others, signal.SIGCONT)
        wait_for(lambda: agent.ask()["applied"] > before["applied"] and nodes.are_level())
        assert {agent.ask()["value"] for agent in nodes.agents.values()} == {"Shop"}
        check_invariants(nodes, nodes.agents)
