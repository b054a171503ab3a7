"""The command as a real process: exit codes, and one line in place of a traceback."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from ...support.project import Project

SETTINGS = """
from pathlib import Path
from raft_config.storage import sqlite_database
SECRET_KEY = "x"
USE_TZ = True
INSTALLED_APPS = ["raft_config"]
DATABASES = {"default": sqlite_database(Path(__file__).parent / "db.sqlite3")}
RAFT_CONFIG = {
    "SETTINGS": {"MAX_ITEMS": (20, "Items of a page")},
    "VERSION_FILE": str(Path(__file__).parent / "version"),
}
"""
IN_A_FILE_OF_ITS_OWN = """
DATABASES["raft_config"] = sqlite_database(Path(__file__).parent / "raft.sqlite3")
DATABASE_ROUTERS = ["raft_config.storage.RaftRouter"]
RAFT_CONFIG["DATABASE"] = "raft_config"
"""


@pytest.fixture
def manage(tmp_path):
    """A function that runs a command in a project of its own, not migrated yet."""
    project = Project(tmp_path)
    project.write("site_settings.py", SETTINGS)
    project.environment["PATH"] = ""

    def run(*words, code, stdout=subprocess.PIPE):
        command = [sys.executable, "-m", "django", *words]
        ended = project.run_process(command, code=code, stdout=stdout)
        assert "Traceback" not in ended.stderr
        return ended

    return run


@pytest.mark.long
@pytest.mark.parametrize(
    "command", [("raft_status",), ("raft_tick", "--seconds=0"), ("raft_node",)]
)
def test_missing_tables_are_made_by_the_command_that_is_reported(manage, tmp_path, command):
    """Also by the drivers, which would fail at each tick."""
    with (tmp_path / "site_settings.py").open("a") as settings:
        settings.write(IN_A_FILE_OF_ITS_OWN)
    ended = manage(*command, code=3)
    assert ended.stderr == (
        "CommandError: The database of node node lacks tables or columns of raft_config. "
        "Run `manage.py migrate --database raft_config`.\n"
    )


@pytest.mark.long
def test_exit_codes_tell_a_script_what_happened(manage):
    # A default in place of what is stored would be taken for it.
    for words in (["set", "MAX_ITEMS=30"], ["get", "MAX_ITEMS"], ["list"], ["diff"], ["stale"]):
        ended = manage("raft_config", *words, code=3)
        assert ended.stderr == (
            "CommandError: The database of node node lacks tables or columns of raft_config. "
            "Run `manage.py migrate`.\n"
        )
        assert ended.stdout == ""
    manage("migrate", code=0)
    ended = manage("raft_config", "set", "MAX_ITEMS=30", code=0)
    assert (ended.stdout.splitlines()[0], ended.stderr) == ("MAX_ITEMS = 30", "")
    assert manage("raft_config", "get", "MAX_ITEMS", code=0).stdout == "30\n"
    ended = manage("raft_config", "set", "MAX_ITEMS=many", code=1)
    assert (ended.stdout, ended.stderr) == ("", "CommandError: MAX_ITEMS: Enter a whole number.\n")
    ended = manage("raft_config", "set", "MAX_ITEMS=1", "--apply-at=soon", code=2)
    assert "argument --apply-at: 'soon' is neither like" in ended.stderr
    manage("raft_config", "frobnicate", code=2)
    manage("raft_config", "set", "MAX_ITEMS=1", "--expected-index=0", code=5)
    manage("raft_config", "diff", code=6)


@pytest.mark.long
def test_reader_who_has_seen_enough_gets_no_traceback(manage):
    manage("migrate", code=0)
    reading_end, writing_end = os.pipe()
    os.close(reading_end)
    try:
        assert manage("raft_status", "--watch", code=141, stdout=writing_end).stderr == ""
    finally:
        os.close(writing_end)
