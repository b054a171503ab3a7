"""An idle node writes nothing: its processes share in memory what a heartbeat changes."""

import math
import time
from dataclasses import replace

import pytest
from django.db import DatabaseError

from raft_config.conf import get_config
from raft_config.core.events import AllowLeadership, Receive, Tick
from raft_config.core.messages import AppendEntries, AppendEntriesResponse, Envelope
from raft_config.core.state import PROTOCOL_VERSION
from raft_config.core.timers import timers_of
from raft_config.models import Node
from raft_config.storage import DatabaseStorage, memories, timers, version_file
from raft_config.storage.memories import FORGOTTEN_SECONDS
from raft_config.storage.timers import ROW, WRITING, SharedTimers
from raft_config.storage.version_file import version_file_of

from . import helpers
from .helpers import AT, sent, state_of, statements
from .write_faults import read_only

pytestmark = pytest.mark.django_db(transaction=True)

LOOK, LOCK, SAVE = "SELECT node", "SELECT node", "UPDATE node"
HEARTBEAT = AppendEntries(1, 1, 1, (), 0)
NOW = 200.0


@pytest.fixture(autouse=True)
def path(settings, tmp_path):
    settings.RAFT_CONFIG = {"VERSION_FILE": str(tmp_path / "version")}
    return tmp_path / "version"


@pytest.fixture
def words(path):
    return words_of(get_config())


def words_of(config):
    """The shared memory; from now on, its file is not checked."""
    file = version_file_of(config)
    file.token()
    file.check_at = math.inf
    return file.words


@pytest.fixture
def follower(words):
    return helpers.follower(SharedTimers(get_config()))


@pytest.fixture
def leader(words):
    return helpers.leader(timers=SharedTimers(get_config()))


def another_process(config=None):
    """One that has looked at the node before."""
    storage = DatabaseStorage("default", state_of, timers=SharedTimers(config or get_config()))
    storage.load()
    return storage


def received(message):
    return Receive(Envelope("b", "ib", "a", "i", PROTOCOL_VERSION, message))


def step(storage, event, now=NOW, **more):
    """The state afterwards, the messages, and the statements that it took."""
    with statements() as found:
        _, state, effects = storage.perform(
            event, **{**AT, "now": now}, likely_durable=False, **more
        )
    return state, sent(effects), found


def test_heartbeat_on_a_follower_writes_nothing_and_is_known_to_every_process(follower):
    state, replies, found = step(follower, received(HEARTBEAT))
    assert found == [LOOK]
    assert found.frame == []
    assert [each.message.match_index for each in replies] == [1]
    assert state.role.heard_at == NOW
    assert another_process().load() == state


def test_heartbeat_on_a_leader_writes_nothing_and_is_known_to_every_process(leader):
    state, messages, found = step(leader, Tick(), now=100.2)
    assert found == [LOOK]
    assert [each.recipient for each in messages] == ["b", "c"]
    answer = AppendEntriesResponse(1, success=True, match_index=1, prev_log_index=1)
    state, _, found = step(another_process(), received(answer), now=100.3)
    assert found == [LOCK, SAVE]  # the first answer tells how much of the log the peer has
    state, _, found = step(another_process(), received(answer), now=100.4)
    assert found == [LOOK]
    assert state.role.progress["b"].contact_at == 100.4
    assert leader.load() == state


def test_process_that_has_just_started_shares_the_memory_of_the_others(follower, monkeypatch):
    monkeypatch.setattr(version_file, "_files", {})
    another_process()
    assert step(follower, received(HEARTBEAT))[2] == [LOOK]


def test_next_write_stores_the_timers_too(follower):
    step(follower, received(HEARTBEAT))
    state, _, _ = step(another_process(), AllowLeadership(allowed=False))
    assert DatabaseStorage("default", state_of).load() == state
    assert state.role.heard_at == NOW


def test_memory_that_was_lost_leaves_what_the_row_says(follower, words):
    before = follower.load()
    step(follower, received(HEARTBEAT))
    words[ROW] = 0
    assert follower.load() == before
    assert step(follower, received(HEARTBEAT))[0].role.heard_at == NOW


