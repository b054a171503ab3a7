"""Steps that the tests of refused operations share."""

from __future__ import annotations

import json
from dataclasses import replace

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .operator import await_value, change, edit_settings


def url_of(nodes: Cluster, node_id: str) -> str:
    return nodes.cluster.node(node_id).raft_url


def configure(nodes: Cluster, node_id: str, **keys: object) -> None:
    """Override these keys of RAFT_CONFIG, and no others."""
    edit_settings(nodes, node_id, f"RAFT_CONFIG = RAFT_CONFIG | {keys!r}")


def install(nodes: Cluster, node_id: str, **keys: object) -> None:
    """Give the next node its tables and settings, with JOIN. Start nothing."""
    nodes.cluster = replace(nodes.cluster, size=nodes.cluster.size + 1)
    nodes.cluster.node(node_id).folder.mkdir()
    configure(nodes, node_id, **keys)
    nodes._prepare(node_id)
    nodes.children[node_id] = []


def members(nodes: Cluster, node_id: str) -> dict[str, dict[str, object]]:
    found = json.loads(nodes.do(node_id, "raft_members", "list", "--json"))["members"]
    return {member["node_id"]: member for member in found}


def join(nodes: Cluster, node_id: str, member_id: str) -> None:
    url = url_of(nodes, member_id)
    nodes.do(node_id, "raft_recover", "--join", url, "--confirm", f"forget {node_id}")


def await_one_cluster(nodes: Cluster, value: str) -> None:
    """The running nodes have this value, are the voters, and all receive the next change."""
    await_value(nodes, value)
    last, voters = max(nodes.agents), dict.fromkeys(nodes.agents, True)
    wait_for(
        lambda: {name: member["voter"] for name, member in members(nodes, last).items()} == voters
    )
    for new_value in ("next", value):
        change(nodes, last, new_value)
        await_value(nodes, new_value)
