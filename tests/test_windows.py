"""One node works with a Python that lacks what it lacks on Windows. This is no real Windows."""

import os
import subprocess
import sys

import pytest

from .test_docs import ROOT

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
def test_one_node_is_migrated_examined_changed_and_backed_up(tmp_path):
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
