"""Scheduled changes are made when their time has come: by the leader, once, and by no other."""

import time

import pytest

from raft_config.cluster.operate.backup import take_backup
from raft_config.cluster.operate.recovery import restore_backup
from raft_config.exceptions import InvalidCommandError
from raft_config.history.records import changes, scheduled
from raft_config.models import LogEntry
from raft_config.node.latest_state import POLL_SECONDS
from raft_config.state_machine import (
    CancelSchedule,
    Command,
    FileRequest,
    FireSchedule,
    Note,
    encode_command,
)
from raft_config.state_machine.scheduler import ScheduledChanges
from raft_config.storage import database

from ...support.peers import SECRETS, URLS, Clock, Peers, elect, eventually, make_node
from .helpers import statements

COMMANDS = [
    encode_command(FireSchedule.of(schedule_id, 10.0, merges=True)) for schedule_id in (3, 4, 5)
]


class Pending(list):
    """Scheduled changes: when each is due, and its id. Counts how often it was asked for them."""

    asked = 0

    def __call__(self, limit):
        self.asked += 1
        return self[:limit]


def due(firing, now=10.0, last_applied=7, term=1):
    return firing.due(now, last_applied=last_applied, term=term)


# -- what a process of the leader proposes


def test_what_is_due_is_proposed_and_the_rest_is_not():
    firing = ScheduledChanges(Pending([(9.0, 3), (10.0, 4), (10.1, 5)]))
    assert due(firing) == tuple(COMMANDS[:2])


def test_nothing_is_asked_again_while_nothing_was_applied():
    pending = Pending()
    firing = ScheduledChanges(pending)
    for now in (10.0, 11.0, 12.0):
        assert due(firing, now) == ()
    assert pending.asked == 1
    due(firing, last_applied=8)
    assert pending.asked == 2


def test_clock_alone_makes_it_due_later():
    firing = ScheduledChanges(Pending([(10.0, 3)]))
    assert due(firing, now=9.9) == ()
    assert due(firing, now=10.0) == (COMMANDS[0],)


def test_nothing_is_proposed_twice_while_it_is_under_way_in_the_same_term():
    firing = ScheduledChanges(Pending([(10.0, 3)]))
    assert due(firing)
    firing.note_proposed(1, 8)
    assert due(firing) == ()
    assert due(firing, last_applied=8) == (COMMANDS[0],), "it was not that entry: again"


def test_later_term_does_not_wait_for_an_entry_that_may_be_lost():
    firing = ScheduledChanges(Pending([(10.0, 3)]))
    firing.note_proposed(1, 8)
    assert due(firing, term=3) == (COMMANDS[0],)


def test_no_more_are_proposed_at_once_than_a_leader_may_have_under_way():
    firing = ScheduledChanges(Pending([(9.0, 3), (9.0, 4), (9.0, 5)]), at_once=2)
    assert due(firing) == tuple(COMMANDS[:2])


def test_every_leader_proposes_it_under_the_same_request_id():
    assert FireSchedule.of(3, 10.0).request_id == FireSchedule.of(3, 99.0).request_id == "fire-3"


# -- a node at work


@pytest.fixture
def peers():
    return Peers()


@pytest.fixture
def make(request, transactional_db, tmp_path, peers, set_raft_config):
    """Makes nodes, alone or among peers."""

    def make(**config):
        set_raft_config(config, NODE_ID="a", VERSION_FILE=tmp_path / "version")
        node = make_node(peers, clock=Clock())
        request.addfinalizer(node.close)
        return node

    return make


@pytest.fixture
def alone(make):
    return make()


@pytest.fixture
def leader(make):
    node = make(PEERS=URLS, SECRETS=SECRETS)
    elect(node)
    return node


def propose(node, command):
    return node.propose([encode_command(command)], timeout_seconds=5.0).index


def texts(node):
    return {name: value.text for name, value in node.storage.values().items()}


def soon():
    return time.time() + 60


def test_leader_makes_a_change_when_its_time_has_come_and_not_before(leader):
    propose(leader, Command("r", {"X": "1"}, apply_at=soon()))
    leader.tick()
    assert texts(leader) == {}
    leader.clock.skipped += 70  # so long without an answer, it may have to be elected again
    eventually(lambda: leader.tick() and texts(leader) == {"X": "1"})
    assert scheduled() == []
    assert changes()[0].note.origin == "schedule"


def test_temporary_change_is_put_back(leader):
    propose(leader, Command("r", {"X": "1"}))
    propose(leader, Command("s", {"X": "2"}, expires_at=soon()))
    assert texts(leader) == {"X": "2"}
    leader.clock.skipped += 70  # so long without an answer, it may have to be elected again
    eventually(lambda: leader.tick() and texts(leader) == {"X": "1"})
    assert changes()[0].note.origin == "expiry"


