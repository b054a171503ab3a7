"""An operator who follows the findings word for word gets a healthy cluster, and loses no setting.

Each test damages a cluster of real nodes, and lets this operator begin on each node that is left.
"""

from __future__ import annotations

import json
import re
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster, growing

from .diagnosis import PatientOperator, await_health, await_remedy, await_voters, run_commands
from .operator import REAL_NODES, change, check, edit_settings, file_of, start, stop

pytestmark = REAL_NODES

FOUNDS_AT_ONCE = """
import sys
from django.db.backends.signals import connection_created

def found_at_once(**_):
    if join := sys.modules.get("raft_config.cluster.operate.join"):
        join.Joining._may_found = lambda self, state: True

connection_created.connect(found_at_once)
"""


def backup(nodes: Cluster, *node_ids: str) -> None:
    """Copy the databases aside."""
    for node_id in node_ids:
        database = file_of(nodes, node_id)
        copy = database.with_name("yesterday")
        with closing(sqlite3.connect(database)) as old, closing(sqlite3.connect(copy)) as new:
            old.backup(new)


def restore(nodes: Cluster, *node_ids: str, whole_disk: bool = True) -> None:
    """With the whole disk, the file is lost by which a node itself recognises an older copy."""
    for node_id in node_ids:
        database = file_of(nodes, node_id)
        for path in database.parent.glob("db.sqlite3-*"):
            if whole_disk or not path.name.endswith("-saves"):
                path.unlink()
        database.with_name("yesterday").replace(database)


def node_row(database: Path) -> sqlite3.Row:
    with closing(sqlite3.connect(database)) as connection:
        connection.row_factory = sqlite3.Row
        return connection.execute("SELECT * FROM raft_config_node").fetchone()


def would_recognise_copies(nodes: Cluster, *node_ids: str) -> bool:
    """Whether each other node knows of a save that the backups of these nodes lack.

    A node applies a change before its answer reaches the leader, so being level is not enough.
    """
    copies = [node_row(file_of(nodes, node_id).with_name("yesterday")) for node_id in node_ids]
    for witness in nodes.agents.keys() - set(node_ids):
        known_saves = json.loads(node_row(file_of(nodes, witness))["peer_saves"])
        for copy in copies:
            if known_saves.get(copy["incarnation"], 0) <= copy["durable_saves"]:
                return False
    return True


@pytest.mark.follows("database-replaced", "With `no-quorum`, if starting", "With `older-copy`")
@pytest.mark.parametrize("first", "abc")
@pytest.mark.parametrize("wiped", ["c", "bc"])
def test_wiped_databases_lose_no_setting(nodes: Cluster, wiped: str, first: str) -> None:
    stop(nodes, *"abc")
    for node_id in wiped:
        nodes.wipe(node_id)
    start(nodes, *"abc")
    if wiped == "c":
        await_remedy(nodes, first, "database-replaced", "raft_members remove c`. Then on node c")
    else:
        await_remedy(nodes, "a", "no-quorum", "The other nodes have lost their databases")
    operator = PatientOperator(nodes)
    operator.repair(first)
    check(nodes, operator, "old")


@pytest.mark.follows("older-copy")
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
    wait_for(lambda: would_recognise_copies(nodes, *restored))
    stop(nodes, *"abc")
    restore(nodes, *restored)
    start(nodes, *"abc")
    if restored != "abc":  # otherwise nobody knows of a later change
        await_remedy(nodes, first, "older-copy")
    operator = PatientOperator(nodes)
    operator.repair(first)
    check(nodes, operator, value)


@pytest.mark.follows("no-quorum")
@pytest.mark.parametrize("lost", ["ab", "bc"])
def test_lost_majority_loses_no_setting_of_the_survivor(nodes: Cluster, lost: str) -> None:
    stop(nodes, *lost)
    (survivor,) = nodes.agents
    await_remedy(nodes, survivor, "no-quorum", f"lost for good, on node {survivor}")
    operator = PatientOperator(nodes)
    operator.repair(survivor)
    check(nodes, operator, "old")


