"""The network itself: it is closed, it drops what it is told to, and it leaves nothing behind."""

from __future__ import annotations

import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from benchmarks.nodes import wait_for
from tests.system.installed.site import ROOT

from .firewall import Drop, dropping, open_connections, unacknowledged_bytes
from .network import ADDRESSES, NAMESPACES, SWITCH, Network, isolated_network, run

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("network")]

ARRIVAL_SECONDS = 30.0


@pytest.fixture
def sockets() -> Iterator[ExitStack]:
    with ExitStack() as stack:
        yield stack


def socket_on(network: Network, host: str, kind: int) -> socket.socket:
    with network.on(host):
        made = socket.socket(type=kind)
    made.settimeout(ARRIVAL_SECONDS)
    made.bind((ADDRESSES[host], 0))
    return made


def test_no_namespace_has_a_route_out(network: Network) -> None:
    for host in (SWITCH, *ADDRESSES):
        assert network.routes(host) == ["192.0.2.0/24"]


def test_the_test_itself_sees_only_the_switch() -> None:
    with_address = run("ip", "-4", "-oneline", "address")
    assert [line.split()[1] for line in with_address.splitlines()] == ["lo", "switch"]


def test_packets_are_dropped_in_one_direction_and_counted(
    network: Network, sockets: ExitStack
) -> None:
    a = sockets.enter_context(socket_on(network, "a", socket.SOCK_DGRAM))
    b = sockets.enter_context(socket_on(network, "b", socket.SOCK_DGRAM))
    with dropping(network, [Drop("a", "b")]) as count_dropped:
        b.sendto(b"the other direction", a.getsockname())
        assert a.recv(100) == b"the other direction"
        assert count_dropped() == 0
        a.sendto(b"dropped", b.getsockname())
        assert wait_for(count_dropped) == 1
    a.sendto(b"afterwards", b.getsockname())
    assert b.recv(100) == b"afterwards"


def test_open_connection_goes_silent_while_a_new_one_works(
    network: Network, sockets: ExitStack
) -> None:
    server = sockets.enter_context(socket_on(network, "b", socket.SOCK_STREAM))
    server.listen()

    def connect() -> tuple[socket.socket, socket.socket]:
        client = sockets.enter_context(socket_on(network, "a", socket.SOCK_STREAM))
        client.connect(server.getsockname())
        return client, sockets.enter_context(server.accept()[0])

    old_client, old_server = connect()
    with dropping(network, open_connections(network, "a", "b")) as count_dropped:
        old_client.sendall(b"old")
        wait_for(count_dropped)
        new_client, new_server = connect()
        new_client.sendall(b"new")
        assert new_server.recv(100) == b"new"
        with pytest.raises(BlockingIOError):  # no data, and no end of the connection
            old_server.recv(100, socket.MSG_DONTWAIT)


def test_data_of_a_closed_connection_is_known_to_be_late_until_it_arrives(
    network: Network, sockets: ExitStack
) -> None:
    server = sockets.enter_context(socket_on(network, "b", socket.SOCK_STREAM))
    server.listen()
    client = sockets.enter_context(socket_on(network, "c", socket.SOCK_STREAM))
    client.connect(server.getsockname())
    accepted = sockets.enter_context(server.accept()[0])
    with dropping(network, [Drop("c", "b")]):
        client.sendall(b"late")
        client.close()
        assert unacknowledged_bytes(network, "c") >= len(b"late")
    wait_for(lambda: not unacknowledged_bytes(network, "c"))
    assert accepted.recv(100, socket.MSG_DONTWAIT) == b"late"


def test_namespace_that_makes_a_network_is_not_changed(network: Network) -> None:
    def configuration() -> list[str]:
        with network.on(SWITCH):
            commands = ("ip -4 -oneline address", "ip -4 route show table all", "nft list ruleset")
            return [str(socket.if_nameindex()), *(run(*command.split()) for command in commands)]

    before = configuration()
    with isolated_network() as inner, dropping(inner, [Drop("a", "b")]):
        assert configuration() == before


def namespaces_of(prefix: str) -> list[str]:
    return [path.name for path in NAMESPACES.glob(f"{prefix}-*")]


def test_nothing_is_left_after_a_failure() -> None:
    with pytest.raises(ZeroDivisionError), isolated_network() as network:  # noqa: PT012 - its end is tested
        assert len(namespaces_of(network.prefix)) == 4
        with network.on("a"):
            forgotten = subprocess.Popen(["sleep", "60"])  # noqa: S607
        raise ZeroDivisionError
    assert forgotten.wait() == -signal.SIGKILL
    assert namespaces_of(network.prefix) == []


KILLED = """
import os, signal
from tests.system.hosts.network import isolated_network

with isolated_network() as network:
    print(network.prefix, flush=True)
    os.kill(os.getpid(), signal.SIGKILL)
"""


def test_nothing_is_left_after_the_test_was_killed() -> None:
    ended = subprocess.run(  # noqa: S603 - our own script
        [sys.executable, "-c", KILLED], cwd=ROOT, capture_output=True, text=True, check=False
    )
    assert ended.returncode == -signal.SIGKILL, ended.stderr
    wait_for(lambda: not namespaces_of(ended.stdout.strip()))
