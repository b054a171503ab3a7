"""A leader with an abridged snapshot makes a whole one for a peer, and deletes it afterwards."""

import time
from dataclasses import replace
from types import SimpleNamespace

import pytest

from raft_config.core.configuration import Configuration
from raft_config.core.effects import Send
from raft_config.core.events import Propose, Receive, TakeSnapshot, Tick
from raft_config.core.log import Entry
from raft_config.core.messages import (
    AppendEntries,
    AppendEntriesResponse,
    Envelope,
    InstallSnapshot,
)
from raft_config.core.pipeline import perform
from raft_config.core.state import PROTOCOL_VERSION
from raft_config.exceptions import InvariantViolatedError
from raft_config.memory import MemoryStateMachine, MemoryStorage
from raft_config.models import Change, OutgoingChunk, OutgoingSnapshot, SnapshotChunk
from raft_config.node import snapshot_builder
from raft_config.node.snapshot_builder import KEPT_SECONDS, SnapshotBuilder
from raft_config.storage import outgoing
from raft_config.storage.outgoing import Lease, LeaseLostError, SendingLog
from raft_config.storage.rebuild import begin_as_newcomer

from ...support.peers import eventually
from .helpers import AT, SMALL, leader, put, state_of, storage_of


@pytest.fixture(autouse=True)
def small(transactional_db, set_raft_config, monkeypatch):
    set_raft_config(SNAPSHOT_BYTES=4000)
    monkeypatch.setattr("raft_config.storage.spool.PIECE_BYTES", 700)
    monkeypatch.setattr(outgoing, "CHUNKS_AT_ONCE", 3)
    monkeypatch.setattr(snapshot_builder, "RETRY_SECONDS", 0.0)


@pytest.fixture
def wait(monkeypatch):
    """A function that lets seconds pass for the builder."""
    passed = []
    clock = SimpleNamespace(monotonic=lambda: time.monotonic() + sum(passed))
    monkeypatch.setattr(snapshot_builder, "time", clock)
    return passed.append


def step(storage, event, now=100.0):
    """The messages to c."""
    effects = storage.perform(event, **{**AT, "now": now}, likely_durable=True)[2]
    sent = (effect.envelope for effect in effects if isinstance(effect, Send))
    return [envelope for envelope in sent if envelope.recipient == "c"]


def answer(peer, message):
    return Receive(Envelope(peer, f"i{peer}", "a", "i", PROTOCOL_VERSION, message))


def write(storage, count):
    """Changes that b stores, and c does not."""
    for _ in range(count):
        index = storage.load().last_log_index + 1
        step(storage, Propose((put("LIST", f'"{index:0300}"', str(index)),)))
        step(storage, answer("b", AppendEntriesResponse(1, True, index, index - 1)))
    step(storage, TakeSnapshot())


@pytest.fixture
def storage():
    """A leader whose peer c waits for a snapshot."""
    found = leader()
    write(found, 6)
    step(found, answer("c", AppendEntriesResponse(1, True, 0, 0)), 100.3)
    return found


def serve(storage, now=100.3, builder=None):
    builder = builder or SnapshotBuilder(storage)
    builder.serve_peers(storage.load(), now)
    if builder.thread:
        builder.thread.join(20)
    return builder


def transfer(storage, now=100.6):
    """Let c answer in memory until the leader has no more to send; return its storage."""
    peer = MemoryStorage(replace(state_of("c"), incarnation="ic"), MemoryStateMachine())
    waiting = step(storage, answer("c", AppendEntriesResponse(1, True, 0, 0)), now)
    while waiting:
        effects = perform(peer, Receive(waiting.pop()), **{**AT, "now": now})
        (reply,) = (effect.envelope for effect in effects if hasattr(effect, "envelope"))
        waiting += step(storage, Receive(reply), now)
    return peer


def test_a_peer_gets_only_heartbeats_until_there_is_a_whole_snapshot(storage):
    heartbeat = AppendEntries(1, 0, 0, (), 7)
    reply = answer("c", AppendEntriesResponse(1, True, 0, 0))
    assert [sent.message for sent in step(storage, Tick(), 100.35)] == [heartbeat]
    assert step(storage, reply, 100.36) == []
    assert [sent.message for sent in step(storage, reply, 100.6)] == [heartbeat]


def test_the_peer_gets_the_whole_snapshot_and_then_it_is_deleted(storage, wait):
    builder = serve(storage)
    holder = OutgoingSnapshot.objects.get().holder
    serve(storage, builder=builder)
    assert OutgoingSnapshot.objects.get().holder == holder
    write(storage, 1)

    peer = transfer(storage)

    assert (peer.state.last_applied, peer.machine.snapshot()) == (8, storage.snapshot()[1])
    assert len(peer.machine.history) == 7
    serve(storage, builder=builder)  # another peer may follow, or this one fail
    assert OutgoingChunk.objects.exists()
    wait(KEPT_SECONDS)
    serve(storage, builder=builder)
    assert (OutgoingSnapshot.objects.count(), OutgoingChunk.objects.count()) == (0, 0)


