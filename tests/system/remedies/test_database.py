"""A node cannot use its database, or the small files beside it."""

from __future__ import annotations

import os
import shutil
import sqlite3
import subprocess
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .diagnosis import PatientOperator
from .machine import (
    NEEDS_ROOT,
    OTHER_USER,
    WITHOUT_PRIVILEGES,
    check_healthy,
    deploy,
    execute,
    page,
    small_disk,
)
from .network import type_until_done
from .operator import REAL_NODES, await_log, change, edit_settings, file_of, refusal, start, stop

pytestmark = REAL_NODES


def files_of(nodes: Cluster, node_id: str) -> list[Path]:
    return list(file_of(nodes, node_id).parent.glob("db.sqlite3*"))


@NEEDS_ROOT
@pytest.mark.follows("database-read-only", "The node's database is away")
def test_database_of_another_user_works_after_chown_and_a_restart(nodes: Cluster) -> None:
    stop(nodes, "c")
    os.chown(file_of(nodes, "c"), OTHER_USER, OTHER_USER)
    edit_settings(nodes, "c", WITHOUT_PRIVILEGES)
    start(nodes, "c")
    change(nodes, "a", "new")
    await_log(nodes, "c", "fails: attempt to write a readonly database")
    said = refusal(nodes, "c", "raft_doctor")
    assert "database-read-only" in said
    for path in [*files_of(nodes, "c"), file_of(nodes, "c").parent]:
        os.chown(path, os.geteuid(), -1)
    assert "Then restart the node" in said
    nodes.deploy("c")
    check_healthy(nodes, "new")


@pytest.fixture
def disk() -> Iterator[Path]:
    with small_disk(16) as found:
        yield found


@NEEDS_ROOT
@pytest.mark.follows("database-full", "The node's database is away")
def test_node_with_a_full_disk_continues_by_itself_once_there_is_space(
    disk: Path, nodes: Cluster
) -> None:
    stop(nodes, "c")
    execute(nodes, "c", "PRAGMA wal_checkpoint(TRUNCATE)")  # so that each change needs space
    for path in files_of(nodes, "c"):
        shutil.move(path, disk)
    file_of(nodes, "c").symlink_to(disk / "db.sqlite3")
    start(nodes, "c")
    check_healthy(nodes, "old")
    with pytest.raises(OSError, match="No space left"):
        (disk / "upload").write_bytes(bytes(16 * 1024 * 1024))
    change(nodes, "a", "new")
    await_log(nodes, "c", "database or disk is full")
    assert "database-full" in refusal(nodes, "c", "raft_doctor")
    await_out_of_service(nodes, "c")
    (disk / "upload").unlink()
    check_healthy(nodes, "new")
    await_log(nodes, "c", "No longer a problem")


def await_out_of_service(nodes: Cluster, node_id: str) -> None:
    wait_for(lambda: page(nodes, node_id, "raft/health/values").status_code == 503)
    assert 'raft_config_problem{problem="database"} 1' in page(nodes, node_id, "raft/metrics/").text


FAILING_DISK = """
from django.db.backends.signals import connection_created
import resource, threading, time

def fail_while_marked():
    while True:
        limit = 0 if (DATA_DIR / "broken").exists() else resource.RLIM_INFINITY
        resource.setrlimit(resource.RLIMIT_FSIZE, (limit, resource.RLIM_INFINITY))
        time.sleep(0.1)

def watch(**_):
    if "disk" not in [thread.name for thread in threading.enumerate()]:
        threading.Thread(target=fail_while_marked, name="disk", daemon=True).start()

connection_created.connect(watch, weak=False)
"""
"""Settings with which the kernel refuses each write of the node's processes to a file."""


@pytest.mark.follows("database-disk-fails", "behind")
def test_leader_with_a_failing_disk_is_replaced_and_gets_no_visitors(nodes: Cluster) -> None:
    deploy(nodes, "c", FAILING_DISK)
    check_healthy(nodes, "old")
    if nodes.leader() != "c":
        type_until_done(nodes, "a", "raft_transfer", "c", "--yes")
    broken = file_of(nodes, "c").with_name("broken")
    broken.touch()
    wait_for(lambda: not page(nodes, "c", "raft/health/ready").ok)
    change(nodes, "a", "new")
    await_out_of_service(nodes, "c")
    said = refusal(nodes, "c", "raft_doctor")
    assert said.index("database-disk-fails") < said.index("This node serves old values")
    broken.unlink()
    check_healthy(nodes, "new")


@pytest.mark.follows("database-locked")
def test_node_with_a_locked_database_gets_no_visitors_until_the_lock_ends(nodes: Cluster) -> None:
    with closing(sqlite3.connect(file_of(nodes, "c"), timeout=60)) as shell:
        shell.execute("BEGIN IMMEDIATE")
        change(nodes, "a", "new")
        await_out_of_service(nodes, "c")
    check_healthy(nodes, "new")


@pytest.mark.follows("database-away")
def test_node_with_a_wrong_path_has_its_settings_with_the_right_one(alone: Cluster) -> None:
    deploy(alone, "a", 'DATABASES["default"]["NAME"] = str(DATA_DIR / "typo" / "db.sqlite3")')
    assert "database-away" in refusal(alone, "a", "raft_doctor")
    deploy(alone, "a", "")
    check_healthy(alone, "old")


