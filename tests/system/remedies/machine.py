"""The machine of a real node: its logs, its pages, its database shell and its limits."""

from __future__ import annotations

import os
import sqlite3
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import pytest
import requests

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .operator import Operator, check, edit_settings, file_of

NEEDS_ROOT = pytest.mark.skipif(
    sys.platform != "linux" or os.geteuid() != 0, reason="it needs root on Linux"
)
OTHER_USER = 65534

WITHOUT_PRIVILEGES = """
import ctypes
assert ctypes.CDLL(None).capset((ctypes.c_uint32 * 2)(0x20080522, 0), (ctypes.c_uint32 * 6)()) == 0
"""
"""Settings that drop the capabilities of root, so that permissions apply as to any user."""


def deploy(nodes: Cluster, node_id: str, source: str) -> None:
    edit_settings(nodes, node_id, source)
    nodes.deploy(node_id)


def page(nodes: Cluster, node_id: str, path: str = "") -> requests.Response:
    """The answer of the web server, once that listens."""
    url = f"{nodes.cluster.node(node_id).site_url.rstrip('/')}/{path}"

    def answers() -> list[requests.Response]:
        with suppress(requests.ConnectionError), requests.Session() as session:
            session.trust_env = False
            return [session.get(url, timeout=60)]
        return []

    return wait_for(answers)[0]


def execute(nodes: Cluster, node_id: str, script: str) -> None:
    with closing(sqlite3.connect(file_of(nodes, node_id), timeout=60)) as shell:
        shell.executescript(script)


def check_healthy(nodes: Cluster, value: str) -> None:
    """Nothing is wrong, and every node has this SHOP_NAME."""
    operator = Operator(nodes)
    try:
        wait_for(operator.is_healthy)
    except TimeoutError:
        pytest.fail(str({node_id: operator.wrong(node_id) for node_id in nodes.agents}))
    for node_id in nodes.agents:
        wait_for(lambda node_id=node_id: page(nodes, node_id, "raft/health/ready").ok)
        wait_for(lambda node_id=node_id: nodes.agents[node_id].ask()["value"] == value)
    check(nodes, operator, value)


@contextmanager
def small_disk(megabytes: int) -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="raft-config-disk-") as folder:
        mount = ["mount", "-t", "tmpfs", "-o", f"size={megabytes}m,mode=700", "tmpfs", folder]
        if subprocess.run(mount, check=False).returncode:  # noqa: S603 - our own command
            pytest.skip("it needs the right to mount a file system (CAP_SYS_ADMIN)")
        try:
            yield Path(folder)
        finally:
            subprocess.run(["umount", "--lazy", folder], check=True)  # noqa: S603, S607 - the same
