"""One node that follows a real etcd, and others that write there beside it."""

import threading
import time
from datetime import timedelta

import pytest
from django.utils import timezone

from raft_config import config, history, models
from raft_config.conf import ETCD, get_config
from raft_config.exceptions import (
    ConflictError,
    InvalidCommandError,
    PeerRejectedError,
    UnavailableError,
)
from raft_config.node.etcd import log as etcd_log
from raft_config.node.etcd.client import EtcdClient
from raft_config.node.etcd.log import EtcdLog
from raft_config.node.node import get_node
from raft_config.storage.spool import Spool
from raft_config.tasks import leader_only
from raft_config.writing.sending import delivery
from tests.support.peers import eventually, put

from .conftest import settings_for
from .server import needs_etcd

pytestmark = needs_etcd


class OtherNode:
    """Another node's writer: it has a gateway of its own, and no database."""

    def __init__(self, node):
        options = node.config.etcd
        self.log = EtcdLog(EtcdClient(options, timeout_seconds=5.0), options.prefix)
        self.generation = node.state.configuration.generation

    def write(self, *commands):
        while True:
            index = self.log.append(commands, self.generation, after=self.log.last_seen)
            if index is not None:
                return index
            assert not self.log.nodes_ahead()


@pytest.fixture
def other(etcd_node):
    etcd_node.pull()
    return OtherNode(etcd_node)


def text(value):
    return f'{{"type":"int","value":{value}}}'


@pytest.fixture
def drive(etcd_node):
    """Drive the node on a thread, as Celery does, for as long as the test lasts."""
    ended = threading.Event()

    def run():
        while not ended.is_set():
            etcd_node.run_for(0.2)
        models.Node.objects.using("default").count()
        from django.db import connection  # noqa: PLC0415 - this thread's

        connection.close()

    thread = threading.Thread(target=run)

    def start():
        thread.start()

    yield start
    ended.set()
    if thread.is_alive():
        thread.join()


# -- changes


def test_change_goes_to_etcd_and_is_applied_here(etcd_node):
    index = config.set("LIMIT", 20)
    assert config.LIMIT == 20
    assert etcd_node.etcd.read(1).tail == index
    assert etcd_node.state.leader_id == ETCD


def test_what_another_node_wrote_comes_with_the_next_look(etcd_node, other):
    index = other.write(put("LIMIT", text(5)))
    etcd_node.pull()
    assert (config.LIMIT, config.meta.index) == (5, index)


def test_plain_value_needs_no_second_entry_after_one_that_was_not_pulled_yet(etcd_node, other):
    etcd_node.has_rival_writers = True
    config.set("LIMIT", 20)
    index = other.write(put("LIMIT", text(5)))
    assert config.set("LIMIT", 30) == index + 1


@pytest.mark.parametrize("earlier_entries", [0, 1, etcd_log.MAX_READ])
def test_plain_value_keeps_a_rule_that_was_not_pulled_yet(etcd_node, other, earlier_entries):
    etcd_node.has_rival_writers = True
    config.set("LIMIT", 20)
    for number in range(earlier_entries):
        other.write(put("LIMIT", text(number)))
    other.write(put("LIMIT", '{"if":[["staff",1]],"type":"int","value":5}'))
    config.set("LIMIT", 30)
    state = history.timeline("LIMIT").spans[-1].state
    assert (state.value, dict(state.cases)) == (30, {"staff": 1})


def test_changes_of_two_nodes_at_once_all_find_a_place_of_their_own(etcd_node, other):
    writer = threading.Thread(
        target=lambda: [other.write(put("NAME", f'"{number}"')) for number in range(20)]
    )
    writer.start()
    indexes = [config.set("LIMIT", number) for number in range(20)]
    writer.join()
    etcd_node.pull()
    found = history.changes(limit=100)
    assert sorted(change.index for change in found) == list(range(2, 42))
    assert [change.index for change in found if change.name == "LIMIT"] == indexes[::-1]


def test_guard_holds_against_what_this_node_has_not_seen_yet(etcd_node, other):
    index = config.set("LIMIT", 20)
    other.write(put("LIMIT", text(5)))
    with pytest.raises(ConflictError, match="LIMIT"):
        config.set("LIMIT", 30, expected_index=index)
    assert config.LIMIT == 5


def test_retry_under_its_request_id_has_one_effect(etcd_node):
    first = config.set("LIMIT", 20, request_id="once")
    config.set("LIMIT", 30)
    assert config.set("LIMIT", 20, request_id="once") == first
    assert config.LIMIT == 30


def test_linearizable_read_sees_an_acknowledged_write_of_another_node(etcd_node, other):
    config.set("LIMIT", 20)
    other.write(put("LIMIT", text(5)))
    assert config.LIMIT == 20
    assert config.read("LIMIT", consistency="linearizable") == 5


