"""An operator who follows the findings word for word gets a healthy cluster, and loses no setting.

Each test damages a cluster of real nodes, and lets this operator begin on each node that is left.
"""

from __future__ import annotations

import sqlite3
from contextlib import closing

import pytest

from benchmarks.nodes import wait_for
from demo_site import processes
from tests.e2e.growing import Cluster, growing

from .operator import REAL_NODES, Operator, await_finding, check, file_of, start, stop

pytestmark = REAL_NODES


def backup(nodes: Cluster, *node_ids: str) -> None:
    """Copy the databases aside while the nodes are stopped."""
    for each in node_ids:
        database = file_of(nodes, each)
        copy = database.with_name("yesterday")
        with closing(sqlite3.connect(database)) as old, closing(sqlite3.connect(copy)) as new:
            old.backup(new)


def restore(nodes: Cluster, *node_ids: str) -> None:
    for each in node_ids:
        database = file_of(nodes, each)
        for path in database.parent.glob("db.sqlite3-*"):
            path.unlink()
        database.with_name("yesterday").replace(database)


@pytest.mark.parametrize("first", "abc")
@pytest.mark.parametrize("wiped", ["c", "bc"])
def test_wiped_databases_lose_no_setting(nodes: Cluster, wiped: str, first: str) -> None:
    stop(nodes, *"abc")
    for each in wiped:
        nodes.wipe(each)
    start(nodes, *"abc")
    operator = Operator(nodes)
    operator.repair(first)
    check(nodes, operator, "old")


@pytest.mark.parametrize("first", "abc")
@pytest.mark.parametrize(("restored", "value"), [("c", "new"), ("bc", "new"), ("abc", "old")])
def test_older_copies_lose_no_setting(
    nodes: Cluster, restored: str, value: str, first: str
) -> None:
    stop(nodes, *restored)
    backup(nodes, *restored)
    start(nodes, *restored)
    assert "error" not in nodes.agents["a"].ask(set="new")
    wait_for(nodes.are_level)
    stop(nodes, *"abc")
    restore(nodes, *restored)
    start(nodes, *"abc")
    operator = Operator(nodes)
    operator.repair(first)
    check(nodes, operator, value)


@pytest.mark.parametrize("lost", ["ab", "bc"])
def test_lost_majority_loses_no_setting_of_the_survivor(nodes: Cluster, lost: str) -> None:
    stop(nodes, *lost)
    operator = Operator(nodes)
    operator.repair(*({*"abc"} - {*lost}))
    check(nodes, operator, "old")


@pytest.mark.parametrize(("setting", "first"), [("PEERS", "c"), ("JOIN", "a")])
def test_wiped_node_that_had_joined_later_comes_back(setting: str, first: str) -> None:
    """Its driver asks to be added all the time, also while the operator does."""
    with growing(1, room=3) as nodes:
        assert "error" not in nodes.agents["a"].ask(set="old")
        if setting == "JOIN":
            nodes.grow_by(2)
        else:
            stop(nodes, "a")
            nodes.name_in_peers(3)
            start(nodes, *"abc")
        wait_for(nodes.are_level)
        stop(nodes, "c")
        nodes.wipe("c")
        start(nodes, "c")
        operator = Operator(nodes)
        operator.repair(first)
        check(nodes, operator, "old")
        # A node that has joined by itself must not be removed a second time.
        assert "Remove it first" not in "".join(operator.did)


# -- remedies that are no command


def test_overdue_change_of_a_single_node_is_made_once_its_driver_runs() -> None:
    with growing(1, room=2) as nodes:
        nodes.kill("a")  # its web server would begin to drive it when raft_doctor calls
        nodes.do("a", "raft_config", "set", "SHOP_NAME=sale", "--apply-at", "+2s")
        remedy = await_finding(nodes, "a", "change-overdue")["remedy"]
        assert "start `raft_node` on node a" in remedy
        assert nodes.agents["a"].ask()["value"] != "sale"
        nodes.start("a")
        wait_for(lambda: nodes.agents["a"].ask()["value"] == "sale")
        wait_for(Operator(nodes).is_healthy)


def test_node_without_a_driver_is_healthy_once_it_has_one(nodes: Cluster) -> None:
    nodes.kill("b", processes.RAFT)
    assert "Start `raft_node`" in await_finding(nodes, "c", "not-driven")["remedy"]
    nodes.start_one("b", processes.RAFT)
    wait_for(Operator(nodes).is_healthy)


def test_database_that_another_program_locks_is_named_and_recovers_by_itself(
    nodes: Cluster,
) -> None:
    with closing(sqlite3.connect(file_of(nodes, "a"), isolation_level=None)) as program:
        program.execute("BEGIN IMMEDIATE")
        assert "End that program" in await_finding(nodes, "a", "database-locked")["remedy"]
        program.execute("ROLLBACK")
    wait_for(Operator(nodes).is_healthy)
    assert "error" not in nodes.agents["a"].ask(set="new")


def test_node_with_another_secret_is_named_and_catches_up_with_the_right_one(
    nodes: Cluster,
) -> None:
    operator = Operator(nodes)
    nodes.give_secrets("c", "a secret that no other node has ever been given")
    assert "error" not in nodes.agents["a"].ask(set="new", timeout=60)
    wait_for(lambda: any("the same secret" in each["text"] for each in operator.wrong("a")))
    nodes.give_secrets("c")
    wait_for(operator.is_healthy)
    check(nodes, operator, "new")
