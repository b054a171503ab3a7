"""Whole nodes in one process: each has a database, and answers signed requests in the real views.

One node at a time is the node of this process. Time passes only while `Sites.run` drives them.
"""

import io
import re
import shutil
import threading
import time
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from urllib.parse import urlsplit

import pytest
import requests
from django.core.management import call_command
from django.db import connections
from django.test import RequestFactory
from django.urls import resolve
from urllib3 import HTTPResponse

from raft_config import health
from raft_config.cluster.operate import recovery
from raft_config.cluster.operate.join import Joining
from raft_config.cluster.operate.operations import perform
from raft_config.cluster.operate.plans import Operation
from raft_config.cluster.report import overview, survey
from raft_config.conf import get_config, loader
from raft_config.core.events import Receive
from raft_config.exceptions import PeerError
from raft_config.node import following
from raft_config.node.raft import RaftNode
from raft_config.storage import sqlite_database
from raft_config.transport.client import transport_for

from ...support.peers import SECRETS, URLS, adopt, put

REAL = '{"type":"int","value":5}'
OTHER = '{"type":"int","value":6}'
COMMAND = re.compile(r"[Oo]n node (\w+): `manage\.py ([^`]+)`")
STEP_SECONDS = 0.4
CAUSED_BY_THE_TEST = ("not-driven", "clock-ahead", "clock-behind")
IN_CLUSTER = {"PEERS": URLS, "SECRETS": SECRETS}


def add_database(alias, path):
    entry = connections.configure_settings({"default": sqlite_database(path)})["default"]
    connections.settings[alias] = entry


def remove_database(alias):
    connections[alias].close()
    del connections[alias], connections.settings[alias]


def make_empty_database(path):
    add_database("empty", path)
    call_command("migrate", "raft_config", database="empty", verbosity=0)
    remove_database("empty")


class InlinePool:
    """In place of the threads of a survey."""

    def __init__(self, *_):
        pass

    def submit(self, function, *arguments):
        future = Future()
        try:
            future.set_result(function(*arguments))
        except PeerError as error:
            future.set_exception(error)
        return future

    def shutdown(self, wait):
        pass


