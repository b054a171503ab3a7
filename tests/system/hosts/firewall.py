"""Drops packets between the hosts with nftables, and counts them.

They are dropped where they arrive. Dropping them where they leave would give the sender an error.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from .network import ADDRESSES, Network, run

TABLE = """
table ip faults {
    chain arriving {
        type filter hook input priority 0;
        %s
    }
}
"""


@dataclass(frozen=True)
class Drop:
    """The packets from one host to another that match an expression of nftables, or all."""

    sender: str
    receiver: str
    matching: str = ""

    @property
    def rule(self) -> str:
        return f"ip saddr {ADDRESSES[self.sender]} {self.matching} counter drop"


@contextmanager
def dropping(network: Network, drops: Sequence[Drop]) -> Iterator[Callable[[], int]]:
    """Drop these packets during the block. Yields a function that asks the kernel for a count."""
    receivers = sorted({drop.receiver for drop in drops})
    with ExitStack() as tables:
        for host in receivers:
            rules = "\n".join(drop.rule for drop in drops if drop.receiver == host)
            _nft(network, host, TABLE % rules)
            tables.callback(_nft, network, host, "delete table ip faults")
        yield lambda: sum(_count_dropped(network, host) for host in receivers)


def open_connections(network: Network, sender: str, receiver: str) -> list[Drop]:
    """The packets from `sender` in each connection that is open between the two hosts now."""
    command = ("ss", "--tcp", "--numeric", "--no-header", "state", "established")
    listing = _run_on(network, sender, *command, "dst", ADDRESSES[receiver])
    drops = []
    for line in listing.splitlines():
        *_queues, local, remote = line.split()
        local_port = local.rpartition(":")[2]
        remote_port = remote.rpartition(":")[2]
        drops.append(Drop(sender, receiver, f"tcp sport {local_port} tcp dport {remote_port}"))
    return drops


def unacknowledged_bytes(network: Network, host: str) -> int:
    """How much TCP is still trying to deliver from this host, also on closed connections."""
    listing = _run_on(network, host, "ss", "--tcp", "--numeric", "--no-header")
    total = 0
    for line in listing.splitlines():
        _state, _receive_queue, send_queue, *_addresses = line.split()
        total += int(send_queue)
    return total


def _count_dropped(network: Network, host: str) -> int:
    listing = _run_on(network, host, "nft", "--json", "list", "table", "ip", "faults")
    rules = [item["rule"] for item in json.loads(listing)["nftables"] if "rule" in item]
    counters = [part["counter"] for rule in rules for part in rule["expr"] if "counter" in part]
    return sum(counter["packets"] for counter in counters)


def _nft(network: Network, host: str, script: str) -> None:
    _run_on(network, host, "nft", "--file", "-", script=script)


def _run_on(network: Network, host: str, *words: str, script: str | None = None) -> str:
    return run("ip", "netns", "exec", network.namespace(host), *words, script=script)
