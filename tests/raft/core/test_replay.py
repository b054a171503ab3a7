"""A new database replays a log whose early entries name its node as the only voter."""

from dataclasses import replace

import pytest

from raft_config.core import Configuration, Member
from raft_config.core.events import AddLearner, Remove, TakeSnapshot, TransferLeadership
from raft_config.core.log import Entry
from raft_config.core.messages import AppendEntries, RequestVote, Rest, TimeoutNow
from raft_config.core.step_context import envelope_from

from .build import follower
from .cluster import QUICK, add_node, cluster, elect, leaders, settle, values, write

SMALL_BATCHES = replace(QUICK, max_batch_entries=2, trailing_entries=0)
MANY_TIMEOUTS = 10 * QUICK.election_timeout_seconds


def add_new_database(network, leader, node_id, incarnation):
    node = add_node(network, node_id, members=[], settings=SMALL_BATCHES, incarnation=incarnation)
    change_members(network, leader, AddLearner(node_id, incarnation=incarnation, promote=False))
    return node


def change_members(network, leader, change):
    ticket = leader.change_members(change)
    network.run_until(lambda: ticket.is_done)


def add_voter(network, leader, node_id):
    add_node(network, node_id, members=[], settings=SMALL_BATCHES, incarnation=f"first {node_id}")
    leader.change_members(AddLearner(node_id))
    network.run_until(lambda: node_id in leader.state.configuration.voters)
    settle(network)


def grown_cluster(others="bc", *, has_early_snapshot=False):
    """Node a has made changes alone, before the others joined it. Now b leads."""
    network = cluster("a", settings=SMALL_BATCHES, incarnation="first a")
    first = elect(network)
    for number in range(10):
        write(network, first, "LIMIT", f"old {number}")
        if has_early_snapshot and number == 2:
            first.handle(TakeSnapshot())
    for node_id in others:
        add_voter(network, first, node_id)
    write(network, first, "LIMIT", "new")
    leader = transfer(network, first, "b")
    return network, leader


def transfer(network, leader, node_id):
    successor = network.nodes[node_id]
    leader.handle(TransferLeadership(node_id))
    network.run_until(lambda: successor.is_leader)
    write(network, successor, "LEADER", node_id, request_id=str(successor.state.current_term))
    return successor


def replace_and_cut_off(network, leader, node_id="a"):
    """Give the node a new database, and cut its link after the first entries have arrived."""
    change_members(network, leader, Remove(node_id))
    node = add_new_database(network, leader, node_id, f"second {node_id}")
    network.run_until(lambda: node.state.last_log_index > 0)
    network.cut(node_id)
    assert node.state.configuration.is_only_voter("a")
    return node


def check_waits(network, node):
    term = node.state.current_term
    network.run(MANY_TIMEOUTS)
    state = node.state
    assert (state.role.name, state.current_term) == ("follower", term)
    assert (state.is_alone, state.is_only_voter, state.has_caught_up) == (False, False, False)


def check_catches_up(network, node):
    network.heal()
    settle(network)
    assert len(leaders(network)) == 1
    assert values(node)["LIMIT"] == "new"
    assert (node.state.is_replaying, node.state.has_caught_up) == (False, True)


def test_node_that_is_cut_off_while_it_replays_waits_for_the_leader():
    network, leader = grown_cluster()
    node = replace_and_cut_off(network, leader)
    check_waits(network, node)
    check_catches_up(network, node)


def test_it_still_waits_after_a_power_cut():
    network, leader = grown_cluster()
    node = replace_and_cut_off(network, leader)
    check_waits(network, node)
    node.storage.crash()
    check_waits(network, node)
    check_catches_up(network, node)


def test_it_still_waits_after_it_has_heard_of_a_later_term():
    network, leader = grown_cluster()
    node = replace_and_cut_off(network, leader)
    network.run(MANY_TIMEOUTS)
    term = leader.state.current_term + 1
    request = RequestVote(term, leader.state.last_log_index, leader.state.last_log_term)
    node.receive(envelope_from(network.nodes["c"].state, "a", "second a", request))
    assert node.state.current_term == term
    check_waits(network, node)
    check_catches_up(network, node)


def test_it_still_waits_after_a_change_of_leader():
    network, leader = grown_cluster()
    node = replace_and_cut_off(network, leader)
    transfer(network, leader, "c")
    stored = node.state.last_log_index
    network.heal()
    network.run_until(lambda: node.state.last_log_index > stored)
    network.cut("a")
    assert node.state.leader_id == "c"
    assert node.state.configuration.is_only_voter("a")
    check_waits(network, node)
    check_catches_up(network, node)


def test_it_waits_after_a_snapshot_from_its_time_alone():
    network, leader = grown_cluster(has_early_snapshot=True)
    node = replace_and_cut_off(network, leader)
    assert node.state.snapshot_index == leader.state.snapshot_index > 0
    check_waits(network, node)
    check_catches_up(network, node)


