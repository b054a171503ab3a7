"""The nodes' databases, read behind their backs when all is quiet: files, or a server's."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterable
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any, Protocol

from benchmarks.nodes import MeasuredCluster, wait_for
from demo_site.cluster import Node

from ...support import servers

POSTGRES = "tests.system.e2e.postgres_settings"

ReadRows = Callable[[str, str], list[tuple]]
"""Runs a query in the database of the node with that id."""


class Nodes(Protocol):
    """What runs a cluster."""

    cluster: MeasuredCluster


def on_postgres(cluster: MeasuredCluster) -> bool:
    """Whether its databases are PostgreSQL's: a settings module of that name says so."""
    return cluster.settings_module.endswith(".postgres_settings")


def postgres(name: str) -> Any:
    return servers.connect("postgres", name)


def _kind_of(cluster: MeasuredCluster, node: Node) -> str:
    kind = cluster.settings_module.rpartition(".")[2].removesuffix("_settings")
    if kind == "mixed":
        return servers.MIXED[node.node_id]
    return kind if kind in ("postgres", "mysql") else "sqlite"


def make_databases(cluster: MeasuredCluster, nodes: Iterable[Node] | None = None) -> None:
    """An empty database for each node that has a server. An earlier one may have had its port."""
    for node in cluster.nodes if nodes is None else nodes:
        if (kind := _kind_of(cluster, node)) != "sqlite":
            servers.create_database(kind, _name_of(cluster, node))


def _name_of(cluster: MeasuredCluster, node: Node) -> str:
    """By the port; of a node that has moved by the one that it had first."""
    return cluster.environment(node).get("DATABASE_NAME", f"raft_e2e_{node.port}")


def rows(nodes: Nodes, node_id: str, query: str) -> list[tuple]:
    node = nodes.cluster.node(node_id)
    if (kind := _kind_of(nodes.cluster, node)) != "sqlite":
        return servers.run(kind, _name_of(nodes.cluster, node), query)
    return sqlite_rows(node.folder / "db.sqlite3", query)


def sqlite_rows(path: Path, query: str) -> list[tuple]:
    with closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as connection:
        return connection.execute(query).fetchall()


NODE = "select current_term, role, last_applied, commit_index, last_log_index from raft_config_node"
LOG = 'select "index", term, command, configuration from raft_config_logentry where "index" <='
NOTE = 'changed_at, "user", origin, node, comment'
STATE = {
    "storedvalue": 'name, text, "index"',
    "answeredrequest": 'request_id, "index", conflicts, result',
    "change": f'"index", name, old_text, new_text, {NOTE}',
    "scheduledchange": f'schedule_id, apply_at, "values", expires_at, guard, {NOTE}',
}
"""What a replay of the log determines, by table; not the keys that a database gives by itself."""


def check_invariants(nodes: Nodes, node_ids: Iterable[str]) -> None:
    check_databases(partial(rows, nodes), node_ids)


def check_databases(read: ReadRows, node_ids: Iterable[str]) -> None:
    """One leader per term, equal logs where they overlap, equal tables at equal indexes."""
    logs: dict[int, tuple] = {}
    leaders: dict[int, str] = {}
    found = set()
    for node_id in node_ids:
        ((term, role, applied, commit, last),) = read(node_id, NODE)
        assert applied <= commit <= last
        if role == "leader":
            assert leaders.setdefault(term, node_id) == node_id
        for index, *entry in read(node_id, f"{LOG} {commit}"):
            assert logs.setdefault(index, tuple(entry)) == tuple(entry), f"{node_id} differs"
        found.add((applied, *(_content(read, node_id, *table) for table in STATE.items())))
    assert len(found) == 1, found


def _content(read: ReadRows, node_id: str, table: str, names: str) -> tuple[tuple, ...]:
    query = f"select {names} from raft_config_{table}"  # noqa: S608 - our names
    return tuple(sorted(read(node_id, query), key=repr))  # databases sort differently


def terms(nodes):
    return {
        node_id: rows(nodes, node_id, "select current_term from raft_config_node")
        for node_id in "abc"
    }


def ticks(nodes):
    """How often each node was driven by a driver, not by its web processes."""
    query = "select coalesce(sum(ticks), 0) from raft_config_sample"
    return [rows(nodes, node_id, query)[0][0] for node_id in "abc"]


def wait_for_ticks(nodes):
    """Wait until all workers drive their nodes. An idle node stores its count each minute."""
    before = ticks(nodes)
    wait_for(lambda: all(a < b for a, b in zip(before, ticks(nodes), strict=True)), 180)
