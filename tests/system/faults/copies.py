"""A copy of a node's database runs with the node's own settings, as on staging."""

from __future__ import annotations

import os
import random
import signal
import sqlite3
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from benchmarks.nodes import wait_for
from demo_site.processes import ROOT
from tests.system.e2e.databases import on_postgres, postgres

from .cluster import FaultyCluster
from .databases import connect
from .registry import Proof, fault

PROMISES = "select current_term, durable_saves, last_log_index from raft_config_node"


@contextmanager
def _copied(cluster: FaultyCluster, node_id: str, folder: Path) -> Iterator[sqlite3.Connection]:
    """A connection to a copy of the database, which a node finds by the folder or its name."""
    if not on_postgres(cluster.cluster):
        with closing(sqlite3.connect(folder / "db.sqlite3", timeout=30)) as copy:
            with closing(connect(cluster, node_id)) as original:
                original.backup(copy)
            yield copy
        return
    original = f"raft_e2e_{cluster.cluster.node(node_id).port}"
    with closing(postgres("postgres")) as server:
        server.execute(f"create database {folder.name}")
        try:
            dump = subprocess.run(["pg_dump", original], capture_output=True, check=True)  # noqa: S603, S607
            restore = ["psql", "--quiet", folder.name]
            subprocess.run(restore, input=dump.stdout, capture_output=True, check=True)  # noqa: S603
            with closing(postgres(folder.name)) as copy:
                yield copy
        finally:
            server.execute(f"drop database {folder.name} with (force)")


def _beside(choose: Callable[[FaultyCluster], str]) -> Callable[[FaultyCluster], Iterator[Proof]]:
    """The copy has a driver that would campaign first, and then the leader dies."""

    def hold(cluster: FaultyCluster) -> Iterator[Proof]:
        node_id = choose(cluster)
        with (
            tempfile.TemporaryDirectory(prefix="raft_copy_") as folder,
            _copied(cluster, node_id, Path(folder)) as copy,
        ):
            before = copy.execute(PROMISES).fetchall()
            environment = {
                **os.environ,
                **cluster.cluster.environment(cluster.cluster.node(node_id)),
                "DATA_DIR": folder,
                "DATABASE_NAME": Path(folder).name,
                "ELECTION_TIMEOUT_SECONDS": "0.65",
                "LD_PRELOAD": "",
            }
            command = [sys.executable, str(ROOT / "manage.py"), "raft_tick"]
            driver = subprocess.Popen(command, env=environment, stderr=subprocess.DEVNULL)  # noqa: S603
            try:
                wait_for(Path(folder, "log", "events.log").exists)
                leader = cluster.wait_for_leader()
                cluster.kill(leader)

                def proof() -> str:
                    is_idle = driver.poll() is None and copy.execute(PROMISES).fetchall() == before
                    return f"the copy of {node_id} ran, and promised nothing" if is_idle else ""

                yield proof
                cluster.start(leader)
            finally:
                driver.send_signal(signal.SIGKILL)
                driver.wait()

    return hold


fault("a copy of the leader runs beside it")(_beside(FaultyCluster.wait_for_leader))
fault("a copy of a follower runs beside it")(
    _beside(lambda cluster: random.choice(cluster.followers()))
)
