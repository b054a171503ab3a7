"""Three nodes in one process, with a visitor on each, and the ways in which one stops following."""

from contextlib import suppress
from urllib.parse import urlsplit

import requests
from django.db import OperationalError
from django.test import Client

from raft_config import Setting
from raft_config.cluster.operate.operations import perform
from raft_config.cluster.operate.plans import Operation
from raft_config.core.events import Receive
from raft_config.exceptions import PeerError
from raft_config.live.cache import latest
from raft_config.schema import declared
from raft_config.storage.node_row import NodeRow
from raft_config.storage.state_machine import DatabaseMachine
from raft_config.storage.transaction import Transaction

from ...support.peers import URLS, put
from .sites import IN_CLUSTER, STEP_SECONDS, Adapter, Sites

KEY, OTHER_KEY = (f"{which} key of the tests, and long enough for that" for which in ("a", "other"))
USUAL = IN_CLUSTER | {
    "SETTINGS": {"FLAG": Setting(True), "EARLIER": Setting(True), "KEY": Setting("", secret=True)},
    "ENCRYPTION_KEYS": [KEY],
    "MAX_BATCH_ENTRIES": 1,  # so that a node that joins again passes through each past version
}


class TroubledSites(Sites):
    """EARLIER is switched off from the start. No visitor may ever get its default."""

    def __init__(self, folder, empty_database, monkeypatch):
        super().__init__(folder, empty_database, monkeypatch)
        self.cut_off, self.moved, self.too_large_for = set(), set(), set()
        self.failing = {}
        """By alias: which writes fail ("lock", "any", "flushed", "apply"), and the message."""
        self.has_visitors = False
        self._break_databases(monkeypatch)

    def found(self):
        for node_id in URLS:
            self.start(node_id, USUAL)
        self.run_until(lambda: len(self.served()) == len(URLS))
        self.change("KEY", "sk_1")
        self.change("EARLIER", False)
        self.run(STEP_SECONDS)
        self.has_visitors = True
        self._visit()

    def leader(self, *, without=""):
        """The one of the highest term."""
        terms = {}
        for node_id in self.running.keys() - {without}:
            with self.on(node_id) as node:
                if node.state.is_leader:
                    terms[node_id] = node.state.current_term
        return max(terms, key=terms.get, default=None)

    def change(self, name, value, *, without=""):
        with self.on(self.leader(without=without)) as node:
            node.propose([put(name, declared()[name].encode(value))], timeout_seconds=5)

    def value(self, node_id, name):
        with self.on(node_id):
            return latest().values[name]

    def health(self, node_id, name="values"):
        with self.on(node_id):
            response = Client().get(f"/raft/health/{name}")
        return response.status_code, response.json()

    def run_until(self, condition, seconds=30):
        for _ in range(round(seconds / STEP_SECONDS)):
            if condition():
                return
            self.run(STEP_SECONDS)
        assert condition()

    def run(self, seconds, step_seconds=STEP_SECONDS):
        for _ in range(round(seconds / step_seconds)):
            self.skip(step_seconds)
            for node_id in self.running:
                with self.on(node_id) as node, suppress(OperationalError):
                    self._joinings[node_id].run_next_step()
                    node.tick()
                self._deliver()

    def _deliver(self):
        while self._messages:
            sender, envelope, url = self._messages.pop(0)
            if envelope.recipient in self.too_large_for and getattr(envelope.message, "entries", 0):
                continue
            with self.on(sender) as node, suppress(PeerError, OperationalError):
                node.process(Receive(node.transport.send(envelope, url)))
            if getattr(envelope.message, "entries", 0) and envelope.recipient in self.running:
                self._visit(envelope.recipient)

    def _visit(self, *node_ids):
        for node_id in (node_ids or self.running) if self.has_visitors else ():
            assert self.value(node_id, "EARLIER") is False, f"Node {node_id} serves a default"

    def _session(self):
        session = super()._session()
        session.mount("http://", Network(self))
        return session

    def _break_databases(self, monkeypatch):
        lock, end, apply = NodeRow.lock, Transaction.end, DatabaseMachine.apply

        def fail(alias, *kinds):
            kind, message = self.failing.get(alias, ("", ""))
            if kind in kinds:
                raise OperationalError(message)

        def lock_row(row):
            fail(row.alias, "lock")
            return lock(row)

        def end_transaction(stored):
            if stored.state != stored._stored:
                fail(stored.alias, "any", "flushed" if stored._must_flush else "any")
            end(stored)

        def apply_entries(machine, entries, committed=0):
            kind, message = self.failing.get(machine.alias, ("", ""))
            return (0, 0, message) if kind == "apply" else apply(machine, entries, committed)

        monkeypatch.setattr(NodeRow, "lock", lock_row)
        monkeypatch.setattr(Transaction, "end", end_transaction)
        monkeypatch.setattr(DatabaseMachine, "apply", apply_entries)

    # -- what befalls a node, and what an operator does

    def fail(self, node_id, kind, message):
        self.failing[self._aliases[node_id]] = kind, message

    def remove(self, node_id):
        with self.on(self.leader()):
            perform(Operation("remove", node_id))

    def move(self, node_id):
        """It is killed, and started at another URL once the others have a leader."""
        self.stop(node_id)
        self.run_until(lambda: self.leader() is not None)
        self.moved.add(node_id)
        self.start(node_id, USUAL | {"PEERS": URLS | {node_id: f"http://new-{node_id}.test/raft"}})

    def repair(self, _node_id):
        self.failing.clear()
        self.cut_off.clear()
        self.too_large_for.clear()


class Network(Adapter):
    def send(self, request, **options):
        sites, host = self._sites, urlsplit(request.url).hostname.removesuffix(".test")
        ends = {sites._current.config.node_id, host}
        if host in sites.moved or (len(ends) > 1 and ends & sites.cut_off):
            raise requests.exceptions.ProxyError("Connection refused")
        request.url = request.url.replace("//new-", "//")
        return super().send(request, **options)
