"""Packets that vanish without a trace. No sender gets an error, and no connection is closed.

A proxy cannot do this, because its kernel still accepts connections and acknowledges their data.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from benchmarks.nodes import wait_for
from tests.system.faults.registry import Fault, Proof

from .firewall import Drop, dropping, open_connections
from .servers import Servers

LARGE_PACKETS = "ip length > 1000"
ONE_IN_TEN = "numgen random mod 10 == 0"

PROGRESS_ENTRIES = 10
PROGRESS_SECONDS = 60.0


@dataclass(frozen=True)
class PacketLoss:
    """Which packets are dropped, and for how long."""

    choose: Callable[[Servers], list[Drop]]
    seconds: float = 8.0
    leaves_a_majority: bool = True
    """Whether two nodes can still talk to each other. They must then go on committing changes."""

    def as_fault(self, name: str) -> Fault:
        return Fault(name, self._hold, self.seconds)

    @contextmanager
    def _hold(self, servers: Servers) -> Iterator[Proof]:
        with dropping(servers.network, self.choose(servers)) as count_dropped:

            def proof() -> str:
                count = count_dropped()
                return f"{count} packets were dropped" if count else ""

            yield proof
            if self.leaves_a_majority:
                _require_progress(servers)


def _require_progress(servers: Servers) -> None:
    """Wait until entries are committed that no node has yet. Raises TimeoutError."""
    target = max(state.last_log_index for state in servers.states().values()) + PROGRESS_ENTRIES

    def is_committed() -> bool:
        return any(state.commit_index >= target for state in servers.states().values())

    wait_for(is_committed, PROGRESS_SECONDS)


# -- in both directions


def leader_alone(servers: Servers) -> list[Drop]:
    leader = servers.wait_for_leader()
    return [Drop(*pair) for pair in servers.between([leader], servers.node_ids)]


def follower_alone(servers: Servers) -> list[Drop]:
    follower = random.choice(servers.followers())
    return [Drop(*pair) for pair in servers.between([follower], servers.node_ids)]


def single_link(servers: Servers) -> list[Drop]:
    leader = servers.wait_for_leader()
    follower = random.choice(servers.followers())
    return [Drop(*pair) for pair in servers.between([leader], [follower])]


def everything(servers: Servers) -> list[Drop]:
    return [Drop(*pair) for pair in servers.all_pairs()]


def one_packet_in_ten(servers: Servers) -> list[Drop]:
    return [Drop(*pair, ONE_IN_TEN) for pair in servers.all_pairs()]


def large_packets_of_a_follower(servers: Servers) -> list[Drop]:
    """As on a path with a wrong MTU: connections open, but long messages never arrive."""
    follower = random.choice(servers.followers())
    return [Drop(*pair, LARGE_PACKETS) for pair in servers.between([follower], servers.node_ids)]


# -- in one direction


def from_the_leader(servers: Servers) -> list[Drop]:
    leader = servers.wait_for_leader()
    return [Drop(*pair) for pair in servers.pairs([leader], servers.node_ids)]


def to_the_leader(servers: Servers) -> list[Drop]:
    """Requests that it sends on open connections still arrive, but it gets no answers."""
    leader = servers.wait_for_leader()
    return [Drop(*pair) for pair in servers.pairs(servers.node_ids, [leader])]


def calls_to_the_leader(servers: Servers) -> list[Drop]:
    """As behind a firewall that lets the leader connect to the others, but not the reverse."""
    leader = servers.wait_for_leader()
    return [Drop(*pair, "tcp dport 443") for pair in servers.pairs(servers.node_ids, [leader])]


# -- while a connection is open


def all_open_connections(servers: Servers) -> list[Drop]:
    """As after the restart of a firewall: it has forgotten them, but allows new connections."""
    drops = []
    for sender, receiver in servers.all_pairs():
        drops += open_connections(servers.network, sender, receiver)
    return drops


def answers_on_open_connections(servers: Servers) -> list[Drop]:
    """The next request on each of them is carried out, but its sender never learns that."""
    return [drop for drop in all_open_connections(servers) if "sport 443 " in drop.matching]


LOSSES = {
    "leader alone": PacketLoss(leader_alone),
    # By then TCP waits so long between two attempts that old connections are of no use.
    "follower alone for a minute": PacketLoss(follower_alone, seconds=60),
    "single link": PacketLoss(single_link),
    "everything": PacketLoss(everything, seconds=14, leaves_a_majority=False),
    "one packet in ten": PacketLoss(one_packet_in_ten),
    "large packets of a follower": PacketLoss(large_packets_of_a_follower),
    "from the leader": PacketLoss(from_the_leader),
    "to the leader": PacketLoss(to_the_leader),
    "calls to the leader": PacketLoss(calls_to_the_leader),
    "all open connections": PacketLoss(all_open_connections),
    "answers on open connections": PacketLoss(answers_on_open_connections),
}