def test_timers_of_an_earlier_row_do_not_count(follower):
    step(follower, received(HEARTBEAT))
    stored = step(DatabaseStorage("default", state_of), received(HEARTBEAT), now=150.0)[0]
    assert follower.load() == stored


def test_file_that_is_deleted_loses_nothing(follower, path):
    state, _, _ = step(follower, received(HEARTBEAT))
    path.unlink()
    version_file_of(get_config()).check_at = 0.0  # as after a second
    assert step(follower, Tick(), now=NOW + 0.1)[0] == state
    assert path.exists()
    assert another_process().load() == state


def test_what_is_more_than_a_heartbeat_is_stored(follower):
    unknown = AppendEntries(1, 0, 0, (), 0)  # not of our last entry, so the log has to be asked
    assert step(follower, received(unknown))[2].count(LOCK) > 1
    later = step(follower, Tick(), now=NOW + 60)[2]  # the leader is not heard any more
    assert later == [LOOK, LOCK, SAVE]


def test_node_that_cannot_write_does_not_go_on_by_heartbeats(leader, words):
    """Its peers would take it for a leader that works."""
    driver = another_process()
    with read_only():
        with pytest.raises(DatabaseError):
            step(leader, AllowLeadership(allowed=False), now=100.2)
        assert words[WRITING]
        assert step(driver, Tick(), now=100.2)[2] == [LOOK]  # it may have been a short lock
        words[WRITING] = time.monotonic_ns() - 10**9
        with pytest.raises(DatabaseError):
            step(driver, Tick(), now=100.4)
    driver = another_process()
    assert step(driver, Tick(), now=100.4)[2] == [LOOK, LOCK, SAVE]
    assert step(driver, Tick(), now=100.6)[2] == [LOOK]


def test_heartbeats_of_a_cluster_with_many_members_are_stored(leader, monkeypatch):
    """There is no room for so many timers."""
    monkeypatch.setattr(timers, "MAX_TIMERS", len(timers_of(leader.load().role)) - 1)
    state, _, found = step(leader, Tick(), now=100.2)
    assert found == [LOOK, LOCK, SAVE]
    assert another_process().load() == state


# -- processes that do not share their memory


@pytest.fixture
def elsewhere(tmp_path):
    """The configuration of a process in another container, for example."""
    config = replace(get_config(), version_file=str(tmp_path / "elsewhere"))
    words_of(config)
    return config


@pytest.fixture
def passed(monkeypatch):
    """Seconds that have passed since the test began."""
    seconds = [0.0]
    now = time.time()
    monkeypatch.setattr(time, "time", lambda: now + seconds[0])
    return seconds


def test_newcomer_finds_the_timers_that_were_only_in_memory(leader, elsewhere, monkeypatch):
    """Else it would take the leader for one that has not heard its peers for long."""
    state, _, found = step(leader, Tick(), now=100.2)
    assert found == [LOOK]
    waits = []

    def wait(seconds):
        waits.append(seconds)
        step(leader, Tick(), now=100.25)

    monkeypatch.setattr(memories.time, "sleep", wait)
    assert another_process(elsewhere).load() == state
    assert waits == [2 * get_config().timing.heartbeat_interval_seconds]


def test_heartbeats_are_written_while_there_are_several_memories(
    follower, elsewhere, passed, monkeypatch
):
    monkeypatch.setattr(memories.time, "sleep", lambda _: None)
    other = another_process(elsewhere)
    for now, (writer, reader) in enumerate([(follower, other), (other, follower)], 200):
        state, _, found = step(writer, received(HEARTBEAT), now=now)
        assert found == [LOOK, LOCK, SAVE]
        assert reader.load() == state
    passed[0] = FORGOTTEN_SECONDS - 1
    another_process()  # is seen again, and the other one is not
    passed[0] = FORGOTTEN_SECONDS + 1
    assert step(follower, received(HEARTBEAT), now=300)[2] == [LOOK]


def test_idle_single_node_notices_an_older_copy_with_its_next_tick(words, caplog):
    storage = helpers.storage_of(state_of(voters="a"), timers=SharedTimers(get_config()))
    assert step(storage, Tick())[0].is_leader
    assert step(storage, Tick())[2] == [LOOK]
    Node.objects.update(durable_saves=0)
    step(storage, Tick())
    assert "replaced by an older copy" in caplog.text
