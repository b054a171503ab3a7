"""A node cannot be reached: its servers, its address, its certificate, or the way to it."""

from __future__ import annotations

import shutil
import signal
import socket

import pytest

from benchmarks.nodes import wait_for
from demo_site import processes
from demo_site.cluster import HOST
from tests.app.transport.certificates import make_certificate

from .network import (
    BEHIND_NGINX,
    COUNT,
    Servers,
    await_health,
    change,
    led_by,
    logging,
    see,
    type_until_done,
)
from .operator import refusal

pytestmark = BEHIND_NGINX


@pytest.mark.follows("node-unreachable", "With `Connection refused`")
def test_node_catches_up_once_something_listens_at_its_url(servers: Servers) -> None:
    proxy = servers.proxies["c"]
    proxy.stop()
    see(servers, "a", "node-unreachable", "Node c", "Connection refused")
    value = change(servers)
    assert proxy.url in servers.do("a", "raft_members", "list")
    proxy.start()
    await_health(servers, value)


@pytest.mark.follows("node-silent", "own-url-fails", "`status 500`", "The node checks its own URL")
def test_node_may_lead_again_once_its_web_server_is_started(servers: Servers) -> None:
    with logging(servers, "c", "This node does not lead, because its own URL"):
        servers.stop("c", processes.WEB)
    see(servers, "a", "node-silent", "status 502", "Run `raft_doctor` on node c")
    assert "own-url-fails" in refusal(servers, "c", "raft_doctor")
    value = change(servers)
    with logging(servers, "c", "This node may lead again"):
        servers.start_one("c", processes.WEB)
    await_health(servers, value)


@pytest.mark.follows("not-at-own-url", "own-url-fails", "The node checks its own URL")
def test_node_may_lead_again_once_its_own_url_is_corrected(servers: Servers) -> None:
    mistyped = servers.proxies["c"].url + "s"
    servers.configure("c", f"RAFT_CONFIG['PEERS']['c'] = {mistyped!r}")
    see(servers, "a", "not-at-own-url", "Run `raft_doctor` on node c")
    see(servers, "c", "own-url-fails", mistyped)
    value = change(servers)
    wait_for(servers.are_level)  # the others use the URL in the member list
    servers.configure("c")
    await_health(servers, value)


@pytest.mark.follows("node-unreachable", "no-way-back")
def test_node_that_has_moved_catches_up_after_set_url(servers: Servers) -> None:
    """Its settings change last. With the new URL in them, it would announce the move by itself."""
    proxy = servers.proxies["b"]
    old = proxy.url
    proxy.stop()
    proxy.port += COUNT
    proxy.start()
    see(servers, "a", "node-unreachable", old, "raft_members set-url")
    see(servers, "b", "no-way-back", old, "raft_members set-url")
    value = change(servers)
    type_until_done(servers, "a", "raft_members", "set-url", "b", proxy.url, "--yes")
    for node_id in "abc":
        servers.configure(node_id)  # PEERS
    await_health(servers, value)


@pytest.mark.follows("node-unreachable", "A firewall drops the packets")
def test_node_catches_up_once_its_packets_are_no_longer_dropped(servers: Servers) -> None:
    """The firewall is a socket whose queue is full: the kernel drops the packets for it."""
    proxy = servers.proxies["c"]
    proxy.stop()
    with socket.create_server((HOST, proxy.port), backlog=0):
        see(servers, "a", "node-unreachable", "Node c", "does not answer: timed out")
        value = change(servers)
    proxy.start()
    await_health(servers, value)


@pytest.mark.follows("node-silent", "A firewall drops the packets")
def test_overloaded_node_catches_up_once_it_has_time(servers: Servers) -> None:
    """The load is SIGSTOP: the web server gets no time at all."""
    *_, web = (child for child in servers.children["c"] if child.kind == processes.WEB)
    web.signal_group(signal.SIGSTOP)
    see(servers, "a", "node-silent", "Node c", "does not answer in time")
    see(servers, "c", "own-url-fails", "does not answer in time")
    value = change(servers)
    web.signal_group(signal.SIGCONT)
    await_health(servers, value)


@pytest.mark.follows("leader-not-heard", "node-not-heard", "no-way-back")
def test_every_node_points_to_the_one_connection_that_is_broken(servers: Servers) -> None:
    """All nodes have one address here, so nginx cuts the connections that carry the name of a."""
    with led_by(servers, "a"):
        servers.proxies["c"].add("if ($http_raft_sender = a) { return 444; }")
        see(servers, "b", "node-not-heard", "between node a and node c")
        see(servers, "c", "leader-not-heard", "`raft_doctor` on node a")
        see(servers, "c", "no-way-back", "Node a cannot reach")
        see(servers, "a", "node-silent", "Node c", "closed connection")
        value = change(servers)
        servers.proxies["c"].reload()
    await_health(servers, value)


@pytest.mark.follows("way-back-unknown")
def test_way_back_is_known_once_the_node_is_less_busy(servers: Servers) -> None:
    """For one kind of request, nginx answers as it does when there are too many."""
    value = change(servers)
    servers.proxies["c"].add("location = /raft/rpc/probe/ { return 503; }")
    see(servers, "a", "way-back-unknown", "Node c", "again in a moment")
    servers.proxies["c"].reload()
    await_health(servers, value)


@pytest.mark.follows("node-refuses", "With `certificate verify failed`")
def test_node_with_a_certificate_of_its_own_catches_up_with_the_common_one(
    servers: Servers,
) -> None:
    proxy = servers.proxies["c"]
    make_certificate(proxy.certificate, "another")
    proxy.reload()
    said = see(servers, "a", "node-refuses", "certificate verify failed")
    assert f"Node a does not trust the certificate of {proxy.url}" in said
    assert "messages are refused" not in said
    value = change(servers)
    shutil.copy(servers.proxies["a"].certificate, proxy.certificate)
    proxy.reload()
    await_health(servers, value)


@pytest.mark.follows("certificate-expires")
def test_certificate_that_expires_within_two_weeks_is_reported_until_it_is_renewed(
    servers: Servers,
) -> None:
    own, proxy = servers.proxies["a"], servers.proxies["c"]
    common = own.certificate.read_text()
    make_certificate(proxy.certificate, "expiring", days=13)
    own.certificate.write_text(common + proxy.certificate.read_text())  # node a trusts both
    proxy.reload()
    wait_for(lambda: "certificate-expires" in servers.manage("a", "raft_doctor").stdout)
    said = servers.manage("a", "raft_doctor").stdout
    assert "The certificate of node c expires soon" in said
    assert "The certificate of node b is valid until" in said
    for server in (own, proxy):
        server.certificate.write_text(common)
    proxy.reload()
    await_health(servers, change(servers))


@pytest.mark.follows("refused-by-members", "With `certificate verify failed`")
def test_node_can_make_changes_once_it_trusts_the_issuer(servers: Servers) -> None:
    servers.configure("c", "del os.environ['SSL_CERT_FILE']")
    see(servers, "c", "refused-by-members", "(a, b)")
    see(servers, "c", "node-refuses", "does not trust", "SSL_CERT_FILE")
    servers.configure("c")
    await_health(servers, change(servers, "c"))


@pytest.mark.follows("With `certificate verify failed`")
def test_node_catches_up_once_its_port_speaks_tls(servers: Servers) -> None:
    proxy = servers.proxies["c"]
    proxy.stop()
    proxy.start((" ssl;", ";"))
    see(servers, "a", "node-refuses", "WRONG_VERSION_NUMBER")
    value = change(servers)
    proxy.stop()
    proxy.start()
    await_health(servers, value)
