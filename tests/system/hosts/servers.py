"""The site of three-servers.md on the three hosts: nginx with TLS, gunicorn and `raft_node`.

It is installed by the page's own commands, with addresses in place of the host names. Its project
has the settings, state machines and views that the clients of tests/system/faults use.
"""

from __future__ import annotations

import re
import secrets
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from benchmarks.nodes import wait_for
from tests.system.e2e.databases import sqlite_rows
from tests.system.faults.observed import ObservedCluster
from tests.system.installed.machines import COPY, PAGE, SECRET, Machine, make_stand_ins, write_files
from tests.system.installed.site import ROOT, Site, blocks, eventually

from .firewall import unacknowledged_bytes
from .network import ADDRESSES, Network

LATE_SECONDS = 180.0
"""Linux waits up to two minutes before it sends a packet again."""

WORKLOAD = f"""
import sys

import raft_config  # from the wheel, before the repository is on the path

sys.path.insert(0, {str(ROOT)!r})
from tests.system.faults import settings as workload

INSTALLED_APPS += ["raft_config", "demo_site", "tests.system.faults"]
ROOT_URLCONF = workload.ROOT_URLCONF
PASSWORD_HASHERS = workload.PASSWORD_HASHERS
LOGGING = workload.LOGGING
RAFT_CONFIG = {{
    key: value
    for key, value in workload.RAFT_CONFIG.items()
    if key not in ("NODE_ID", "URL", "PEERS", "JOIN", "SECRETS", "ENCRYPTION_KEYS")
}}
"""
"""What makes this node a member of a cluster is left to the page."""


class Servers(ObservedCluster):
    """One node on each host."""

    database = "sqlite"

    def __init__(self, network: Network, machines: dict[str, Machine], project: Site) -> None:
        private = project.folder / "private"
        (secret,) = re.findall(r"RAFT_SECRET=(.+)", (private / "node.env").read_text())
        super().__init__(secret, certificate=private / "tls.pem")
        self.network = network
        self.machines = machines
        self.project = project

    @property
    def node_ids(self) -> list[str]:
        return list(self.machines)

    def site_url(self, node_id: str) -> str:
        return f"https://{ADDRESSES[node_id]}/"

    def rows(self, node_id: str, query: str) -> list[tuple]:
        return sqlite_rows(self.machines[node_id].root / "srv/shop/raft.sqlite3", query)

    def logs(self, node_id: str) -> list[Path]:
        return sorted(self.machines[node_id].root.rglob("*.log"))

    def wait_for_late_messages(self) -> None:
        """TCP goes on sending a request that its sender has given up.

        Such a change may take effect long after the fault. It must be judged with the run whose
        client sent it, because the next run would see a value that nobody wrote.
        """
        for host in self.node_ids:
            wait_for(lambda host=host: not unacknowledged_bytes(self.network, host), LATE_SECONDS)

    def is_healthy(self) -> bool:
        with self.network.on("a"):
            return self.machines["a"].is_healthy()


@contextmanager
def running(
    network: Network, python: Path, wheel: Path, folder: Path, *, mutant: str = ""
) -> Iterator[Servers]:
    """Install and start the site. `mutant` names a bug of faults/mutants.py to plant."""
    stand_ins = folder / "bin"
    make_stand_ins(stand_ins, machines=folder / "machines", wheel=wheel, python=python)
    machines = {host: Machine(folder / "machines" / host, stand_ins) for host in ADDRESSES}
    project = Site.start(python, folder / "project")
    project.environment["PATH"] = f"{stand_ins}:{project.environment['PATH']}"
    _copy_to_machines(project)
    servers = Servers(network, machines, project)
    with ExitStack() as services:
        for host, machine in machines.items():
            with network.on(host):
                machine.install(host)
                created = machine.manage("prepare_node")  # the user of the clients
                assert created.returncode == 0, created.stderr
        for host, machine in machines.items():
            machine.environment["MUTANT"] = mutant
            with network.on(host):
                services.enter_context(machine.running())
        eventually(servers.is_healthy, "The three nodes did not become healthy.")
        yield servers


def _copy_to_machines(project: Site) -> None:
    """Steps 1 to 4 of the page."""
    project.append("settings.py", WORKLOAD)
    write_files(project.folder, with_addresses)

    (make_secrets,) = blocks(PAGE, SECRET, "console")
    project.follow(with_addresses(make_secrets))
    with (project.folder / "private" / "node.env").open("a") as variables:
        variables.write(f"RAFT_KEY={secrets.token_urlsafe(32)}\n")
        variables.write("DATA_DIR=/srv/shop\n")  # where the workload's settings put a log

    (copy,) = blocks(PAGE, COPY, "console")
    project.follow(copy)


def with_addresses(text: str) -> str:
    text = text.replace("DNS:", "IP:")
    return re.sub(r"\b([abc])\.example\.com", lambda name: ADDRESSES[name[1]], text)
