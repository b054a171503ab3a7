"""Findings about a node whose own settings keep it out of the cluster."""

from __future__ import annotations

from dataclasses import replace

import pytest

from benchmarks.nodes import wait_for
from demo_site import processes
from tests.system.e2e.growing import Cluster

from .diagnosis import await_health, await_remedy, await_voters, run_commands
from .operator import REAL_NODES, Operator, edit_settings, refusal, start, stop

pytestmark = REAL_NODES


def install(nodes: Cluster, node_id: str, settings: str) -> None:
    """Start one more node, which has JOIN and these lines in its settings."""
    nodes.cluster = replace(nodes.cluster, size=nodes.cluster.size + 1)
    node = nodes.cluster.node(node_id)
    node.folder.mkdir()
    edit_settings(nodes, node_id, settings)
    processes.manage(nodes.cluster, [node], ["prepare_node"], lambda: False)
    start(nodes, node_id)


@pytest.mark.follows("name-in-use")
def test_new_node_with_the_id_of_a_member_joins_with_another_one(alone: Cluster) -> None:
    alone.grow_by(1)
    await_voters(alone, 2)
    install(alone, "c", "RAFT_CONFIG['NODE_ID'] = 'b'")
    await_remedy(alone, "c", "name-in-use", "give this node another NODE_ID and a new database")
    stop(alone, "c")
    alone.wipe("c")  # with the wrong line of its settings
    start(alone, "c")
    await_health(alone, "old")


@pytest.mark.follows("With `not-a-member`")
@pytest.mark.parametrize("way", ["JOIN", "command"])
def test_waiting_node_that_lost_its_join_setting_joins(alone: Cluster, way: str) -> None:
    stop(alone, "a")
    alone.grow_by(1)
    alone.do("b", "raft_tick", "--seconds", "1")
    edit_settings(alone, "b", "RAFT_CONFIG['JOIN'] = ''")
    alone.deploy("b")
    start(alone, "a")
    await_remedy(alone, "b", "not-a-member", "Set RAFT_CONFIG['JOIN'] to the URL of a member")
    if way == "JOIN":
        edit_settings(alone, "b", "")
        alone.deploy("b")
    else:
        wait_for(lambda: not Operator(alone).wrong("a"))
        url = alone.cluster.node("a").raft_url
        run_commands(alone, f"On node b: `manage.py raft_recover --join {url}`")
        await_remedy(alone, "b", "would-start-alone", "Set its JOIN")
        edit_settings(alone, "b", "")
        alone.deploy("b")
    await_health(alone, "old")


@pytest.mark.follows("With `own-url-fails`")
def test_web_server_with_earlier_settings_answers_after_a_restart(alone: Cluster) -> None:
    await_health(alone, "old")
    edit_settings(alone, "a", "RAFT_CONFIG['SECRETS'] = ['a newer secret than the server has' * 2]")
    said = refusal(alone, "a", "raft_doctor")
    assert "own-url-fails" in said
    assert "The web server and this command may use different settings." in said
    alone.deploy("a")
    await_health(alone, "old")
    alone.do("a", "raft_doctor")
