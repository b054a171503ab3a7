"""The operator's commands: what each does, what it refuses, what it says, how it ends."""

import os
import signal
import sys
import threading
from types import SimpleNamespace

import pytest
from celery import Celery, signals
from django.core.management import CommandError
from django.db import connections
from kombu import Queue

from raft_config import tasks
from raft_config.background.driver import drive
from raft_config.cluster.operate import leadership
from raft_config.core.effects import Removed
from raft_config.core.events import Drain
from raft_config.management.cli.operator_command import confirm_by_typing

from ...support.peers import eventually
from ..cli.conftest import Stdin, run
from .conftest import let_take_over, newcomer

MOVED = "http://moved.test/raft"


@pytest.fixture(autouse=True)
def _no_terminal(monkeypatch):
    monkeypatch.setattr(sys, "stdin", Stdin(""))


@pytest.fixture
def leader(leader):
    """On a busy machine a second may pass between two commands: no peer is silent for it."""
    leader.clock.slow_down()
    return leader


def members(*words):
    return run(*words, command="raft_members")


def test_members_are_listed_as_each_tells_of_itself(leader, peers):
    peers.down, peers.facts["b"] = {"c"}, {"drained": True}
    ended = members()
    rows = [line.split() for line in ended.lines[1:]]
    assert [(row[0], row[2]) for row in rows] == [
        ("a", "leader"),
        ("b", "drained"),
        ("c", "silent"),
    ]
    assert members("--json", "list").json == members("list", "--json").json
    found = members("list", "--json").json["members"]
    assert [member["answers"] for member in found] == [True, True, False]
    assert "down" in found[2]["problem"]


def test_removed_node_does_not_list_itself(node):
    node.journal.note_effect(Removed(by="b"), "a", 1)
    assert [member["node_id"] for member in members("--json").json["members"]] == ["b", "c"]


def test_learner_is_added_and_promoted(leader, peers):
    newcomer(peers)
    ended = members("add", "d", "http://d.test/raft/", "--learner", "--yes")
    assert ended.code == 0
    assert "without a vote" in ended.out
    assert "Done (index" in ended.out
    member = leader.state.configuration.by_id["d"]
    assert (member.address, member.promote) == ("http://d.test/raft", False)
    eventually(lambda: leader.tick() and leader.state.role.progress["d"].match_index > 0)
    assert members("promote", "d", "--yes").code == 0
    assert leader.state.configuration.by_id["d"].voter


def test_member_is_moved_and_removed(leader):
    assert members("set-url", "c", MOVED, "--yes").code == 0
    assert leader.state.configuration.by_id["c"].address == MOVED
    ended = members("remove", "c", "--yes", "--json")
    assert ended.json["done"]
    assert "Afterwards: 2 voters" in ended.json["text"]
    assert "c" not in leader.state.configuration.by_id


def test_what_is_so_already_is_reported_and_ends_well(leader):
    ended = members("set-url", "c", "http://c.test/raft")
    assert (ended.code, ended.lines) == (0, ["Node c is already at http://c.test/raft."])


def test_refusal_ends_with_1_and_says_why(leader):
    ended = members("remove", "x", "--yes")
    assert ended.code == 1
    assert ended.error == "Refused: There is no member x. The members are a, b, c."


def test_refusal_names_force_where_it_is_safe(leader, peers, monkeypatch):
    now = leader.clock()
    # However slow this is, b was heard a moment ago.
    monkeypatch.setattr(leader, "clock", lambda: now)
    peers.down = {"c"}
    ended = members("set-url", "c", MOVED, "--yes")
    assert ended.code == 1
    assert ended.error.endswith("Add --force to do it anyway.")
    assert members("set-url", "c", MOVED, "--yes", "--force").code == 0
    assert leader.state.configuration.by_id["c"].address == MOVED


@pytest.mark.parametrize("answer", ["n", "", "yess"])
def test_nothing_is_done_unless_a_person_agrees(leader, terminal, answer):
    terminal(answer)
    ended = members("remove", "c")
    assert (ended.code, ended.error) == (2, "Nothing was done.")
    assert "c" in leader.state.configuration.by_id


def test_script_is_shown_the_warnings_below_a_plan_too():
    with pytest.raises(CommandError, match=r"It recovers\. Changes may be lost\.$"):
        confirm_by_typing("It recovers.\nChanges may be lost.", "a without b", None)


def test_script_has_to_say_yes_and_learns_first_that_nothing_was_done(leader):
    ended = members("remove", "c")
    assert ended.code == 2
    assert ended.error.startswith(
        "Nothing was done, because there is no terminal for a prompt. Add --yes"
    )
    assert "Node c would be removed" in ended.error
    assert "c" in leader.state.configuration.by_id


def test_question_is_asked_where_no_script_reads_it(leader, terminal, capsys):
    terminal("y")
    assert members("remove", "c", "--json").json["done"]
    asked = capsys.readouterr()
    assert (asked.out, "Do it? [y/N]" in asked.err) == ("", True)


@pytest.mark.parametrize("words", [("raft_members", "remove", "c"), ("raft_transfer", "b")])
def test_without_a_leader_the_exit_code_says_try_again_and_the_text_who_is_missing(
    node, peers, words
):
    peers.down = {"b", "c"}
    command, *rest = words
    ended = run(*rest, "--yes", "--timeout", "0.2", command=command)
    assert ended.code == 3
    assert ended.error.startswith("There is no leader: 1 of 3 voters are up")
    assert "raft_doctor" in ended.error