@pytest.mark.follows("name-in-use")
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
        await_voters(nodes, 3)
        stop(nodes, "c")
        nodes.wipe("c")
        start(nodes, "c")
        await_remedy(nodes, "c", "name-in-use", "If that was this node")
        await_remedy(nodes, "a", "database-replaced", "Node c then joins by itself")
        operator = PatientOperator(nodes)
        operator.repair(first)
        check(nodes, operator, "old")
        # A node that has joined by itself must not be removed a second time.
        assert "Remove it first" not in "".join(operator.did)


@pytest.mark.follows("unknown-changes", "With `older-copy`")
def test_only_copy_survives_a_wiped_majority_that_has_elected_a_leader(nodes: Cluster) -> None:
    """An earlier release founded a cluster without a silent node; here that is patched in."""
    for number in range(10):
        change(nodes, "a", f"change {number}")
    wait_for(nodes.are_level)
    stop(nodes, *"abc")
    for node_id in "bc":
        nodes.wipe(node_id)
        edit_settings(nodes, node_id, FOUNDS_AT_ONCE)
    start(nodes, *"bc")
    wait_for(nodes.leader, 120)
    start(nodes, "a")
    await_remedy(nodes, "b", "unknown-changes", "Run `raft_doctor` on it")
    run_commands(nodes, await_remedy(nodes, "a", "no-quorum", "have lost their databases"))
    for node_id in "bc":
        run_commands(
            nodes, await_remedy(nodes, node_id, "other-cluster", "It backs up the node's settings")
        )
    await_health(nodes, "change 9")


@pytest.mark.follows("waits-for-peers")
def test_backup_brings_the_settings_back_if_no_node_has_them(
    nodes: Cluster, tmp_path: Path
) -> None:
    file = str(tmp_path / "settings.backup")
    nodes.do("a", "raft_backup", file)
    stop(nodes, *"abc")
    for node_id in "abc":
        nodes.wipe(node_id)
    start(nodes, "a")
    await_remedy(nodes, "a", "waits-for-peers", "restore a backup with `raft_restore`")
    said = nodes.do("a", "raft_restore", file, "--yes")
    (command,) = re.findall(r"On each other node: (.+)", said)
    for node_id in "bc":
        run_commands(nodes, f"On node {node_id}: `{command}`")
        start(nodes, node_id)
    await_health(nodes, "old")


@pytest.mark.follows("With an older or empty database")
def test_wiped_node_joins_once_the_others_have_a_leader_again(alone: Cluster) -> None:
    alone.grow_by(2)
    await_voters(alone, 3)
    stop(alone, *"bc")
    alone.wipe("c")
    start(alone, "c")
    await_remedy(alone, "c", "name-in-use", "need a leader first: run `raft_doctor` on node a")
    await_remedy(alone, "a", "no-quorum", "Start the nodes that are down (b)")
    start(alone, "b")
    run_commands(alone, await_remedy(alone, "c", "name-in-use", "If that was this node"))
    await_health(alone, "old")


@pytest.mark.follows("With an older or empty database")
def test_copy_is_used_if_the_node_that_joined_since_is_lost(alone: Cluster) -> None:
    backup(alone, "a")
    alone.grow_by(1)
    await_voters(alone, 2)
    stop(alone, *"ab")
    restore(alone, "a", whole_disk=False)
    start(alone, "a")
    run_commands(alone, await_remedy(alone, "a", "older-copy", "to continue with the copy"))
    await_health(alone, "old")
    change(alone, "a", "newer")


@pytest.mark.follows("With an older or empty database")
@pytest.mark.parametrize("joined", [1, 2])
def test_copy_from_before_others_joined_gets_their_changes(alone: Cluster, joined: int) -> None:
    backup(alone, "a")
    alone.grow_by(joined)
    await_voters(alone, 1 + joined)
    change(alone, "a", "new")
    wait_for(alone.are_level)
    stop(alone, "a")
    restore(alone, "a")
    start(alone, "a")
    await_remedy(alone, "a", "older-copy", "run `raft_doctor` on one of them")
    step = "On node b: `manage.py raft_recover`" if joined == 1 else "raft_members remove a"
    run_commands(alone, await_remedy(alone, "b", "older-copy", step))
    if joined == 1:  # as the recovery on node b says at its end
        url = alone.cluster.node("b").raft_url
        run_commands(alone, f"On node a: `manage.py raft_recover --join {url}`")
    await_health(alone, "new")
