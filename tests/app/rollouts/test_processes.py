"""The guard in real web processes: ones that are recycled, and ones of the release before."""

from __future__ import annotations

import json
import os
import shutil
import socket
import sqlite3
import sys
from contextlib import closing, contextmanager
from pathlib import Path

import pytest
import requests

from benchmarks.nodes import wait_for
from raft_config.live.visitors import VISITOR_COOKIE
from raft_config.storage.tallies import NEWER_RELEASE

from ...support.project_folder import ProjectFolder
from ...support.releases import ROOT, code_of

pytestmark = pytest.mark.long


class Site(ProjectFolder):
    """One database, and processes of any release."""

    def __init__(self, folder):
        own = {
            "PYTHONPATH": str(ROOT),
            "DJANGO_SETTINGS_MODULE": "guard_site",
            "TMPDIR": str(folder),
            "GUARD_FOLDER": str(folder),
        }
        super().__init__(folder, os.environ | own)
        shutil.copy(Path(__file__).parents[2] / "features/guard/site.py", folder / "guard_site.py")
        self.manage("migrate")

    def rollout(self, *words):
        command = [sys.executable, "-m", "django", "raft_config", "rollout", "CART", *words]
        return json.loads(self.run_process([*command, "--json"]).stdout)

    def found_by_the_release_before(self):
        with closing(sqlite3.connect(self.folder / "db.sqlite3")) as database:
            query = "SELECT progress FROM raft_config_rolloutcounts WHERE rollout NOT LIKE '%/%'"
            return json.loads((database.execute(query).fetchone() or ["{}"])[0])

    @contextmanager
    def serving(self, code, *options):
        """Yields a function that sends visitors, who get this status with the new value."""
        with socket.create_server(("127.0.0.1", 0)) as server:
            url = f"http://127.0.0.1:{server.getsockname()[1]}"

            def visit(status, visitors):
                for visitor in range(visitors):
                    requests.get(
                        f"{url}/{status}", cookies={VISITOR_COOKIE: str(visitor)}, timeout=60
                    )

            command = [sys.executable, "-m", "gunicorn", "guard_site:application()", *options]
            command += ["--bind", f"fd://{server.fileno()}", "--no-control-socket"]
            with self.start_process(
                command, variables={"PYTHONPATH": str(code)}, pass_fds=[server.fileno()]
            ) as process:
                try:
                    yield visit
                finally:
                    process.terminate()


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def test_workers_that_are_recycled_lose_no_counts(site):
    site.rollout("on", "--step", "50 %", "1h")

    def has_counted_all():
        found = site.rollout()
        return found["new"]["requests"] + found["old"]["requests"] == 50

    with site.serving(ROOT, "--max-requests", "20") as visit:
        visit(200, 50)
        wait_for(has_counted_all)


def test_process_of_the_release_before_passes_no_step_but_still_takes_back(site, tmp_path):
    """By its own rule it would pass a value that gives everybody a 404."""
    release = code_of("16947b0", tmp_path / "release")
    site.rollout("on", "--step", "50 %", "1s", "--min-requests", "5")
    found = site.found_by_the_release_before
    with site.serving(ROOT) as visit_new, site.serving(release) as visit_old:
        visit_new(200, 1)
        visit_old(200, 1)
        wait_for(lambda: NEWER_RELEASE in found().get("missing", ()))
        visit_old(404, 40)
        wait_for(lambda: sum(found()["total"][side]["requests"] for side in ("new", "old")) == 41)
        looks = len(found()["points"])
        wait_for(lambda: len(found()["points"]) > looks)
        assert site.rollout()["state"] == "running"
        visit_old(500, 40)
        wait_for(lambda: site.rollout()["state"] == "taken back")


def test_release_0_1_0_keeps_its_stricter_rule_for_a_rollout_of_this_one(site, tmp_path):
    release = code_of("07aabd2", tmp_path / "release")
    site.rollout("on", "--step", "40 %", "1s", "--step", "50 %", "1h")

    def notices():
        with closing(sqlite3.connect(site.folder / "db.sqlite3")) as database:
            query = "SELECT comment FROM raft_config_change WHERE origin = 'guard'"
            return [comment for (comment,) in database.execute(query)]

    with site.serving(release) as visit:
        visit(200, 9)
        wait_for(notices)
        assert notices()[0].startswith("Step 1 of 2: 40 %. Too few requests so far")
        visit(500, 80)
        wait_for(lambda: site.rollout()["state"] == "taken back")
