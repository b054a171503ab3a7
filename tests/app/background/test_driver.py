"""Web processes drive the node while its driver does not, and give it back."""

import time
from dataclasses import replace
from unittest.mock import Mock

import pytest
from django.core.handlers.wsgi import WSGIHandler
from django.db import DatabaseError, OperationalError

from raft_config import config
from raft_config.background.driver import StandbyDriver, drive
from raft_config.cluster.operate import leadership
from raft_config.cluster.operate.leadership import prepare_to_stop, resume
from raft_config.cluster.report import status
from raft_config.core.events import Drain
from raft_config.core.log import Entry
from raft_config.exceptions import RolledBackError
from raft_config.process.refresher import refresher_of
from raft_config.schema import Setting
from raft_config.storage.journal_tables import Measurements
from raft_config.storage.local.version_file import VersionFile, version_file_of

from ...support.peers import append, elect, eventually, from_peer
from ...support.single_node import failing_reads, let_a_second_pass, store
from ..cluster.conftest import let_take_over
from ..storage.write_faults import read_only


@pytest.fixture
def standby():
    return StandbyDriver()


def test_any_request_to_the_web_server_starts_the_standby(node, client, rf, monkeypatch):
    """All web servers were restarted while the broker is away: no node would send a message."""
    started = []
    monkeypatch.setattr(
        "raft_config.background.driver.standby_driver.start", lambda: started.append(1)
    )
    client.get("/raft/health/live")
    assert not started
    WSGIHandler()(rf.get("/raft/health/live").environ, lambda *_: None)
    assert started


@pytest.mark.parametrize("is_on", [True, False])
def test_standby_can_be_turned_off(raft_settings, set_raft_config, monkeypatch, is_on):
    set_raft_config(raft_settings, STANDBY_DRIVER=is_on)
    started = []
    monkeypatch.setattr("raft_config.background.driver.start_thread", lambda *_: started.append(1))
    StandbyDriver().start()
    assert bool(started) == is_on


def test_standby_does_nothing_while_the_driver_works(leader, standby, monkeypatch):
    leader.run_for(0.01)
    now = leader.clock()
    leader.clock = leader.monotonic = lambda: now
    leader.tick()
    monkeypatch.setattr(leader, "tick", lambda: pytest.fail("It drives the node."))
    assert 0 < standby.drive_if_overdue(leader) < 1


def test_idle_process_has_the_latest_values_when_the_database_fails(
    leader, standby, update_raft_config, monkeypatch
):
    update_raft_config(SETTINGS={"LIMIT": Setting(10)})
    monkeypatch.setattr(standby, "_time_left_to_driver", lambda _node: 1.0)
    store(LIMIT=20)
    assert config.LIMIT == 20
    store(LIMIT=30)
    standby._drive_while_needed(leader)
    with failing_reads():
        assert config.LIMIT == 30


def test_idle_process_loads_changes_again_after_a_read_has_failed(
    leader, standby, update_raft_config, monkeypatch
):
    update_raft_config(SETTINGS={"LIMIT": Setting(10)})
    monkeypatch.setattr(standby, "_time_left_to_driver", lambda _node: 1.0)
    assert config.LIMIT == 10
    store(LIMIT=20)
    with failing_reads():
        assert config.LIMIT == 10
    store(LIMIT=30)
    standby._drive_while_needed(leader)
    with failing_reads():
        assert config.LIMIT == 30


def test_idle_process_loads_a_change_that_another_machine_of_its_node_has_applied(
    leader, standby, update_raft_config, monkeypatch
):
    update_raft_config(SETTINGS={"LIMIT": Setting(10)})
    monkeypatch.setattr(standby, "_time_left_to_driver", lambda _node: 0.0)
    monkeypatch.setattr(leader, "due_in", lambda _state: 1.0)
    store(LIMIT=20)
    assert config.LIMIT == 20
    with monkeypatch.context() as other_machine:
        other_machine.setattr(VersionFile, "publish", lambda *_: None)
        index = store(LIMIT=30)
    let_a_second_pass()

    def has_loaded_the_change():
        standby._drive_while_needed(leader)
        return refresher_of(leader.config)._loader.stored.version == index

    eventually(has_loaded_the_change)
    with failing_reads():
        assert config.LIMIT == 30


@pytest.mark.slow
def test_leader_whose_driver_is_busy_goes_on_sending_heartbeats(leader, standby):
    leader.run_for(0.01)
    leader.clock.skipped += 0.5
    before = len(leader.transport.sent)
    standby.drive_if_overdue(leader)
    eventually(lambda: len(leader.transport.sent) > before)
    assert leader.state.is_leader


@pytest.mark.slow
def test_status_shows_that_only_a_web_process_drives_the_node(leader, standby):
    leader.clock.skipped += 0.5
    before = len(leader.transport.sent)
    standby.drive_if_overdue(leader)
    eventually(lambda: len(leader.transport.sent) > before)
    assert not status.read().is_driven


@pytest.mark.slow
def test_web_process_that_is_meant_to_drive_counts_as_the_driver_and_goes_on(leader, standby):
    leader.config = replace(leader.config, driver="web")
    leader.clock.slow_down()
    leader.monotonic = time.monotonic
    assert standby.drive_if_overdue(leader) == 0
    assert status.read().is_driven
    assert standby.drive_if_overdue(leader) == 0


