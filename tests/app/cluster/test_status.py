"""raft_status: the same sentence and exit code from any node, also while others are down."""

import io
import json
from contextlib import suppress
from io import StringIO
from types import SimpleNamespace

import pytest
from django.core.management import call_command

from raft_config.cluster.report import status, survey
from raft_config.management.commands import raft_status

from ...support.peers import URLS, append, elect, eventually, from_peer


@pytest.fixture(autouse=True)
def asked_anew(monkeypatch):
    """Each look asks, so that no test is told what another one heard."""
    monkeypatch.setattr(survey, "REPEAT_SECONDS", 0.0)


def drive(node):
    """A driver has left a sample."""
    node.journal.sample(node.storage.load)


@pytest.fixture
def driven(leader):
    drive(leader)
    return leader


@pytest.fixture
def follower(node, peers):
    """Node a hears b, which leads and hears everybody."""
    node.receive(from_peer(node, append(4)))
    drive(node)
    peers.facts["b"] = {"role": "leader", "term": 4, "leader_id": "b", "up": ("a", "b", "c")}
    return node


def shown(*options):
    """What it prints, and its exit code."""
    out = StringIO()
    try:
        call_command("raft_status", *options, stdout=out)
    except SystemExit as end:
        return out.getvalue(), end.code
    return out.getvalue(), 0


def test_status_of_a_leader_shows_how_far_each_member_is(driven, peers):
    last = driven.state.last_log_index
    peers.facts["b"] = {"last_log_index": last, "last_applied": last}
    peers.facts["c"] = {"last_log_index": last, "last_applied": last - 1}
    text, code = shown()
    assert (code, text.count("!")) == (0, 0), text
    head, log, *_ = lines = text.splitlines()
    assert head.startswith("Node a is leader in term 1. 3 of 3 voters up")
    assert log == f"Log: last {last}, committed {last}, applied {last}, snapshot 0"
    rows = {line.split()[0]: line.split() for line in lines[3:]}
    assert rows["*a"][:3] == ["*a", "leader", str(last)]
    assert rows["b"][1:] == ["voter", str(last), "0", "up", URLS["b"]]
    assert rows["c"][1:] == ["voter", str(last), "1", "up", URLS["c"]]


def test_member_that_a_leader_has_not_heard_yet_is_behind_by_nobody_knows_what(node, peers):
    """A new leader takes its peers to store nothing: that is a guess, and no figure."""
    peers.down = {"c"}
    elect(node)
    drive(node)
    text, _ = shown()
    row = next(line for line in text.splitlines() if line.strip().startswith("c "))
    assert row.split()[1:3] == ["voter", "down"], text
    found = {member.node_id: member for member in status.read().members}["c"]
    assert (found.match_index, found.lag_entries) == (None, None)
    assert found.last_contact_seconds is not None


def test_voter_that_is_still_behind_is_no_spare_one(follower, peers, admin_client):
    peers.facts["c"] = {"last_log_index": 0, "commit_index": 0, "last_applied": 0}
    text, code = shown()
    assert code == 1, text
    assert "3 of 3 voters up: one more loss stops writes." in text
    assert "! Node c answers the leader, but lacks the latest changes." in text
    page = admin_client.get("/admin/raft_config/node/").text
    assert "3 of 3 nodes are up. If one more fails, no setting can be changed." in page


def test_node_that_is_still_behind_does_not_count_itself_as_a_spare_voter(follower):
    follower.receive(from_peer(follower, append(4, commit=3)))
    text, code = shown()
    assert (code, "one more loss stops writes" in text) == (1, True), text
    assert "! Node a answers the leader, but lacks the latest changes." in text


def test_voter_that_only_answered_before_the_latest_write_is_not_behind(
    follower, peers, monkeypatch
):
    call = peers.call

    def catch_up_after_answering(node_id, *more):
        answer = call(node_id, *more)
        if node_id == "c":
            peers.facts["c"] = {}
        return answer

    peers.facts["c"] = {"last_log_index": 0, "commit_index": 0, "last_applied": 0}
    monkeypatch.setattr(peers, "call", catch_up_after_answering)
    text, code = shown()
    assert (code, "1 more may be lost" in text) == (0, True), text


