"""A cluster of real nodes for measuring: the demo's own processes, in a temporary folder."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, fields, replace
from pathlib import Path
from typing import Any, TypeVar

from demo_site import cluster as clusters
from demo_site import processes
from demo_site.cluster import Cluster, Node

START_SECONDS = 60.0
PORT_BLOCKS = range(20_000, 32_000, 30)
MAX_RESERVATIONS = 20
"""Blocks of ports for one process; beyond that, its oldest is released."""

_reservations: list[int] = []

T = TypeVar("T")

PROFILES = {"default": "demo_site.settings", "fast": "benchmarks.fast_settings"}
"""How soon an election begins, by the settings module that says it."""


@dataclass(frozen=True)
class MeasuredCluster(Cluster):
    """The demo's cluster, with other settings if need be."""

    settings_module: str = "demo_site.settings"
    broker_url: str = ""
    """With a broker, the stock celery command line drives the nodes."""
    web_workers: int = 1
    """Processes of each node's web server; each has several threads."""
    web_server: str = "gunicorn"
    """Or granian."""
    access_logs: str = ""
    """The folder in which gunicorn lists each node's requests, if it should."""

    @property
    def is_single_site(self) -> bool:
        """Unlike in the demo, others can join a lone node without its restart, so it has PEERS."""
        return False

    def environment(self, node: Node) -> dict[str, str]:
        """What every process of the node is started with."""
        found = Cluster.environment(self, node)
        broker = {"BROKER_URL": self.broker_url} if self.broker_url else {}
        if self.access_logs:
            found["GUNICORN_CMD_ARGS"] = f"--access-logfile {self.access_logs}/{node.node_id}"
        return {
            **found,
            "DJANGO_SETTINGS_MODULE": self.settings_module,
            "WEB_CONCURRENCY": str(self.web_workers),
            **broker,
        }


def stock_celery(cluster: MeasuredCluster, node: Node) -> processes.Child:
    """A worker with beat inside, as anybody starts it who has a broker."""
    options = ["-Q", f"raft.{node.node_id}", "-n", f"{node.node_id}@%h", "-P", "solo", "-B"]
    schedule = ["-s", str(node.folder / "celerybeat-schedule")]
    return _module(
        *(cluster, node, processes.RAFT),
        *("celery", "-A", "demo_site.celery", "worker", *options, *schedule),
    )


def stock_gunicorn(cluster: MeasuredCluster, node: Node) -> processes.Child:
    """With gunicorn's default workers, each of which serves one request at a time."""
    node.log_folder.mkdir(parents=True, exist_ok=True)
    options = ["--bind", f"{clusters.HOST}:{node.port}", "--no-control-socket"]
    return _module(cluster, node, processes.WEB, "gunicorn", "demo_site.wsgi", *options)


def granian(cluster: MeasuredCluster, node: Node) -> processes.Child:
    """The web server whose HTTP is written in Rust, with as many threads as the demo's."""
    return _module(
        *(cluster, node, processes.WEB),
        *("granian", "--interface", "wsgi", "demo_site.wsgi:application", "--no-ws"),
        *("--host", clusters.HOST, "--port", str(node.port)),
        *("--workers", str(cluster.web_workers)),
        *("--blocking-threads", str(processes.WEB_THREADS)),
    )


def _module(cluster: MeasuredCluster, node: Node, kind: str, *words: str) -> processes.Child:
    with (node.log_folder / f"{words[0]}.log").open("ab") as log:
        process = subprocess.Popen(  # noqa: S603 - our own command
            [sys.executable, "-m", *words],
            env={**os.environ, **cluster.environment(node), "PROCESS": words[0]},
            stdout=log,
            stderr=log,
            start_new_session=True,
        )
    return processes.Child(node.node_id, kind, process)


