"""A process on SQLite forks again and again, while settings change and its receiver queries."""

import os
import sqlite3
import subprocess
import sys
from collections import Counter
from contextlib import closing

import pytest

from ...support.project import Project
from ...system.e2e.redis_server import Redis

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")]

NEEDS_REDIS = pytest.mark.skipif(
    os.environ.get("RAFT_CONFIG_TEST_REDIS") != "1", reason="needs redis-server: see .ci/setup"
)

SITE = [sys.executable, "-c", "from tests.app.process.forking_site import main; main()"]
RECEIVER = """
from raft_config import Setting
receiver = "tests.app.process.forking_site.receive"
RAFT_CONFIG["SETTINGS"]["MAX_ITEMS"] = Setting(20, on_change=receiver)
"""
OWN_DATABASE = """
DATABASES["raft_config"] = sqlite_database(HERE / "raft.sqlite3")
DATABASE_ROUTERS = ["raft_config.storage.RaftRouter"]
RAFT_CONFIG["DATABASE"] = "raft_config"
"""


@pytest.mark.parametrize("times", [40, 2000], ids=["some", "thousands"])
@pytest.mark.parametrize(
    ("way", "alias"),
    [
        ("fork", "default"),
        ("fork", "raft_config"),
        pytest.param("celery", "default", marks=NEEDS_REDIS),
    ],
)
def test_no_child_inherits_a_connection_or_loses_a_row(request, tmp_path, way, alias, times):
    project = Project(tmp_path)
    project.timeout_seconds = 1400
    layout = OWN_DATABASE if alias == "raft_config" else ""
    project.configure(layout)
    for database in {"default", alias}:
        project.manage("migrate", "--database", database)
    project.configure(layout + RECEIVER)
    command = [*SITE, way, str(times)]
    if way == "celery":
        broker = Redis(tmp_path)
        request.addfinalizer(broker.stop)
        command.append(str(broker.port))

    with project.start_process([*SITE, "edit"]) as editor:
        try:
            output = project.run_process(command, stderr=subprocess.STDOUT).stdout
            assert editor.poll() is None
        finally:
            editor.kill()

    events = Counter((tmp_path / "events").read_text().splitlines())
    assert events["inherited"] == 0
    assert events["fork"] + events["fork during a receiver"] >= times
    assert events["saved"] == times
    assert events["fork during a receiver"] > 0
    assert "Traceback" not in output
    assert "has forked while" not in output
    with closing(sqlite3.connect(tmp_path / "db.sqlite3")) as database:
        rows = database.execute("SELECT id FROM auth_group WHERE name LIKE 'row %'").fetchall()
        assert len(rows) == 2 * times
        assert database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