def test_leadership_is_transferred(leader, peers):
    let_take_over(leader, peers, "c")
    ended = run("c", "--yes", command="raft_transfer")
    assert ended.code == 0
    assert "Node c takes over from node a" in ended.out
    assert leader.state.leader_id == "c"


def test_transfer_to_a_silent_node_is_refused(leader, peers):
    peers.down = {"b"}
    ended = run("b", "--yes", command="raft_transfer")
    assert (ended.code, ended.error) == (1, "Refused: Node b does not answer. Start it first.")


@pytest.mark.slow
def test_transfer_that_nobody_takes_up_ends_with_3(leader):
    ended = run("b", "--yes", "--timeout", "0.2", command="raft_transfer")
    assert ended.code == 3
    assert "remains the leader" in ended.error


def test_node_is_drained_and_let_lead_again(leader, peers):
    let_take_over(leader, peers)
    ended = run("--yes", command="raft_drain")
    assert ended.code == 0
    assert "Nodes that can lead: b, c." in ended.out
    assert (leader.state.drained, leader.state.leader_id) == (True, "b")
    assert run("--off", "--yes", "--json", command="raft_drain").json["done"]
    assert not leader.state.drained


def test_drain_that_would_leave_nobody_to_lead_is_refused(leader, peers):
    peers.facts = {"b": {"drained": True}, "c": {"drained": True}}
    ended = run("--yes", command="raft_drain")
    assert ended.code == 1
    assert "only one that can lead" in ended.error
    assert not leader.state.drained


def test_snapshot_is_taken(leader):
    ended = run("--json", command="raft_snapshot")
    assert ended.json["done"]
    assert leader.state.snapshot_index == leader.state.last_applied > 0


def test_snapshot_leaves_no_entry_at_which_an_earlier_release_could_halt(leader):
    assert leader.storage.log.all_entries()
    run(command="raft_snapshot")
    assert leader.storage.log.all_entries() == ()


def test_snapshot_of_a_stranger_is_refused(leader):
    ended = run("x", command="raft_snapshot")
    assert (ended.code, "no member x" in ended.error) == (1, True)


# -- drivers that start and end


def test_raft_tick_ends_a_drain_and_transfers_leadership_when_it_stops(leader, peers, monkeypatch):
    let_take_over(leader, peers)
    leader.process(Drain(drained=True))
    leader.clock.skipped += 10.0
    seen = []

    def run_for(_seconds, **_):
        seen.append(leader.state.drained)
        leader.tick()
        if eventually(lambda: leader.state.is_leader):
            os.kill(os.getpid(), signal.SIGTERM)

    monkeypatch.setattr(leader, "run_for", run_for)
    assert run(command="raft_tick").code == 0
    assert seen[0] is False
    assert (leader.state.leader_id, leader.state.drained) == ("b", True)


@pytest.fixture
def worker(monkeypatch):
    """Start a Celery worker that consumes these queues, as far as its signals go; and stop it."""
    monkeypatch.setattr(tasks, "_drive", tasks.Drive())

    def start(*queues):
        app = Celery("of the tests", set_as_current=False)
        app.conf.task_queues = [Queue(name) for name in queues]
        worker = SimpleNamespace(app=app)
        signals.celeryd_after_setup.send(sender="of the tests", instance=worker, conf=app.conf)

    def stop():
        signals.worker_shutting_down.send(sender="of the tests")
        for thread in threading.enumerate():
            if thread.name == "raft-handover":
                thread.join(20)

    yield SimpleNamespace(start=start, stop=stop)
    signals.worker_shutting_down.disconnect(tasks._end)


def test_worker_of_the_nodes_queue_transfers_leadership_when_it_stops(leader, peers, worker):
    let_take_over(leader, peers)
    worker.start("raft.a", "celery")
    worker.stop()
    assert (leader.state.leader_id, leader.state.drained) == ("b", True)
    worker.start("raft.a")
    assert not leader.state.drained


def test_drain_by_the_old_worker_of_a_rolling_deployment_is_ended_by_the_new_one(
    leader, peers, worker, monkeypatch
):
    let_take_over(leader, peers)
    worker.start("raft.a")
    worker.stop()
    drive(leader, 0.0)  # a child of the old worker
    assert leader.state.drained
    monkeypatch.setattr(leadership, "_DRIVER_ID", "the new worker")
    drive(leader, 0.0, as_standby=True)
    assert leader.state.drained
    drive(leader, 0.0)
    assert not leader.state.drained


def test_drain_by_an_operator_outlasts_the_old_worker(leader, peers, worker, monkeypatch):
    let_take_over(leader, peers)
    worker.start("raft.a")
    assert run("--yes", command="raft_drain").code == 0
    worker.stop()
    monkeypatch.setattr(leadership, "_DRIVER_ID", "the new worker")
    drive(leader, 0.0)
    assert leader.state.drained


def test_pool_of_connections_is_closed_before_the_worker_forks(leader, monkeypatch, worker):
    connection, closed = connections["default"], []
    monkeypatch.setattr(connection, "close_pool", lambda: closed.append("pool"), raising=False)
    worker.start("raft.a")
    assert closed == ["pool"]


def test_worker_of_other_queues_leaves_the_node_alone(leader, worker):
    leader.process(Drain(drained=True))
    worker.start("celery", "raft.b")
    assert leader.state.drained
    leader.process(Drain(drained=False))
    worker.stop()
    assert not leader.state.drained
