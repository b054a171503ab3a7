"""Starts the processes of real nodes in less than half the time, on Linux.

A test of three nodes starts a dozen processes, and most of its time went into their imports and
into `migrate`. Here they are forks of `fork_server.py`, and a new SQLite database is a copy of the
first one. Each is still a child of the test, with a pid, streams, signals and an exit code of its
own. `make demo`, `tests/system/installed` and `tests/app/process` start theirs in the usual way.
"""

import atexit
import ctypes
import inspect
import json
import os
import socket
import subprocess
import sys
import threading
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

from demo_site import processes

PR_SET_CHILD_SUBREAPER = 36
READ_AT_START = ("PYTHON", "LD_", "LC_", "LANG", "TZ", "COV", "PSYCOPG", "SSL_")
"""Variables that Python or a library would not see in a fork."""

_one_at_a_time = threading.Lock()
_migrated = {}


@contextmanager
def quick_starts():
    if sys.platform != "linux":
        yield
        return
    with (
        mock.patch.object(subprocess, "Popen", Forked),
        mock.patch.object(processes, "prepare", partial(_prepare, processes.prepare)),
    ):
        yield


class Forked(subprocess.Popen):
    def _execute_child(self, *arguments):
        execute = super()._execute_child
        given = SimpleNamespace(**inspect.signature(execute).bind(*arguments).arguments)
        environment = dict(os.environ if given.env is None else given.env)
        server = _is_of_a_node(given) and _server_of(environment.get("NODE_ID"))
        if not (server and server.has_started_like(environment)):
            execute(*arguments)
            return
        order = {
            "command": [os.fspath(argument) for argument in given.args[1:]],
            "cwd": str(Path(given.cwd or ".").resolve()),
            "env": {name: os.fspath(value) for name, value in environment.items()},
            "start_new_session": given.start_new_session,
        }
        ends = (given.p2cread, given.c2pwrite, given.errwrite)
        self.pid = server.fork(order, [own if end < 0 else end for own, end in enumerate(ends)])
        self._child_created = True
        self._close_pipe_fds(
            *(given.p2cread, given.p2cwrite, given.c2pread, given.c2pwrite),
            *(given.errread, given.errwrite),
        )


def _is_of_a_node(given):
    if given.shell or given.preexec_fn or given.pass_fds or given.uid is not None:
        return False
    program, first, second, third, *_ = (*map(str, given.args), "", "", "")
    return program == sys.executable and (
        (Path(first).name == "manage.py" and Path(first).with_name("demo_site").is_dir())
        or (first, second) == ("-m", "benchmarks.agent")
        or (first, second, third) == ("-m", "gunicorn", "demo_site.wsgi")
    )


class _Server:
    def __init__(self):
        self._environment = _read_at_start(os.environ)
        self._orders, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with theirs:
            self._process = subprocess.Popen(  # noqa: S603 - our own script
                [sys.executable, Path(__file__).with_name("fork_server.py"), str(theirs.fileno())],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                pass_fds=[theirs.fileno()],
            )
        atexit.register(self._close)

    def has_started_like(self, environment):
        return _read_at_start(environment) == self._environment

    def fork(self, order, streams):
        adopt_orphans = partial(ctypes.CDLL(None).prctl, PR_SET_CHILD_SUBREAPER)
        with _one_at_a_time:
            adopt_orphans(1, 0, 0, 0)
            try:
                socket.send_fds(self._orders, [json.dumps(order).encode()], streams)
                return int(self._orders.recv(20))
            finally:
                adopt_orphans(0, 0, 0, 0)

    def _close(self):
        self._orders.close()
        self._process.wait()


@cache
def _server_of(_node_id):
    """Forks share the seed of `hash`. Nodes must not, or they would all order their sets alike."""
    return _Server()


def _read_at_start(environment):
    return {name: value for name, value in environment.items() if name.startswith(READ_AT_START)}


def _prepare(prepare, cluster, *more):
    """Like `processes.prepare`, which here runs only once for each code and module of settings."""
    for node in cluster.nodes:
        kind = (processes.ROOT, cluster.environment(node)["DJANGO_SETTINGS_MODULE"])
        database = node.folder / "db.sqlite3"
        is_new = not database.exists() and not (node.folder / "local_settings.py").exists()
        is_alike = is_new and "mixed" not in kind[1]  # there the node's name decides the database
        if is_alike and kind in _migrated:
            node.log_folder.mkdir(parents=True, exist_ok=True)
            database.write_bytes(_migrated[kind])
            continue
        prepare(SimpleNamespace(nodes=[node], environment=cluster.environment), *more)
        if is_alike and database.exists():
            _migrated[kind] = database.read_bytes()
