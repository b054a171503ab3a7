"""What a developer does with a project that Django made, in ways that work on every system.

The workflow runs this on Windows and macOS, and `.ci/more windows` under Wine. So it uses no shell,
no process group and no wheel, unlike tests/system/installed.
"""

import json
import os
import signal
import socket
import subprocess
import sys
from contextlib import contextmanager, suppress

import pytest
import requests

from ...support.project_folder import ProjectFolder
from ..installed.site import HOST, PATIENCE_SECONDS, ROOT, blocks, eventually

pytestmark = pytest.mark.long

(QUICKSTART,) = blocks("docs/start/quickstart.md", "2. Declare settings", "python")
URLS = """
import os
from pathlib import Path

from django.http import JsonResponse
from raft_config import config

if os.environ.get("RUN_MAIN"):  # the process that the reloader has started
    Path("server.pid").write_text(str(os.getpid()))
urlpatterns += [path("", lambda request: JsonResponse(config.as_dict()))]
"""
SCHEDULE = """
from datetime import timedelta
from django.utils import timezone
from raft_config import config

config.set("MAX_ITEMS", 25)  # loads the code, which takes long on a busy machine
config.set("MAX_ITEMS", 30, apply_at=timezone.now() + timedelta(seconds=10))
"""
TESTS = """
from django.test import LiveServerTestCase, SimpleTestCase, TransactionTestCase
from urllib.request import urlopen

from raft_config import config, rollouts
from raft_config.testing import override_config


class Reading(SimpleTestCase):
    def test_default_and_override(self):
        self.assertEqual(config.MAX_ITEMS, 20)
        with override_config(MAX_ITEMS=3):
            self.assertEqual(config.MAX_ITEMS, 3)


class Writing(TransactionTestCase):
    def test_rollout(self):
        rollouts.start("MAX_ITEMS", 5, [("50 %", "1h")])
        self.assertIn(self.client.get("/").json()["MAX_ITEMS"], (5, 20))
        rollouts.next_step("MAX_ITEMS")
        self.assertEqual(self.client.get("/").json()["MAX_ITEMS"], 5)


class Serving(LiveServerTestCase):
    def test_change(self):
        config.set("MAX_ITEMS", 777)
        with urlopen(self.live_server_url) as page:
            self.assertIn(b"777", page.read())
"""


class Project(ProjectFolder):
    def __init__(self, folder):
        # Without PYTHONUTF8, a pipe on Windows has an encoding that lacks most characters.
        ours = ("DJANGO_SETTINGS_MODULE", "PYTHONUTF8")
        inherited = {name: value for name, value in os.environ.items() if name not in ours}
        super().__init__(folder, inherited | {"PYTHONPATH": str(ROOT)})

    def start(self, *words, output=subprocess.PIPE):
        command = [sys.executable, *words]
        return self.start_process(
            command, stdout=output, stderr=output, text=True, errors="replace"
        )

    def run(self, *words, code=0):
        ended = self.run_process([sys.executable, *words], code=code, errors="replace")
        assert "Traceback" not in ended.stderr, ended.stderr
        return ended.stdout + ended.stderr

    def manage(self, *words, code=0):
        return self.run("manage.py", *words, code=code)

    def append(self, name, text):
        with (self.folder / "mysite" / name).open("a", encoding="utf-8") as file:
            file.write(f"\n{text}\n")

    @contextmanager
    def serving(self):
        """Run `runserver`; yield a function that returns its values, or {} while it restarts."""
        with socket.socket() as probe:
            probe.bind((HOST, 0))
            address = f"{HOST}:{probe.getsockname()[1]}"

        def values():
            assert server.poll() is None, log.read_text(errors="replace")
            with suppress(requests.ConnectionError, requests.exceptions.ChunkedEncodingError):
                response = requests.get(f"http://{address}/", timeout=PATIENCE_SECONDS)
                if "Content-Length" in response.headers:  # a restart may cut it off before that
                    return response.json()
            return {}

        log = self.folder / "server.log"
        with log.open("w") as output:
            server = self.start("manage.py", "runserver", address, output=output)
        try:
            eventually(values, "runserver did not start")
            yield values
        finally:
            try:
                if server.poll() is None:
                    os.kill(int((self.folder / "server.pid").read_text()), signal.SIGTERM)
                server.wait(PATIENCE_SECONDS)  # the reloader ends with the process that it started
            finally:
                server.kill()
        assert "Traceback" not in log.read_text(errors="replace")


@pytest.fixture
def project(tmp_path):
    made = Project(tmp_path / "Zoë's projects")
    made.folder.mkdir()
    made.run("-m", "django", "startproject", "mysite", ".")
    made.append("settings.py", QUICKSTART)
    made.append("urls.py", URLS)
    made.manage("migrate")
    return made


def test_runserver_follows_changes_schedules_and_rollouts_across_a_reload(project):
    assert "no issues" in project.manage("check", "--database", "default")
    with project.serving() as values:
        assert values() == {"SITE_NAME": "My shop", "MAX_ITEMS": 20}
        project.manage("raft_config", "set", "SITE_NAME=焼きたて", "--expires-at=9998-12-31T00:00Z")
        eventually(lambda: values()["SITE_NAME"] == "焼きたて", "the change did not arrive")

        project.append("settings.py", 'RAFT_CONFIG["SETTINGS"]["BETA"] = Setting(False)')
        eventually(lambda: "BETA" in values(), "the server did not reload")
        assert values() == {"SITE_NAME": "焼きたて", "MAX_ITEMS": 20, "BETA": False}

        project.manage("shell", "--command", SCHEDULE)
        project.manage("raft_config", "rollout", "BETA", "on", "--step", "staff", "1s")
        expected = {"SITE_NAME": "焼きたて", "MAX_ITEMS": 30, "BETA": True}
        eventually(lambda: values() == expected, "the server did not do its timed work")
        project.manage("raft_doctor")


def test_backup_is_restored_while_the_server_runs(project):
    project.manage("raft_config", "set", "SITE_NAME=焼きたて")
    with project.serving() as values:
        project.manage("raft_backup", "settings.backup")
        project.manage("raft_config", "set", "SITE_NAME=Deli", "MAX_ITEMS=30")
        eventually(lambda: values()["MAX_ITEMS"] == 30, "the change did not arrive")
        project.manage("raft_restore", "settings.backup", "--replace", "--confirm=replace node")
        expected = {"SITE_NAME": "焼きたて", "MAX_ITEMS": 20}
        eventually(lambda: values() == expected, "the restore did not arrive")
    exported = json.loads(project.manage("raft_config", "export"))
    assert exported["settings"]["SITE_NAME"]["value"] == "焼きたて"


def test_tests_of_the_project_pass_and_leave_its_settings_alone(project):
    project.manage("raft_config", "set", "MAX_ITEMS=30")
    project.append("tests.py", TESTS)
    assert "Ran 3 tests" in project.manage("test")
    assert "Ran 3 tests" in project.manage("test", "--parallel=2")
    # Windows cannot delete a file that is still open.
    project.append("settings.py", 'DATABASES["default"]["TEST"] = {"NAME": "test.sqlite3"}')
    assert "Ran 3 tests" in project.manage("test")
    assert not (project.folder / "test.sqlite3").exists()
    assert project.manage("raft_config", "get", "MAX_ITEMS") == "30\n"


def test_command_ends_quietly_when_its_reader_has_gone(project):
    with project.start("manage.py", "raft_config", "list") as process:
        process.stdout.close()
        assert (process.stderr.read(), process.wait()) == ("", 141)
