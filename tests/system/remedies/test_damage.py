"""A node cannot apply its log, or its tables differ from what the cluster has agreed on."""

from __future__ import annotations

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .machine import check_healthy, deploy, execute
from .operator import (
    REAL_NODES,
    await_finding,
    await_log,
    change,
    edit_settings,
    refusal,
    start,
    stop,
)

pytestmark = REAL_NODES

BY_HAND = """UPDATE raft_config_storedvalue SET text = '"by hand"' WHERE name = 'SHOP_NAME'"""
NOT_APPLIED = 'WHERE "index" > (SELECT last_applied FROM raft_config_node)'
SALE = {"machine": "stock", "command": {"article": "Rye bread", "count": 1}, "request_id": "sale"}


def sell(nodes: Cluster) -> None:
    wait_for(
        lambda: "result" in nodes.agents["a"].ask(call="raft_config.replicate", arguments=SALE)
    )


def join_again(nodes: Cluster, wrong: str, sound: str) -> None:
    wait_for(lambda: nodes.manage(sound, "raft_members", "remove", wrong, "--yes").returncode == 0)
    url = nodes.cluster.node(sound).raft_url
    nodes.do(wrong, "raft_recover", "--join", url, "--confirm", f"forget {wrong}")


def halt_c(nodes: Cluster) -> None:
    """Node c runs a release without the state machine and its table, and gets a command for it."""
    stop(nodes, "c")
    nodes.do("c", "migrate", "demo_site", "zero")
    sell(nodes)
    change(nodes, "a", "new")
    edit_settings(nodes, "c", 'RAFT_CONFIG["STATE_MACHINES"] = {}')
    start(nodes, "c")
    await_log(nodes, "c", "This node has no state machine 'stock'")
    assert "Deploy the release" in await_finding(nodes, "a", "halted")["text"]


@pytest.mark.follows("halted", "This node cannot apply an entry", "`raft_verify` could not compare")
def test_node_of_an_older_release_continues_after_deploy_and_migrate(nodes: Cluster) -> None:
    halt_c(nodes)
    assert nodes.agents["c"].ask()["value"] == "old"
    assert "not compared" in nodes.do("c", "raft_verify")
    deploy(nodes, "c", "")
    await_log(nodes, "c", "is a migration missing?")
    nodes.do("c", "migrate")
    check_healthy(nodes, "new")
    wait_for(lambda: nodes.do("c", "raft_verify").count("equal at index") == 2)


@pytest.mark.follows("halted", "The node refused something")
@pytest.mark.parametrize(
    ("damage", "message"),
    [
        ("UPDATE raft_config_logentry SET command = x'7b00'", "is not a valid command"),
        ("DELETE FROM raft_config_logentry", "A safety rule would have been broken"),
    ],
    ids=["garbled", "deleted"],
)
def test_node_with_a_damaged_entry_is_told_to_join_again(
    nodes: Cluster, damage: str, message: str
) -> None:
    halt_c(nodes)  # so that it has entries that are not applied yet
    stop(nodes, "c")
    execute(nodes, "c", f"{damage} {NOT_APPLIED}")
    edit_settings(nodes, "c", "")
    nodes.do("c", "migrate")
    start(nodes, "c")
    await_log(nodes, "c", message)
    assert "run `raft_verify`" in refusal(nodes, "c", "raft_doctor")
    assert "raft_recover --join" in refusal(nodes, "c", "raft_verify")
    join_again(nodes, "c", "a")
    check_healthy(nodes, "new")
    nodes.do("c", "raft_verify")


@pytest.mark.follows("The code of a [state machine]")
def test_log_is_compacted_again_once_snapshot_is_corrected(alone: Cluster) -> None:
    deploy(
        alone,
        "a",
        'RAFT_CONFIG["STATE_MACHINES"] = {"stock": "tests.system.remedies.faulty_stock.Stock"}',
    )
    sell(alone)
    for number in range(45):
        change(alone, "a", str(number))
    await_log(alone, "a", "cannot make or read a snapshot")
    assert alone.agents["a"].ask()["snapshot"] < 40
    deploy(alone, "a", "")
    change(alone, "a", "new")
    wait_for(lambda: alone.agents["a"].ask()["snapshot"] >= 40)
    check_healthy(alone, "new")


@pytest.mark.follows("disagreement", "Two nodes have different values", "`raft_verify` found that")
@pytest.mark.parametrize("role", ["follower", "leader"])
def test_node_that_was_changed_by_hand_is_found_and_joins_again(nodes: Cluster, role: str) -> None:
    leader = nodes.wait_for_leader()
    follower = min({*"abc"} - {leader})
    wrong, sound = (leader, follower) if role == "leader" else (follower, leader)
    execute(nodes, wrong, BY_HAND)
    change(nodes, sound, "new")
    await_finding(nodes, sound, "disagreement")
    wait_for(
        lambda: any("has applied different changes" in nodes.events(node_id) for node_id in "abc")
    )
    for node_id in (wrong, sound):
        nodes.do(node_id, "raft_backup", "--local", "before.backup")
    assert "on this one `raft_recover --join`" in refusal(nodes, wrong, "raft_verify")
    said = nodes.manage(sound, "raft_verify").stdout
    assert "raft_recover" not in said
    nodes.do(sound, "raft_verify", "--local")
    join_again(nodes, wrong, sound)
    check_healthy(nodes, "new")
    for node_id in (wrong, sound):
        nodes.do(node_id, "raft_verify")


@pytest.mark.follows("`raft_verify` found that")
def test_single_node_that_was_changed_by_hand_is_restored_from_a_backup(alone: Cluster) -> None:
    alone.do("a", "raft_backup", "nightly.backup")
    execute(alone, "a", BY_HAND)
    said = refusal(alone, "a", "raft_verify")
    assert "rows differ from a replay of the log" in said
    assert "raft_restore FILE --replace" in said
    alone.do("a", "raft_restore", "nightly.backup", "--replace", "--confirm", "replace a")
    check_healthy(alone, "old")
    alone.do("a", "raft_verify")
