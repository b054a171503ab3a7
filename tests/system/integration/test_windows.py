"""What differs on Windows, as far as any system can test it. `.ci/more windows` tests the rest."""

import errno
import os
import subprocess
import sys
from datetime import datetime, timezone
from unittest import mock
from zoneinfo import ZoneInfo

import pytest

from raft_config._time import datetime_at
from raft_config.management.cli.command import TerminalCommand
from raft_config.management.cli.terminal import Exit

from ...project.test_docs import ROOT

SCRIPT = """
import ctypes, os, sys
import asyncio, concurrent.futures.thread, logging, multiprocessing, random, subprocess, uuid
for name in "fork register_at_fork getuid geteuid fchown fchmod O_NOFOLLOW O_CLOEXEC".split():
    delattr(os, name)
sys.modules["fcntl"] = None
load = ctypes.CDLL.__init__
ctypes.CDLL.__init__ = lambda self, name, *more, **named: load(self, name + "", *more, **named)

import django
from django.conf import settings
from django.core.management import call_command
from raft_config import config
from raft_config.schema import Setting
from raft_config.storage import sqlite_database

settings.configure(
    SECRET_KEY="for the tests only",
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "raft_config"],
    DATABASES={"default": sqlite_database("db.sqlite3")},
    RAFT_CONFIG={"SETTINGS": {"LIMIT": Setting(20)}},
)
django.setup()
call_command("migrate", skip_checks=False, verbosity=0)
call_command("raft_doctor")
config.LIMIT = 30
call_command("raft_backup", "a.backup")
print("LIMIT is", config.LIMIT)
"""


@pytest.mark.slow
@pytest.mark.skipif(os.name == "nt", reason="it imitates Windows")
def test_one_node_works_without_what_python_lacks_there(tmp_path):
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    done = subprocess.run(  # noqa: S603 - our own script
        [sys.executable, "-c", SCRIPT],
        cwd=tmp_path,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert done.stdout.endswith("LIMIT is 30\n")


@pytest.mark.parametrize(
    ("text", "zone"),
    [
        ("9998-12-31T23:59:59+00:00", timezone.utc),
        ("1901-01-01T00:00:00+00:00", timezone.utc),
        ("2030-10-27T02:30:00.000001+02:00", ZoneInfo("Europe/Zurich")),
        ("2030-10-27T02:30:00+01:00", ZoneInfo("Europe/Zurich")),
    ],
)
def test_each_time_that_can_be_stored_can_be_shown(text, zone):
    assert datetime_at(datetime.fromisoformat(text).timestamp(), zone).isoformat() == text


@pytest.mark.parametrize(
    ("platform", "error", "outcome"),
    [
        (
            "linux",
            OSError(errno.EPIPE, "closed"),
            pytest.raises(SystemExit, match=str(Exit.UNREAD)),
        ),
        (
            "win32",
            OSError(errno.EINVAL, "closed"),
            pytest.raises(SystemExit, match=str(Exit.UNREAD)),
        ),
        ("linux", OSError(errno.EINVAL, "other"), pytest.raises(OSError, match="other")),
        ("win32", OSError(errno.EINVAL, "path", "a?b"), pytest.raises(OSError, match="path")),
        ("win32", OSError(errno.ENOSPC, "full"), pytest.raises(OSError, match="full")),
    ],
)
def test_only_a_closed_pipe_ends_a_command_quietly(platform, error, outcome):
    command = TerminalCommand()
    command.run = mock.Mock(side_effect=error)
    without_output = mock.patch.multiple(os, open=mock.DEFAULT, dup2=mock.DEFAULT)
    with mock.patch("sys.platform", platform), without_output, outcome:
        command.handle()
