"""A refused change of the members or the leader succeeds after its remedy."""

from __future__ import annotations

import re

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .membership import await_one_cluster, install, members, url_of
from .operator import (
    REAL_NODES,
    Operator,
    await_finding,
    await_value,
    change,
    edit_settings,
    refusal,
    start,
    stop,
)

pytestmark = REAL_NODES


def await_caught_up(nodes: Cluster, node_id: str) -> None:
    """Wait until `raft_status` shows the node up and 0 behind."""
    row = re.compile(rf"^.{node_id} +\w+ +\d+ +0 up ", re.MULTILINE)
    wait_for(lambda: row.search(nodes.manage("a", "raft_status").stdout))


@pytest.mark.follows("Too few voters would be left")
@pytest.mark.parametrize("is_dead", [False, True])
def test_voter_is_removed_once_the_one_that_is_down_is_started_or_removed(
    nodes: Cluster, is_dead: bool
) -> None:
    stop(nodes, "c")
    change(nodes, "a", "new")
    remove = ("raft_members", "remove", "b", "--yes")
    assert "That is too few" in refusal(nodes, "a", *remove)
    if is_dead:
        assert "If one more voter fails" in nodes.do("a", "raft_members", "remove", "c", "--yes")
    else:
        start(nodes, "c")
        await_caught_up(nodes, "c")
    nodes.do("a", *remove)
    stop(nodes, "b")
    await_one_cluster(nodes, "new")


@pytest.mark.follows("Too few voters would be left")
def test_last_voter_is_removed_once_another_node_was_added(alone: Cluster) -> None:
    remove = ("raft_members", "remove", "a", "--yes")
    assert "Node a is the last voter" in refusal(alone, "a", *remove)
    alone.grow_by(1)
    await_one_cluster(alone, "old")
    alone.do("a", *remove)
    stop(alone, "a")
    await_one_cluster(alone, "old")


@pytest.mark.follows("No other node can lead now", "An earlier step is not finished")
def test_node_leads_once_it_is_started_promoted_and_no_longer_drained(alone: Cluster) -> None:
    install(alone, "b", LEARNER=True)
    start(alone, "b")
    await_value(alone, "old")
    stop(alone, "b")
    change(alone, "a", "new")
    transfer, promote = ("raft_transfer", "b", "--yes"), ("raft_members", "promote", "b", "--yes")
    assert "Node b has no vote" in refusal(alone, "a", *transfer)
    assert re.search(r"b +learner .+ down", alone.manage("a", "raft_status").stdout)
    assert "Node b does not answer" in refusal(alone, "a", *promote)
    start(alone, "b")
    await_caught_up(alone, "b")
    alone.do("a", *promote)

    wait_for(Operator(alone).is_healthy, 120)  # a driver that starts later would end the drain
    alone.do("b", "raft_drain", "--yes")
    assert "No other voter can take over" in refusal(alone, "a", "raft_transfer", "--yes")
    assert "Node b is drained" in alone.manage("a", "raft_status").stdout
    alone.do("a", "raft_drain", "b", "--off", "--yes")
    assert "Node b" in alone.do("a", *transfer)
    await_one_cluster(alone, "new")


@pytest.mark.follows("The name or the URL does not fit", "The node has no usable address")
def test_moved_node_gets_its_url_once_name_and_url_are_right_and_it_answers(alone: Cluster) -> None:
    install(alone, "b", LEARNER=True)
    start(alone, "b")
    await_value(alone, "old")
    alone.kill("b")
    url = alone.move("b")
    for words, message in [
        (("add", "b", url), "already a member, at another URL"),
        (("set-url", "shop-b", url), "There is no member shop-b"),
        (("set-url", "b", url_of(alone, "a")), "is the URL of node a"),
    ]:
        assert message in refusal(alone, "a", "raft_members", *words, "--yes")
    (name,) = members(alone, "a").keys() - {"a"}
    set_url = ("raft_members", "set-url", name, url, "--yes")
    assert "Node b was not found there" in refusal(alone, "a", *set_url)
    start(alone, "b")
    wait_for(lambda: alone.manage("a", *set_url).returncode == 0)
    assert members(alone, "a")["b"]["address"] == url
    await_value(alone, "old")
    change(alone, "a", "new")
    await_value(alone, "new")


@pytest.mark.follows("other-release")
def test_releases_differ_until_the_last_node_is_upgraded(alone: Cluster) -> None:
    """The newer release is this one with another number, set in the node's settings."""

    def upgrade(node_id: str) -> None:
        edit_settings(alone, node_id, "import raft_config\nraft_config.__version__ = '99.0'")
        alone.deploy(node_id)

    alone.grow_by(1)
    await_one_cluster(alone, "old")
    upgrade("b")
    assert "Node b runs release 99.0" in await_finding(alone, "a", "other-release")["text"]
    upgrade("a")
    wait_for(Operator(alone).is_healthy, 120)
    await_one_cluster(alone, "old")
