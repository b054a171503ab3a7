"""A node cannot use its MariaDB."""

from __future__ import annotations

import getpass
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .operator import REAL_NODES, edit_settings, refusal, stop

pytestmark = REAL_NODES

SETTINGS = """
import pymysql

pymysql.install_as_MySQLdb()
DATABASES = {{"default": {{
    "ENGINE": "django.db.backends.mysql", "NAME": "shop", "USER": "root", "HOST": "{socket}",
    "OPTIONS": {{"isolation_level": "repeatable read"}},
}}}}
"""


def run(socket: Path, statement: str) -> None:
    line = ["mariadb", "--no-defaults", f"--socket={socket}", "--user=root", "-e", statement]
    subprocess.run(line, check=True, timeout=60)  # noqa: S603 - ours


@pytest.fixture
def socket(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Of a MariaDB with a binary log."""
    folder = tmp_path_factory.mktemp("db")
    # A server that starts deletes all temporary tables in its tmpdir, also those of others.
    folders = [f"--datadir={folder}/data", f"--tmpdir={folder}"]
    own = ["--no-defaults", *folders, f"--user={getpass.getuser()}"]
    install = ["mariadb-install-db", *own, "--auth-root-authentication-method=normal"]
    subprocess.run(install, check=True, capture_output=True)  # noqa: S603 - ours
    found = folder / "socket"
    options = ["--skip-networking", f"--socket={found}", "--log-bin", "--sync-binlog=1"]
    with subprocess.Popen(["/usr/sbin/mariadbd", *own, *options]) as server:  # noqa: S603 - ours
        try:
            wait_for(found.exists)
            run(found, "CREATE DATABASE shop")
            yield found
        finally:
            server.kill()


@pytest.mark.follows("database-logs-statements")
def test_changes_work_once_the_binary_log_has_rows(alone: Cluster, socket: Path) -> None:
    stop(alone, "a")
    edit_settings(alone, "a", SETTINGS.format(socket=socket))
    alone.do("a", "migrate")
    alone.do("a", "raft_config", "set", "SHOP_NAME=old")
    run(socket, "SET GLOBAL binlog_format = STATEMENT")
    assert "E049" in refusal(alone, "a", "check", "--database", "default")
    assert "database-logs-statements" in refusal(alone, "a", "raft_doctor")
    assert "binlog_format" in refusal(alone, "a", "raft_config", "set", "SHOP_NAME=new").lower()
    run(socket, "SET GLOBAL binlog_format = MIXED")
    alone.do("a", "check", "--database", "default")
    alone.do("a", "raft_config", "set", "SHOP_NAME=new")
    assert alone.do("a", "raft_config", "get", "SHOP_NAME").strip() == "new"
