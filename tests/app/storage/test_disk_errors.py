"""After an error of the disk, what a failed flush may have dropped is written once more."""

import ctypes
import gc
import os
import threading
from pathlib import Path

import pytest
from django.db import OperationalError, connection
from django.db.models import F

from raft_config.conf import get_config
from raft_config.core.events import Propose, Tick
from raft_config.models import Node
from raft_config.storage import durability
from raft_config.storage.durability import FlushWatch
from raft_config.storage.local.files import wal_path
from raft_config.storage.local.rollback_detection import rollback_detector_of

from .helpers import AT, IS_SQLITE, open_result, state_of, storage_of

pytestmark = [
    pytest.mark.django_db(transaction=True),
    pytest.mark.skipif(not IS_SQLITE, reason="a server ends itself when a flush fails"),
]


@pytest.fixture
def storage():
    found = storage_of(state_of())
    found._flushes.ensure_flushed()  # its descriptor is there, and nothing in doubt
    return found


@pytest.fixture
def wal():
    return Path(f"{connection.settings_dict['NAME']}-wal")


@pytest.fixture
def flushed(monkeypatch):
    """The files that this process flushes itself; SQLite's own flushes are not seen here."""
    found = []

    def fsync(fd):
        found.append(Path(f"/proc/self/fd/{fd}").readlink())

    monkeypatch.setattr(os, "fsync", fsync)
    return found


def fail(storage, text):
    def wrapper(execute, sql, params, many, context):
        raise OperationalError(text)

    with connection.execute_wrapper(wrapper), pytest.raises(OperationalError, match=text):
        storage.perform(Propose((b"x",)), **AT, likely_durable=True)


def test_wal_is_written_again_before_the_next_event_and_once(storage, wal, flushed):
    fail(storage, "disk I/O error")
    storage.perform(Tick(), **{**AT, "now": 0.0}, likely_durable=True)
    assert flushed == [wal]
    storage.perform(Tick(), **{**AT, "now": 0.0}, likely_durable=True)
    assert flushed == [wal]


def test_what_is_written_again_are_the_same_bytes(storage, wal, flushed):
    before = wal.read_bytes()
    durability.write_wal_again("default")
    assert (wal.read_bytes(), flushed) == (before, [wal])


def test_a_lock_that_did_not_come_is_no_error_of_the_disk(storage, flushed):
    fail(storage, "database is locked")
    storage.perform(Tick(), **{**AT, "now": 0.0}, likely_durable=True)
    assert flushed == []


def test_nothing_is_done_while_it_cannot_be_written(storage, wal, flushed, monkeypatch):
    before = storage.load()
    fail(storage, "disk I/O error")
    monkeypatch.setattr(durability, "_write_again", broken)
    for _ in range(2):
        with pytest.raises(OperationalError, match="still fails"):
            storage.perform(Tick(), **AT, likely_durable=True)
    assert storage.load() == before
    monkeypatch.undo()
    storage.perform(Tick(), **AT, likely_durable=True)
    assert storage.load() != before


def broken(_file):
    raise OSError("Input/output error")


def test_a_disk_without_room_is_reported(tmp_path):
    class Full:
        def read(self, _size):
            return b"some"

        def seek(self, *_):
            pass

        def write(self, part):
            return len(part) - 1

    with pytest.raises(OSError, match="no room"):
        durability._write_again(Full())


def test_a_wal_that_is_gone_was_written_out(storage, tmp_path, flushed, monkeypatch):
    """SQLite flushes all, and removes it, when the last connection is closed."""
    fail(storage, "disk I/O error")
    monkeypatch.setitem(connection.settings_dict, "NAME", tmp_path / "gone")
    storage.perform(Tick(), **AT, likely_durable=True)
    assert flushed == []


def test_what_lies_beside_the_database_is_found_where_a_link_leads_to_it(
    storage, wal, tmp_path, monkeypatch
):
    """As each release has one to the data that they share."""
    link = tmp_path / "db.sqlite3"
    link.symlink_to(connection.settings_dict["NAME"])
    monkeypatch.setitem(connection.settings_dict, "NAME", link)
    assert wal_path("default").samefile(wal)
    rollback_detector_of(get_config()).record("i", 1)
    assert [path.name for path in tmp_path.iterdir()] == ["db.sqlite3"]


