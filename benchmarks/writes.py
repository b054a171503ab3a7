"""How long a replicated write takes beside etcd, with three nodes of each and one client.

All are asked over HTTP, in turn. "Two rows" is what no agreement between Django processes can be
faster than: a view that flushes a row to its own disk, and then to that of one peer.
"""

from __future__ import annotations

import argparse
import statistics
from collections.abc import Callable
from contextlib import closing

from .beside import etcd
from .beside.load import Client, times
from .nodes import Nodes, running


def main() -> None:
    """Print the median of each, and the median of its ratios to etcd round by round."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--writes", type=int, default=40)
    options = parser.parse_args()
    etcd.install()
    with (
        closing(etcd.Etcd()) as theirs,
        running(settings_module="benchmarks.beside.site_settings") as nodes,
    ):
        writers = writers_of(theirs, nodes)
        for write in writers.values():
            times(write, options.writes)
        found = [
            {name: times(write, options.writes) for name, write in writers.items()}
            for _ in range(options.rounds)
        ]
    medians = [{name: statistics.median(taken) for name, taken in run.items()} for run in found]
    for name in writers:
        taken = sorted(seconds for run in found for seconds in run[name])
        ratio = statistics.median(run[name] / run["etcd"] for run in medians)
        print(
            f"{name:18}  fastest tenth {1000 * taken[len(taken) // 10]:5.1f} ms, "
            f"median {1000 * statistics.median(taken):5.1f} ms; {ratio:.2f} times etcd"
        )


def writers_of(theirs: etcd.Etcd, nodes: Nodes) -> dict[str, Callable[[int], object]]:
    """Return what makes one change, by what is measured."""
    leader = nodes.wait_for_leader()
    follower = next(node_id for node_id in nodes.agents if node_id != leader)
    at_etcd = Client(theirs.urls[theirs.leader() or 0])
    at_leader, at_follower = (
        Client(nodes.cluster.node(node_id).site_url) for node_id in (leader, follower)
    )
    return {
        "etcd": lambda n: etcd.put(at_etcd, f"value {n}"),
        "through the leader": lambda n: at_leader.ask("/change/", b"value %d" % n),
        "through a follower": lambda n: at_follower.ask("/change/", b"other %d" % n),
        "two rows": lambda n: at_leader.ask("/bare/rows/", b"value %d" % n),
    }


if __name__ == "__main__":
    main()