def test_follower_proposes_nothing_even_if_a_change_is_due(leader, peers, request):
    propose(leader, Command("r", {"X": "1"}, apply_at=soon()))
    peers.down |= {"b", "c"}
    leader.clock.skipped += 70
    eventually(lambda: leader.tick() and not leader.state.is_leader)
    other_process = make_node(peers, clock=leader.clock)
    request.addfinalizer(other_process.close)
    follower = leader.state
    with statements() as found:
        other_process.propose_due_changes(follower)
    assert found == []


def test_ticks_do_not_pile_up_proposals_that_no_majority_takes(leader, peers):
    propose(leader, Command("r", {"X": "1"}, apply_at=time.time() + 0.5))
    last = leader.state.last_log_index
    peers.down |= {"b", "c"}
    leader.clock.skipped += 0.5
    for _ in range(20):
        leader.tick()
    assert LogEntry.objects.filter(index__gt=last).count() <= 1


def test_cancelled_change_is_never_made(leader):
    schedule_id = propose(leader, Command("r", {"X": "1"}, apply_at=soon()))
    propose(leader, CancelSchedule("s", schedule_id))
    leader.clock.skipped += 70
    last = leader.state.last_log_index
    leader.tick()
    assert leader.state.last_log_index == last


def test_idle_ticks_of_a_leader_ask_the_row_and_nothing_else(leader):
    propose(leader, Command("r", {"X": "1"}, apply_at=soon()))
    leader.tick()
    with statements() as found:
        leader.tick()
    assert "SELECT scheduledchange" not in found


def test_cluster_of_one_makes_what_is_due_with_the_next_command(alone):
    propose(alone, Command("r", {"X": "1"}, apply_at=soon()))
    alone.clock.skipped += 70
    propose(alone, Command("s", {"Y": "1"}))
    assert texts(alone) == {"X": "1", "Y": "1"}
    assert [change.name for change in changes()] == ["Y", "X"]


def test_cluster_of_one_makes_what_another_process_has_scheduled_first(alone, peers, request):
    """Else it would be made later, over a newer change."""
    propose(alone, Command("r", {"X": "1"}))
    alone.read_index(timeout_seconds=5)  # and finds that nothing is scheduled
    other_process = make_node(peers, clock=alone.clock)
    request.addfinalizer(other_process.close)
    propose(other_process, Command("s", {"X": "2"}, apply_at=soon()))
    alone.clock.skipped += 70
    eventually(lambda: alone.latest.seen_within(POLL_SECONDS) is None)
    propose(alone, Command("t", {"X": "3"}))
    propose(alone, Command("u", {"Y": "1"}))
    assert texts(alone) == {"X": "3", "Y": "1"}


def test_more_scheduled_changes_than_are_kept_are_refused_with_advice(alone, monkeypatch):
    monkeypatch.setattr(database, "MAX_SCHEDULED", 2)
    propose(alone, Command("r", {"X": "1"}, apply_at=soon()))
    propose(alone, Command("s", {"X": "1"}, expires_at=soon()))
    with pytest.raises(InvalidCommandError, match="Cancel some"):
        propose(alone, Command("t", {"X": "2"}, apply_at=soon()))
    propose(alone, Command("u", {"X": "3"}))


def test_requests_and_scheduled_changes_each_have_a_limit_of_their_own(alone, monkeypatch):
    monkeypatch.setattr(database, "MAX_SCHEDULED", 2)
    monkeypatch.setattr(database, "MAX_REQUESTS", 1)
    held = encode_command(Command("")).decode()
    propose(alone, Command("r", {"X": "1"}, apply_at=soon()))
    propose(alone, FileRequest("s", {"X": "2"}, held, {}, soon(), Note()))
    propose(alone, Command("t", {"X": "3"}, apply_at=soon(), expires_at=soon() + 60))
    with pytest.raises(InvalidCommandError, match="Answer or withdraw some"):
        propose(alone, FileRequest("u", {"X": "4"}, held, {}, soon(), Note()))
    with pytest.raises(InvalidCommandError, match="Cancel some"):
        propose(alone, Command("v", {"X": "5"}, apply_at=soon()))


def test_running_driver_makes_a_restored_change_although_its_indexes_come_again(alone):
    propose(alone, Command("r", {"X": "1"}, apply_at=soon()))
    backup = take_backup(alone)
    alone.clock.skipped += 70
    for number in range(5):  # the first of them makes the scheduled change
        propose(alone, Command(f"s{number}", {"Y": "1"}))
    restore_backup(alone, backup)
    eventually(lambda: alone.tick() and texts(alone).get("X") == "1")
