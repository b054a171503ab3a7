"""A copy of a member's database never acts as that member, and the member itself is not stopped."""

from contextlib import suppress
from dataclasses import replace

import pytest
from django.db import OperationalError

from raft_config import health, status
from raft_config.background.driver import drive_or_raise
from raft_config.cluster.operate.leadership import prepare_to_stop
from raft_config.cluster.operate.operations import perform
from raft_config.cluster.operate.plans import Operation
from raft_config.core import messages
from raft_config.exceptions import CopiedDatabaseError, PeerRejectedError, PeerUnreachableError
from raft_config.models import Change
from raft_config.models import Node as NodeRow
from raft_config.node import copies
from raft_config.node.copies import QUERY_AGAIN_SECONDS, Standing
from raft_config.state_machine import MUTED, Command
from raft_config.storage import database_identity
from raft_config.writing.sending.delivery import read_index, submit

from ...support.peers import URLS, adopt, append, eventually, from_peer, make_node, put
from ..cli.conftest import run


def refuses(**_):
    raise PeerRejectedError("Give both the same secret.")


def is_down(**_):
    raise PeerUnreachableError("Connection refused.")


URL = {
    "leads here": lambda **_: {"term": 1, "marks": database_identity.marks_in("default")},
    "leads to the original": lambda **_: {"term": 1, "marks": "others"},
    "refuses": refuses,
    "is down": is_down,
    "has an earlier release": lambda **_: {"term": 1},
}


@pytest.fixture
def restart(leader, peers):
    """A function that gives a new process of the leader, whose database may be in a new place."""
    leader.propose([put("COLOUR", '"red"')], timeout_seconds=20)
    leader.close()
    processes = []

    def begin(url, stored_home="another place"):
        if stored_home != "here":
            database_identity.set_home("default", stored_home)
        peers.answers["ping"] = URL[url]
        peers.sent.clear()
        peers.calls.clear()
        processes.append(adopt(make_node(peers, leader.clock)))
        return processes[-1]

    yield begin
    for process in processes:
        process.close()


@pytest.mark.parametrize(
    ("url", "at_home", "elsewhere", "after_an_upgrade"),
    [
        ("leads here", "original", "original", "original"),
        ("leads to the original", "copy", "copy", "copy"),
        ("refuses", "original", "copy", "unproven"),
        ("is down", "original", "unproven", "unproven"),
        ("has an earlier release", "original", "unproven", "unproven"),
    ],
)
def test_url_and_place_decide(restart, url, at_home, elsewhere, after_an_upgrade):
    found = [restart(url, place).copies.standing().value for place in ("here", "another place", "")]
    assert found == [at_home, elsewhere, after_an_upgrade]


@pytest.mark.slow
@pytest.mark.parametrize("url", ["leads to the original", "refuses", "is down"])
def test_copy_sends_nothing_but_its_question_and_stores_nothing(restart, peers, url):
    node = restart(url)
    before = node.state
    node.clock.skipped += 10
    for attempt in (
        node.tick,
        lambda: drive_or_raise(node, 0.1),
        lambda: submit(Command("request", {"COLOUR": '"blue"'})),
        read_index,
        lambda: perform(Operation("remove", "c")),
        lambda: perform(Operation("drain", "b")),
    ):
        with pytest.raises(CopiedDatabaseError):
            attempt()
    prepare_to_stop(node)
    assert "copy" in run("move", "--to", "etcd", "--yes").error
    assert (peers.sent, node.state) == ([], before)
    assert {call[:3] for call in peers.calls} == {("a", URLS["a"], "ping")}


def test_copy_asks_the_agreed_url_whatever_its_own_settings_say(restart, peers, set_raft_config):
    set_raft_config(URL="http://staging.test/raft")
    node = restart("refuses")
    with pytest.raises(CopiedDatabaseError, match="is a copy"):
        submit(Command("request", {"COLOUR": '"blue"'}))
    assert [call[:2] for call in peers.calls] == [("a", URLS["a"])]
    assert node.storage.values()["COLOUR"].text == '"red"'


