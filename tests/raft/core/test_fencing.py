"""A database that was replaced by an older copy of itself, as its peers notice it."""

import pytest

from raft_config.core import Member, initial_configuration
from raft_config.core.effects import Reply, Send
from raft_config.core.events import Propose
from raft_config.core.messages import PreVoteResponse, RequestPreVote, RequestVote
from raft_config.exceptions import RolledBackError

from .build import append_entries, follower, leader, messages_to, of_type, pre_candidate, success

MEMBERS = initial_configuration([Member(node_id, incarnation=f"i{node_id}") for node_id in "abc"])


def made(kind, **more):
    return kind(**{"configuration": MEMBERS, "incarnation": "ia", **more})


@pytest.mark.parametrize(
    "message", [RequestVote(2, 9, 9), RequestPreVote(2, 9, 9), append_entries(2, terms="2")]
)
def test_node_that_has_saved_less_than_its_peer_remembers_promises_nothing(message):
    node = made(follower, term=1, durable_saves=4)
    before = node.state
    with pytest.raises(RolledBackError):
        node.receive("b", message, incarnation="ib", saves={"ia": 5})
    assert node.state is before


def test_message_from_before_the_last_save_stops_no_healthy_node():
    node = made(follower, term=1, durable_saves=6)
    effects = node.receive("b", append_entries(1, terms="1"), incarnation="ib", saves={"ia": 5})
    assert messages_to(effects, "b")[0].success


def test_acknowledgement_counts_the_save_that_it_rests_on():
    node = made(follower, term=1, durable_saves=4)
    effects = node.receive("b", append_entries(1, terms="1"), incarnation="ib", saves={"ib": 7})
    (reply,) = of_type(effects, Reply)
    assert reply.envelope.saves == {"ia": 5, "ib": 7}
    assert node.state.durable_saves == 5


def test_heartbeat_is_no_durable_save():
    node = made(follower, term=1, durable_saves=4)
    node.receive("b", append_entries(1), incarnation="ib")
    assert node.state.durable_saves == 4


def test_leader_passes_on_to_the_others_what_each_has_acknowledged():
    """So they still know it when the leader is gone."""
    node = made(leader, term=1, log="1", commit=1, durable_saves=3)
    node.receive("b", success(1, 1), incarnation="ib", saves={"ib": 9})
    sent = of_type(node.step(Propose((b"x",))), Send)
    known = {"ia": 4, "ib": 9}
    assert {send.envelope.recipient: send.envelope.saves for send in sent} == {
        "b": known,
        "c": known,
    }


def test_older_copy_of_a_peer_is_neither_given_a_vote_nor_counted():
    node = made(follower, term=1, peer_saves={"ib": 9})
    effects = node.receive("b", RequestPreVote(1, 9, 9), incarnation="ib", saves={"ib": 8})
    assert not messages_to(effects, "b")[0].vote_granted

    node = made(pre_candidate, term=1, peer_saves={"ib": 9})
    answer = PreVoteResponse(1, 1, vote_granted=True)
    node.receive("b", answer, incarnation="ib", saves={"ib": 8})
    assert node.role.name == "pre_candidate"
    node.receive("b", answer, incarnation="ib", saves={"ib": 9})
    assert node.role.name == "candidate"


def test_count_of_a_removed_database_is_forgotten():
    node = made(follower, term=1, peer_saves={"gone": 9, "ib": 2})
    node.receive("b", append_entries(1), incarnation="ib", saves={"ib": 3, "other": 1})
    assert node.state.peer_saves == {"ib": 3}
