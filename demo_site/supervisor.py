"""Starts every node of the demo, shows what happens to them, and stops them all.

It restarts nothing by itself: a node that was killed stays down until `python -m demo_site start`
asks for it, so that a failover can be watched without hurry.
"""

from __future__ import annotations

import os
import signal
import sys
import time
from collections.abc import Mapping
from http import HTTPStatus
from types import FrameType
from typing import Any

import urllib3

from . import processes
from .cluster import DEFAULT_DATA_DIR, Cluster, DemoError, Node
from .processes import RAFT, WEB, Child

LEADER_SECONDS = 60.0
SUPERVISOR_POLL_SECONDS = 0.2

CLOCK = slice(len("2026-01-01 "), len("2026-01-01 12:00:00,000"))
"""Where the time stands in a line of events.log; the day is left out on the terminal."""

FIRST_VALUES = processes.ROOT / "demo_site" / "first_values.json"

BREAKING_ROLLOUT = "raft_config rollout PRICE_PER_KILO on --step 20% 10m --step 50% 10m"


class Supervisor:
    """One run of the demo."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.children: dict[tuple[str, str], Child] = {}
        self.stopping = False
        self._read_up_to = {node.node_id: _size(node) for node in cluster.nodes}
        self._shown: dict[str, str] = {}
        self._http = urllib3.PoolManager(timeout=2, retries=False)

    def run(self) -> None:
        """Until a signal asks for the end. Raises DemoError when no leader comes up."""
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, self._stop_soon)
        try:
            count = len(self.cluster.nodes)
            nodes = "1 node" if count == 1 else f"{count} nodes"
            self.say(f"Preparing {nodes} in {self.cluster.data_dir} ...")
            processes.prepare(self.cluster, lambda: self.stopping)
            for node in self.cluster.nodes:
                if not self.stopping:
                    self.start_missing(node)
            leader = self._wait_for_leader()
            if not (self.stopping or leader["changed"]):
                self._open_shop(leader["node_id"])
            if not self.stopping:
                statuses = self._statuses()
                self.say(overview(self.cluster, self.children, statuses, leader["node_id"]))
            while not self.stopping:
                self._look()
                time.sleep(SUPERVISOR_POLL_SECONDS)
        finally:
            self.say(f"Stopping {len(self.children)} processes ...")
            processes.stop(list(self.children.values()))
            self.say(f"All stopped. The data stays in {self.cluster.data_dir}.")

    def say(self, line: str) -> None:
        """Print a line. If the terminal or the pipe is closed, end the demo instead of raising."""
        try:
            print(line, flush=True)  # noqa: T201 - the demo's output
        except OSError:
            self.stopping = True
            # Otherwise Python fails once more, when it flushes the line at its exit.
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())

    def _stop_soon(self, _number: int, _frame: FrameType | None) -> None:
        self.stopping = True

    def start_missing(self, node: Node) -> list[Child]:
        """Start those processes of the node that do not run."""
        started = []
        for kind in (WEB, RAFT):
            if (node.node_id, kind) not in self.children:
                child = processes.start(self.cluster, node, kind)
                self.children[node.node_id, kind] = child
                started.append(child)
        return started

    # -- while it runs

    def _look(self) -> None:
        self._notice_ends()
        for node in self.cluster.nodes:
            if node.start_request.exists():
                node.start_request.unlink()
                started = self.start_missing(node)
                pids = ", ".join(f"{child.kind} {child.pid}" for child in started) or "nothing"
                again = kill_command(node.node_id, self.children)
                self.say(f"{node.node_id} | started again: {pids}. Kill it: {again}")
            self._show_events(node)

    def _notice_ends(self) -> None:
        for node in self.cluster.nodes:
            ended = []
            for kind in (WEB, RAFT):
                child = self.children.get((node.node_id, kind))
                if child is not None and not child.running:
                    # Its workers may have outlived it.
                    child.signal_group(signal.SIGKILL)
                    del self.children[node.node_id, kind]
                    ended.append(f"{kind} {child.pid} ended {child.ended()}")
            if ended:
                again = start_command(self.cluster, node.node_id)
                self.say(f"{node.node_id} | {', '.join(ended)}. Start it again: {again}")

    def _show_events(self, node: Node) -> None:
        try:
            with node.events_file.open("rb") as events:
                events.seek(self._read_up_to[node.node_id])
                found = events.read()
        except FileNotFoundError:
            return
        whole, newline, _ = found.rpartition(b"\n")
        self._read_up_to[node.node_id] += len(whole) + len(newline)
        for line in whole.decode("utf-8", "replace").splitlines():
            event = line[CLOCK.stop :]
            if event != self._shown.get(node.node_id):
                self._shown[node.node_id] = event
                self.say(f"{node.node_id} | {line[CLOCK]}{event}")

    # -- the start

    def _wait_for_leader(self) -> Mapping[str, Any]:
        """What the leader says of itself; nothing once the end was asked for."""
        began = time.monotonic()
        shown = ""
        while not self.stopping:
            self._notice_ends()
            if len(self.children) < 2 * len(self.cluster.nodes):
                raise DemoError(f"A process ended at its start.\n{self._log_tails()}")
            statuses = self._statuses()
            leaders = {status.get("leader_id") for status in statuses.values()}
            if len(leaders) == 1 and None not in leaders:
                return statuses[str(leaders.pop())]
            line = "Waiting for a leader: " + ", ".join(
                f"{node_id} {status.get('role', 'starting')}"
                for node_id, status in statuses.items()
            )
            if line != shown:
                self.say(line)
                shown = line
            if time.monotonic() - began > LEADER_SECONDS:
                raise DemoError(f"No leader after {LEADER_SECONDS:g} s.\n{self._log_tails()}")
            time.sleep(SUPERVISOR_POLL_SECONDS)
        return {}

    def _open_shop(self, leader_id: str) -> None:
        """Give a new cluster values to look at, and its history a line."""
        note = ("--user", "admin", "--comment", "The shop opens")
        words = [
            "raft_config",
            "import",
            str(FIRST_VALUES),
            *note,
            "--timeout",
            f"{LEADER_SECONDS}",
        ]
        leader = self.cluster.node(leader_id)
        processes.manage(self.cluster, [leader], words, lambda: self.stopping)
        # The command waits only for the leader. The others learn of the commit a moment later.
        deadline = time.monotonic() + LEADER_SECONDS
        while not self.stopping and time.monotonic() < deadline:
            if all(status.get("changed") for status in self._statuses().values()):
                return
            time.sleep(SUPERVISOR_POLL_SECONDS)

    def _statuses(self) -> dict[str, Mapping[str, Any]]:
        return {node.node_id: self._status(node) for node in self.cluster.nodes}

    def _status(self, node: Node) -> Mapping[str, Any]:
        if self.stopping:  # a node that is just starting may keep one waiting
            return {}
        try:
            answer = self._http.request("GET", f"{node.site_url}node.json")
            return dict(answer.json()) if answer.status == HTTPStatus.OK else {}
        except (urllib3.exceptions.HTTPError, ValueError):
            return {}

    def _log_tails(self) -> str:
        return "\n".join(
            f"-- {log}\n{processes.tail(log)}"
            for node in self.cluster.nodes
            for log in (node.log_folder / "web.log", node.log_folder / "raft.log")
        )


def _size(node: Node) -> int:
    try:
        return node.events_file.stat().st_size
    except FileNotFoundError:
        return 0


def demo_command(cluster: Cluster, words: str) -> str:
    """For another terminal, in the same folder."""
    where = (
        "" if cluster.data_dir == DEFAULT_DATA_DIR.resolve() else f"DATA_DIR={cluster.data_dir} "
    )
    return f"{where}{sys.executable} -m demo_site {words}"


def start_command(cluster: Cluster, node_id: str) -> str:
    """Starts a node again."""
    return demo_command(cluster, f"start {node_id}")


def kill_command(node_id: str, children: Mapping[tuple[str, str], Child]) -> str:
    """Ends a node the hard way: both process groups, so the web server's workers too."""
    groups = " ".join(f"-{child.pid}" for child in children.values() if child.node_id == node_id)
    return f"kill -9 {groups}"