class Sites:
    def __init__(self, folder, empty_database, monkeypatch):
        self._folder, self._empty_database = folder, empty_database
        self.running = {}
        self._joinings, self._aliases, self._all_aliases = {}, {}, []
        self._messages = []
        self.is_lost = lambda _envelope: False
        """Replace it to lose some of Raft's messages."""
        self._now = time.time()
        self._current = None
        self._build = loader._build
        monkeypatch.setattr(loader, "_build", self._current_config)
        monkeypatch.setattr(survey, "ThreadPoolExecutor", InlinePool)
        monkeypatch.setattr(survey, "REPEAT_SECONDS", -1)
        monkeypatch.setattr(following, "run_in_thread", lambda call: call())
        monkeypatch.setattr(following, "POLL_SECONDS", -1)

    def _current_config(self, raw):
        return (self._current.config, []) if self._current else self._build(raw)

    def close(self):
        for node_id in list(self.running):
            self.stop(node_id)
        for alias in self._all_aliases:
            remove_database(alias)

    @contextmanager
    def on(self, node_id):
        """Let this be the node of the process."""
        before = self._current
        try:
            yield self._switch_to(self.running[node_id])
        finally:
            self._switch_to(before)

    def _switch_to(self, node):
        self._current = node
        get_config.cache_clear()
        return node and adopt(node)

    # -- what an operator does

    def start(self, node_id, keys=IN_CLUSTER):
        """Start or restart a node with these keys of RAFT_CONFIG."""
        self.stop(node_id)
        if node_id not in self._aliases:
            self.replace(node_id)
        given = {"NODE_ID": node_id, "DATABASE": self._aliases[node_id], "SESSION": self._session}
        config, errors = self._build(given | keys)
        assert not errors
        clock = lambda: self._now  # noqa: E731
        jitter = lambda: "abc".index(node_id) / 3  # noqa: E731
        node = RaftNode(config, transport_for(config), clock=clock, monotonic=clock, jitter=jitter)
        node.dispatcher.post = lambda *message, **_: self._messages.append((node_id, *message))
        node.latest._sleep = lambda _state: self._pass_a_moment()
        self.running[node_id], self._joinings[node_id] = node, Joining(node)

    def stop(self, node_id):
        if node := self.running.pop(node_id, None):
            node.close()

    def replace(self, node_id):
        """Stop a node, and give it an empty database."""
        self.stop(node_id)
        alias = self._aliases[node_id] = f"{self._folder.name}_{len(self._all_aliases)}"
        self._all_aliases.append(alias)
        add_database(alias, shutil.copy(self._empty_database, self._folder / f"{alias}.sqlite3"))

    def clone(self, original, node_id):
        """Give a node a copy of another one's database."""
        self.replace(node_id)
        source, target = (connections[self._aliases[name]] for name in (original, node_id))
        source.ensure_connection(), target.ensure_connection()
        source.connection.backup(target.connection)

    def set(self, node_id, value):
        with self.on(node_id) as node:
            node.propose([put("LIMIT", value)], timeout_seconds=5)

    # -- what an operator sees

    def served(self):
        """The value of each node that a load balancer would send visitors to; None by default."""
        found = {}
        for node_id in self.running:
            with self.on(node_id) as node:
                state = node.state
                has_values = state.last_applied and state.has_caught_up
                if has_values or health.check().is_ready:
                    stored = node.storage.values(["LIMIT"]).get("LIMIT")
                    found[node_id] = stored and stored.text
        return found

    def findings(self, node_id):
        """Those of the cluster page and raft_doctor, except about the driver and the clock."""
        with self.on(node_id):
            found = overview.read()
        findings = (found.summary, *found.findings)
        return [finding for finding in findings if finding.code not in CAUSED_BY_THE_TEST]

    # -- time and the network

    def run(self, seconds, step_seconds=STEP_SECONDS):
        """Do what the drivers do."""
        for _ in range(round(seconds / step_seconds)):
            self._now += step_seconds
            for node_id in self.running:
                with self.on(node_id) as node:
                    self._joinings[node_id].run_next_step()
                    node.tick()
                self._deliver()

    def skip(self, seconds):
        self._now += seconds

    def _pass_a_moment(self):
        self._deliver()
        self._now += 0.06

    def _deliver(self):
        while self._messages:
            sender, envelope, url = self._messages.pop(0)
            if sender in self.running and not self.is_lost(envelope):
                with self.on(sender) as node, suppress(PeerError):
                    node.process(Receive(node.transport.send(envelope, url)))

    def _session(self):
        session = requests.Session()
        session.trust_env = False
        session.mount("http://", Adapter(self))
        return session


class Adapter(requests.adapters.HTTPAdapter):
    """Passes a request to the view of the node that its URL names."""

    def __init__(self, sites):
        super().__init__()
        self._sites = sites

    def send(self, request, **_):
        assert threading.current_thread() is threading.main_thread()
        url = urlsplit(request.url)
        node_id = url.hostname.removesuffix(".test")
        if node_id not in self._sites.running:
            raise requests.exceptions.ProxyError("Connection refused")
        received = RequestFactory().post(
            url.path, request.body, "application/json", headers=dict(request.headers)
        )
        with self._sites.on(node_id):
            reply = resolve(url.path).func(received)
        body, headers = io.BytesIO(reply.content), dict(reply.headers)
        raw = HTTPResponse(body, headers, reply.status_code, preload_content=False)
        return self.build_response(request, raw)


def operate(sites, node_id, *words):
    with sites.on(node_id) as node:
        match words:
            case ("raft_members", "remove" | "promote" as action, member_id):
                perform(Operation(action, member_id))
            case ("raft_recover", "--join", url):
                recovery.join_again(node, url)
            case ("raft_recover",):
                recovery.recover(node)
            case _:
                pytest.fail(f"No such command: {words}")
    sites.run(2.4)


def follow_first_advice(sites, node_id):
    """Type the commands of the first finding that has any; return whether there was one."""
    commands = (COMMAND.findall(finding.remedy) for finding in sites.findings(node_id))
    first = next(filter(None, commands), [])
    for where, command in first:
        operate(sites, where, *command.split())
    return bool(first)
