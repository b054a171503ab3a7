"""How long a cluster of three is without a leader after a kill -9; beside etcd if it is there.

busy      a change is made just before the kill, and the next one is sent at once
resting   the cluster rests, and a change is sent at once
unasked   the cluster rests, and nobody sends a change: the time until there is a new leader
"""

from __future__ import annotations

import argparse
import shutil
import statistics
import time
from contextlib import ExitStack, closing

from .beside import etcd
from .beside.load import Client
from .nodes import PROFILES, Nodes, running, wait_for


def main() -> None:
    """Kill the leader so many times, and print the times."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("--when", choices=("busy", "resting", "unasked"), default="busy")
    parser.add_argument("--profile", choices=PROFILES, default="default")
    options = parser.parse_args()
    times: dict[str, list[float]] = {}
    with ExitStack() as stack:
        nodes = stack.enter_context(running(settings_module=PROFILES[options.profile]))
        theirs = stack.enter_context(closing(etcd.Etcd())) if shutil.which("etcd") else None
        for number in range(options.kills):
            seconds = failover(nodes, options.when)
            print(f"kill {number + 1:3}: {seconds:.2f} s", flush=True)
            times.setdefault("raft_config", []).append(seconds)
            if theirs:
                times.setdefault("etcd", []).append(etcd_failover(theirs))
    for name, taken in times.items():
        print(f"{name}: median {statistics.median(taken):.2f} s, max {max(taken):.2f} s")


def failover(nodes: Nodes, when: str) -> float:
    """Kill the leader, and start it again afterwards; return the seconds until the next one."""
    wait_for(lambda: nodes.leader() is not None and nodes.are_level())
    leader = nodes.wait_for_leader()
    survivor = next(agent for node_id, agent in nodes.agents.items() if node_id != leader)
    survivor.ask(set="before the kill")
    if when != "busy":
        nodes.wait_for_rest()
    nodes.kill(leader)
    begun_at = time.perf_counter()
    if when == "unasked":
        wait_for(lambda: survivor.ask().get("leader") not in (None, leader), is_timed=True)
    elif error := survivor.ask(set="after the kill").get("error"):
        raise RuntimeError(error)
    seconds = time.perf_counter() - begun_at
    nodes.start(leader)
    return seconds


def etcd_failover(theirs: etcd.Etcd) -> float:
    """Kill etcd's leader, and start it again afterwards; return the seconds to the next write."""
    leader = theirs.leader() or 0
    theirs.kill(leader)
    begun_at = time.perf_counter()
    wait_for(lambda: _accepts(theirs.urls[leader - 1]))
    seconds = time.perf_counter() - begun_at
    theirs.start_again(leader)
    wait_for(lambda: theirs.leader() is not None)
    return seconds


def _accepts(url: str) -> bool:
    """Whether etcd takes a write now; without a leader it would let it wait for seven seconds."""
    try:
        etcd.put(Client(url, timeout_seconds=0.2), "after the kill")
    except (AssertionError, OSError):
        return False
    return True


if __name__ == "__main__":
    main()
