"""The kinds of process that read settings. Each has a temporary folder of its own."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
import sysconfig
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import requests

from ...support.peers import PATIENCE_SECONDS, eventually
from ...support.project_folder import ProjectFolder
from ...support.releases import ROOT
from .databases import program
from .project.tasks import celery_in

PATIENT = {"refresher.WAIT_SECONDS": PATIENCE_SECONDS}
"""A loaded machine is no silent database."""


class Container(ProjectFolder):
    workers = 1
    others = 0
    """Processes beside the workers that have loaded the site, and may keep a connection."""
    listens = True
    """Whether it has a receiver of `config_changed`, and a thread that can call it."""
    path = ""

    def __init__(self, folder, entry, driver, *, times=None, code=ROOT, variables=None):
        own_folder = folder / uuid.uuid4().hex
        own_folder.mkdir()
        times = PATIENT | (times or {}) if code == ROOT else {}
        own = {
            "DJANGO_SETTINGS_MODULE": "project.settings",
            "PYTHONPATH": os.pathsep.join([str(code), str(Path(__file__).parent)]),
            "TMPDIR": str(own_folder),
            "SITE_DATABASE": json.dumps(entry),
            "SITE_DRIVER": driver,
            "SITE_TIMES": json.dumps(times),
            "SITE_LISTENS": "yes" * self.listens,
        }
        super().__init__(own_folder, os.environ | own | (variables or {}))

    def start(self):
        return self._start(self.command())

    def _start(self, command, **options):
        log = self.folder / "log"
        self.process = self.start_process(command, log=log, start_new_session=True, **options)
        return self

    def send(self, number):
        with suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def close(self):
        self.send(signal.SIGKILL)
        self.process.communicate()

    def log(self):
        return (self.folder / "log").read_text()

    def log_with_stacks(self):
        self.send(signal.SIGURG)
        time.sleep(1)
        return self.log()

    def said(self, kind, words=""):
        """The process of each line of this kind that has these words."""
        lines = [line.split(maxsplit=2) for line in self.log().splitlines() if words in line]
        return [int(line[1]) for line in lines if line[:1] == [kind]]

    def probes(self):
        """The results of several reads at once."""
        with ThreadPoolExecutor(4) as pool:
            return list(pool.map(lambda _: self.probe(), range(4)))


class Command(Container):
    """It has no receiver, so it keeps no connection between its reads."""

    listens = False

    def start(self):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        return self._start([sys.executable, "-m", "project.command"], **pipes)

    def do(self, expression):
        self.process.stdin.write(f"{expression}\n")
        self.process.stdin.flush()
        answer = self.process.stdout.readline()
        assert answer, self.log()
        return json.loads(answer)

    def probes(self):
        return self.do("probes()")


class Celery(Container):
    workers, others, pool = 2, 1, ("-c2",)

    def command(self):
        (self.folder / "queue").mkdir()
        quiet = ("--without-mingle", "--without-gossip", "--without-heartbeat")
        return [
            sys.executable,
            "-m",
            "celery",
            "-A",
            "project.worker",
            "worker",
            *self.pool,
            *quiet,
        ]

    def probes(self):
        return self._results("project.apps.probe")

    def saves(self):
        return self._results("project.own_work.save")

    def _results(self, function):
        paths = [self.folder / uuid.uuid4().hex for _ in range(4)]
        (outbox := self.folder / "outbox").mkdir(exist_ok=True)
        with celery_in(outbox) as app:
            for path in paths:
                app.send_task("report", [str(path), function])
        for message in outbox.glob("*.msg"):  # the worker would take one that is half written
            message.rename(self.folder / "queue" / message.name)
        eventually(lambda: all(path.exists() for path in paths))
        return [json.loads(path.read_text()) for path in paths]


def celery(pool):
    return type("GreenCelery", (Celery,), {"workers": 1, "others": 0, "pool": ("-P", pool, "-c4")})


class WebServer(Container):
    workers = 2

    def start(self):
        with socket.create_server(("127.0.0.1", 0)) as listening:
            self.url = f"http://127.0.0.1:{listening.getsockname()[1]}/"
            return self._start(self.command(listening.fileno()), pass_fds=[listening.fileno()])

    def get(self, path):
        with requests.Session() as session:
            session.trust_env = False
            try:
                return session.get(self.url + path, timeout=PATIENCE_SECONDS)
            except requests.Timeout as error:
                raise AssertionError(f"No answer. The log:\n{self.log_with_stacks()}") from error

    def saves(self):
        with ThreadPoolExecutor(4) as pool:
            return list(pool.map(self.probe, ["save"] * 4))

    def probe(self, path=None):
        response = self.get(path or self.path)
        assert response.ok, self.log()
        return response.json()


def gunicorn(*words):
    class Gunicorn(WebServer):
        others = int("--preload" in words)

        def command(self, descriptor):
            place = ("-b", f"fd://{descriptor}", "--no-control-socket", "-t0", f"-w{self.workers}")
            return [sys.executable, "-m", "gunicorn", "project.wsgi", *place, *words]

    return Gunicorn


def uwsgi(*words):
    class Uwsgi(WebServer):
        """Debian's, which needs to be told to run threads."""

        listens = "--enable-threads" in words

        def command(self, descriptor):
            place = ("--http-socket", f"fd://{descriptor}", "--master", f"--workers={self.workers}")
            site = ("--module", "project.wsgi", "--pythonpath", sysconfig.get_path("purelib"))
            return [program("uwsgi"), "--plugin", "python3", "--need-app", *place, *site, *words]

    return Uwsgi


class Uvicorn(WebServer):
    workers, path = 1, "async"

    def command(self, descriptor):
        options = ("--fd", str(descriptor), "--lifespan", "off")
        return [sys.executable, "-m", "uvicorn", "project.asgi:application", *options]


class Eventlet(WebServer):
    workers = 1

    def command(self, descriptor):
        return [sys.executable, "-m", "project.eventlet_server", str(descriptor)]


class Serverless(gunicorn()):
    """It is frozen between its requests."""

    workers, listens = 1, False

    def get(self, path):
        self.send(signal.SIGCONT)
        try:
            return super().get(path)
        finally:
            self.send(signal.SIGSTOP)

    def probes(self):
        return [self.probe() for _ in range(2)]


KINDS = {
    "gunicorn": gunicorn(),
    "gunicorn_preload": gunicorn("--preload"),
    "threads": gunicorn("--threads=4"),
    "threads_preload": gunicorn("--threads=4", "--preload"),
    "gevent": gunicorn("-k", "gevent"),
    "gevent_preload": gunicorn("-k", "gevent", "--preload", "-c", "python:project.patched"),
    "uwsgi": uwsgi("--enable-threads"),
    "uwsgi_without_threads": uwsgi(),
    "uvicorn": Uvicorn,
    "celery": Celery,
    "command": Command,
    "serverless": Serverless,
}