@NEEDS_ROOT
@pytest.mark.follows("database-away")
def test_node_that_may_not_open_its_database_continues_once_it_may(alone: Cluster) -> None:
    stop(alone, "a")
    file_of(alone, "a").chmod(0)
    edit_settings(alone, "a", WITHOUT_PRIVILEGES)
    start(alone, "a")
    assert "database-away" in refusal(alone, "a", "raft_doctor")
    assert not page(alone, "a", "raft/health/ready").ok
    file_of(alone, "a").chmod(0o600)
    check_healthy(alone, "old")
    change(alone, "a", "new")


@pytest.mark.follows("database-without-tables")
def test_node_that_was_upgraded_without_migrate_continues_after_it(nodes: Cluster) -> None:
    stop(nodes, "c")
    nodes.do("c", "migrate", "raft_config", "0004")
    start(nodes, "c")
    change(nodes, "a", "new")
    said = refusal(nodes, "c", "raft_doctor")
    assert "database-without-tables" in said
    assert "Run `manage.py migrate`" in said
    nodes.do("c", "migrate")
    check_healthy(nodes, "new")


@pytest.mark.follows("database-without-tables")
def test_first_change_before_migrate_says_to_run_it(alone: Cluster) -> None:
    stop(alone, "a")
    for path in files_of(alone, "a"):
        path.unlink()
    program = ("shell", "-c", "from raft_config import config; config.set('SHOP_NAME', 'new')")
    assert "manage.py migrate" in alone.manage("a", *program).stderr.splitlines()[-1]
    assert "database-without-tables" in refusal(alone, "a", "raft_doctor")
    alone.do("a", "migrate")
    alone.do("a", *program)
    start(alone, "a")
    check_healthy(alone, "new")


@NEEDS_ROOT
@pytest.mark.follows("A small file of the node")
def test_small_files_work_once_their_folder_exists_and_is_the_nodes(alone: Cluster) -> None:
    alone.kill("a")  # one process keeps the database open, so that SQLite's own files stay
    folder = file_of(alone, "a").parent
    small = [folder, folder / "db.sqlite3-saves"]
    for path in small:
        os.chown(path, OTHER_USER, OTHER_USER)
    source = 'RAFT_CONFIG["VERSION_FILE"] = str(DATA_DIR / "run" / "version")'
    edit_settings(alone, "a", WITHOUT_PRIVILEGES + source)
    alone.start("a")
    alone.do("a", "raft_config", "set", "SHOP_NAME=new")
    await_log(alone, "a", "run/version cannot be used")
    await_log(alone, "a", "-saves cannot be used")
    (folder / "run").mkdir()
    for path in small:
        os.chown(path, os.geteuid(), -1)
    check_healthy(alone, "new")
    ended = alone.manage("a", "raft_config", "set", "SHOP_NAME=newer")
    assert (ended.returncode, "cannot be used" in ended.stderr) == (0, False)
    check_healthy(alone, "newer")


@pytest.mark.follows("The database of a single node was restored")
def test_single_node_has_its_later_changes_again_with_the_newer_database(alone: Cluster) -> None:
    database = file_of(alone, "a")
    older, newer = database.with_name("older"), database.with_name("newer")

    def replace_by(copy: Path) -> None:
        stop(alone, "a")
        for ending in ("-wal", "-shm"):
            with suppress(FileNotFoundError):
                Path(f"{database}{ending}").replace(f"{copy}-replaced{ending}")
        copy.replace(database)
        start(alone, "a")

    execute(alone, "a", f"VACUUM INTO '{older}'")
    change(alone, "a", "new")
    execute(alone, "a", f"VACUUM INTO '{newer}'")
    replace_by(older)
    await_log(alone, "a", "was replaced by an older copy")
    check_healthy(alone, "old")
    replace_by(newer)
    check_healthy(alone, "new")
    change(alone, "a", "newer")
    alone.do("a", "raft_verify")


@NEEDS_ROOT
@pytest.mark.follows("database-read-only")
def test_node_continues_once_its_disk_is_mounted_for_writing(disk: Path, alone: Cluster) -> None:
    stop(alone, "a")
    for path in files_of(alone, "a"):
        shutil.move(path, disk)
    file_of(alone, "a").symlink_to(disk / "db.sqlite3")
    subprocess.run(["mount", "-o", "remount,ro", disk], check=True)  # noqa: S603, S607 - our own disk
    assert "database-read-only" in refusal(alone, "a", "raft_doctor")
    subprocess.run(["mount", "-o", "remount,rw", disk], check=True)  # noqa: S603, S607 - the same
    start(alone, "a")
    check_healthy(alone, "old")


@pytest.mark.follows("database-damaged")
@pytest.mark.parametrize("sound_bytes", [0, 4096])
def test_node_with_a_damaged_file_joins_with_an_empty_one(nodes: Cluster, sound_bytes: int) -> None:
    stop(nodes, "c")
    execute(nodes, "c", "PRAGMA wal_checkpoint(TRUNCATE)")
    database = file_of(nodes, "c")
    content = database.read_bytes()
    database.write_bytes(content[:sound_bytes].ljust(len(content), b"?"))
    assert "database-damaged" in refusal(nodes, "c", "raft_doctor")
    database.rename(database.with_name("damaged"))
    nodes.do("c", "migrate")
    start(nodes, "c")
    PatientOperator(nodes).repair("c")
    check_healthy(nodes, "old")
