"""A node of the demo whose database an earlier release has left."""

from __future__ import annotations

import json
import os
import sqlite3
import sys
import time
from contextlib import closing, contextmanager

from ..support.project_folder import ProjectFolder
from ..support.releases import ROOT
from .cluster_databases import planned_cluster


class MigratedNode(ProjectFolder):
    """Calling it runs a command there, and returns what that prints."""

    def __init__(self, folder, node_id, sql="", nodes=3, **more):
        cluster = planned_cluster(folder, nodes, **more)
        node = cluster.node(node_id)
        node.folder.mkdir(parents=True, exist_ok=True)
        self.database = node.folder / "db.sqlite3"
        super().__init__(ROOT, os.environ | cluster.environment(node))
        self.execute(sql)
        self("migrate", "--verbosity=0")

    def __call__(self, *words, accepted=(0,)):
        command = [sys.executable, "manage.py", *words]
        ended = self.run_process(command, code=None)
        assert ended.returncode in accepted, ended.stdout + ended.stderr
        return ended.stdout

    def ask(self, *words, **options):
        return json.loads(self("raft_config", *words, "--json", **options))

    def execute(self, sql):
        with closing(sqlite3.connect(self.database)) as database:
            database.executescript(sql)

    def set_clock(self, now):
        """For the processes that start later; it needs the settings `team_site`."""
        self.environment["CLOCK_OFFSET"] = str(now - time.time())

    @contextmanager
    def driven(self):
        command = [sys.executable, "manage.py", "raft_tick"]
        with self.start_process(command) as driver:
            try:
                yield
            finally:
                driver.terminate()


def opened(data, folder, name, *, nodes, node_id="a"):
    """A node of `nesting_site` with `name` of the data, a minute after its release has stopped."""
    sql = (data / f"{name}.sql").read_text("utf-8") if name else ""
    node = MigratedNode(folder, node_id, sql, nodes, settings_module="tests.upgrade.nesting_site")
    facts = json.loads((data / "facts.json").read_text("utf-8"))
    node.set_clock(facts["alone" if name == "alone" else "cluster"]["written_at"] + 60)
    if name == "alone":
        node.execute(f"UPDATE raft_config_node SET home = '{node.database.stat().st_ino}'")  # noqa: S608
    return node
