import subprocess
from contextlib import ExitStack
from functools import cache

import pytest

from raft_config import config
from raft_config.process import poll_connection
from raft_config.process import refresher as module
from raft_config.schema import Setting
from raft_config.storage import queries
from raft_config.storage.vendors import SQLite

from ...support.peers import eventually
from ...support.postgres import as_postgres
from ...support.single_node import store
from .containers import Command
from .databases import MariaDB, Network, PostgreSQL, free_port, program
from .stand_in import Database, pollers, refresher

SERVERS = {driver: kind for kind in (PostgreSQL, MariaDB) for driver in kind.drivers}


@pytest.fixture
def database(set_raft_config, tmp_path, node, monkeypatch):
    """LIMIT is 20, and this process has read it."""
    set_raft_config(SETTINGS={"LIMIT": Setting(10)}, VERSION_FILE=tmp_path / "v")
    store(LIMIT=20)
    found = Database()
    monkeypatch.setattr(SQLite, "is_file", False)
    monkeypatch.setattr(poll_connection, "connection_belongs_to_test", lambda: False)
    monkeypatch.setattr(module, "POLL_SECONDS", 3600)  # the test says when a second has passed
    for name in ("poll_node", "stored_settings"):
        monkeypatch.setattr(queries, name, found.before(getattr(queries, name)))
    module.refreshers.clear()
    assert config.LIMIT == 20
    yield found
    found.answers.set()
    refresher().worker.stop()
    eventually(lambda: refresher().poller.stop() or not pollers())


@pytest.fixture(scope="session")
def servers(tmp_path_factory):
    """By driver, a migrated server and a process that changes settings there; or a second pair."""
    folder = tmp_path_factory.mktemp("servers")
    with ExitStack() as stack:

        @cache
        def start(kind, _number):
            stack.callback((server := kind()).close)
            editor = Command(folder, server.entry(), kind.drivers[0])
            editor.manage("migrate")
            stack.callback(editor.start().close)
            return server, editor

        yield lambda driver, number=0: start(SERVERS[driver], number)


class Site:
    """The flag SALE is on. Containers reach the database through `network`, the editor directly."""

    def __init__(self, servers, driver, folder, stack):
        self.servers, self.driver, self.folder, self.stack = servers, driver, folder, stack
        self.server, self.editor = servers(driver)
        self.editor.do("config.resume('SALE'), config.set('SALE', True)")
        self.network = Network(self.server)
        stack.callback(self.network.close)

    def start(self, kind, port=None, **options):
        entry = self.server.entry(port or self.network.port)
        container = kind(self.folder, entry, self.driver, **options).start()
        self.stack.callback(container.close)
        return container

    def start_pooler(self, mode, places):
        """Start PgBouncer before the server, and return its port."""
        port, path = free_port(), self.server.folder / "pgbouncer.ini"
        path.write_text(
            f"[databases]\n* = host=127.0.0.1 port={self.server.port} user=postgres\n"
            f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n"
            f"auth_type = any\npool_mode = {mode}\ndefault_pool_size = {places}\n"
            "log_connections = 0\nlog_disconnections = 0\n"
        )
        command = [*as_postgres(), program("pgbouncer", "/usr/sbin"), path]
        pooler = self.stack.enter_context(subprocess.Popen(command, stderr=subprocess.PIPE))  # noqa: S603
        self.stack.callback(pooler.kill)
        assert any(b"process up" in line for line in pooler.stderr)
        return port

    def switch_off(self):
        self.editor.do("config.switch_off('SALE')")

    def wait_for_connections(self, most):
        eventually(lambda: len(self.network.lines) <= most)


@pytest.fixture
def site(servers, driver, tmp_path):
    with ExitStack() as stack:
        yield Site(servers, driver, tmp_path, stack)
