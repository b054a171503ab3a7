"""Three hosts and a switch, each in a Linux network namespace of its own.

The test itself works in the namespace of the switch. No namespace has a route to anywhere else,
and the machine's own namespace gets no interface, address, route or rule.
"""

from __future__ import annotations

import ctypes
import json
import os
import subprocess
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

ADDRESSES = {"a": "192.0.2.1", "b": "192.0.2.2", "c": "192.0.2.3"}
"""As in docs/cluster/three-servers.md."""

SWITCH = "switch"
SWITCH_ADDRESS = "192.0.2.100"

NAMESPACES = Path("/run/netns")
CLONE_NEWNET = 0x40000000

CLEAN_UP = """
read -r _
switch=$1; shift
for host; do
    test -e "/run/netns/$host" || continue
    ip netns pids "$host" | grep -vx "$PPID" | xargs --no-run-if-empty kill -KILL
    ip netns delete "$host"
done
test ! -e "/run/netns/$switch" || ip netns delete "$switch"
"""
"""Waits for the end of its input, which also comes if the test is killed."""


class NotAllowedError(Exception):
    """This process may not make network namespaces."""


def run(*words: str, script: str | None = None) -> str:
    """Run a program in the current thread's namespace, and return what it prints."""
    ended = subprocess.run(  # noqa: S603 - our own command
        words, input=script, capture_output=True, text=True, timeout=60, check=False
    )
    assert ended.returncode == 0, f"{words}\n{script or ''}\n{ended.stderr}"
    return ended.stdout


@dataclass(frozen=True)
class Network:
    """The namespaces whose names begin with `prefix`."""

    prefix: str

    def namespace(self, host: str) -> str:
        return f"{self.prefix}-{host}"

    @contextmanager
    def on(self, host: str) -> Iterator[None]:
        """Move this thread to a host. The threads and processes that it starts there stay there."""
        with Path("/proc/thread-self/ns/net").open("rb") as previous:
            with (NAMESPACES / self.namespace(host)).open("rb") as target:
                _enter_namespace(target.fileno())
            try:
                yield
            finally:
                _enter_namespace(previous.fileno())

    def ip(self, host: str, command: str) -> str:
        return run("ip", "-netns", self.namespace(host), *command.split())

    def routes(self, host: str) -> list[str]:
        """The destinations that the host can send to."""
        found = json.loads(self.ip(host, "-json route show"))
        return [route["dst"] for route in found]


def _enter_namespace(descriptor: int) -> None:
    """Like `os.setns`, which needs Python 3.12."""
    if ctypes.CDLL(None, use_errno=True).setns(descriptor, CLONE_NEWNET) != 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))


@contextmanager
def isolated_network() -> Iterator[Network]:
    """Make the network, and run the block on its switch. Raises NotAllowedError.

    Afterwards the namespaces are deleted, and any process that is left on a host is killed.
    """
    network = Network(f"raft-config-{uuid.uuid4().hex[:12]}")
    names = [network.namespace(host) for host in (SWITCH, *ADDRESSES)]
    command = ["sh", "-c", CLEAN_UP, "clean-up", *names]
    # In a session of its own, so that Ctrl-C does not end it.
    with subprocess.Popen(command, stdin=subprocess.PIPE, start_new_session=True):  # noqa: S603 - our own script
        _add_switch(network)
        for host in ADDRESSES:
            _add_host(network, host)
        with network.on(SWITCH):
            yield network


def _add_switch(network: Network) -> None:
    try:
        run("ip", "netns", "add", network.namespace(SWITCH))
        network.ip(SWITCH, "link add switch type bridge")
    except AssertionError as error:
        if "not permitted" in str(error) or "Permission denied" in str(error):
            raise NotAllowedError(str(error)) from error
        raise
    _configure(network, SWITCH, "switch", SWITCH_ADDRESS)


def _add_host(network: Network, host: str) -> None:
    namespace = network.namespace(host)
    run("ip", "netns", "add", namespace)
    network.ip(SWITCH, f"link add to-{host} type veth peer name eth0 netns {namespace}")
    network.ip(SWITCH, f"link set to-{host} master switch up")
    _configure(network, host, "eth0", ADDRESSES[host])


def _configure(network: Network, host: str, interface: str, address: str) -> None:
    network.ip(host, "link set lo up")
    network.ip(host, f"link set {interface} addrgenmode none")  # no IPv6, which no rule would drop
    network.ip(host, f"address add {address}/24 dev {interface}")
    network.ip(host, f"link set {interface} up")
