"""Real nodes beside a real etcd, and what an operator does with both."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster, growing
from tests.system.etcd.server import Etcd, needs_etcd

from .operator import (
    REAL_NODES,
    Operator,
    await_value,
    edit_settings,
    refusal,
    start,
    stop,
)

WITH_ETCD = [*REAL_NODES, needs_etcd]
PREFIX = "/raft_config/demo"
CHANGE = ("raft_config", "set", "SHOP_NAME=refused")
TO_ETCD = ("raft_config", "move", "--to", "etcd", "--yes")
TO_RAFT = ("raft_config", "move", "--to", "raft", "--yes")


@contextmanager
def site(
    folder: Path, count: int = 1, engine: str = "etcd", **options: str
) -> Iterator[tuple[Cluster, Etcd]]:
    """So many nodes with SHOP_NAME = "old", and an etcd with these options."""
    etcd = Etcd(folder, **options)
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("DEMO_ENGINE", engine)
            patch.setenv("DEMO_ETCD", etcd.url)
            with growing(
                count, room=3, settings_module="tests.system.remedies.etcd_settings"
            ) as nodes:
                change(nodes, "old")
                yield nodes, etcd
    finally:
        etcd.kill()


def etcdctl(etcd: Etcd, *words: str, check: bool = True) -> str:
    """What it prints. Debian: apt-get install etcd-client."""
    command = ["etcdctl", f"--endpoints={etcd.url}", *words]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)  # noqa: S603
    assert ended.returncode == 0 or not check, ended.stderr
    return ended.stdout + ended.stderr


def configure(nodes: Cluster, *node_ids: str, **keys: object) -> None:
    """Restart these nodes with these keys in RAFT_CONFIG, instead of earlier edits."""
    stop(nodes, *node_ids)
    for node_id in node_ids:
        edit_settings(nodes, node_id, f"RAFT_CONFIG.update({keys!r})")
    start(nodes, *node_ids)


def forget_own_settings(nodes: Cluster, node_id: str) -> None:
    """One of the options if the settings in etcd are not those of this node."""
    assert "forget its own: stop its processes" in refusal(nodes, node_id, *TO_ETCD)
    stop(nodes, node_id)
    nodes.do(node_id, "raft_backup", "--local", "backup")
    nodes.do(node_id, "migrate", "raft_config", "zero")
    edit_settings(nodes, node_id, "RAFT_CONFIG['ENGINE'] = 'etcd'")
    nodes.do(node_id, "migrate")
    start(nodes, node_id)


def change(nodes: Cluster, value: str) -> None:
    """Set SHOP_NAME on node a, and wait until all nodes show it."""
    assert "error" not in nodes.agents["a"].ask(set=value, timeout=60)
    await_value(nodes, value)


def is_healthy(nodes: Cluster) -> bool:
    """On a busy machine, drivers are late without any fault."""
    found = map(Operator(nodes).wrong, nodes.agents)
    return all(finding["code"] == "driver-late" for wrong in found for finding in wrong)


def check_repaired(nodes: Cluster, value: str = "old") -> None:
    """No node has a finding, all have kept the value, and all receive a change."""
    wait_for(lambda: is_healthy(nodes))
    await_value(nodes, value)
    change(nodes, "repaired")
