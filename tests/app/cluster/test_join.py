"""A node that came later asks a member to be let in, once, and the leader does so."""

import logging
from contextlib import closing
from dataclasses import replace
from unittest.mock import Mock

import pytest

from raft_config.background.driver import drive_or_raise
from raft_config.cluster.operate.join import add_joining_node, forget_all, join_cluster
from raft_config.cluster.operate.recovery import join_again
from raft_config.cluster.report.doctor import examine_cluster
from raft_config.core.configuration import Configuration, Member
from raft_config.core.effects import Refusal, Refused, error_for
from raft_config.core.log import Entry
from raft_config.core.messages import Rejected, Rejection
from raft_config.exceptions import (
    MembershipError,
    NotLeaderError,
    PeerRejectedError,
    PeerUnavailableError,
    UnavailableError,
)

from ...support.peers import (
    GENERATION,
    SECRETS,
    URLS,
    Peers,
    adopt,
    append,
    elect,
    eventually,
    from_peer,
    make_node,
)

pytestmark = pytest.mark.django_db(transaction=True)

OWN_URL = "http://d.test/raft"
NEWCOMER = {
    "NODE_ID": "d",
    "URL": OWN_URL,
    "JOIN": URLS["b"],
    "SECRETS": SECRETS,
}


@pytest.fixture
def node(tmp_path, set_raft_config):
    set_raft_config(NEWCOMER, VERSION_FILE=tmp_path / "version")
    made = adopt(make_node(Peers()))
    made.transport.found = {URLS["b"]: "b"}
    made.transport.answers["join"] = lambda **_: {"index": 5}
    yield made
    made.close()


def test_newcomer_knows_no_members_and_never_campaigns(node):
    assert node.state.configuration.members == ()
    node.clock.skipped += 100.0
    node.tick()
    assert node.state.role.name == "follower"
    assert node.state.current_term == 0


def test_newcomer_asks_the_configured_member_with_its_address_and_incarnation(node):
    assert join_cluster()
    asked = {
        "node_id": "d",
        "address": OWN_URL,
        "incarnation": node.state.incarnation,
        "promote": True,
    }
    assert node.transport.calls == [("b", URLS["b"], "join", asked)]


@pytest.mark.parametrize(("as_standby", "asks"), [(False, True), (True, False)])
def test_driver_asks_to_be_added_but_a_web_process_does_not(node, as_standby, asks):
    """Otherwise the node would have a vote before `raft_members add --learner` is confirmed."""
    drive_or_raise(node, 0.01, as_standby=as_standby)
    assert any(name == "join" for _, _, name, _ in node.transport.calls) == asks


def test_driver_and_operator_who_join_at_once_name_the_same_database(node):
    """The members accept only the database that asks first."""
    join_cluster()
    join_again(node, URLS["b"])
    asked = [payload for _, _, name, payload in node.transport.calls if name == "join"]
    assert [request["incarnation"] for request in asked] == [node.state.incarnation] * 2


def test_operator_does_not_wipe_a_node_that_its_driver_has_added_meanwhile(node, monkeypatch):
    members = Configuration(
        tuple(Member(node_id, URLS.get(node_id, OWN_URL)) for node_id in "abcd"), 1
    )

    def let_the_driver_be_faster(_url):
        node.receive(from_peer(node, append(1, Entry(1, 1, configuration=members)), "a"))
        return "b"

    monkeypatch.setattr(node.transport, "identify", let_the_driver_be_faster)
    join_again(node, URLS["b"])
    assert node.state.last_log_index == 1


@pytest.mark.parametrize(("generation", "joins"), [(GENERATION, True), ("recovered", False)])
def test_driver_asks_only_the_cluster_that_the_node_waits_for(node, generation, joins):
    forget_all(node, generation)
    assert join_cluster() == joins
    assert any(name == "join" for _, _, name, _ in node.transport.calls) == joins


def test_renamed_node_does_not_ask_to_be_added(node, caplog, set_raft_config):
    assert node.state.node_id == "d"
    set_raft_config(NEWCOMER, NODE_ID="e")
    with closing(adopt(make_node(node.transport))):
        assert not join_cluster()
    assert node.transport.calls == []
    assert "Set NODE_ID to d" in caplog.text


