"""Real nodes behind link proxies, and what can be done to their processes."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import fields, replace
from email.utils import parsedate_to_datetime
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import requests

from benchmarks.nodes import free_ports, stock_celery, stock_gunicorn, wait_for
from demo_site import cluster as clusters
from demo_site import processes
from demo_site.cluster import Node
from demo_site.processes import RAFT, WEB, Child
from tests.system.e2e.databases import make_databases, rows
from tests.system.e2e.redis_server import Redis

from .links import Links
from .observed import ObservedCluster
from .proxied import CONTROL, ProxiedCluster, dying_library

ROOM = 5
"""Ports for so many nodes."""

CHANGES_WHILE_ALONE = """
from raft_config import config
for number in range(100):
    config.BANNER = f"Offer {number}"
"""
"""Enough changes for several batches: see MAX_BATCH_ENTRIES in `settings`."""

USER = ("admin", "admin")


class FaultyCluster(ObservedCluster):
    """The nodes at work, the links between them, and their processes."""

    def __init__(self, cluster: ProxiedCluster, links: Links) -> None:
        super().__init__(cluster.secret)
        self.cluster = cluster
        self.links = links
        self.children: dict[str, list[Child]] = {}
        self.broker: Redis | None = None

    # -- the nodes

    @property
    def node_ids(self) -> list[str]:
        return list(self.children)

    def begin(self) -> None:
        """Make the databases, start the founders, and wait for a leader."""
        for node in self.cluster.nodes:
            self._admit(node)
        make_databases(self.cluster)
        processes.prepare(self.cluster)
        for node in self.cluster.nodes:
            self.start(node.node_id)
        wait_for(lambda: self.leader() is not None and all(map(self.answers, self.node_ids)))

    def _admit(self, node: Node) -> None:
        port = self.links.add(node.node_id, node.port)
        self.cluster.proxies[node.node_id] = port
        node.folder.mkdir(parents=True, exist_ok=True)
        self.cluster.control_file(node.node_id).write_bytes(bytes(CONTROL.size))
        self.set_clock(node.node_id, 0)

    def grow(self) -> str:
        """Start one node more, which asks to join; its id."""
        self.cluster = replace(self.cluster, size=self.cluster.size + 1)
        node = self.cluster.nodes[-1]
        self._admit(node)
        self._begin_one(node)
        return node.node_id

    def grow_from_single_site(self, count: int) -> None:
        """Make changes on the only node, and then add others until there are so many voters."""
        (first,) = self.node_ids
        has_changed = self.manage(first, "shell", "--command", CHANGES_WHILE_ALONE)
        assert has_changed, "The single site took no changes."
        for _ in range(count - 1):
            self.grow()
        wait_for(lambda: all(map(self.has_vote, self.node_ids)), 90)
        wait_for(lambda: all(map(self.answers, self.node_ids)))

    def _begin_one(self, node: Node) -> None:
        """With an empty database."""
        make_databases(self.cluster, [node])
        processes.prepare(
            SimpleNamespace(nodes=[node], environment=self.cluster.environment)  # type: ignore[arg-type]
        )
        self.start(node.node_id)

    def renew(self, node_id: str) -> None:
        """A machine that is dead, and was removed: another one joins in its place."""
        self.cluster = replace(self.cluster, emptied=self.cluster.emptied | {node_id})
        node = self.cluster.node(node_id)
        # The main file first: without its write-ahead log, `Watch` would read an old state from it.
        (node.folder / "db.sqlite3").unlink(missing_ok=True)
        self.lives[node_id] += 1
        for path in node.folder.glob("db.sqlite3*"):
            path.unlink()
        self._begin_one(node)

    def start(self, node_id: str, *kinds: str) -> None:
        """Start those of its processes that do not run, of all kinds or of these."""
        node = self.cluster.node(node_id)
        living = [child for child in self.children.get(node_id, []) if child.running]
        for kind in kinds or (WEB, RAFT):
            if kind not in {child.kind for child in living}:
                living.append(self._start_process(node, kind))
        self.children[node_id] = living

    def _start_process(self, node: Node, kind: str) -> Child:
        if kind == RAFT and self.cluster.broker_url:
            return stock_celery(self.cluster, node)
        if kind == WEB and self.cluster.sync_workers:
            return stock_gunicorn(self.cluster, node)
        return processes.start(self.cluster, node, kind)

    def kill(self, node_id: str, *kinds: str) -> None:
        """Do kill -9 of its processes and their workers, of all kinds or of these."""
        for child in self.of(node_id, *kinds):
            child.signal_group(signal.SIGKILL)
            child.process.wait()

    def forget(self, node_id: str) -> None:
        """End a node that was removed, and look at it no more."""
        self.kill(node_id)
        del self.children[node_id]
        self.cluster = replace(self.cluster, size=self.cluster.size - 1)

    def stop(self, node_id: str, *kinds: str) -> None:
        """Ask its processes to end, and wait until they have."""
        for child in self.of(node_id, *kinds):
            child.signal_group(signal.SIGTERM)
        for child in self.of(node_id, *kinds):
            child.process.wait(30)

    def of(self, node_id: str, *kinds: str) -> list[Child]:
        """Its processes, of all kinds or of these."""
        return [child for child in self.children[node_id] if not kinds or child.kind in kinds]

    def workers(self, node_id: str) -> list[int]:
        """The pids of its web server's workers."""
        (master,) = self.of(node_id, WEB)
        path = Path(f"/proc/{master.pid}/task/{master.pid}/children")
        return [int(pid) for pid in path.read_text().split()]

    def set_clock(self, node_id: str, seconds: float) -> None:
        """Set the clock of a node off by so much."""
        path = self.cluster.clock_file(node_id)
        draft = path.with_suffix(".draft")
        draft.write_text(f"{seconds:+.3f}\n")
        draft.replace(path)

    def manage(self, node_id: str, *words: str) -> bool:
        """What an operator types on a node; whether it came to a good end in a minute."""
        command = [sys.executable, str(processes.ROOT / "manage.py"), *words]
        environment = self.cluster.environment(self.cluster.node(node_id))
        try:
            ended = subprocess.run(  # noqa: S603 - our own command
                command,
                env={**os.environ, **environment},
                capture_output=True,
                timeout=60,
                check=False,
            )
        except subprocess.TimeoutExpired:
            return False
        return ended.returncode == 0

    # -- what they say

    @property
    def database(self) -> str:
        return self.cluster.settings_module.rpartition(".")[2]

    def site_url(self, node_id: str) -> str:
        return self.cluster.node(node_id).site_url

    def logs(self, node_id: str) -> list[Path]:
        return sorted(self.cluster.node(node_id).log_folder.glob("*.log"))

    def rows(self, node_id: str, query: str) -> list[tuple]:
        return rows(self, node_id, query)

    def has_vote(self, node_id: str) -> bool:
        """Whether the leader counts it as a voter."""
        query = f"select voter from raft_config_member where node_id = '{node_id}'"  # noqa: S608
        return [bool(row[0]) for row in self.rows(self.wait_for_leader(), query)] == [True]

    def clock_of(self, node_id: str) -> float:
        """What its processes hold for the time."""
        url = f"{self.site_url(node_id)}node.json"
        date = requests.get(url, timeout=5).headers["Date"]
        return parsedate_to_datetime(date).timestamp()

    def answers(self, node_id: str) -> bool:
        """Whether its site does."""
        with suppress(requests.RequestException):
            url = f"{self.site_url(node_id)}node.json"
            return requests.get(url, timeout=2).status_code == requests.codes.ok
        return False