def test_copy_that_has_seen_the_original_does_not_vote(restart):
    node = restart("leads to the original", "here")
    assert node.copies.standing() is Standing.COPY
    node = restart("is down", "here")
    vote = messages.RequestVote(9, 99, 9, transfer=True)
    with pytest.raises(CopiedDatabaseError):
        node.receive(from_peer(node, vote))
    assert node.state.current_term < 9


def test_dump_that_is_restored_under_a_running_process_sends_nothing(restart, peers):
    node = restart("leads here", "here")
    node.tick()
    node.dispatcher.close()
    node.dispatcher.post = lambda *sent: peers.sent.append(sent)
    peers.sent.clear()
    peers.answers["ping"] = URL["leads to the original"]
    NodeRow.objects.update(incarnation="of the dump", home="another place")
    node.clock.skipped += 0.3
    with suppress(CopiedDatabaseError):  # if it notices before the step
        node.tick()
    assert (peers.sent, node.copies.standing()) == ([], Standing.COPY)


def test_dump_that_is_restored_under_a_running_follower_forwards_nothing(restart, peers):
    node = restart("leads here", "here")
    node.receive(from_peer(node, append(9)))
    peers.answers["ping"] = URL["leads to the original"]
    NodeRow.objects.update(incarnation="of the dump", home="another place")
    node.clock.skipped += 2
    with pytest.raises(CopiedDatabaseError):
        submit(Command("request", {"COLOUR": '"blue"'}))


def test_clone_of_a_disk_stops_when_the_original_is_back(restart, peers):
    node = restart("is down", "here")
    assert node.copies.standing() is Standing.ORIGINAL
    peers.answers["ping"] = URL["leads to the original"]

    def has_stopped():
        node.clock.skipped += 3
        try:
            drive_or_raise(node, 0.01)
        except CopiedDatabaseError:
            return True

    eventually(has_stopped)


def call_own_url(node):
    """As the driver does every few seconds."""
    node.check_reachability()
    eventually(node.reachability._ping.done)
    node.check_reachability()


@pytest.mark.parametrize("has_created_it", [False, True])
def test_processes_that_are_left_behind_by_a_move_stop(restart, peers, has_created_it):
    driver, worker = restart("leads here", "here"), restart("leads here", "here")
    for process in (driver, worker):
        process.storage.created = process.state.incarnation if has_created_it else ""
        process.receive(from_peer(process, append(9)))
    peers.answers["ping"] = URL["leads to the original"]
    call_own_url(driver)
    driver.clock.skipped += 3
    for attempt in (driver.tick, lambda: submit(Command("request", {"COLOUR": '"blue"'}))):
        with pytest.raises(CopiedDatabaseError, match="is a copy"):
            attempt()
    assert (peers.sent, {call[2] for call in peers.calls}) == ([], {"ping"})
    assert not worker.copies.is_proven(worker.state)

    peers.answers["ping"] = URL["leads here"]  # the move is undone
    worker.receive(from_peer(worker, append(9)))
    assert driver.copies.standing() is Standing.ORIGINAL


def test_moved_database_shows_other_marks_than_the_one_left_behind(restart):
    node = restart("is down")
    left_behind = node.copies.marks()
    node.receive(from_peer(node, append(9)))
    assert node.copies.marks() != left_behind


def test_member_changes_a_setting_while_its_web_server_is_down(restart):
    node = restart("is down", "here")
    submit(Command("request", {"COLOUR": '"blue"'}))
    assert node.storage.values()["COLOUR"].text == '"blue"'


def test_member_whose_database_cannot_be_written_is_not_called_a_copy(restart, monkeypatch):
    def fail(_alias):
        raise OperationalError("attempt to write a readonly database")

    monkeypatch.setattr(copies, "leave_mark", fail)
    assert restart("leads here", "here").copies.standing() is Standing.ORIGINAL


