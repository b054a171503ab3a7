"""Starts and stops the nodes of one example.

Node a is the only voter, and the others are learners: they forward changes and get the log and
snapshots, but no election has to be waited for. Only `crashes.FailoverSteps` has three voters.
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from functools import partial
from multiprocessing.connection import Client
from pathlib import Path

from benchmarks.nodes import free_ports

from ...support import servers
from ...support.project_folder import ProjectFolder

ROOT = Path(__file__).resolve().parents[3]
PATIENCE_SECONDS = 30
START = 4_102_444_800
"""Minute 0 of the model, in seconds since the epoch."""


def eventually(check, seconds=PATIENCE_SECONDS, errors=AssertionError):
    """The result of `check`, as soon as it no longer fails."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with suppress(errors):
            return check()
        time.sleep(0.005)
    return check()


def code_of_model(model):
    """The keys of encryption, and the arguments of `site.declaration` for each setting."""
    keys = [
        f"encryption key number {number} of tests/features/combinations" for number in model.keys
    ]
    return keys, [
        (
            setting.name,
            setting.type,
            setting.former_names,
            setting.is_secret,
            setting.needs_approval,
        )
        for setting in model.declared.values()
    ]


class Project(ProjectFolder):
    """The code in a folder, from which nodes are started."""

    def __init__(self, code=ROOT, *, bug="", **config):
        """`bug` names one of `planted.BUGS`."""
        self.config = config
        folder = Path(tempfile.mkdtemp(prefix="together"))  # short, for the sockets
        self.template = folder / "template.sqlite3"
        if servers.KIND != "sqlite":
            self.template = folder.name
            servers.create_database(servers.KIND, self.template)
        environment = {**os.environ, "PYTHONPATH": str(ROOT)}
        environment.pop("DJANGO_SETTINGS_MODULE", None)
        super().__init__(folder, environment)
        self._process = self.start_process(
            [sys.executable, "-m", "tests.features.combinations.site", str(self.template), bug],
            cwd=code,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        assert self._process.stdout.readline() == "ready\n"

    def new_database(self, folder):
        if servers.KIND == "sqlite":
            return str(shutil.copy(self.template, folder / "db.sqlite3"))
        name = f"{self.template}_{folder.name}"
        servers.create_database(servers.KIND, name, self.template)
        return name

    def fork(self, order):
        print(json.dumps(order), file=self._process.stdin, flush=True)
        return int(self._process.stdout.readline())

    def close(self):
        self._process.communicate()
        shutil.rmtree(self.folder)


class Node:
    """`node.NAME(...)` calls that function of `interfaces` in the node's process."""

    def __init__(self, project, node_id, **config):
        self.project, self.node_id = project, node_id
        self.folder = Path(tempfile.mkdtemp(prefix=node_id, dir=project.folder))
        self.database = project.new_database(self.folder)
        self.port = free_ports(1)
        self.url = f"http://127.0.0.1:{self.port}/raft"
        self.config = {
            "NODE_ID": node_id,
            "URL": self.url,
            "SECRETS": ["the nodes of tests/features/combinations share this"],
            "STATE_MACHINES": {"stock": "demo_site.stock.Stock"},
            "WRITE_TIMEOUT_SECONDS": PATIENCE_SECONDS,
            "MAX_CLOCK_SKEW_SECONDS": 10**9,  # the clocks jump one after the other
            **project.config,
            **config,
        }
        self.has_fuse = False
        self._pid = self.calls = None

    def start(self, model):
        """Run the code that the model has deployed."""
        socket = self.folder / "socket"
        socket.unlink(missing_ok=True)  # if the last process was stopped right after its start
        keys, settings = code_of_model(model)
        self._pid = self.project.fork(
            {
                "folder": str(self.folder),
                "database": self.database,
                "socket": str(socket),
                "port": self.port,
                "now": START + 60 * model.now,
                "config": {**self.config, "ENCRYPTION_KEYS": keys},
                "settings": settings,
                "has_fuse": self.has_fuse,
            }
        )
        self.calls = eventually(lambda: Client(str(socket)), errors=OSError)
        return self

    def stop(self):
        if self.calls is None:
            return
        with suppress(ProcessLookupError):  # it has crashed
            os.kill(self._pid, signal.SIGKILL)
        with suppress(EOFError, OSError):
            self.calls.recv()  # until it has gone
        self.calls.close()
        self.calls = None

    def remove(self):
        self.stop()
        shutil.rmtree(self.folder)
        if servers.KIND != "sqlite":
            servers.drop_database(servers.KIND, self.database)

    def call(self, name, *arguments):
        self.send(name, arguments)
        return self.receive(name, arguments)

    def send(self, name, arguments):
        self.calls.send((name, arguments))

    def receive(self, name, arguments):
        result, error = self.calls.recv()
        assert not error, f"{name}{arguments} failed on node {self.node_id}:\n{error}"
        return result

    def __getattr__(self, name):
        if name.startswith("_"):
            raise AttributeError(name)
        return partial(self.call, name)
