"""Three nodes as three-servers.md sets them up: each behind its own nginx, with TLS."""

from __future__ import annotations

import re
import shutil
import signal
import subprocess
import tempfile
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import asdict
from pathlib import Path

import pytest

from benchmarks.nodes import free_ports, wait_for
from demo_site import cluster as clusters
from demo_site.cluster import HOST, Node
from tests.app.transport.certificates import make_certificate
from tests.system.e2e.growing import Cluster, GrowingCluster
from tests.system.installed.site import blocks, stop

from .operator import REAL_NODES, SETTINGS, Operator, check

BEHIND_NGINX = [
    *REAL_NODES,
    pytest.mark.skipif(shutil.which("nginx") is None, reason="nginx is not installed"),
]
NGINX = """
user root; pid nginx.pid; daemon off; error_log nginx.log;
events {}
http {
access_log off;
client_body_temp_path body; proxy_temp_path proxy;
fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
%s
}
"""
COUNT = 3


class Proxy:
    """The nginx of one node, with the file of the manual."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.port = node.port + COUNT
        self.certificate = node.folder / "tls.pem"
        self._file = node.folder / "nginx.conf"

    @property
    def url(self) -> str:
        return f"https://{HOST}:{self.port}/raft"

    def start(self, *edits: tuple[str, str]) -> None:
        self._write(*edits)
        line = ["nginx", "-p", str(self.node.folder), "-c", str(self._file)]
        self._process = subprocess.Popen(line, start_new_session=True)  # noqa: S603 - ours
        wait_for((self.node.folder / "nginx.pid").exists)

    def stop(self) -> None:
        stop(self._process)

    def reload(self, *edits: tuple[str, str]) -> None:
        """Use the file of the manual, with these words replaced."""
        self._write(*edits)
        self._process.send_signal(signal.SIGHUP)

    def add(self, line: str) -> None:
        """Use the file of the manual, with one more line for the server."""
        self.reload(("location / {", f"{line}\nlocation / {{"))

    def _write(self, *edits: tuple[str, str]) -> None:
        (text,) = blocks("docs/cluster/three-servers.md", "2. Files for the servers", "nginx")
        text = re.sub(r"/etc/shop/tls\.\w+", str(self.certificate), text)
        ports = ("listen 443", f"listen {HOST}:{self.port}"), (":8001", f":{self.node.port}")
        for old, new in (*ports, *edits):
            assert old in text
            text = text.replace(old, new)
        self._file.write_text(NGINX % text)


class Servers(Cluster):
    """Nodes that call each other through their proxies."""

    def __init__(self, cluster: GrowingCluster, proxies: dict[str, Proxy]) -> None:
        self.proxies = proxies
        for node_id in proxies:
            self._write_settings(node_id, "")
        super().__init__(cluster)

    def configure(self, node_id: str, source: str = "") -> None:
        """Restart a node with these last lines in its settings."""
        self._write_settings(node_id, source)
        self.deploy(node_id)

    def _write_settings(self, node_id: str, source: str) -> None:
        own = self.proxies[node_id]
        peers = {peer: proxy.url for peer, proxy in self.proxies.items()}
        (own.node.folder / "local_settings.py").write_text(
            f"import os\nos.environ['SSL_CERT_FILE'] = {str(own.certificate)!r}\n"
            f"RAFT_CONFIG |= {{'URL': '', 'PEERS': {peers!r}}}\n{source}"
        )


@contextmanager
def three_servers() -> Iterator[Servers]:
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="raft-config-")))
        planned = clusters.plan(clusters.Request(folder, COUNT, free_ports(3 * COUNT)))
        cluster = GrowingCluster(**asdict(planned), settings_module=SETTINGS)
        certificate = make_certificate(folder / "tls.pem", "shop")
        proxies = {node.node_id: Proxy(node) for node in cluster.nodes}
        for proxy in proxies.values():
            proxy.node.folder.mkdir()
            shutil.copy(certificate, proxy.certificate)
            proxy.start()
            stack.callback(proxy.stop)
        servers = Servers(cluster, proxies)
        stack.callback(servers.close)
        await_health(servers, change(servers))
        yield servers


def see(nodes: Cluster, node_id: str, code: str, *words: str) -> str:
    """Text and remedy of a finding with these words, once this node has it."""
    found: list[dict[str, str]] = []

    def look() -> str | None:
        found[:] = Operator(nodes).wrong(node_id)
        texts = (
            f"{finding['text']} {finding['remedy']}" for finding in found if finding["code"] == code
        )
        return next((text for text in texts if all(word in text for word in words)), None)

    try:
        return wait_for(look)
    except TimeoutError:
        pytest.fail(f"Node {node_id} finds no {code} with {words}, but {found}")


@contextmanager
def logging(nodes: Cluster, node_ids: str, words: str) -> Iterator[None]:
    """After the block, wait for a new line with these words in the log of one of these nodes."""
    before = {node_id: nodes.events(node_id).count(words) for node_id in node_ids}
    yield
    wait_for(
        lambda: any(nodes.events(node_id).count(words) > before[node_id] for node_id in node_ids)
    )


def change(nodes: Cluster, node_id: str = "a", length: int = 0) -> str:
    """Give SHOP_NAME a new value, and return it."""
    request_id = uuid.uuid4().hex
    value = request_id.ljust(length, "x")
    agent = nodes.agents[node_id]
    wait_for(lambda: "error" not in agent.ask(set=value, request_id=request_id, timeout=10))
    return value


def await_health(nodes: Cluster, value: str) -> None:
    """Wait until no node finds a fault, and all have this value."""
    operator = Operator(nodes)

    def faults(node_id: str) -> list[dict[str, str]]:
        # A driver is late after each restart, and on a busy machine.
        return [finding for finding in operator.wrong(node_id) if finding["code"] != "driver-late"]

    for node_id in nodes.agents:
        try:
            wait_for(lambda node_id=node_id: not faults(node_id))
        except TimeoutError:  # noqa: PERF203 - to name the node
            pytest.fail(f"Node {node_id} still finds {faults(node_id)}")
    check(nodes, operator, value)


@contextmanager
def led_by(nodes: Cluster, leader: str) -> Iterator[None]:
    """Let only this node lead."""

    def drain(*options: str) -> None:
        for node_id in sorted(nodes.agents.keys() - {leader}):
            type_until_done(nodes, node_id, "raft_drain", node_id, "--yes", *options)

    drain()
    wait_for(lambda: nodes.leader() == leader)
    yield
    drain("--off")


def type_until_done(nodes: Cluster, node_id: str, *words: str) -> None:
    """An operation is refused during an election; a person would try again."""
    if all(nodes.manage(node_id, *words).returncode for _ in range(3)):
        nodes.do(node_id, *words)
