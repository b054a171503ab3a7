"""A node cannot use its PostgreSQL."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from tests.support.postgres import POSTGRES_BIN, create_data_folder
from tests.system.e2e.growing import Cluster

from .diagnosis import await_health, await_voters
from .machine import NEEDS_ROOT, deploy, small_disk
from .membership import install
from .operator import REAL_NODES, change, edit_settings, refusal, start, stop

psycopg = pytest.importorskip("psycopg")

DISK_MEGABYTES = 200

pytestmark = [
    *REAL_NODES,
    NEEDS_ROOT,
    pytest.mark.skipif(POSTGRES_BIN is None, reason="PostgreSQL is not installed"),
]


class Server:
    """A PostgreSQL that listens on a socket in its own folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def run(self, program: str, *words: object, check: bool = True) -> None:
        line = [POSTGRES_BIN / program, "-D", self.folder, *words]
        subprocess.run(line, user="postgres", cwd="/", check=check, timeout=120)  # noqa: S603 - ours

    def start(self) -> None:
        self.run("pg_ctl", "start", "-l", "/dev/null", "-o", f"-k {self.folder} -h ''")

    def stop(self) -> None:
        self.run("pg_ctl", "stop", check=False)

    def shell(self) -> Any:
        return psycopg.connect(host=str(self.folder), user="postgres")

    def settings(self, user: str = "postgres") -> str:
        entry = {"NAME": "postgres", "HOST": str(self.folder), "USER": user, "CONN_MAX_AGE": None}
        return f"DATABASES = {{'default': dict({entry!r}, ENGINE='django.db.backends.postgresql')}}"


@pytest.fixture(scope="module")
def server(shared: Cluster) -> Iterator[Server]:
    """The server of node d, which joins the other three."""
    with small_disk(DISK_MEGABYTES) as disk:
        found = Server(disk / "primary")
        create_data_folder(found.folder)
        found.start()
        try:
            install(shared, "d")
            edit_settings(shared, "d", found.settings())
            shared.do("d", "migrate")
            start(shared, "d")
            await_voters(shared, 4)
            yield found
        finally:
            found.stop()


def doctor(nodes: Cluster) -> str:
    return refusal(nodes, "d", "raft_doctor")


@pytest.mark.follows("database-away", "The node's database is away")
def test_node_catches_up_once_its_server_is_started(shared: Cluster, server: Server) -> None:
    server.stop()
    change(shared, "a", "started")
    assert "database-away" in doctor(shared)
    server.start()
    await_health(shared, "started")


@pytest.mark.follows("database-read-only")
def test_node_on_a_standby_catches_up_on_the_primary(shared: Cluster, server: Server) -> None:
    standby = Server(server.folder.with_name("standby"))
    standby.run("pg_basebackup", "-h", server.folder, "-R", "--checkpoint=fast")
    (standby.folder / ".s.PGSQL.5432.lock").unlink()
    standby.start()
    try:
        deploy(shared, "d", standby.settings())
        change(shared, "a", "primary")
        assert "database-read-only" in doctor(shared)
        deploy(shared, "d", server.settings())
    finally:
        standby.stop()
        shutil.rmtree(standby.folder)
    await_health(shared, "primary")


@pytest.mark.follows("database-read-only")
def test_node_catches_up_as_the_role_that_owns_the_tables(shared: Cluster, server: Server) -> None:
    with server.shell() as shell:
        shell.execute("CREATE ROLE reporter LOGIN IN ROLE pg_read_all_data")
    deploy(shared, "d", server.settings("reporter"))
    change(shared, "a", "owner")
    assert "database-read-only" in doctor(shared)
    deploy(shared, "d", server.settings())
    await_health(shared, "owner")


@pytest.mark.follows("database-locked")
def test_node_catches_up_once_the_open_session_is_ended(shared: Cluster, server: Server) -> None:
    shared.wait_for_rest()
    with closing(server.shell()) as forgotten, server.shell() as shell:
        forgotten.execute("SELECT * FROM raft_config_node FOR UPDATE")
        change(shared, "a", "ended")
        said = doctor(shared)
        assert "database-locked" in said
        assert "not-driven" not in said
        shell.execute(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
            "WHERE state = 'idle in transaction'"
        )
        await_health(shared, "ended")


@pytest.mark.follows("database-full")
def test_node_catches_up_once_there_is_space(shared: Cluster, server: Server) -> None:
    upload = server.folder.with_name("upload")
    with server.shell() as shell:
        shell.autocommit = True
        shell.execute("VACUUM FULL raft_config_event")  # or its free pages would last a while
    with pytest.raises(OSError, match="No space left"):
        upload.write_bytes(bytes(DISK_MEGABYTES * 2**20))
    change(shared, "a", "space")
    said = doctor(shared)
    upload.unlink()
    assert "database-full" in said
    await_health(shared, "space")


@pytest.mark.follows("database-without-tables")
@pytest.mark.usefixtures("server")
def test_node_catches_up_after_migrate(shared: Cluster) -> None:
    stop(shared, "d")
    shared.do("d", "migrate", "raft_config", "0004")
    start(shared, "d")
    change(shared, "a", "migrated")
    assert "database-without-tables" in doctor(shared)
    shared.do("d", "migrate")
    await_health(shared, "migrated")
