"""A dump of production on staging, and a node whose database has moved."""

from __future__ import annotations

import os
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from tests.support.project_folder import ProjectFolder
from tests.system.e2e.growing import MANAGE, Cluster
from tests.system.etcd.server import needs_etcd

from .operator import REAL_NODES, await_value, change, file_of, refusal, start, stop
from .with_etcd import site

pytestmark = REAL_NODES

CHANGE = ("raft_config", "set", "SHOP_NAME=staging")


class Staging(ProjectFolder):
    """A copy of a node's database, with that node's settings except for `environment`."""

    def __init__(self, nodes: Cluster, node_id: str, folder: Path, **environment: str) -> None:
        folder.mkdir(exist_ok=True)
        copy_database(file_of(nodes, node_id), folder / "db.sqlite3")
        own = nodes.cluster.environment(nodes.cluster.node(node_id))
        variables = {**os.environ, **own, "DATA_DIR": str(folder), **environment}
        super().__init__(folder, variables)

    def manage(self, *words: str) -> tuple[int, str]:
        ended = self.run_process([sys.executable, MANAGE, *words], code=None)
        return ended.returncode, " ".join((ended.stdout + ended.stderr).split())

    def check_detaches(self) -> None:
        assert self.manage("raft_recover", "--detach", "--confirm", "detach")[0] == 0
        assert self.manage(*CHANGE)[0] == 0
        assert {"old", "staging"} <= {*self.manage("raft_config", "history")[1].split()}


def copy_database(source: Path, target: Path) -> None:
    with closing(sqlite3.connect(source)) as old, closing(sqlite3.connect(target)) as new:
        old.backup(new)


def move_database(nodes: Cluster, node_id: str) -> None:
    """Into a new file, as on a new disk."""
    database = file_of(nodes, node_id)
    copy_database(database, database.with_name("moved"))
    for path in database.parent.glob("db.sqlite3-*"):
        path.unlink()
    database.with_name("moved").replace(database)


@pytest.mark.follows("copy", "The database is a copy of a member's")
@pytest.mark.parametrize(
    "environment",
    [{}, {"PEERS": ""}, {"SECRET": "a secret that only staging has, and long enough"}],
    ids=["same settings", "without peers", "own secret"],
)
def test_copy_changes_only_itself(shared: Cluster, tmp_path: Path, environment: dict) -> None:
    staging = Staging(shared, "b", tmp_path, **environment)
    code, said = staging.manage(*CHANGE)
    assert (code, "This database is a copy" in said) == (3, True), said
    assert "ERROR copy:" in staging.manage("raft_doctor")[1]
    staging.check_detaches()
    assert {agent.ask()["value"] for agent in shared.agents.values()} == {"old"}


@pytest.mark.follows("may-be-a-copy")
def test_moved_database_says_that_its_web_server_is_missing(nodes: Cluster) -> None:
    stop(nodes, "b")
    assert "a copy" not in nodes.manage("b", "raft_doctor").stdout
    move_database(nodes, "b")
    assert "start the node's web server" in refusal(nodes, "b", *CHANGE)
    assert "may-be-a-copy" in refusal(nodes, "b", "raft_doctor")
    start(nodes, "b")
    change(nodes, "b", "moved")
    await_value(nodes, "moved")


@needs_etcd
@pytest.mark.follows("With `may-be-a-copy` on a node that follows etcd")
def test_copy_leaves_etcd_alone_and_a_moved_node_continues(tmp_path: Path) -> None:
    with site(tmp_path) as (nodes, _etcd):
        staging = Staging(nodes, "a", tmp_path / "staging")
        assert "may be a copy" in staging.manage(*CHANGE)[1]
        assert "remove ENGINE and ETCD" in staging.manage("raft_doctor")[1]
        assert "Remove ENGINE" in staging.manage("raft_recover", "--detach")[1]
        staging.environment["DEMO_ENGINE"] = "raft"
        staging.check_detaches()
        stop(nodes, "a")
        move_database(nodes, "a")
        nodes.do("a", "raft_recover", "--moved", "--confirm", "moved a")
        start(nodes, "a")
        wait_for(lambda: nodes.agents["a"].ask()["value"] == "old")
        change(nodes, "a", "moved")
