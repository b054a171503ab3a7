"""The SQLite entry that `startproject` writes: no WAL, and transactions that lock only to write."""

import sqlite3
import time
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest
from django.contrib.auth.models import Group
from django.db import OperationalError, connection, transaction

from raft_config import Setting, config
from raft_config.conf import get_config
from raft_config.models import RolloutCounts
from raft_config.process.refresher import refresher_of
from raft_config.storage import counts_file
from raft_config.storage.buckets import Tally
from raft_config.storage.durability import node_transaction
from raft_config.storage.queries import execute, vendor_of
from raft_config.storage.tallies import COUNTS, GUARD, RolloutCheck, Tallies
from raft_config.storage.vendors import sqlite

from ...support.servers import KIND
from ...support.single_node import let_a_second_pass, store

pytestmark = pytest.mark.skipif(KIND != "sqlite", reason="the others lock rows")


@pytest.fixture
def path(node, set_raft_config, update_raft_config, tmp_path):
    """The database: a copy of that of the tests, in which LIMIT is 20."""
    set_raft_config(SETTINGS={"LIMIT": Setting(10)})
    store(LIMIT=20)
    execute("default", "VACUUM INTO %s", [str(path := tmp_path / "db.sqlite3")])
    with pytest.MonkeyPatch.context() as patch, closing(connection):
        connection.close()
        patch.setitem(connection.settings_dict, "NAME", str(path))
        patch.setitem(connection.settings_dict, "OPTIONS", {})
        update_raft_config()
        yield path


@pytest.fixture
def site(path):
    """Another connection, whose transaction has read."""
    with closing(sqlite3.connect(path, isolation_level=None, timeout=0)) as other:
        other.execute("BEGIN")
        other.execute("SELECT * FROM auth_group").fetchall()
        yield other


def test_our_transaction_lets_one_of_the_site_finish_first(site, monkeypatch):
    def save(_seconds):
        site.execute("INSERT INTO auth_group (name) VALUES ('editors')")
        site.execute("COMMIT")

    monkeypatch.setattr(sqlite, "time", SimpleNamespace(monotonic=lambda: 0.0, sleep=save))
    with node_transaction("default"):
        assert Group.objects.get().name == "editors"


def test_our_transaction_queues_if_the_site_leaves_no_gap(site, monkeypatch):
    monkeypatch.setattr(sqlite, "GAP_SECONDS", 0.01)
    with node_transaction("default"):
        site.execute("COMMIT")
        Group.objects.create(name="ours")
    assert site.execute("SELECT name FROM auth_group").fetchall() == [("ours",)]


@pytest.fixture
def open_blocks(monkeypatch):
    """The `atomic` blocks that were entered but not left, counted as the caches of queries do."""
    blocks = []
    enter = transaction.Atomic.__enter__
    leave = transaction.Atomic.__exit__

    def count_and_enter(block):
        blocks.append(block)
        enter(block)

    def count_and_leave(block, *error):
        blocks.remove(block)
        leave(block, *error)

    monkeypatch.setattr(transaction.Atomic, "__enter__", count_and_enter)
    monkeypatch.setattr(transaction.Atomic, "__exit__", count_and_leave)
    return blocks


def test_waiting_for_a_gap_leaves_no_atomic_block_open(site, open_blocks, monkeypatch):
    monkeypatch.setattr(sqlite, "GAP_SECONDS", 0.01)
    with node_transaction("default"):
        site.execute("COMMIT")

    assert open_blocks == []


@pytest.mark.parametrize("options", [{}, {"transaction_mode": "IMMEDIATE"}])
def test_lock_that_stays_taken_leaves_no_atomic_block_open(site, open_blocks, monkeypatch, options):
    monkeypatch.setattr(sqlite, "GAP_SECONDS", 0.01)
    connection.settings_dict["OPTIONS"].update(options)
    execute("default", "PRAGMA busy_timeout=1")
    site.execute("INSERT INTO auth_group (name) VALUES ('editors')")

    with pytest.raises(OperationalError, match="is locked"), node_transaction("default"):
        pytest.fail("The block ran without the lock.")

    assert open_blocks == []
    assert connection.get_autocommit()


def test_other_error_than_a_lock_is_raised_at_once(path):
    def refuse(run, statement, *more):
        if statement == "BEGIN EXCLUSIVE":
            raise OperationalError("disk I/O error")
        return run(statement, *more)

    with (
        connection.execute_wrapper(refuse),
        pytest.raises(OperationalError, match="disk I/O"),
        node_transaction("default"),
    ):
        pass


@pytest.mark.parametrize("is_poll_waiting", [False, True])
def test_read_in_a_large_import_uses_the_connection_that_has_the_lock(
    path, monkeypatch, is_poll_waiting
):
    monkeypatch.setattr("raft_config.process.poller.wait", pytest.fail)
    refresher = refresher_of(get_config())
    execute("default", "PRAGMA cache_size=1")
    with transaction.atomic():
        Group.objects.bulk_create(Group(name=f"{number:150}") for number in range(500))
        if is_poll_waiting:
            with pytest.MonkeyPatch.context() as patch:  # as the worker's, which has no lock
                patch.setattr(sqlite.SQLite, "locks_out_readers", lambda _: False)
                refresher.poll_result(waits=False)
        assert (config.LIMIT, refresher.problem) == (20, None)
    refresher.poller.stop(60)


def test_read_takes_no_lock_for_a_transaction_that_has_none(path):
    with transaction.atomic(), closing(sqlite3.connect(path, timeout=0)) as other:
        let_a_second_pass()
        assert config.LIMIT == 20
        other.execute("BEGIN EXCLUSIVE")
        assert not vendor_of("default").locks_out_readers()


def test_transaction_with_wal_locks_out_no_reader(node):
    with node_transaction("default"):
        assert not vendor_of("default").locks_out_readers()


def test_counts_move_to_a_file_of_their_own_and_the_database_is_not_written(path):
    RolloutCounts.objects.create(rollout="id" + GUARD, progress='{"verdict": "why"}')
    tallies, now, before = Tallies("default"), time.time(), path.read_bytes()
    assert (tallies.progress("id").verdict, Path(f"{path}-counts").exists()) == ("why", False)
    assert tallies.claim("id" + COUNTS, now, 3)
    tallies.add(tally := Tally("a", "id", 0), now)
    assert (tallies.progress("id").verdict, tallies.current(now)) == ("why", (tally,))
    tallies.note("id", RolloutCheck(problem="how"))
    with counts_file.database_of_counts("default", for_writing=True):  # a slower process
        counts_file._copy_table("default", Path(f"{path}-counts"))
    connection.settings_dict["OPTIONS"] = {"transaction_mode": "IMMEDIATE"}
    assert tallies.progress("id") == RolloutCheck(problem="how")
    tallies.forget(now + 1)
    assert (tallies.current(now), path.read_bytes()) == ((), before)


def test_counts_file_that_cannot_be_created_is_named(path):
    Path(f"{path}-counts").symlink_to(path.parent / "nowhere")
    with pytest.raises(OperationalError, match="sqlite3-counts cannot be created"):
        Tallies("default").claim("id", 0.0, 3)