@contextmanager
def running(
    count: int = 3, *, broker: bool = False, flushes: bool = False, grown: bool = False, **more: Any
) -> Iterator[FaultyCluster]:
    """So many nodes for as long as the block lasts; `more` as ProxiedCluster.

    With a Redis for all of them, if so; with processes that can be let die in a flush, if so.
    With `grown`, the first node begins alone, and the others join it.
    """
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="raft-config-faults-"))
        if flushes:
            more["dying_library"] = dying_library()
        server = Redis(Path(folder)) if broker else None
        if server:
            stack.callback(server.stop)
            more["broker_url"] = server.url
        founders = 1 if grown else count
        request = clusters.Request(Path(folder), nodes=founders, port=free_ports(ROOM))
        planned = clusters.plan(request)
        facts = {field.name: getattr(planned, field.name) for field in fields(planned)}
        links = Links()
        stack.callback(links.close)
        found = FaultyCluster(ProxiedCluster(**facts, **more, grown=grown), links)
        found.broker = server
        stack.callback(_end, found)
        found.begin()
        if grown:
            found.grow_from_single_site(count)
        yield found


def _end(found: FaultyCluster) -> None:
    children = [child for of_node in found.children.values() for child in of_node]
    for child in children:
        child.signal_group(signal.SIGCONT)
    processes.stop(children)
