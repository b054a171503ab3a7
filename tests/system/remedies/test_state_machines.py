"""A command stops every node, or the state machines of the nodes differ."""

from __future__ import annotations

import re

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster
from tests.system.e2e.selling import AT_FIRST, BREAD, sale, sell, stock

from .diagnosis import await_remedy, summary
from .machine import check_healthy, deploy, execute
from .membership import join
from .operator import REAL_NODES, change, refusal
from .test_damage import join_again

pytestmark = REAL_NODES

GIFTS = 'RAFT_CONFIG["STATE_MACHINES"] = {"stock": "tests.system.remedies.faulty_stock.GiftStock"}'


def await_stock(nodes: Cluster, left: int) -> None:
    wait_for(lambda: all(stock(nodes, node_id) == {BREAD: left} for node_id in "abc"))


@pytest.mark.follows("With `halted`")
def test_command_that_stops_every_node_is_skipped(nodes: Cluster) -> None:
    for node_id in "abc":
        deploy(nodes, node_id, GIFTS)
    sell(nodes, "a")
    await_stock(nodes, AT_FIRST - 1)  # a node that never gets the next command does not stop
    wait_for(lambda: nodes.agents["a"].ask(**sale("Gift")).get("error"))
    (index,) = wait_for(lambda: re.findall(r"raft_skip (\d+)", summary(nodes, "b")["remedy"]))
    wait_for(lambda: all("This node does not lead" in nodes.events(node_id) for node_id in "abc"))
    nodes.do("b", "raft_skip", index, "--yes", "--comment", "No gift wrap yet.")
    change(nodes, "c", "new")
    sell(nodes, "c")
    await_stock(nodes, AT_FIRST - 2)
    assert "No gift wrap yet." in nodes.do("c", "raft_skip")
    check_healthy(nodes, "new")


@pytest.mark.follows("machine-differs")
def test_node_whose_stock_was_edited_is_named_and_joins_again(nodes: Cluster) -> None:
    sell(nodes, "a")
    await_stock(nodes, AT_FIRST - 1)
    execute(nodes, "c", 'UPDATE demo_site_stockitem SET "left" = 0')
    assert "another state on: c." in refusal(nodes, "b", "raft_verify")
    await_remedy(nodes, "a", "machine-differs", "raft_recover --join")
    join_again(nodes, "c", "a")
    await_stock(nodes, AT_FIRST - 1)
    wait_for(lambda: "equal on a, b, c" in nodes.manage("b", "raft_verify").stdout)


@pytest.mark.follows("With `machine-differs`")
def test_nodes_with_three_stocks_are_restored_from_the_right_one(nodes: Cluster) -> None:
    sell(nodes, "a")
    await_stock(nodes, AT_FIRST - 1)
    for left, node_id in enumerate("abc"):
        execute(nodes, node_id, f'UPDATE demo_site_stockitem SET "left" = {left}')  # noqa: S608
    assert "raft_backup --local" in refusal(nodes, "a", "raft_verify")
    nodes.do("b", "raft_backup", "--local", "right.backup")
    nodes.do("b", "raft_restore", "right.backup", "--replace", "--confirm", "replace b")
    for node_id in "ac":
        join(nodes, node_id, "b")
    await_stock(nodes, 1)
