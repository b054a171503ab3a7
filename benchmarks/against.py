"""This checkout beside an earlier commit: three nodes of each, which are asked in turn."""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from demo_site.processes import ROOT

from .beside.load import Client, per_second, times

SERVE = """
import sys
from benchmarks.nodes import running
with running(settings_module="benchmarks.beside.site_settings") as nodes:
    leader = nodes.wait_for_leader()
    follower = min(nodes.agents.keys() - {leader})
    print(*(nodes.cluster.node(each).site_url for each in (leader, follower)), flush=True)
    sys.stdin.read()
"""
"""Runs with the code of either checkout."""

CLIENTS = 64


def main() -> None:
    """Print the median of each figure, and the quartiles of its ratios round by round."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit")
    parser.add_argument("--rounds", type=int, default=40)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="raft-config-bench-") as folder:
        archive = subprocess.check_output(["git", "archive", options.commit], cwd=ROOT)  # noqa: S603, S607
        subprocess.run(["tar", "x"], input=archive, cwd=folder, check=True)  # noqa: S607
        with measures_of(Path(folder)) as earlier, measures_of(ROOT) as present:
            for name in present:
                pairs = [(present[name](), earlier[name]()) for _ in range(options.rounds)]
                now, then = (1000 * statistics.median(each) for each in zip(*pairs, strict=True))
                low, middle, high = statistics.quantiles(a / b for a, b in pairs)
                print(
                    f"{name:26} {now:5.1f} ms, {options.commit} {then:5.1f} ms; "
                    f"{middle:.2f} times as long ({low:.2f} to {high:.2f})"
                )


@contextmanager
def measures_of(checkout: Path) -> Iterator[dict[str, Callable[[], float]]]:
    """Start a cluster; yield functions that measure the seconds per request, by their names."""
    with subprocess.Popen(  # noqa: S603 - our own program
        [sys.executable, "-c", SERVE],
        cwd=checkout,
        env={**os.environ, "PYTHONPATH": str(checkout)},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as process:
        assert process.stdout is not None
        leader, follower = process.stdout.readline().split()
        yield {
            "write through the leader": lambda: statistics.median(times(writer(leader), 20)),
            "write through a follower": lambda: statistics.median(times(writer(follower), 20)),
            "linearizable read": lambda: statistics.median(times(reader(leader), 20)),
            f"write with {CLIENTS} clients": lambda: (
                1 / per_second(lambda: writer(leader), CLIENTS, 0.5)
            ),
        }


def writer(url: str) -> Callable[[int], object]:
    client = Client(url)
    return lambda number: client.ask("/change/", b"value %d" % number)


def reader(url: str) -> Callable[[int], object]:
    client = Client(url)
    return lambda _number: client.ask("/read/")


if __name__ == "__main__":
    main()
