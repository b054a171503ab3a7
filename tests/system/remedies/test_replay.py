"""The first node is replaced, and its link drops while it replays the log of its time alone."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster
from tests.system.installed.site import ROOT

from .diagnosis import await_remedy, await_voters, run_commands
from .machine import page
from .membership import await_one_cluster, install, url_of
from .operator import REAL_NODES, change, edit_settings, refusal, start, stop
from .test_procedures import APART

pytestmark = REAL_NODES

SMALL_BATCHES = {"MAX_BATCH_ENTRIES": 3, "SNAPSHOT_ENTRIES": 10_000}
WITH_CUT_LINK = 'MIDDLEWARE = ["tests.system.remedies.cut_link.middleware", *MIDDLEWARE]'
AS_IN_1_3_0 = "from raft_config.core import NodeState; NodeState.is_replaying = False"


@pytest.fixture
def without_a(alone: Cluster) -> Cluster:
    """Node a has made changes alone, b and c have joined it, and then a has lost its database."""
    for number in range(10):
        change(alone, "a", f"early {number}")
    for node_id in "bc":
        install(alone, node_id, **SMALL_BATCHES)
        start(alone, node_id)
    await_voters(alone, 3)
    change(alone, "b", "new")
    stop(alone, "a")
    wait_for(lambda: alone.leader() in ("b", "c"))
    alone.do("b", "raft_members", "remove", "a", "--yes")
    alone.wipe("a")
    return alone


def configure_a(nodes: Cluster, *lines: str) -> None:
    keys = {"PEERS": {}, "URL": url_of(nodes, "a"), "JOIN": url_of(nodes, "b")}
    edit_settings(nodes, "a", "\n".join([f"RAFT_CONFIG = RAFT_CONFIG | {keys!r}", *lines]))


def start_with_cut_link(nodes: Cluster, *lines: str) -> Path:
    """Return the file that keeps the link cut."""
    configure_a(nodes, WITH_CUT_LINK, *lines)
    cut = nodes.cluster.node("a").folder / "cut"
    cut.touch()
    start(nodes, "a")
    return cut


@pytest.mark.follows("waits-for-leader")
def test_node_catches_up_by_itself_once_its_link_is_repaired(without_a: Cluster) -> None:
    cut = start_with_cut_link(without_a)
    await_remedy(without_a, "a", "waits-for-leader", "Run `raft_doctor` on another node")
    assert "raft_recover" not in refusal(without_a, "a", "raft_doctor")
    assert page(without_a, "a", "raft/health/values").status_code == 503
    assert "has old values" in without_a.manage("a", "raft_config", "export").stderr
    refusal(without_a, "a", "raft_config", "set", "SHOP_NAME=of a", "--timeout", "2")

    await_remedy(without_a, "b", "node-not-heard")
    cut.unlink()
    await_one_cluster(without_a, "new")


def commands_of_the_manual() -> list[list[str]]:
    page_text = (ROOT / "docs/cluster/operations.md").read_text("utf-8")
    _, _, rest = page_text.partition(f"\n## {APART}\n")
    section, _, _ = rest.partition("\n## ")
    return [command.split() for command in re.findall(r"`manage\.py ([^`]+)`", section)]


def test_node_that_has_split_off_under_an_earlier_release_comes_back(without_a: Cluster) -> None:
    cut = start_with_cut_link(without_a, AS_IN_1_3_0)
    wait_for(lambda: without_a.agents["a"].ask()["leader"] == "a")
    change(without_a, "a", "made apart")
    cut.unlink()
    configure_a(without_a)
    without_a.deploy("a")

    assert json.loads(without_a.manage("a", "raft_status", "--json").stdout)["leader_id"] == "a"
    history, remove, join = commands_of_the_manual()
    assert "made apart" in without_a.do("a", *history)
    wait_for(lambda: without_a.manage("c", *remove, "--yes").returncode == 0)
    run_commands(without_a, f"On node a: `manage.py {' '.join(join)} {url_of(without_a, 'c')}`")
    await_one_cluster(without_a, "new")
