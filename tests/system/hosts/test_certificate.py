"""The nodes' certificate is renewed by the commands of docs/cluster/three-servers.md."""

from __future__ import annotations

import ssl

import pytest

from tests.system.installed.machines import PAGE, RENEW
from tests.system.installed.site import blocks, eventually

from .network import ADDRESSES
from .servers import Servers, with_addresses

pytestmark = [pytest.mark.e2e, pytest.mark.long]


def presented(servers: Servers, *, to: str) -> set[str]:
    """The certificates of all nodes. Raises SSLError if the host `to` does not trust one."""
    trusted = str(servers.machines[to].root / "etc/shop/tls.pem")
    return {
        ssl.get_server_certificate((address, 443), ca_certs=trusted, timeout=30)
        for address in ADDRESSES.values()
    }


def require_change_to_reach_all(servers: Servers, host: str) -> None:
    def make_change() -> bool:
        with servers.network.on(host):
            ended = servers.machines[host].manage("raft_config", "set", "BANNER", host)
        return ended.returncode == 0

    def nodes_with(index: int) -> list[str]:
        return [name for name, state in servers.states().items() if state.last_applied >= index]

    eventually(make_change, f"No change is possible on {host}.")
    index = servers.states()[host].last_applied
    eventually(lambda: nodes_with(index) == servers.node_ids, "A node is cut off.")


def test_no_node_is_cut_off_while_the_certificate_is_renewed(servers: Servers) -> None:
    prepare, *rounds = blocks(PAGE, RENEW, "console")
    old = servers.certificate.read_text()
    servers.project.follow(with_addresses(prepare))
    new = servers.certificate.read_text()
    assert new != old

    for number, commands in enumerate(rounds, 1):
        assert commands.endswith("systemctl reload nginx\n")
        for machine in servers.machines.values():
            machine.follow(RENEW, number)
            machine.reload_nginx()
            for caller in servers.node_ids:
                assert presented(servers, to=caller) <= {old, new}
        require_change_to_reach_all(servers, "a")

    assert presented(servers, to="a") == {new}
    for host, machine in servers.machines.items():
        assert (machine.root / "etc/shop/tls.pem").read_text() == new
        assert not any("certificate verify failed" in log.read_text() for log in servers.logs(host))