class Agent:
    """A process of a node that writes and looks for us."""

    def __init__(self, cluster: Cluster, node: Node) -> None:
        self.process = subprocess.Popen(
            [sys.executable, "-m", "benchmarks.agent"],
            cwd=processes.ROOT,
            env={**os.environ, **cluster.environment(node), "PROCESS": "agent"},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def ask(self, **request: object) -> dict[str, Any]:
        """Its answer; see `agent.answer`."""
        assert self.process.stdin is not None
        assert self.process.stdout is not None
        self.process.stdin.write(json.dumps(request) + "\n")
        self.process.stdin.flush()
        found: dict[str, Any] = json.loads(self.process.stdout.readline())
        return found

    def close(self) -> None:
        """End it. After Ctrl-C, it may be in the middle of a long job."""
        try:
            self.process.communicate(timeout=10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.communicate()


class Nodes:
    """Running nodes, and an agent in each."""

    def __init__(self, cluster: MeasuredCluster) -> None:
        self.cluster = cluster
        self.children: dict[str, list[processes.Child]] = {}
        self.agents: dict[str, Agent] = {}
        processes.prepare(cluster)
        try:
            self._start_all()
            self.wait_for_leader()
        except BaseException:
            self.close()
            raise

    def _start_all(self) -> None:
        for node in self.cluster.nodes:
            if node.node_id not in self.agents:
                self.start(node.node_id)
                self.agents[node.node_id] = Agent(self.cluster, node)

    def grow(self) -> str:
        """Start one node more, which asks to join; its id."""
        self.cluster = replace(self.cluster, size=self.cluster.size + 1)
        processes.prepare(self.cluster)
        self._start_all()
        return self.cluster.nodes[-1].node_id

    def start(self, node_id: str) -> None:
        """Start web server and Celery of a node."""
        self.children[node_id] = []
        for kind in (processes.WEB, processes.RAFT):
            self.start_one(node_id, kind)

    def kill(self, node_id: str, *kinds: str) -> None:
        """Do kill -9 of a node's processes, or of those of these kinds."""
        for child in self.children[node_id]:
            if not kinds or child.kind in kinds:
                child.signal_group(signal.SIGKILL)
                child.process.wait()

    def start_one(self, node_id: str, kind: str) -> processes.Child:
        """Start one process of a node: again, or beside one of its kind."""
        node = self.cluster.node(node_id)
        if kind == processes.RAFT and self.cluster.broker_url:
            child = stock_celery(self.cluster, node)
        elif kind == processes.WEB and self.cluster.web_server == "granian":
            child = granian(self.cluster, node)
        else:
            child = processes.start(self.cluster, node, kind)
        self.children[node_id].append(child)
        return child

    def leader(self) -> str | None:
        """The node that all agree leads."""
        seen = {agent.ask().get("leader") for agent in self.agents.values()}
        return seen.pop() if len(seen) == 1 else None

    def wait_for_leader(self) -> str:
        """The same, as soon as all agree."""
        return wait_for(self.leader)

    def are_level(self) -> bool:
        """Whether all have applied the same, and all that they have."""
        seen = [agent.ask() for agent in self.agents.values()]
        return len({status.get(index) for status in seen for index in ("applied", "last")}) == 1

    def wait_for_rest(self) -> None:
        """Return when all nodes rest."""
        wait_for(lambda: all(agent.ask().get("rests") for agent in self.agents.values()))

    def close(self) -> None:
        """Stop everything that was started."""
        for agent in self.agents.values():
            agent.close()
        processes.stop([child for pair in self.children.values() for child in pair])


def wait_for(
    condition: Callable[[], T | None], seconds: float = START_SECONDS, *, is_timed: bool = False
) -> T:
    """Poll until the condition returns something, and return that. Raises TimeoutError.

    The pauses grow, so that the nodes have the processors, unless the wait is being timed.
    """
    begun = time.monotonic()
    while not (found := condition()):
        waited = time.monotonic() - begun
        if waited > seconds:
            raise TimeoutError(f"Not so within {seconds:g} s.")
        time.sleep(0.02 if is_timed else min(0.02 + waited / 10, 0.25))
    return found


@contextmanager
def running(
    count: int = 3,
    *,
    spare: int = 0,
    prepare: Callable[[MeasuredCluster], None] = lambda _: None,
    **more: Any,
) -> Iterator[Nodes]:
    """So many nodes on free ports, for as long as the block lasts.

    `spare` more may be started later; `prepare` makes what they need; `more` as MeasuredCluster.
    """
    with tempfile.TemporaryDirectory(prefix="raft-config-bench-") as folder:
        request = clusters.Request(Path(folder), nodes=count, port=free_ports(count + spare))
        planned = clusters.plan(request)
        clusters.save(planned)
        facts = {field.name: getattr(planned, field.name) for field in fields(planned)}
        cluster = MeasuredCluster(**facts, **more)
        prepare(cluster)
        nodes = Nodes(cluster)
        try:
            yield nodes
        finally:
            nodes.close()


def free_ports(count: int) -> int:
    """The first of some free ports in a row, which no other caller on this machine gets.

    Servers take seconds to listen, and tests kill them. So a block is reserved by keeping its first
    port bound. All lie below the ports that the system gives to outgoing connections.
    """
    assert count < PORT_BLOCKS.step
    for block in PORT_BLOCKS:
        with suppress(OSError), socket.socket() as reservation:
            reservation.bind((clusters.HOST, block))
            for port in range(block + 1, block + 1 + count):
                with socket.socket() as probe:
                    probe.bind((clusters.HOST, port))
            _reservations.append(reservation.detach())
            if len(_reservations) > MAX_RESERVATIONS:
                socket.close(_reservations.pop(0))
            return block + 1
    raise OSError("No free ports.")