def test_of_two_web_processes_that_drive_one_stops(leader, standby, monkeypatch):
    leader.config = replace(leader.config, driver="web")
    leader.monotonic = lambda: 100.0
    file, plans = version_file_of(leader.config), [100.0, 100.2]  # its own, then another's
    file.plan(0.0)
    monkeypatch.setattr(leader, "run_for", lambda *_, **__: file.plan(plans.pop(0)))
    assert [standby.drive_if_overdue(leader) > 0 for _ in range(3)] == [False, False, True]


@pytest.mark.slow
def test_follower_whose_driver_has_stopped_campaigns(leader, standby):
    """It may be the only one whose log is complete enough to win."""
    leader.receive(from_peer(leader, append(leader.state.current_term + 1)))
    assert not leader.state.is_leader
    leader.clock.skipped += 10.0
    eventually(lambda: standby.drive_if_overdue(leader) and leader.state.is_leader)


def test_driver_on_another_machine_is_recognised_by_the_row_of_the_node(node, standby):
    """Then there is no shared memory that says when it will look next."""
    node.tick()
    before = node.state
    standby.drive_if_overdue(node)
    assert node.state == before


@pytest.mark.slow
def test_instant_from_before_a_restart_of_the_machine_keeps_nobody_waiting(leader, standby):
    leader.run_for(0.01)
    leader.monotonic = lambda: leader.clock() - 100_000
    leader.clock.skipped += 0.5
    before = len(leader.transport.sent)
    standby.drive_if_overdue(leader)
    eventually(lambda: len(leader.transport.sent) > before)


@pytest.mark.slow
def test_node_drained_by_its_driver_campaigns_when_nobody_else_leads(
    node, peers, standby, monkeypatch
):
    elect(node)
    let_take_over(node, peers)
    prepare_to_stop(node)
    assert node.state.drained
    node.clock.skipped += 10.0
    standby.drive_if_overdue(node)
    assert node.state.drained
    node.clock.skipped += leadership.LEADERLESS_SECONDS
    eventually(lambda: standby.drive_if_overdue(node) and node.state.is_leader)


@pytest.fixture
def drained(node):
    """An operator has drained it, and its leader is silent."""
    node.receive(from_peer(node, append(1, Entry(1, 1))))
    node.process(Drain(drained=True))
    drive_later(node, 10)
    assert (node.state.leader_id, node.state.drained) == (None, True)
    return node


def drive_later(node, seconds):
    node.clock.skipped += seconds
    node.tick()
    drive(node, 0.0)


def test_driver_ends_a_drain_that_leaves_the_cluster_without_a_leader(drained, caplog):
    drive_later(drained, leadership.LEADERLESS_SECONDS + 1)
    assert not drained.state.drained
    assert "Node a has ended its drain, because it has no leader." in caplog.messages
    eventually(lambda: drive_later(drained, 0.5) or drained.state.is_leader)


def test_drain_outlasts_an_election_that_another_node_wins(drained):
    drained.clock.skipped += leadership.LEADERLESS_SECONDS + 1
    drained.receive(from_peer(drained, append(2)))
    drive_later(drained, 0)
    drive_later(drained, 10)  # that leader is gone too, and the wait begins again
    assert drained.state.drained


def test_wait_begins_again_if_there_was_a_leader_while_another_process_drove(drained):
    drained.receive(from_peer(drained, append(2, Entry(2, 2), previous=(1, 1))))
    drive_later(drained, 10)
    assert (drained.state.leader_id, drained.state.drained) == (None, True)


# -- a database that fails


@pytest.mark.parametrize(
    "error",
    [OperationalError("gone"), DatabaseError("malformed")],
    ids=lambda error: type(error).__name__,
)
def test_driver_logs_a_failure_when_it_begins_and_when_it_ends(node, monkeypatch, caplog, error):
    monkeypatch.setattr(node, "run_for", Mock(side_effect=[error] * 3 + [None] * 3))
    for _ in range(6):
        drive(node, 0.0)
        node.clock.skipped += 6.0
    assert caplog.messages == [
        f"This node is not driven while its database fails: {error}",
        "No longer a problem: this node is not driven.",
    ]


def test_database_that_comes_back_as_an_older_copy_is_one_more_line(node, monkeypatch, caplog):
    errors = [OperationalError("gone"), *[RolledBackError("a", 1, 2)] * 3]
    monkeypatch.setattr(node, "run_for", Mock(side_effect=errors))
    for _ in errors:
        drive(node, 0.0)
    _, second = caplog.records
    assert "older copy of itself" in second.message
    assert second.exc_info is None


def test_driver_that_starts_before_its_database_ends_the_drain_later_and_once(node, monkeypatch):
    prepare_to_stop(node)
    with read_only():
        resume(node)
    inherited = leadership._missed_resumes.copy()
    drive(node, 0.05)
    assert not node.state.drained
    node.process(Drain(drained=True))
    monkeypatch.setattr(leadership, "_missed_resumes", inherited)  # a later child of the worker
    drive(node, 0.05)
    assert node.state.drained


def test_driver_can_stop_while_its_database_fails(node):
    assert node.state
    with read_only():
        prepare_to_stop(node)


def test_driver_that_was_late_once_is_reported_for_half_a_minute_only(node):
    """A deploy waits for that, and an idle node stores its next samples a minute later."""
    node.journal.tables.measure(
        (node.clock(), Measurements(lateness_seconds=9, ticks=1, late_ticks=1))
    )
    assert status.read().is_late
    node.clock.skipped += status.DRIVER_SECONDS
    assert not status.read().is_late