def test_doctor_says_why_peers_refuse_a_new_node(one_of_three, monkeypatch):
    def refuse(*_):
        raise PeerRejectedError("Compare SECRETS on both nodes.")

    forget_all(one_of_three, GENERATION)
    monkeypatch.setattr(one_of_three.transport, "call", refuse)
    summary = examine_cluster(one_of_three)[0]
    assert summary.code == "join-fails"
    assert "Compare SECRETS" in summary.text


def test_joining_again_waits_for_an_election(node):
    node.transport.answers["join"] = Mock(side_effect=[NotLeaderError(None, 3), {"index": 5}])
    assert join_again(node, URLS["b"]) == 5


@pytest.mark.parametrize("refusal", [Refusal.CHANGE_PENDING, Refusal.TRANSFERRING, Refusal.WAKING])
def test_joining_again_waits_while_the_leader_is_busy(node, refusal):
    """After a restore, one node asks while the one before it is getting its vote."""
    busy = error_for(Refused(refusal, "b"), 3)
    node.transport.answers["join"] = Mock(side_effect=[busy, {"index": 5}])
    assert join_again(node, URLS["b"]) == 5


def test_joining_again_reports_a_leader_that_stays_busy(node):
    def refuse(**_):
        node.clock.skipped += node.config.write_timeout_seconds
        raise error_for(Refused(Refusal.CHANGE_PENDING, "b"), 3)

    node.transport.answers["join"] = refuse
    with pytest.raises(UnavailableError, match="still under way"):
        join_again(node, URLS["b"])


def test_member_does_not_ask_again(node):
    members = Configuration(
        tuple(Member(node_id, URLS.get(node_id, OWN_URL)) for node_id in "abcd"), 1
    )
    node.receive(from_peer(node, append(1, Entry(1, 1, configuration=members)), "a"))
    assert join_cluster()
    assert node.transport.calls == []


@pytest.mark.parametrize(
    ("error", "level"),
    [
        (PeerUnavailableError("b is down"), logging.WARNING),
        (NotLeaderError(None, 3), logging.INFO),
    ],
)
def test_newcomer_that_is_not_added_says_why_and_asks_again(node, error, level, caplog):
    def refuse(**_):
        raise error

    node.transport.answers["join"] = refuse
    with caplog.at_level(logging.INFO, "raft_config"):
        assert not join_cluster()
    assert [record.levelno for record in caplog.records] == [level]
    assert str(error) in caplog.text
    node.transport.answers["join"] = lambda **_: {"index": 5}
    assert join_cluster()


def test_newcomer_that_asks_all_night_says_why_once(node, caplog):
    """The log had a line for each second that a wiped node waited to be removed."""
    reasons = [MembershipError("remove it")] * 3 + [PeerUnavailableError("b is down")] * 2

    def refuse(**_):
        raise reasons.pop()

    node.transport.answers["join"] = refuse
    while reasons:
        join_cluster()
    assert [record.levelno for record in caplog.records] == [logging.WARNING] * 2


def test_node_that_was_alone_takes_up_its_url_before_it_lets_a_newcomer_in(
    tmp_path, set_raft_config
):
    """It was founded without one; a newcomer would get a leader that it cannot find."""
    alone = {"NODE_ID": "a", "SECRETS": SECRETS, "VERSION_FILE": tmp_path / "version"}
    set_raft_config(alone)
    founded = make_node(Peers())
    founded.tick()
    founded.clock.skipped += 10.0
    eventually(lambda: founded.tick() and founded.state.is_leader)
    with pytest.raises(MembershipError, match=r"has no URL.*RAFT_CONFIG\['URL'\]"):
        add_joining_node(founded, "d", OWN_URL, "life of d")
    founded.close()
    set_raft_config(alone, URL=URLS["a"])
    found = make_node(Peers())
    add_joining_node(found, "d", OWN_URL, "life of d")
    addresses = {member.node_id: member.address for member in found.state.configuration.members}
    found.close()
    assert addresses == {"a": URLS["a"], "d": OWN_URL}


