"""Operations on a real node, whose peers answer as each test says."""

import time
from unittest.mock import Mock

import pytest

from raft_config.cluster.operate.leadership import prepare_to_stop, resume
from raft_config.cluster.operate.operations import perform, plan
from raft_config.cluster.operate.plans import Operation
from raft_config.core.events import Drain
from raft_config.exceptions import (
    InvalidCommandError,
    MembershipError,
    NotLeaderError,
    PeerUnavailableError,
    PeerUnreachableError,
    UnavailableError,
)
from raft_config.models import Event

from ...support.peers import adopt, append, eventually, from_peer, make_node
from .conftest import newcomer


def add(node_id="d", **more):
    return Operation("add", node_id, f"http://{node_id}.test/raft", **more)


DONE = {"text": "so", "refusal": "", "may_force": False, "is_done": False, "index": 0}


def follow(node, leader="b", term=1):
    node.receive(from_peer(node, append(term), sender=leader))


# -- on the leader


def test_newcomer_is_added_under_the_incarnation_that_it_has(leader, peers):
    newcomer(peers)
    done = perform(add(promote=False))
    member = leader.state.configuration.by_id["d"]
    assert (member.voter, member.promote, member.incarnation) == (False, False, "life of d")
    # Its first answer says which protocol it speaks, which is another entry.
    assert 0 < done.index <= leader.state.configuration.index


def test_operation_that_is_repeated_is_found_done(leader, peers):
    newcomer(peers)
    perform(add(promote=False))
    assert perform(add(promote=False)).index == 0


def test_node_with_a_log_of_its_own_is_not_added(leader, peers):
    """Its entries could not be told from the cluster's: the same indexes, and equal terms."""
    newcomer(peers, is_newcomer=False)
    with pytest.raises(MembershipError, match="raft_recover --join"):
        perform(add(), force=True)
    assert "d" not in leader.state.configuration.by_id


def test_plan_changes_nothing(leader, peers):
    newcomer(peers)
    before = leader.state.last_log_index
    assert "4 voters" in plan(add()).text
    assert leader.state.last_log_index == before


def answered_since(leader, instant):
    progress = leader.state.role.progress
    return {node_id for node_id, known in progress.items() if known.contact_at >= instant}


def lose(leader, peers, node_id):
    """That member does not answer any more, until the leader takes it to be down."""
    peers.down = {node_id}
    for _ in range(4):
        leader.clock.skipped += 0.5
        now = leader.clock()
        leader.tick()
        eventually(lambda now=now: answered_since(leader, now) >= {"b", "c"} - {node_id})


def test_refusal_says_that_it_can_be_forced_and_then_it_can(leader, peers):
    newcomer(peers)
    perform(add(promote=False))
    lose(leader, peers, "d")
    with pytest.raises(MembershipError, match=r"does not answer\. Start it first\."):
        perform(Operation("promote", "d"))
    assert perform(Operation("promote", "d"), force=True).index > 0
    assert leader.state.configuration.by_id["d"].voter


def test_refusal_for_the_sake_of_the_quorum_cannot_be_forced(leader, peers):
    lose(leader, peers, "c")
    with pytest.raises(MembershipError, match="Start more nodes first"):
        perform(Operation("remove", "b"), force=True)
    assert "b" in leader.state.configuration.by_id


@pytest.mark.parametrize("c_is", ["dead for a moment", "wiped", "of another life"])
def test_who_would_be_needed_has_to_answer_now_as_the_member_it_is(leader, peers, c_is):
    lives = {"wiped": {"incarnation": "another"}, "of another life": {"generation": "another"}}
    peers.facts["c"] = lives.get(c_is, {})
    if not peers.facts["c"]:
        peers.down = {"c"}  # the leader has heard it within the election timeout
    with pytest.raises(MembershipError, match=r"1 is up\. That is too few"):
        perform(Operation("remove", "b"), force=True)
    assert "b" in leader.state.configuration.by_id
    perform(Operation("remove", "c"))


def test_url_at_which_nobody_answers_is_refused(leader, peers):
    peers.down = {"c"}
    with pytest.raises(MembershipError, match="not found there"):
        perform(Operation("set_url", "c", "http://moved.test/raft"))


@pytest.mark.parametrize("url", ["", "ftp://c", "http://c/?x", "http://user:pw@c"])
def test_url_that_no_node_can_have_is_refused_before_anybody_is_asked(node, url):
    with pytest.raises(InvalidCommandError, match="The URL"):
        perform(Operation("set_url", "c", url))


# -- from any other node


def test_operation_on_a_follower_goes_to_the_leader(node, peers):
    follow(node)
    peers.answers["operate"] = lambda **_: DONE
    assert perform(Operation("remove", "c"), force=True).text == "so"
    receiver, _, name, payload = peers.calls[-1]
    assert (receiver, name, payload["node_id"], payload["force"]) == ("b", "operate", "c", True)
    (event,) = Event.objects.filter(kind="operator")
    assert (event.subject, event.detail) == ("c", "so")