def test_open_result_is_distinguished_from_other_failures(storage):
    """Of a connection that shows what was there before another one wrote."""
    with open_result():
        writer = threading.Thread(target=write_apart)
        writer.start()
        writer.join()
        with pytest.raises(OperationalError) as caught:
            storage.perform(Tick(), **AT, likely_durable=True)
    assert durability.is_stale_read_error(caught.value)
    assert not durability.is_stale_read_error(OperationalError("disk I/O error"))


def write_apart():
    Node.objects.update(durable_saves=F("durable_saves") + 1)
    connection.close()


def test_another_database_has_no_wal_of_ours(storage, flushed, monkeypatch):
    monkeypatch.setattr(connection, "vendor", "postgresql")
    durability.write_wal_again("default")
    assert flushed == []


# -- a flush that failed where nobody was told


def test_error_reported_to_another_descriptor_is_checked_before_a_promise(
    storage, wal, flushed, monkeypatch
):
    flush_errors = [OSError("a flush has failed"), None]

    def ask(_descriptor):
        if error := flush_errors.pop(0):
            raise error

    monkeypatch.setattr(durability, "check_flushes", ask)
    storage.perform(Propose((b"x",)), **AT, likely_durable=True)
    assert flushed == [wal]
    storage.perform(Propose((b"y",)), **AT, likely_durable=True)
    assert flushed == [wal]


def test_nothing_is_promised_while_what_failed_cannot_be_written(storage, monkeypatch):
    monkeypatch.setattr(durability, "check_flushes", broken)
    monkeypatch.setattr(durability, "_write_again", broken)
    with pytest.raises(OperationalError, match="still fails"):
        storage.perform(Propose((b"x",)), **AT, likely_durable=True)


@pytest.mark.parametrize("is_forked", [False, True])
def test_what_failed_before_a_process_could_know_is_written_again(
    wal, flushed, monkeypatch, is_forked
):
    storage_of(state_of())
    flushed.clear()
    watch = FlushWatch("default")
    watch.ensure_flushed()
    watch.ensure_flushed()
    assert flushed == [wal]
    if is_forked:
        monkeypatch.setattr(os, "getpid", lambda: 1)
        watch.ensure_flushed()
        assert flushed == [wal, wal]


@pytest.mark.slow
def test_descriptor_is_closed_with_the_storage():
    def count():
        return sum(
            str(path.readlink()).endswith("-wal")
            for path in Path("/proc/self/fd").iterdir()
            if path.is_symlink()
        )

    storage_of(state_of())._flushes.ensure_flushed()
    gc.collect()
    before = count()
    for _ in range(10):
        storage_of(state_of())._flushes.ensure_flushed()
        gc.collect()
    assert count() <= before  # a thread of an earlier test may close its connection meanwhile


def test_lock_that_did_not_come_ends_no_doubt(storage, wal, flushed):
    storage._flushes.note_failure(OperationalError("disk I/O error"))
    storage._flushes.note_failure(OperationalError("database is locked"))
    storage._flushes.rewrite_if_needed()
    assert flushed == [wal]


def test_database_without_a_wal_is_in_no_doubt(storage, tmp_path, flushed, monkeypatch):
    monkeypatch.setitem(connection.settings_dict, "NAME", tmp_path / "gone")
    storage._flushes.ensure_flushed()
    monkeypatch.setattr(connection, "vendor", "postgresql")
    storage._flushes.ensure_flushed()
    assert flushed == []


def test_system_tells_of_no_failure_where_there_was_none(tmp_path):
    with (tmp_path / "file").open("wb") as file:
        assert durability.check_flushes(file.fileno()) is None


def test_system_tells_of_what_cannot_be_asked():
    reading, writing = os.pipe()
    with pytest.raises(OSError, match="has failed"):
        durability._flush_checker()(reading)
    for descriptor in (reading, writing):
        os.close(descriptor)


def test_system_without_that_call_is_asked_by_a_flush(monkeypatch):
    monkeypatch.setattr(ctypes, "CDLL", lambda *_, **__: object())
    assert durability._flush_checker() is os.fsync
