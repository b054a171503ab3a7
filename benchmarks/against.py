"""This checkout beside an earlier commit: one node and three nodes of each, asked in turn.

It times their writes and linearizable reads. With --site, it measures the processor time that a
new project needs for a read, a page and its start instead.

Two clusters of the same code can differ by 5 % for as long as they run, so several are started.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from demo_site.processes import ROOT

from . import site_costs
from .beside.load import Client, per_second, times

SERVE = """
import sys
from benchmarks.nodes import running
with running(settings_module="benchmarks.beside.site_settings") as nodes:
    for _line in sys.stdin:
        leader = nodes.wait_for_leader()
        follower = min(nodes.agents.keys() - {leader})
        print(*(nodes.cluster.node(node_id).site_url for node_id in (leader, follower)), flush=True)
"""
"""Runs with the code of either checkout. It answers each line with a leader and a follower."""

WRITE_ALONE = """
import pathlib, statistics, sys, tempfile
from benchmarks.beside.load import times
from benchmarks.both import set_up
with tempfile.TemporaryDirectory(prefix="raft-config-bench-", ignore_cleanup_errors=True) as folder:
    set_up(pathlib.Path(folder), {"NAME": ("value", "")})
    from raft_config import config
    for _line in sys.stdin:
        taken = times(lambda number: setattr(config, "NAME", f"value {number}"), 100)
        print(statistics.median(taken), flush=True)
"""
"""Likewise. It answers each line with the seconds of a write on a node without peers."""

LEADER, FOLLOWER = 0, 1
CLIENTS = 64


def main() -> None:
    """Print the median of each figure, and the quartiles of its ratios round by round."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit")
    parser.add_argument("--rounds", type=int, default=10, help="per start")
    parser.add_argument("--starts", type=int, default=6)
    parser.add_argument("--site", action="store_true", help="measure a read, a page and the start")
    options = parser.parse_args()
    measures = site_costs.measures_of if options.site else measures_of
    pairs = defaultdict[str, list[tuple[float, float]]](list)
    with tempfile.TemporaryDirectory(prefix="raft-config-bench-") as folder:
        archive = subprocess.check_output(["git", "archive", options.commit], cwd=ROOT)  # noqa: S603, S607
        subprocess.run(["tar", "x"], input=archive, cwd=folder, check=True)  # noqa: S607
        for _ in range(options.starts):
            with measures(Path(folder)) as earlier, measures(ROOT) as present:
                for name in present:
                    pairs[name] += in_turn(present[name], earlier[name], options.rounds)
    for name, found in pairs.items():
        now, then = (1000 * statistics.median(timings) for timings in zip(*found, strict=True))
        low, middle, high = statistics.quantiles(a / b for a, b in found)
        print(
            f"{name:26} {now:5.1f} ms, {options.commit} {then:5.1f} ms; "
            f"{middle:.2f} times as long ({low:.2f} to {high:.2f})"
        )


def in_turn(
    one: Callable[[], float], other: Callable[[], float], rounds: int
) -> Iterator[tuple[float, float]]:
    """Yield a pair of measurements per round. Each of the two goes first in half of the rounds."""
    for number in range(rounds):
        yield (one(), other()) if number % 2 else (other(), one())[::-1]


@contextmanager
def answering(checkout: Path, program: str) -> Iterator[Callable[[], str]]:
    """Run the program in that checkout; yield a function that asks it for its next line."""
    with subprocess.Popen(  # noqa: S603 - our own program
        [sys.executable, "-c", program],
        cwd=checkout,
        env={**os.environ, "PYTHONPATH": str(checkout)},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as process:

        def ask() -> str:
            assert process.stdout is not None
            print(file=process.stdin, flush=True)
            return str(process.stdout.readline())

        ask()  # waits until it runs
        yield ask


@contextmanager
def measures_of(checkout: Path) -> Iterator[dict[str, Callable[[], float]]]:
    """Start the nodes; yield functions that measure the seconds per request, by their names."""
    with answering(checkout, WRITE_ALONE) as write_alone, answering(checkout, SERVE) as urls:

        def url_of(role: int) -> str:
            """Asked before each measurement, because load can change who leads."""
            return urls().split()[role]

        yield {
            "write on one node": lambda: float(write_alone()),
            "write through the leader": lambda: median_time(writer(url_of(LEADER))),
            "write through a follower": lambda: median_time(writer(url_of(FOLLOWER))),
            "linearizable read": lambda: median_time(reader(url_of(LEADER))),
            f"write with {CLIENTS} clients": lambda: (
                1 / per_second(partial(writer, url_of(LEADER)), CLIENTS, 0.5)
            ),
        }


def median_time(ask: Callable[[int], object]) -> float:
    return statistics.median(times(ask, 20))


def writer(url: str) -> Callable[[int], object]:
    client = Client(url)
    return lambda number: client.ask("/change/", b"value %d" % number)


def reader(url: str) -> Callable[[int], object]:
    client = Client(url)
    return lambda _number: client.ask("/read/")


if __name__ == "__main__":
    main()