def test_process_asks_only_once_while_its_url_shows_its_own_marks(restart):
    node = restart("leads here")
    node.copies.require_original()
    marks = node.copies.marks()
    node.transport.answers["ping"] = lambda **_: {"term": 1, "marks": marks}
    for _ in range(3):
        node.clock.skipped += 3600
        call_own_url(node)
        node.tick()
    assert node.copies.marks() == marks


def test_moved_database_continues_when_its_web_server_is_started(restart, peers):
    node = restart("is down")
    assert node.copies.standing() is Standing.UNPROVEN
    peers.answers["ping"] = URL["leads here"]
    node.clock.skipped += QUERY_AGAIN_SECONDS
    assert node.copies.standing() is Standing.ORIGINAL
    assert restart("is down", "here").copies.standing() is Standing.ORIGINAL


def test_message_of_a_member_proves_the_database_without_a_question(restart, peers):
    node = restart("is down", "")
    node.receive(from_peer(node, append(9)))
    assert (node.state.leader_id, peers.calls, status.is_copy()) == ("b", [], False)


def test_message_of_an_unknown_database_proves_nothing(restart):
    node = restart("is down")
    stranger = from_peer(node, append(9))
    with pytest.raises(CopiedDatabaseError):
        node.receive(replace(stranger, sender_incarnation="a new node on staging"))


@pytest.mark.parametrize(
    ("url", "code"),
    [("leads to the original", "copy"), ("refuses", "copy"), ("is down", "may-be-a-copy")],
)
def test_copy_says_that_it_is_one_and_nothing_about_secrets(restart, peers, url, code):
    restart(url)
    for command in ("raft_doctor", "raft_status"):
        (finding,) = run("--json", command=command).json["findings"]
        assert (finding["code"], "raft_recover --detach" in finding["remedy"]) == (code, True)
    assert (health.check().problems, status.is_copy()) == (("copy",), True)
    assert {call[2] for call in peers.calls} == {"ping"}


@pytest.mark.parametrize("url", ["leads to the original", "is down"])
def test_detached_copy_keeps_values_and_history_and_calls_nobody(restart, peers, url):
    node = restart(url)
    before = node.state.configuration.generation
    assert run("--detach", "--confirm", "detach", command="raft_recover").code == 0
    peers.calls.clear()
    peers.down = {"a"}  # its settings still have the URL of the original
    drive_or_raise(node, 0.05)
    submit(Command("request", {"SIZE": "1"}))
    assert node.storage.values().keys() == {"COLOUR", "SIZE", MUTED}
    assert Change.objects.filter(name="COLOUR").exists()
    assert node.state.is_alone
    assert node.state.configuration.generation != before
    assert (peers.sent, peers.calls, status.is_copy()) == ([], [], False)


@pytest.mark.parametrize("url", ["leads here", "is down"])
def test_member_cannot_be_detached(restart, url):
    node = restart(url, "here")
    assert "Nothing shows" in run("--detach", "--confirm", "detach", command="raft_recover").error
    assert not node.state.is_alone


def test_copy_cannot_join_in_the_place_of_its_original(restart, peers):
    peers.found[URLS["b"]] = "b"
    restart("leads to the original")
    assert "is a copy" in run("--join", URLS["b"], command="raft_recover").error


def test_move_is_confirmed_only_when_the_original_is_stopped(restart):
    words = "--moved", "--confirm", "moved a"
    restart("leads to the original")
    assert "still running" in run(*words, command="raft_recover").error
    node = restart("is down")
    assert run(*words, command="raft_recover").code == 0
    assert node.copies.standing() is Standing.ORIGINAL


def test_copy_of_a_single_node_works_and_knows_that_it_is_one(transactional_db):
    submit(Command("first", {"COLOUR": '"red"'}))
    assert not status.is_copy()
    database_identity.set_home("default", "another place")
    submit(Command("second", {"COLOUR": '"blue"'}))
    assert status.is_copy()
