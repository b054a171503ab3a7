"""A large history stays out of the stored snapshot, and is still proved, backed up and restored."""

import io
import random
import tracemalloc
from datetime import timedelta

import pytest
from django.core.files.base import ContentFile
from django.db import connection, transaction
from django.db.models import F
from django.utils import timezone

from raft_config import Setting, config
from raft_config.cluster.operate.backup import decode_backup, encode_backup, take_backup
from raft_config.cluster.operate.recovery import detach, restore_backup
from raft_config.cluster.report.finding_types import Level
from raft_config.cluster.report.verify import verify
from raft_config.core.events import TakeSnapshot
from raft_config.exceptions import InvalidCommandError
from raft_config.models import Change, FileContent, SnapshotChunk, StoredValue
from raft_config.node.node import get_node
from raft_config.process.queries import query_in_thread
from raft_config.state_machine import Note, Record, digest_of, dump_snapshot, load_snapshot
from raft_config.storage import archive, snapshots
from raft_config.storage.durability import FlushWatch
from raft_config.storage.local.files import wal_path
from raft_config.storage.machines import file_contents
from raft_config.storage.node_row import NodeRow
from raft_config.storage.snapshots import StoredSnapshot
from raft_config.storage.spool import IN_MEMORY_BYTES, Spool
from raft_config.writing.planning.schedule_changes import plan_edit

from .helpers import IS_SQLITE


@pytest.fixture(autouse=True)
def node(transactional_db, set_raft_config, tmp_path):
    set_raft_config(
        SETTINGS={"LIST": Setting("", type="text"), "TERMS": Setting(None, type="file")},
        SNAPSHOT_BYTES=40_000,
        VERSION_FILE=str(tmp_path / "version"),
    )
    return get_node()


def write(count):
    return [config.set("LIST", f"ü{number}{'x' * 1500}") for number in range(count)]


@pytest.fixture
def indexes(node):
    """Those of a history that is too large for the stored snapshot, which is just taken."""
    found = write(5)
    node.process(TakeSnapshot())
    return found


def stored(node):
    return StoredSnapshot.of_log(node.storage.log)


def errors(node):
    return [finding.text for finding in verify(node) if finding.level is not Level.OK]


def said_of_history(node):
    return [finding.text for finding in verify(node) if finding.subject == "history"]


def matching(count, unchecked):
    said = f"{count} entries match their checksums (not checked yet: {unchecked})"
    return [f"up to the snapshot, {said}"]


def test_a_small_history_is_stored_in_the_snapshot(node):
    write(2)
    node.process(TakeSnapshot())
    assert stored(node) == (node.storage.snapshot()[1], False)
    assert (errors(node), said_of_history(node)) == ([], [])


@pytest.mark.parametrize(
    "grow",
    [
        lambda: write(5),
        lambda: config.set("TERMS", ContentFile(b"x" * 11_000, name="terms.txt")),
        lambda: config.set("LIST", "x" * 11_000, apply_at=timezone.now() + timedelta(days=1)),
    ],
    ids=["history", "files", "plans"],
)
def test_a_large_archive_is_left_out_of_it(node, grow):
    grow()
    node.process(TakeSnapshot())
    head, history = load_snapshot(stored(node).content)
    assert (stored(node).is_abridged, history, head.plans, head.machines) == (True, [], [], {})
    assert (head.values, errors(node)) == (node.storage.values(), [])


def test_an_earlier_release_cannot_take_an_abridged_snapshot_for_a_whole_one(node, indexes):
    assert node.storage.log.snapshot.digest != digest_of(stored(node).data)
    with pytest.raises(InvalidCommandError):
        load_snapshot(stored(node).data)


@pytest.mark.parametrize(
    "damage",
    [
        lambda row: row.update(old_text=None),
        lambda row: row.update(new_text="1"),
        lambda row: row.update(user="mallory"),
        lambda row: row.update(changed_at=F("changed_at") + 1),
        lambda row: row.delete(),
    ],
)
def test_damage_of_the_history_is_found_also_after_later_snapshots(node, indexes, damage):
    damage(Change.objects.filter(index=indexes[1]))
    write(1)
    node.process(TakeSnapshot())
    assert errors(node) == [f"entries do not match their checksums (1 in all: {indexes[1]})"]


