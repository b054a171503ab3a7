"""HAProxy, configured as in deployment.md, stands before three nodes that lose packets."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from tests.system.faults.sessions import direct_session
from tests.system.installed.site import PATIENCE_SECONDS, blocks, eventually, stop

from .faults import everything, leader_alone
from .firewall import dropping
from .network import ADDRESSES, SWITCH_ADDRESS, run
from .servers import Servers

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.long,
    pytest.mark.skipif(shutil.which("haproxy") is None, reason="haproxy is not installed"),
]

(CONFIGURATION,) = blocks(
    "docs/cluster/deployment.md", "Keep visitors away from a node that is cut off", "text"
)


class LoadBalancer:
    """HAProxy on the switch, with its files in `folder`."""

    def __init__(self, folder: Path) -> None:
        self.certificate = folder / "certificate.pem"
        self.log = folder / "haproxy.log"

    def visit(self) -> set[str]:
        """The nodes that answer six visitors, none of whom may get an error."""
        url = f"https://{SWITCH_ADDRESS}/node.json"
        nodes = set()
        with direct_session(self.certificate) as visitor:
            for _ in range(6):
                response = visitor.get(url, headers={"Host": ADDRESSES["a"]}, timeout=30)
                assert response.status_code == 200, self.log.read_text()
                nodes.add(response.json()["node_id"])
        return nodes

    def wait_until_visitors_reach(self, nodes: set[str]) -> None:
        wait_for(lambda: self.visit() == nodes, PATIENCE_SECONDS)

    def has_removed(self, server: str) -> bool:
        return f"Server {server} is DOWN" in self.log.read_text()


@pytest.fixture(scope="module")
def servers(servers: Servers) -> Servers:
    """Their nginx lets the load balancer in."""
    for machine in servers.machines.values():
        file = machine.root / "etc/nginx/conf.d/shop.conf"
        file.write_text(file.read_text().replace("deny all;", f"allow {SWITCH_ADDRESS}; deny all;"))
        machine.reload_nginx()
    return servers


@pytest.fixture
def balancer(servers: Servers, tmp_path: Path) -> Iterator[LoadBalancer]:
    eventually(servers.is_healthy, "The three nodes did not become healthy.")
    balancer = LoadBalancer(tmp_path)
    key = tmp_path / "key.pem"
    run(
        *("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=site"),
        *("-addext", f"subjectAltName=IP:{SWITCH_ADDRESS}"),
        *("-keyout", str(key), "-out", str(balancer.certificate)),
    )
    (tmp_path / "site.pem").write_text(balancer.certificate.read_text() + key.read_text())
    shutil.copy(servers.certificate, tmp_path / "nodes.pem")
    (tmp_path / "haproxy.cfg").write_text(CONFIGURATION.replace("/etc/haproxy", str(tmp_path)))
    command = ["haproxy", "-n", "100", "-f", str(tmp_path / "haproxy.cfg")]
    with balancer.log.open("wb") as log:
        process = subprocess.Popen(command, stderr=log, start_new_session=True)  # noqa: S603 - ours
    try:
        wait_for(lambda: f"{SWITCH_ADDRESS}:443" in run("ss", "--listening", "--tcp", "--numeric"))
        balancer.wait_until_visitors_reach({"a", "b", "c"})
        yield balancer
    finally:
        stop(process)


def test_leader_that_is_cut_off_gets_no_visitors_until_it_is_back(
    servers: Servers, balancer: LoadBalancer
) -> None:
    survivors = set(servers.followers())
    with dropping(servers.network, leader_alone(servers)):
        balancer.wait_until_visitors_reach(survivors)
        assert not any(balancer.has_removed(f"confirmed/{host}") for host in survivors)
        # The plain check has not noticed anything.
        assert not any(balancer.has_removed(f"fallback/{host}") for host in servers.node_ids)
    balancer.wait_until_visitors_reach({"a", "b", "c"})


def test_site_stays_up_without_a_majority(servers: Servers, balancer: LoadBalancer) -> None:
    def are_all_too_old() -> bool:
        balancer.visit()
        return all(balancer.has_removed(f"confirmed/{host}") for host in servers.node_ids)

    with dropping(servers.network, everything(servers)):
        wait_for(are_all_too_old, PATIENCE_SECONDS)
        assert balancer.visit() == {"a", "b", "c"}


def test_only_a_get_is_repeated_when_a_web_server_is_down(
    servers: Servers, balancer: LoadBalancer
) -> None:
    """Its health check still passes, as in the first seconds of a restart."""
    machine = servers.machines["a"]
    file = machine.root / "etc/nginx/conf.d/shop.conf"
    original = file.read_text()
    file.write_text(original.replace("server {", "server { location = /node.json { return 502; }"))
    try:
        machine.reload_nginx()
        assert balancer.visit() == {"b", "c"}
        with direct_session(balancer.certificate) as visitor:
            visitor.headers["Host"] = ADDRESSES["a"]
            url = f"https://{SWITCH_ADDRESS}/node.json"
            assert 502 in [visitor.post(url, timeout=30).status_code for _ in range(6)]
    finally:
        file.write_text(original)
        machine.reload_nginx()
