"""Roll-outs on real nodes, with the demo's change that breaks the page of some goods."""

from __future__ import annotations

import json
from http import HTTPStatus

import pytest
import requests

from benchmarks.nodes import wait_for
from demo_site import processes
from raft_config.live.visitor.visitors import VISITOR_COOKIE
from tests.system.e2e.growing import Cluster

from .diagnosis import await_remedy, run_commands
from .operator import REAL_NODES, refusal, start, stop

pytestmark = REAL_NODES

ROLLOUT = ("raft_config", "rollout", "PRICE_PER_KILO")
BREAD, EGGS = 1, 2


def status(nodes: Cluster, node_id: str) -> dict:
    return json.loads(nodes.do(node_id, *ROLLOUT, "--json"))


def failures(nodes: Cluster, node_id: str, article: int, visitors: int = 50) -> int:
    page = f"{nodes.cluster.node(node_id).site_url}goods/{article}/"
    answers = (
        requests.get(page, cookies={VISITOR_COOKIE: str(visitor)}, timeout=30)
        for visitor in range(visitors)
    )
    return sum(answer.status_code != HTTPStatus.OK for answer in answers)


@pytest.mark.follows("rollout-waits", "rollout-not-taken-back")
def test_rollout_waits_for_a_lost_node_and_is_taken_back_once_there_is_a_majority(
    nodes: Cluster,
) -> None:
    steps = ("--step", "40 %", "1s", "--step", "45 %", "1s", "--step", "50 %", "1h")
    nodes.do("a", *ROLLOUT, "on", *steps, "--min-requests", "5")
    assert failures(nodes, "b", BREAD) == 0
    wait_for(lambda: status(nodes, "c")["step"] == 2)  # with no visitors on a and c
    nodes.kill("a")
    run_commands(nodes, await_remedy(nodes, "b", "rollout-waits", "--next"))
    assert status(nodes, "b")["step"] == 3
    stop(nodes, "c")
    assert failures(nodes, "b", EGGS) > 15
    await_remedy(nodes, "b", "rollout-not-taken-back", "See the other findings")
    start(nodes, "c")
    wait_for(lambda: status(nodes, "c")["state"] == "taken back")
    assert failures(nodes, "b", EGGS) == 0
    changes = json.loads(nodes.do("c", "raft_config", "history", "PRICE_PER_KILO", "--json"))
    assert [change["origin"] for change in changes] == ["guard", "cli", "rollout", "cli"]


@pytest.mark.follows("A [roll-out](../flags/rollouts.md) cannot be started")
def test_single_node_takes_steps_and_takes_back_without_a_driver(alone: Cluster) -> None:
    alone.stop("a", processes.RAFT)
    assert "A step lasts from" in refusal(alone, "a", *ROLLOUT, "on", "--step", "staff", "soon")
    alone.do("a", *ROLLOUT, "on", "--step", "staff", "1s", "--step", "50 %", "1h")
    failures(alone, "a", BREAD, visitors=1)
    wait_for(lambda: status(alone, "a")["step"] == 2)
    assert failures(alone, "a", EGGS) > 5  # it may be taken back before all have come
    wait_for(lambda: status(alone, "a")["state"] == "taken back")


@pytest.mark.follows("rollout-seems-harmful")
def test_value_that_fails_for_the_only_visitor_who_has_it_is_taken_back_by_a_person(
    alone: Cluster,
) -> None:
    alone.do("a", *ROLLOUT, "on", "--step", "50 %", "1s")
    assert any(failures(alone, "a", EGGS, visitors) for visitors in range(1, 20))
    run_commands(alone, await_remedy(alone, "a", "rollout-seems-harmful", "--take-back"))
    assert status(alone, "a")["state"] == "taken back"