def test_the_oldest_entries_may_be_missing_only_from_a_full_history(node, indexes, monkeypatch):
    Change.objects.filter(index=indexes[0]).delete()
    assert len(errors(node)) == 1
    monkeypatch.setattr("raft_config.cluster.report.verify.HISTORY_ENTRIES", 4)
    assert errors(node) == []


def test_damage_after_an_abridged_snapshot_is_found_by_the_replay(node, indexes):
    (index,) = write(1)
    assert errors(node) == []
    Change.objects.filter(index=index).update(user="mallory")
    StoredValue.objects.update(index=1)
    assert [text.split(":")[0] for text in errors(node)[:2]] == ["history", "values"]


def test_checksums_of_a_long_history_are_computed_over_several_snapshots(node, monkeypatch):
    monkeypatch.setattr(snapshots, "CHECKSUMMED_BYTES", 6000)
    write(5)
    node.process(TakeSnapshot())
    assert said_of_history(node) == matching(3, unchecked=2)
    write(1)
    node.process(TakeSnapshot())
    assert said_of_history(node) == matching(5, unchecked=1)


def test_checksums_of_entries_that_the_history_has_lost_are_dropped(node, indexes, monkeypatch):
    monkeypatch.setattr(snapshots, "HISTORY_ENTRIES", 2)
    monkeypatch.setattr(snapshots, "TRIMMED_EVERY", 1)
    indexes += write(1)
    node.process(TakeSnapshot())
    assert list(stored(node).checksums) == indexes[-3:]


def test_a_damaged_snapshot_is_reported_and_replaced_by_the_next(node, indexes):
    SnapshotChunk.objects.update(data=b"damaged")
    assert "its content does not match its checksum" in errors(node)
    write(1)
    node.process(TakeSnapshot())
    assert said_of_history(node) == matching(6, unchecked=0)


def test_the_checksum_of_a_record_never_changes():
    records = [Record(7, "A", None, '"ü"', Note(1, "ada")), Record(7, "B", "", None, Note(1.5))]
    assert (
        archive.checksums_of(records, 1) == archive.checksums_of(records[::-1]) == {7: 6957760852}
    )


def test_a_backup_has_the_whole_archive_and_restores_it(node, indexes):
    later = timezone.now() + timedelta(days=1)
    plan_edit(config.set("LIST", "soon", apply_at=later), {"LIST": "edited"}).propose()
    config.TERMS = ContentFile(b"Be kind.", name="terms.txt")
    before, history = load_snapshot(node.storage.snapshot()[1])
    backup = decode_backup(io.BytesIO(b"".join(encode_backup(take_backup(node)))))
    config.TERMS = ContentFile(b"Be quick.", name="terms.txt")

    restore_backup(node, backup)

    after, restored = load_snapshot(node.storage.snapshot()[1])
    assert (after.values, after.plans, after.machines) == (
        before.values,
        before.plans,
        before.machines,
    )
    assert (restored[:-2], len(history), bool(after.plans[-1].replaced)) == (history, 6, True)
    assert [bytes(file.content) for file in FileContent.objects.all()] == [b"Be kind."]
    assert said_of_history(node) == matching(6, unchecked=0)


def test_a_node_that_continues_alone_keeps_its_history(node, indexes):
    detach(node)
    assert said_of_history(node) == matching(5, unchecked=0)
    assert errors(node) == []


@pytest.mark.parametrize(("rows", "size"), [(1, 1), (2, 300), (3, 10_000), (256, 1)])
def test_pages_of_any_size_give_the_history_in_its_order(monkeypatch, rows, size):
    monkeypatch.setattr(archive, "PAGE_ROWS", rows)
    monkeypatch.setattr(archive, "PAGE_BYTES", size)
    dice = random.Random(1)
    records = [
        Record(index, name, None, "ü" * 5, Note(comment="why"))
        for index in (2, 3, 5, 8, 9)
        for name in dice.sample("ABCD", dice.randint(1, 4))
    ]
    archive.ArchiveWriter("default").add_history(records)

    assert list(archive.history("default")) == records
    assert list(archive.history("default", 2, 8)) == [r for r in records if 2 < r.index <= 8]
    total = len(records) * (10 + 3 + archive.ROW_BYTES)
    assert [archive.is_larger_than("default", total - less) for less in (0, 1)] == [False, True]