def test_follower_tells_what_the_leader_hears(follower):
    text, code = shown()
    assert code == 0, text
    assert text.startswith("Node a is follower in term 4. 3 of 3 voters up: 1 more may be lost")


@pytest.mark.parametrize(
    ("down", "code", "says"),
    [
        ("c", 1, "2 of 3 voters up: one more loss stops writes."),
        ("bc", 3, "1 of 3 voters up: no change can be made until more are back."),
    ],
)
def test_follower_tells_of_losses_as_the_leader_would(follower, peers, down, code, says):
    peers.facts["b"]["up"] = tuple(set("abc") - set(down))
    peers.down = set(down)
    follower.clock.skipped += 1.0  # what was heard before that is long ago
    text, ended = shown()
    assert (ended, says in text) == (code, True), text
    for node_id in down:
        assert f"! Node {node_id} " in text


@pytest.mark.parametrize(
    ("down", "code", "says"),
    [
        ({"c"}, 1, "2 of 3 voters up: one more loss stops writes."),
        ({"b", "c"}, 3, "1 of 3 voters up: no change can be made until more are back."),
    ],
)
def test_leader_tells_how_many_more_may_be_lost(driven, peers, down, code, says):
    peers.down = down

    def tells():
        driven.clock.skipped += 0.3
        if len(down) == 1:  # without a majority the leader would step down
            driven.tick()
        text, ended = shown()
        return ended == code and says in text

    eventually(tells)


def test_node_that_would_like_to_lead_is_a_candidate_to_people(node, peers):
    peers.down = {"b", "c"}
    node.tick()
    node.clock.skipped += 10
    node.tick()
    assert status.read().role == "pre_candidate"
    assert shown()[0].startswith("Node a is candidate in term 0.")


def test_status_without_a_leader_exits_with_3(node):
    text, code = shown()
    assert code == 3
    assert "3 of 3 voters up, but none of them leads yet." in text


def test_status_names_what_is_wrong_with_a_remedy(driven, peers):
    peers.facts["b"] = {"drained": True}
    peers.facts["c"] = {"is_driven": False}
    text, code = shown()
    assert code == 1
    assert "! Node b is drained: it will not lead. If its driver is stopped, " in text
    assert "! No driver is running on node c. Start `raft_node` on it" in text


def test_status_for_scripts_is_one_line_of_json(follower, peers):
    peers.down = {"c"}
    text, _ = shown("--json")
    assert text.count("\n") == 1
    found = json.loads(text)
    assert (found["node_id"], found["role"], found["health"]) == ("a", "follower", "degraded")
    assert (found["leader_id"], len(found["warnings"])) == ("b", 1)
    assert [finding["code"] for finding in found["findings"]] == ["quorum", "node-silent"]
    members = {
        member["node_id"]: (member["is_up"], member["answers"]) for member in found["members"]
    }
    assert members == {"a": (True, True), "b": (True, True), "c": (True, False)}


def test_status_says_why_nothing_more_is_applied(driven):
    driven.storage.halt("Upgrade this node.")
    assert "! Node a has stopped applying changes. Upgrade this node." in shown()[0]


def test_each_look_of_a_watch_is_sent_through_a_pipe_at_once(driven, monkeypatch):
    raw = io.BytesIO()
    pipe = io.TextIOWrapper(io.BufferedWriter(raw, 1_000_000))
    seen = []

    def sleep(_):
        seen.append(raw.getvalue().count(b"\n"))
        if len(seen) == 2:
            raise KeyboardInterrupt

    monkeypatch.setattr(raft_status, "time", SimpleNamespace(sleep=sleep))
    with suppress(SystemExit):
        call_command("raft_status", "--watch", "--json", stdout=pipe)
    assert seen == [1, 2]
