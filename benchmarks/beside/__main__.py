"""Throughput, reads and failover beside etcd; a ratio is the median of those of all rounds."""

from __future__ import annotations

import argparse
import os
import statistics
import sys
import time
from collections.abc import Callable
from contextlib import closing

from ..failover import etcd_failover
from ..nodes import Nodes, running, wait_for
from . import etcd
from .load import Client, per_second, times

KEYS = 100
CLIENTS = 64
Round = dict[str, float]
"""What one round has found, by what was measured; times in milliseconds."""

RATIOS = (
    (f"writes/s, {CLIENTS} clients", "raft_config writes/s", "etcd writes/s"),
    (f"keys/s, {KEYS} at once", "raft_config keys/s", "etcd keys/s"),
    ("linearizable read, p50", "raft_config read p50", "etcd read p50"),
    ("failover", "raft_config failover", "etcd failover"),
)
"""What is compared: ours by theirs."""


class Measured:
    """Both clusters, and what is done to each."""

    def __init__(self, ours: Nodes, theirs: etcd.Etcd) -> None:
        self.ours, self.theirs = ours, theirs

    def site(self, node_id: str) -> Client:
        return Client(self.ours.cluster.node(node_id).site_url)

    def etcd_client(self) -> Client:
        return Client(self.theirs.urls[self.theirs.leader() or 0])

    def throughput(self, seconds: float) -> Round:
        """As many writes as many clients get done."""
        leader = self.ours.wait_for_leader()

        def etcd_puts() -> Callable[[int], object]:
            client = self.etcd_client()
            return lambda n: etcd.put(client, f"b {n}")

        def etcd_puts_of_many() -> Callable[[int], object]:
            client = self.etcd_client()
            return lambda n: etcd.put_many(client, KEYS, f"c {n}")

        def our_changes() -> Callable[[int], object]:
            site = self.site(leader)
            return lambda n: site.ask("/change/", b"%d" % n)

        agent = self.ours.agents[leader]
        return {
            "etcd writes/s": per_second(etcd_puts, CLIENTS, seconds),
            "raft_config writes/s": per_second(our_changes, CLIENTS, seconds),
            "etcd keys/s": KEYS * per_second(etcd_puts_of_many, 8, seconds),
            "raft_config keys/s": KEYS * agent.ask(threads=8, keys=KEYS, seconds=seconds)["rate"],
        }

    def reads(self, count: int) -> Round:
        """Linearizable ones, and how soon another node shows a change."""
        client, leader = self.etcd_client(), self.ours.wait_for_leader()
        site = self.site(leader)
        other = self.site(next(node_id for node_id in self.ours.agents if node_id != leader))

        def show_elsewhere(number: int) -> None:
            value = b"seen %d" % number
            site.ask("/change/", value)
            while other.ask("/show/") != value:
                pass

        return {
            **in_milliseconds("etcd read", times(lambda _: etcd.read(client), count)),
            **in_milliseconds("raft_config read", times(lambda _: site.ask("/read/"), count)),
            **in_milliseconds("until another node shows it", times(show_elsewhere, count)),
        }

    def failover(self) -> Round:
        """Do kill -9 of both leaders, one after the other."""
        leader = self.ours.wait_for_leader()
        survivor = self.ours.agents[
            next(node_id for node_id in self.ours.agents if node_id != leader)
        ]
        self.ours.kill(leader)
        begun_at = time.perf_counter()
        survivor.ask(set="after the kill")
        ours = time.perf_counter() - begun_at
        self.ours.start(leader)
        theirs = etcd_failover(self.theirs)
        wait_for(self.ours.are_level)
        return {"raft_config failover": 1000 * ours, "etcd failover": 1000 * theirs}


def in_milliseconds(name: str, taken: list[float]) -> Round:
    """Median and 99th percentile of sorted seconds."""
    p99 = taken[min(len(taken) - 1, int(len(taken) * 0.99))]
    return {f"{name} p50": 1000 * statistics.median(taken), f"{name} p99": 1000 * p99}


def show(found: list[Round]) -> None:
    """Print a table of the medians and of all rounds."""
    print("\n| what | median | all rounds |\n|---|---|---|")
    for name in found[0]:
        values = [run[name] for run in found]
        print(f"| {name} | {short(statistics.median(values))} | {', '.join(map(short, values))} |")
    sys.stdout.flush()


def short(value: float) -> str:
    """Three digits of it."""
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"  # noqa: PLR2004


def main() -> None:
    """Start all, measure, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.beside", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--reads", type=int, default=60)
    parser.add_argument("--seconds", type=float, default=3.0)
    parser.add_argument("--web-server", choices=("gunicorn", "granian"), default="gunicorn")
    options = parser.parse_args()
    etcd.install()
    with (
        closing(etcd.Etcd()) as theirs,
        running(
            settings_module="benchmarks.beside.site_settings", web_server=options.web_server
        ) as ours,
    ):
        measured = Measured(ours, theirs)
        found = [
            {
                **measured.throughput(options.seconds),
                **measured.reads(options.reads),
                **measured.failover(),
                "load": os.getloadavg()[0],
            }
            for _ in range(options.rounds)
        ]
    show(found)
    print()
    for name, our, their in RATIOS:
        ratio = statistics.median(run[our] / run[their] for run in found)
        print(f"{name}: {ratio:.2f} of etcd's")


if __name__ == "__main__":
    main()