def test_change_that_is_too_large_for_etcd_is_refused(
    shared_etcd, tmp_path, transactional_db, set_raft_config
):
    more = {"MAX_COMMAND_BYTES": 4_000_000, "MAX_BATCH_BYTES": 4_000_000}
    set_raft_config(settings_for(shared_etcd, tmp_path, **more))
    with pytest.raises(InvalidCommandError, match="larger than etcd accepts"):
        config.set("NAME", "x" * 2_000_000)
    assert config.NAME == ""
    get_node().close()


# -- what was missed


def test_driver_hears_of_a_change_at_once_and_after_any_gap(etcd_node, other, drive):
    other.write(*(put("LIMIT", text(number)) for number in range(100)))
    drive()
    eventually(lambda: config.LIMIT == 99)
    other.write(put("LIMIT", text(100)))
    eventually(lambda: config.LIMIT == 100)


def test_driver_looks_on_in_time_when_the_clock_is_set_back(etcd_node, other):
    etcd_node.tick()
    etcd_node.clock = lambda: time.time() - 3600.0
    later = etcd_node.monotonic() + 1.0
    etcd_node.monotonic = lambda: later
    other.write(put("LIMIT", text(7)))
    etcd_node.tick()
    assert config.LIMIT == 7


def test_nothing_is_missed_when_etcd_compacts_its_revisions(etcd_node, other, shared_etcd, drive):
    drive()
    eventually(lambda: etcd_node.state.leader_id == ETCD)
    for number in range(20):
        other.write(put("LIMIT", text(number)))
        shared_etcd.compact()
    eventually(lambda: config.LIMIT == 19)
    assert len(history.changes(names=["LIMIT"])) == 20


@pytest.fixture
def short_log(transactional_db, shared_etcd, tmp_path, monkeypatch, set_raft_config):
    monkeypatch.setattr("raft_config.storage.spool.PIECE_BYTES", 700)
    more = {"SNAPSHOT_ENTRIES": 10, "TRAILING_ENTRIES": 3}
    set_raft_config(settings_for(shared_etcd, tmp_path, **more))
    node = get_node()
    node.pull()
    node.roster.announce()
    yield node
    node.close()


def forget_everything():
    for model in (
        *(models.Node, models.LogEntry, models.Member, models.Snapshot, models.SnapshotChunk),
        *(models.StoredValue, models.AnsweredRequest, models.Change, models.ScheduledChange),
    ):
        model.objects.all().delete()


def test_log_in_etcd_is_trimmed_and_a_new_node_begins_with_the_snapshot(short_log):
    config.set("NAME", "set before", apply_at=timezone.now() + timedelta(days=1))
    for number in range(45):
        short_log.roster.announce()  # as its driver would
        config.set("LIMIT", number)
    view = short_log.etcd.read(1, limit=1000)
    assert view.tail - len(view.entries) > 30
    assert view.snapshot.size_bytes > 2 * 700
    before = short_log.storage.digest()
    forget_everything()
    short_log.pull()
    assert short_log.storage.digest() == before
    assert short_log.state.snapshot_index == view.snapshot.index
    assert config.set("LIMIT", 50) == view.tail + 1


def test_driver_uploads_a_whole_snapshot_if_the_stored_one_is_abridged(short_log, monkeypatch):
    monkeypatch.setattr("raft_config.storage.snapshots.max_whole_bytes", lambda: 0)
    for number in range(15):
        short_log.roster.announce()
        config.set("LIMIT", number)
    assert (short_log.storage.log.snapshot.is_abridged, short_log.snapshots.thread) == (True, None)

    short_log.tick()
    short_log.snapshots.thread.join(30)

    page, before = short_log.etcd.read(1, limit=1000), short_log.storage.snapshot()[1]
    assert (len(page.entries), short_log.etcd.snapshot_data(page.snapshot)) == (3, before)
    forget_everything()
    short_log.pull()
    assert short_log.storage.snapshot()[1] == before


def test_node_that_was_away_while_the_log_was_trimmed_catches_up(short_log):
    config.set("LIMIT", 1)
    other = OtherNode(short_log)
    behind = short_log.state.last_applied
    for number in range(40):
        other.write(put("LIMIT", text(number)))
    view = short_log.etcd.read(1, limit=1000)
    keep_from = view.tail - 2
    data = snapshot_of(view)
    assert other.log.trim(view, view.tail - 1, Spool([data]), keep_from)
    short_log.pull()
    assert short_log.state.last_applied == view.tail > behind
    assert config.LIMIT == 39


def snapshot_of(view):
    """Through the last entry but one, as another node has it."""
    from raft_config.memory import MemoryStateMachine  # noqa: PLC0415 - near its use

    machine = MemoryStateMachine()
    for index, command in view.entries[:-1]:
        machine.apply(index, command)
    return machine.snapshot()