@pytest.mark.parametrize("size", [1, 5, 1000])
def test_files_are_restored_from_pieces_of_any_size(size):
    contents = {"a": b"one\nline", "b": b"", "c": b"\n" * 7}
    FileContent.objects.bulk_create(FileContent(*file, 1.5) for file in contents.items())
    data = b"".join(file_contents.stream("default"))
    file_contents.restore("default", [data[at : at + size] for at in range(0, len(data), size)])
    assert {file.digest: bytes(file.content) for file in FileContent.objects.all()} == contents


def test_a_snapshot_is_of_one_instant_and_keeps_no_write_waiting(node):
    write(1)
    with NodeRow("default").frozen() as row:
        index = query_in_thread("default", lambda: config.set("LIST", "meanwhile"), 20)
        assert [record.index for record in archive.history("default")] == [row["last_applied"]]
    assert (index, connection.in_atomic_block) == (row["last_applied"] + 1, False)


def test_a_snapshot_within_a_transaction_takes_the_lock_instead(node, monkeypatch):
    write(1)
    monkeypatch.setattr(NodeRow, "lock", lambda _self: "the locked row")
    with transaction.atomic(), NodeRow("default").frozen() as row:
        assert row == "the locked row"


@pytest.mark.skipif(not IS_SQLITE, reason="only SQLite has this file")
def test_a_large_wal_is_emptied_as_soon_as_nobody_reads_it(node, monkeypatch):
    write(1)
    size = wal_path("default").stat().st_size
    monkeypatch.setattr("raft_config.storage.durability.MAX_WAL_BYTES", size - 1)
    with NodeRow("default").frozen():
        query_in_thread("default", lambda: write(1), 10)
    with transaction.atomic():  # as in a test case, where a checkpoint fails
        FlushWatch("default").ensure_flushed()
    assert wal_path("default").stat().st_size >= size
    node.storage.halt("")
    assert (wal_path("default").stat().st_size, errors(node)) == (0, [])


def test_a_spool_gives_its_bytes_as_often_as_needed(monkeypatch, tmp_path):
    monkeypatch.setattr("raft_config.storage.spool.PIECE_BYTES", 4)
    monkeypatch.setattr("raft_config.storage.spool.IN_MEMORY_BYTES", 5)
    (folder := tmp_path / "spool").mkdir()
    spool = Spool([b"abc", b"", b"defghi"], folder)
    assert list(spool) == list(spool) == [b"abcd", b"efgh", b"i"]
    assert (spool.size_bytes, spool.digest, [*folder.iterdir()]) == (9, digest_of(b"abcdefghi"), [])


@pytest.mark.slow
def test_memory_of_a_compaction_a_backup_and_a_restore_does_not_grow_with_the_history(node):
    records = (Record(index, "LIST", "x" * 50_000, "y" * 50_000, Note()) for index in range(1, 401))
    for _ in range(400):
        config.set("LIST", "")
    archive.forget_after("default", 0)
    archive.ArchiveWriter("default").add_history(records)
    tracemalloc.start()
    try:
        node.process(TakeSnapshot())
        backup = take_backup(node)
        restore_backup(node, backup)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak < backup.data.size_bytes / 3


def test_the_tables_give_the_same_bytes_as_the_state_in_memory(node, indexes):
    config.TERMS = ContentFile(b"Be kind.", name="terms.txt")
    data = node.storage.snapshot()[1]
    assert dump_snapshot(*load_snapshot(data)) == data
    assert node.storage.digest()[1] == digest_of(
        dump_snapshot(*load_snapshot(data), only_settings=True)
    )


def test_large_spool_is_a_file_in_the_given_folder_or_else_in_that_of_the_system(tmp_path):
    large = [bytes(IN_MEMORY_BYTES + 1)]
    assert Spool(large).size_bytes == IN_MEMORY_BYTES + 1
    with pytest.raises(FileNotFoundError):
        Spool(large, tmp_path / "missing")