@pytest.mark.parametrize(
    "first", [{}, {"PEERS": {node_id: URLS[node_id] for node_id in "ab"}}], ids=str
)
def test_node_takes_nothing_in_from_the_cluster_that_other_peers_make(
    tmp_path, first, set_raft_config
):
    """What both have committed at the same places differs, and would differ for ever."""
    config = {"NODE_ID": "a", "SECRETS": SECRETS, "VERSION_FILE": tmp_path / "version"}
    set_raft_config({**config, **first})
    founded = make_node(Peers())
    before = founded.state
    founded.close()
    set_raft_config(config, PEERS=URLS)
    node = make_node(Peers())
    answer = node.receive(from_peer(node, append(2, Entry(1, 2), commit=1)))
    after = node.state
    node.close()
    assert answer.message == Rejected(before.current_term, Rejection.OTHER_GENERATION)
    assert after == before


# -- the leader's side


@pytest.fixture
def leader(tmp_path, set_raft_config):
    set_raft_config(NODE_ID="a", PEERS=URLS, SECRETS=SECRETS, VERSION_FILE=tmp_path / "v")
    made = make_node(Peers())
    elect(made)
    yield made
    made.close()


def test_newcomer_becomes_a_member(leader):
    leader.transport.answers["ping"] = lambda **_: {"term": 0}
    add_joining_node(leader, "d", "http://d.test/raft", "life of d")
    member = leader.state.configuration.by_id["d"]
    assert (member.address, member.incarnation) == ("http://d.test/raft", "life of d")
    assert leader.address_of("d") == "http://d.test/raft"


def test_member_that_joins_again_changes_nothing(leader):
    add_joining_node(leader, "d", "http://d.test/raft", "life of d")
    before = leader.state.last_log_index
    assert add_joining_node(leader, "d", "http://d.test/raft", "life of d") is None
    assert leader.state.configuration.by_id["d"].incarnation == "life of d"
    assert leader.state.last_log_index - before in (0, 1)  # at most its promotion


def test_newcomer_whose_processes_ask_at_once_is_added_once(leader, monkeypatch):
    """The second one was told to remove the member first, which had just been let in."""
    newcomer = ("d", "http://d.test/raft", "life of d")
    change_members = leader.change_members

    def let_another_be_faster(change, **options):
        monkeypatch.undo()
        assert add_joining_node(leader, *newcomer)
        return change_members(change, **options)

    monkeypatch.setattr(leader, "change_members", let_another_be_faster)
    assert add_joining_node(leader, *newcomer) is None


def test_member_that_has_moved_is_found_at_its_new_url(leader):
    moved = "http://b2.test/raft"
    assert add_joining_node(leader, "b", moved, "life of b")
    assert leader.state.configuration.by_id["b"].address == moved


def test_member_that_does_not_answer_at_its_new_url_keeps_the_old_one(leader):
    leader.transport.down.add("b")
    with pytest.raises(PeerUnavailableError):
        add_joining_node(leader, "b", "http://b2.test/raft", "life of b")
    assert leader.state.configuration.by_id["b"].address == URLS["b"]


def test_member_with_another_database_is_refused(leader):
    with pytest.raises(MembershipError, match="Remove it first"):
        add_joining_node(leader, "b", URLS["b"], "another life")


def test_follower_leaves_it_to_the_leader_whether_a_node_is_a_member(leader):
    """It may not have heard yet that the node was removed."""
    leader.receive(from_peer(leader, append(leader.state.current_term + 1)))
    with pytest.raises(NotLeaderError):
        add_joining_node(leader, "c", URLS["c"], "another life")


@pytest.mark.parametrize(
    ("b", "asked"),
    [
        ({"role": "leader"}, ["b"]),
        ({"role": "leader", "members": ("b", "c")}, []),
        ({"role": "leader", "generation": "another"}, []),
        ({}, []),
    ],
)
def test_moved_follower_tells_its_url_only_to_a_leader_that_still_has_it(raft_settings, b, asked):
    with closing(adopt(make_node(Peers()))) as node:
        node.receive(from_peer(node, append(1, Entry(1, 1), commit=1)))
        node.config = replace(node.config, url="http://a2.test/raft")
        node.transport.facts["b"], node.transport.down = b, {"c"}
        node.transport.answers["join"] = lambda **_: {"index": 5}
        join_cluster()
        assert [peer for peer, _url, name, _ in node.transport.calls if name == "join"] == asked