def test_unfinished_upload_is_cleared_away_by_the_next_one(short_log, shared_etcd):
    short_log.etcd._store_chunks(1, Spool([b"never finished" * 100]))
    for number in range(25):
        short_log.roster.announce()
        config.set("LIMIT", number)
    digest = short_log.etcd.read(1).snapshot.digest
    key = f"{get_config().etcd.prefix}/chunk/"
    found = short_log.etcd._txn([], [short_log.etcd._range("chunk/", "chunk0", limit=100)])
    keys = {stored_key for stored_key, _ in etcd_log._decode_pairs(found["responses"][0])}
    assert keys
    assert {stored_key.removeprefix(key).split("/")[0] for stored_key in keys} == {digest}


# -- what etcd must not do


def test_etcd_that_lost_entries_is_not_followed(etcd_node, other):
    config.set("LIMIT", 20)
    config.set("LIMIT", 30)
    restored = [other.log._put("tail", b"2"), other.log._delete("log/" + 19 * "0" + "3", "log0")]
    other.log._txn([], restored)
    with pytest.raises(PeerRejectedError, match="has lost entries"):
        etcd_node.pull()
    other.log.delete_ahead("a")  # an earlier release ignores it
    other.write(put("LIMIT", text(7)))  # now it has as many again
    with pytest.raises(PeerRejectedError, match="has lost entries"):
        etcd_node.pull()
    assert config.LIMIT == 30


def test_gap_in_the_log_of_etcd_is_reported(etcd_node, other):
    first = other.write(*(put("LIMIT", text(number)) for number in range(9)))
    other.log._txn([], [other.log._delete(f"log/{first + 3:020}", f"log/{first + 5:020}")])
    with pytest.raises(PeerRejectedError, match=f"has lost entry {first + 3} of {first + 8}"):
        etcd_node.pull()
    assert config.LIMIT == 2  # what stood before it


def test_log_of_another_life_is_not_followed_and_not_written_to(etcd_node, other):
    config.set("LIMIT", 20)
    other.log._txn([], [other.log._delete("", "~")])
    with pytest.raises(UnavailableError, match="etcd has no settings"):
        etcd_node.pull()
    stranger = etcd_log.LogIdentity("another", 1, source="another/cluster")
    assert other.log.create(stranger, b"{}")
    with pytest.raises(PeerRejectedError, match="not those that this node follows"):
        etcd_node.pull()
    with pytest.raises(PeerRejectedError, match="not those that this node follows"):
        config.set("LIMIT", 30)
    assert other.log.read(1).tail == 1


def test_linearizable_read_is_none_of_a_log_that_this_node_does_not_follow(etcd_node, other):
    """This node has applied more entries than stand there now: so it seemed to lack none."""
    for number in (20, 30, 40):
        config.set("LIMIT", number)
    other.log._txn(
        [], [other.log._put("tail", b"2"), other.log._delete("log/" + 19 * "0" + "3", "log0")]
    )
    other.write(put("LIMIT", text(7)))
    with pytest.raises(PeerRejectedError, match="has lost entries"):
        config.read("LIMIT", consistency="linearizable")
    other.log._txn([], [other.log._delete("", "~")])
    assert other.log.create(etcd_log.LogIdentity("another", 1, source="another/cluster"), b"{}")
    with pytest.raises(PeerRejectedError, match="not those that this node follows"):
        config.read("LIMIT", consistency="linearizable")


def test_database_of_a_raft_cluster_is_not_mixed_with_etcd(
    transactional_db, shared_etcd, tmp_path, set_raft_config
):
    given = settings_for(shared_etcd, tmp_path)
    set_raft_config(given, ENGINE="raft")
    config.set("LIMIT", 20)
    set_raft_config(given)
    with pytest.raises(PeerRejectedError, match="raft_config move --to etcd"):
        config.set("LIMIT", 30)
    assert config.LIMIT == 20
    get_node().close()


# -- what only one node does


def test_scheduled_change_is_made_by_the_driver_of_the_node_with_the_lease(etcd_node, drive):
    config.set("LIMIT", 20, apply_at=timezone.now() + timedelta(seconds=0.5))
    drive()
    eventually(lambda: config.LIMIT == 20)
    (change,) = history.changes(names=["LIMIT"])
    assert change.note.origin == "schedule"


def test_task_for_the_leader_only_runs_where_the_lease_is_held(etcd_node):
    calls = []
    task = leader_only(lambda: calls.append("run"))
    task()
    assert calls == []
    with pytest.raises(UnavailableError, match="No driver is registered"):
        etcd_node.require_leadership(1.0)
    etcd_node.roster.announce()
    task()
    assert calls == ["run"]


def test_change_without_a_driver_works(etcd_node):
    assert delivery.read_index() == 1
    assert config.set("LIMIT", 20) == 2


def test_pull_that_finds_nothing_new_writes_nothing_for_a_rest_interval(etcd_node, other):
    other.write(put("LIMIT", text(7)))
    etcd_node.pull()
    etcd_node.pull()
    resting = etcd_node.state
    etcd_node.pull()
    assert (etcd_node.state, resting.is_resting, resting.leader_id) == (resting, True, ETCD)
    index = other.write(put("LIMIT", text(8)))
    etcd_node.pull()
    assert etcd_node.state.last_applied == index