def test_it_is_kept_for_a_silent_peer_but_not_for_ever(storage, wait):
    builder = serve(storage)
    wait(KEPT_SECONDS)
    serve(storage, 100.3 + KEPT_SECONDS - 1, builder)
    wait(KEPT_SECONDS - 30)
    serve(storage, 100.3 + KEPT_SECONDS + 1, builder)
    assert OutgoingChunk.objects.count() > 3
    wait(30)
    serve(storage, 100.3 + KEPT_SECONDS + 1, builder)
    assert not OutgoingChunk.objects.exists()


def test_an_idle_driver_looks_for_leftovers_only_once(storage, wait, django_assert_num_queries):
    state, builder = storage.load(), SnapshotBuilder(storage)
    for queries in (0, 1, 0):
        with django_assert_num_queries(queries):
            builder.serve_peers(state, 1000.0)
        wait(KEPT_SECONDS)
    assert builder.thread is None


def test_the_log_continues_it_through_one_compaction_and_no_further(storage):
    serve(storage)
    write(storage, SMALL.trailing_entries + 2)
    assert (SendingLog("default").snapshot.is_abridged, storage.log.base) == (False, (7, 1))
    write(storage, 1)
    assert SendingLog("default").snapshot.is_abridged


def test_it_is_not_sent_to_another_cluster(storage):
    meta, data = storage.snapshot_to_send()
    Lease("default").publish(replace(meta, configuration=Configuration(generation="old")), data)
    assert SendingLog("default").snapshot.is_abridged


def test_one_process_makes_it_until_that_is_taken_for_dead(storage):
    first = Lease("default")
    serve(storage)
    assert not OutgoingChunk.objects.exists()
    OutgoingSnapshot.objects.update(renewed_at=time.time() - outgoing.LEASE_SECONDS)
    serve(storage)
    with pytest.raises(LeaseLostError):
        first.end()
    assert transfer(storage).machine.snapshot() == storage.snapshot()[1]


def test_a_part_of_it_is_never_sent(storage, monkeypatch, caplog):
    insert = outgoing._CHUNKS.insert

    def fail_later(alias, rows):
        if rows[0][0]:
            raise OSError("The disk is full.")
        insert(alias, rows)

    with monkeypatch.context() as patch:
        patch.setattr(outgoing._CHUNKS, "insert", fail_later)
        builder = serve(storage)
    assert (OutgoingChunk.objects.count(), SendingLog("default").snapshot.is_abridged) == (3, True)
    assert "Cannot make a snapshot to send: The disk is full." in caplog.text
    OutgoingSnapshot.objects.update(renewed_at=0)
    serve(storage, builder=builder)  # it waits before it tries again
    assert OutgoingChunk.objects.count() == 3
    serve(storage)
    assert transfer(storage).machine.snapshot() == storage.snapshot()[1]


def test_the_lease_is_renewed_during_a_long_upload(storage, monkeypatch):
    monkeypatch.setattr(snapshot_builder, "LEASE_SECONDS", 0.05)
    delivered = []

    def deliver(meta, data):
        first = OutgoingSnapshot.objects.get().renewed_at
        eventually(lambda: OutgoingSnapshot.objects.get().renewed_at > first)
        delivered.append((meta.last_included_index, b"".join(data)))

    builder = SnapshotBuilder(storage)
    builder.upload(deliver)
    builder.upload(deliver)
    builder.thread.join(30)
    assert (delivered, outgoing.has_outgoing("default")) == ([(7, storage.snapshot()[1])], False)


def test_a_reset_of_the_node_ends_the_work(storage):
    lease, made = Lease("default"), storage.snapshot_to_send()
    begin_as_newcomer("default", state_of(incarnation="new"))
    with pytest.raises(LeaseLostError):
        lease.publish(*made)


def test_none_is_made_of_an_index_whose_members_are_forgotten():
    members = replace(state_of().configuration, index=2)
    state = state_of(configuration=members, previous_configuration=members)
    with pytest.raises(InvariantViolatedError, match="older than the members"):
        storage_of(state, [Entry(1, 1)]).snapshot_to_send()


def test_a_follower_keeps_a_large_snapshot_only_in_its_tables(storage):
    meta, data = storage.snapshot_to_send()
    begin_as_newcomer("default", state_of("c", incarnation="ic"))
    for offset, piece in data.with_offsets():
        step(
            storage,
            Receive(
                Envelope(
                    "a", "i", "c", "ic", PROTOCOL_VERSION, InstallSnapshot(1, meta, offset, piece)
                )
            ),
        )
    assert (storage.snapshot()[1], Change.objects.count()) == (b"".join(data), 6)
    assert storage.log.snapshot.is_abridged
    assert not SnapshotChunk.objects.filter(incoming=True).exists()
