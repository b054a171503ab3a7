"""One node is on another continent: 150 ms each way, and TLS."""

from __future__ import annotations

import json
import socket
import time

import pytest

from tests.system.installed.site import eventually

from .distance import far_away
from .network import ADDRESSES
from .servers import Servers
from .test_certificate import require_change_to_reach_all

pytestmark = [pytest.mark.e2e, pytest.mark.long]

ONE_WAY_SECONDS = 0.15


def test_distant_node_gets_changes_and_is_called_healthy_on_every_host(servers: Servers) -> None:
    distant = servers.followers()[0]
    with far_away(servers.network, distant, ONE_WAY_SECONDS):
        begun_at = time.monotonic()
        socket.create_connection((ADDRESSES[distant], 443), timeout=30).close()
        assert time.monotonic() - begun_at >= 2 * ONE_WAY_SECONDS

        for host, machine in servers.machines.items():
            require_change_to_reach_all(servers, host)
            with servers.network.on(host):
                eventually(machine.is_healthy, f"raft_status on {host} does not exit with 0.")
                members = json.loads(machine.manage("raft_status", "--json").stdout)["members"]
            assert [member["answers"] for member in members] == [True] * 3