def test_operation_whose_first_answer_was_lost_is_reported_once(node, peers):
    follow(node)
    answers = iter([PeerUnavailableError("it broke off"), {**DONE, "is_done": True}])

    def answer(**_):
        found = next(answers)
        if isinstance(found, Exception):
            raise found
        return found

    peers.answers["operate"] = answer
    perform(Operation("remove", "c", user="eve"))
    (event,) = Event.objects.filter(kind="operator")
    assert (event.subject, event.user) == ("c", "eve")


def test_transfer_to_whomever_is_not_made_twice_when_its_answer_was_lost(node, peers):
    """The next leader would hand over as well, perhaps to the one that is to be stopped."""
    follow(node)
    asked = []

    def hand_over(node_id, **_):
        asked.append(node_id)
        if len(asked) > 1:
            return {**DONE, "is_done": True}
        follow(node, leader="c", term=2)
        raise PeerUnavailableError("it broke off")

    peers.answers["operate"] = hand_over
    perform(Operation("transfer"))
    assert asked == ["", "c"]


def test_operation_is_tried_again_until_there_is_a_leader(node, peers):
    follow(node)
    answers = iter([NotLeaderError(None, 1), PeerUnreachableError("down"), None])

    def answer(**_):
        error = next(answers)
        if error:
            raise error
        return {"text": "so", "refusal": "", "may_force": False, "is_done": False, "index": 0}

    peers.answers["operate"] = answer
    assert perform(Operation("remove", "c")).text == "so"


@pytest.mark.parametrize(
    ("down", "says"),
    [
        ("bc", r"1 of 3 voters are up, and 2 are needed\. Start more nodes\. `raft_doctor`"),
        ("c", r"though 2 of 3 voters are up\. Try again in a moment\. .*`raft_doctor`"),
    ],
)
def test_without_a_leader_the_error_says_in_time_who_is_missing(node, peers, down, says):
    peers.down = set(down)
    begun_at = time.monotonic()
    with pytest.raises(UnavailableError, match=says):
        plan(Operation("remove", "c"), timeout_seconds=0.3)
    assert time.monotonic() - begun_at < 10


def test_operator_who_gives_no_time_gets_one_attempt(node, peers):
    follow(node)
    peers.answers["operate"] = Mock(side_effect=[UnavailableError("busy"), DONE])
    with pytest.raises(UnavailableError, match="busy"):
        perform(Operation("remove", "c"), timeout_seconds=0)


def test_newcomer_does_not_report_that_voters_of_no_cluster_are_missing(
    raft_settings, peers, set_raft_config
):
    joining = {"NODE_ID": "d", "URL": "http://d.test/raft", "JOIN": "http://a.test/raft"}
    kept = {option: raft_settings[option] for option in ("SECRETS", "VERSION_FILE")}
    set_raft_config({**joining, **kept})
    waiting = adopt(make_node(peers))
    try:
        with pytest.raises(NotLeaderError, match="No leader is known in term 0"):
            plan(Operation("transfer", "b"), timeout_seconds=0.1)
    finally:
        waiting.close()


def test_what_concerns_one_node_goes_to_that_node(leader, peers):
    peers.answers["operate"] = lambda **_: DONE
    perform(Operation("snapshot", "c"))
    assert peers.calls[-1][0] == "c"


def test_follower_that_plans_for_itself_tells_who_is_up_too(node, peers):
    follow(node)
    assert "3 voters, 2 needed, 3 are up." in plan(Operation("snapshot", "a")).text
    peers.down = {"c"}
    assert "3 voters, 2 needed, 2 are up." in plan(Operation("snapshot", "a")).text


# -- leading


@pytest.mark.slow
def test_transfer_that_is_not_taken_up_leaves_the_leader(leader, peers):
    with pytest.raises(UnavailableError, match="remains the leader"):
        perform(Operation("transfer", "c"), timeout_seconds=0.1)
    assert leader.state.is_leader


def test_leadership_is_not_handed_to_a_node_that_is_drained(leader, peers):
    peers.facts = {"b": {"drained": True}, "c": {"may_lead": False}}
    with pytest.raises(MembershipError, match="remains the leader"):
        perform(Operation("transfer"))


def test_drain_ends_by_command_and_by_the_start_of_a_driver(node):
    follow(node)
    for end in (lambda: perform(Operation("undrain", "a")), lambda: resume(node)):
        node.process(Drain(drained=True))
        assert plan(Operation("drain", "a")).is_done
        end()
        assert not node.state.drained


def test_reachability_does_not_end_a_drain(node):
    follow(node)
    perform(Operation("drain", "a"))
    for allowed in (False, True):
        node.reachability.allow_leadership(allowed=allowed)
    assert (node.state.may_lead, node.state.drained) == (True, True)


@pytest.mark.slow
def test_leader_that_nobody_can_replace_leads_until_its_process_ends(leader, peers):
    prepare_to_stop(leader)  # nobody takes over
    assert (leader.state.is_leader, leader.state.drained) == (True, False)
