"""Linearizable reads without the log: ReadIndex (Raft §8, thesis §6.4)."""

import pytest

from raft_config.core.events import Receive, Remove
from raft_config.core.messages import Rejected, Rejection, RequestTerm, RequestTermResponse
from raft_config.core.read_index import ReadRound
from raft_config.exceptions import NotLeaderError

from .build import NOW, candidate, envelope, follower, leader, refusal, reply
from .cluster import cluster, elect, others, write


def boss(**more):
    return leader(**{"term": 2, "log": "1 2", "commit": 2, **more})


def read(node, read_id="r"):
    return ReadRound(node.state, read_id)


def answer(sender, term=2, **more):
    return envelope(sender, "a", RequestTermResponse(term, "r"), **more)


def asked(found):
    return [request.recipient for request in found.requests()]


# -- the leader's end


def test_leader_asks_every_other_voter_for_its_term():
    """It sends a round and waits for a majority to acknowledge (§6.4, step 3)."""
    found = read(boss(learners="d"))
    question = RequestTerm(2, "r")
    assert found.requests() == [envelope("a", "b", question)]
    assert found.requests() == [envelope("a", "c", question)]
    assert not found.is_confirmed


def test_read_is_confirmed_by_a_majority_that_knows_no_later_term():
    found = read(boss(voters="abcde"))
    found.handle_response(answer("b"))
    assert not found.is_confirmed
    found.handle_response(answer("c"))
    assert found.is_confirmed


@pytest.mark.parametrize("message", [RequestTermResponse(2, "earlier"), RequestTerm(2, "r")])
def test_only_an_answer_to_this_round_confirms_it(message):
    """The sender may have voted for another leader since it answered an earlier round."""
    found = read(boss())
    found.handle_response(envelope("b", "a", message))
    assert not found.is_confirmed


def test_answer_of_an_earlier_term_counts():
    """Who has not heard of this leader yet has not voted for a later one either."""
    found = read(boss())
    found.handle_response(answer("b", term=1))
    assert found.is_confirmed


def test_answer_of_a_later_term_ends_the_round():
    """Its sender may have voted for a leader that has committed more."""
    found = read(boss(voters="abcde"))
    found.handle_response(answer("b", term=3))
    found.handle_response(answer("c"))
    assert found.is_deposed
    assert not found.is_confirmed


def test_answer_that_arrives_twice_counts_once():
    found = read(boss(voters="abcde"))
    found.handle_response(answer("b"))
    found.handle_response(answer("b"))
    assert not found.is_confirmed


@pytest.mark.parametrize("sender", ["d", "x"])
def test_answer_of_a_learner_or_a_stranger_proves_nothing(sender):
    found = read(boss(learners="d"))
    found.handle_response(answer(sender))
    assert not found.is_confirmed


def test_wiped_database_proves_nothing():
    """It has forgotten for whom it voted."""
    node = boss()
    node.receive("b", RequestTermResponse(2, "before"), incarnation="first")
    found = read(node)
    found.handle_response(answer("b", incarnation="second"))
    assert not found.is_confirmed
    found.handle_response(answer("b", incarnation="first"))
    assert found.is_confirmed


def test_answer_that_was_meant_for_an_earlier_life_of_the_leader_proves_nothing():
    found = read(boss())
    found.handle_response(answer("b", recipient_incarnation="another"))
    assert not found.is_confirmed


def test_no_more_are_asked_at_first_than_a_majority_lacks():
    """Then the others, and from then on all that have not answered."""
    node = boss(voters="abcde")
    node.receive("e", refusal(2, prev=2), now=NOW + 1)
    node.receive("c", refusal(2, prev=2), now=NOW + 2)
    found = read(node)
    assert asked(found) == ["c", "e"]
    assert asked(found) == ["b", "d"]
    found.handle_response(answer("b"))
    assert asked(found) == ["c", "e", "d"]


def test_leader_that_is_no_voter_needs_one_answer_more():
    node = boss()
    node.step(Remove("a"))
    assert asked(read(node)) == ["b", "c"]


def test_read_stands_at_the_last_index_of_the_log():
    """Not at commit_index, which a power cut may set back below an acknowledged write."""
    assert read(boss(log="1 2 2 2", commit=2)).index == 4


def test_read_waits_for_the_first_commit_of_the_term():
    """The leader must have committed an entry of its term first (§6.4, step 1): its no-op."""
    node = leader(term=3, log="1 2 3", commit=1)
    assert read(node).index >= node.role.first_index > node.state.commit_index


def test_read_on_a_node_alone_is_confirmed_at_once():
    found = read(boss(voters="a"))
    assert found.is_confirmed
    assert found.requests() == []


def test_leader_that_is_removing_itself_does_not_count_itself():
    node = boss()
    node.step(Remove("a"))
    found = read(node)
    found.handle_response(answer("b"))
    assert not found.is_confirmed
    found.handle_response(answer("c"))
    assert found.is_confirmed


@pytest.mark.parametrize(
    ("node", "leader_id"), [(follower(leader_id="b"), "b"), (follower(), None), (candidate(), None)]
)
def test_who_does_not_lead_names_the_leader_it_knows(node, leader_id):
    with pytest.raises(NotLeaderError) as caught:
        read(node)
    assert (caught.value.leader_id, caught.value.term) == (leader_id, node.state.current_term)


# -- the voter's end


@pytest.mark.parametrize("node", [follower(term=2, log="1 2"), candidate(term=2), boss()])
@pytest.mark.parametrize("term", [1, 2, 3])
def test_voter_tells_its_term_and_changes_nothing(node, term):
    """Not even for the better: a term that it took over it would have to store first."""
    before = node.state
    effects = node.step(Receive(envelope("b", "a", RequestTerm(term, "r"))))
    assert effects == [reply("b", RequestTermResponse(2, "r"))]
    assert node.state is before


def test_question_to_another_database_is_refused():
    node = follower(term=2, incarnation="second")
    effects = node.receive("b", RequestTerm(2, "r"), meant_for="first")
    (found,) = [effect.envelope.message for effect in effects]
    assert found == Rejected(2, Rejection.WRONG_INCARNATION)


def test_leader_that_hears_of_a_later_term_steps_down():
    node = boss()
    node.receive("b", RequestTermResponse(3, "r"))
    assert (node.role.name, node.state.current_term) == ("follower", 3)


# -- whole clusters


def test_first_read_of_a_leader_that_was_paused_is_not_stale():
    """It was deposed in its sleep, and knows nothing of it (§8)."""
    network = cluster("abc")
    old = elect(network)
    write(network, old, "X", "1")
    paused = network.nodes.pop(old.node_id)
    rest = {node.node_id for node in others(network, old.node_id)}
    new = elect(network, rest)
    write(network, new, "X", "2")
    assert paused.is_leader
    found = read(paused)
    for question in (*found.requests(), *found.requests()):
        voter = network.nodes[question.recipient]
        for effect in voter.handle(Receive(question)):
            found.handle_response(effect.envelope)
    assert found.is_deposed
    assert not found.is_confirmed
