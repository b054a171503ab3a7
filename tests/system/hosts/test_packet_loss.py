"""The site of three-servers.md loses packets. It is judged as in tests/system/faults."""

from __future__ import annotations

import pytest

from tests.system.faults.run import make_run
from tests.system.faults.sessions import direct_session

from .faults import LOSSES, PacketLoss
from .firewall import Drop
from .servers import Servers

pytestmark = [pytest.mark.e2e, pytest.mark.long]


@pytest.mark.parametrize("name", LOSSES)
def test_nothing_is_lost_and_all_agree_after(servers: Servers, name: str) -> None:
    run = make_run(servers, LOSSES[name].as_fault(name))
    assert not run.violations, str(run)  # pytest shortens any message that is not a string


def test_run_in_which_no_packet_was_dropped_fails(servers: Servers) -> None:
    unused_port = PacketLoss(lambda _: [Drop("a", "b", "tcp dport 9")], seconds=1)
    run = make_run(servers, unused_port.as_fault("unused port"))
    assert run.violations == ["There is no proof that the fault happened."]


def test_nginx_lets_only_the_three_hosts_reach_a_node(servers: Servers) -> None:
    url = f"{servers.site_url('a')}raft/health/live"
    with direct_session(servers.certificate) as stranger:
        assert stranger.get(url, timeout=30).status_code == 403
    with servers.network.on("b"), direct_session(servers.certificate) as peer:
        assert peer.get(url, timeout=30).status_code == 200