def overview(
    cluster: Cluster,
    children: Mapping[tuple[str, str], Child],
    statuses: Mapping[str, Mapping[str, Any]],
    leader_id: str,
) -> str:
    """The table of the nodes, and what one may try."""
    rows = [("node", "role", "page", "admin", "web pid", "raft pid")]
    rows += [
        (
            node.node_id,
            str(statuses[node.node_id].get("role", "no answer")),
            node.site_url,
            node.admin_url,
            *(str(children[node.node_id, kind].pid) for kind in (WEB, RAFT)),
        )
        for node in cluster.nodes
    ]
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    table = "\n".join(
        "  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip()
        for row in rows
    )
    return f"""
{table}

Log in to any admin as admin with password admin (of this demo only); change a setting under
Settings, and look at the other pages. Kill the leader, and change another one elsewhere:
  {kill_command(leader_id, children)}
Start it again:
  {start_command(cluster, leader_id)}
A tenth of the visitors see a sale, and those whose browser is in German another banner (SALE and
BANNER in the admin). Show the sale to everybody:
  {demo_command(cluster, f"manage {leader_id} raft_config set SALE on --for-everybody")}
Roll out a change that breaks the page of some goods, send visitors, and see it taken back:
  {demo_command(cluster, f"manage {leader_id} {BREAKING_ROLLOUT}")}
  {demo_command(cluster, f"manage {leader_id} shoppers")}
Logs: {cluster.data_dir}/node-*/log/. Ctrl-C stops everything and keeps the data.
"""