def test_two_nodes_that_replay_at_once_do_not_form_a_cluster():
    """Their logs end where a and c were the voters, and the two reach only each other."""
    network, leader = grown_cluster("cbd")
    for node_id in "ac":
        change_members(network, leader, Remove(node_id))
    nodes = []
    for node_id in "ac":
        node = add_new_database(network, leader, node_id, f"second {node_id}")
        network.run_until(lambda node=node: node.state.configuration.voters == {"a", "c"})
        network.heal()
        nodes.append(node)
        network.cut(*(replaying.node_id for replaying in nodes))
    for node in nodes:
        assert node.state.configuration.voters == {"a", "c"}
        check_waits(network, node)
    for node in nodes:
        check_catches_up(network, node)


def test_it_does_not_campaign_for_a_transfer_either():
    network, leader = grown_cluster()
    node = replace_and_cut_off(network, leader)
    request = TimeoutNow(leader.state.current_term)
    node.receive(envelope_from(leader.state, "a", "second a", request))
    assert (node.state.role.name, node.state.current_term) == ("follower", request.term)


def test_node_that_has_caught_up_can_be_the_only_voter_again():
    network, leader = grown_cluster()
    change_members(network, leader, Remove("a"))
    add_node(network, "a", members=[], settings=SMALL_BATCHES, incarnation="second a")
    leader.change_members(AddLearner("a"))
    network.run_until(lambda: "a" in leader.state.configuration.voters)
    settle(network)
    leader = transfer(network, leader, "a")
    for node_id in "bc":
        change_members(network, leader, Remove(node_id))
    assert leader.state.is_alone
    write(network, leader, "LIMIT", "alone again")
    assert values(leader)["LIMIT"] == "alone again"


def test_member_that_only_lags_is_not_replaying():
    """It has been up to date before, so its members are those of the recent past."""
    network, leader = grown_cluster()
    network.cut("c")
    for number in range(10):
        write(network, leader, "LIMIT", f"missed {number}")
    network.heal()
    node = network.nodes["c"]
    network.run_until(lambda: node.state.lag is not None)
    assert node.state.lag.index > node.state.last_log_index
    assert not node.state.is_replaying


# -- an empty node hears of two logs, because a backup is restored while it joins

ALONE = Configuration((Member("a", incarnation="first a"),), 1, generation="restored")
JOINED = Configuration((Member("a", incarnation="new"), Member("b")), 2, generation="restored")


def empty_node():
    return follower(term=0, log="", configuration=Configuration(), incarnation="new")


def hear(node, *entries, commit, term=2, generation="restored"):
    node.receive("b", AppendEntries(term, 0, 0, entries, commit), generation=generation)
    node.apply()


def joined_after_a_longer_log(members=JOINED):
    node = empty_node()
    hear(node, commit=100, term=1, generation="former")
    hear(node, Entry(1, 2, configuration=ALONE), Entry(2, 2, configuration=members), commit=2)
    assert node.state.is_replaying
    return node


def test_node_stops_waiting_for_the_entries_of_a_former_cluster():
    node = joined_after_a_longer_log()
    hear(node, commit=2)
    assert (node.state.is_replaying, node.state.has_caught_up) == (False, True)


@pytest.mark.parametrize(("last_log_index", "has_caught_up"), [(1, False), (2, True), (3, False)])
def test_heartbeat_of_a_resting_leader_ends_the_wait_too(last_log_index, has_caught_up):
    node = joined_after_a_longer_log()
    node.receive("b", Rest(2, last_log_index, 2, interval_ms=5000), generation="restored")
    assert node.state.has_caught_up is has_caught_up


@pytest.mark.parametrize(
    "heartbeat",
    [{"commit": 1}, {"commit": 3}, {"commit": 2, "term": 3}, {"commit": 2, "generation": "former"}],
    ids=["late", "more is committed", "the leader has committed nothing yet", "another log"],
)
def test_only_the_current_commit_index_of_its_log_ends_the_wait(heartbeat):
    node = joined_after_a_longer_log()
    hear(node, **heartbeat)
    assert node.state.is_replaying


def test_no_heartbeat_ends_the_wait_while_the_log_names_an_earlier_database():
    node = joined_after_a_longer_log(replace(ALONE, index=2))
    hear(node, commit=2)
    assert node.state.is_replaying


def test_shorter_log_of_a_former_cluster_does_not_end_the_replay_early():
    node = empty_node()
    hear(node, commit=1, term=1, generation="former")
    hear(node, Entry(1, 2, configuration=ALONE), commit=100)
    assert (node.state.is_replaying, node.state.is_only_voter) == (True, False)


def test_higher_commit_index_survives_a_power_cut():
    node = empty_node()
    hear(node, commit=1, generation="former")
    hear(node, commit=100)
    node.storage.crash()
    assert node.state.lag.index == 100
