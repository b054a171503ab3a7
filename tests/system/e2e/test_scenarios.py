"""Twelve scenarios that every cluster has to master, on real nodes.

Each node is a web server, a Celery worker with beat, and a SQLite file. The commands are for the
demo's own state machine, the stock of its goods (`demo_site.stock`).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

import pytest

from benchmarks.nodes import wait_for

from .databases import check_invariants, rows
from .growing import Cluster, growing
from .selling import AT_FIRST, all_have_sold_the_same, sales, sell

pytestmark = [pytest.mark.e2e, pytest.mark.long]


def roles(nodes: Cluster) -> Counter[str]:
    query = "select role from raft_config_node"
    return Counter(role for node_id in nodes.agents for (role,) in rows(nodes, node_id, query))


def wait_for_another_leader(nodes: Cluster, former: str) -> None:
    """At first, the others still name the one that was killed."""
    wait_for(lambda: nodes.leader() not in (None, former))


def terms(nodes: Cluster) -> list[int]:
    query = "select current_term from raft_config_node"
    return [rows(nodes, node_id, query)[0][0] for node_id in nodes.agents]


def has_one_leader(nodes: Cluster) -> bool:
    """Whether the five agree on a leader, and all others follow it."""
    return roles(nodes) == {"leader": 1, "follower": 4} and nodes.leader() is not None


def leader_and_follower(nodes: Cluster) -> tuple[str, str]:
    leader = nodes.wait_for_leader()
    return leader, next(node_id for node_id in nodes.agents if node_id != leader)


@pytest.fixture(scope="module")
def joined() -> Iterator[Cluster]:
    """One node that has accepted a command, and four that joined it by a longer list of peers."""
    with growing(1, room=5) as nodes:
        sell(nodes, "a")
        nodes.name_in_peers(5)
        nodes.restart("a")
        for node_id in "bcde":
            nodes.come_back(node_id)
        yield nodes


@pytest.fixture(scope="module")
def five_nodes() -> Iterator[Cluster]:
    with growing(5, room=5) as nodes:
        yield nodes


@pytest.fixture
def five(five_nodes: Cluster) -> Iterator[Cluster]:
    """Five nodes that started together; what a test has killed comes back after it."""
    wait_for(lambda: has_one_leader(five_nodes))
    yield five_nodes
    for node_id in "abcde":
        if node_id not in five_nodes.agents:
            five_nodes.come_back(node_id)


def test_01_node_alone_leads_and_works() -> None:
    with growing(1, room=1) as nodes:
        assert nodes.leader() == "a"
        assert sell(nodes, "a") == AT_FIRST - 1


def test_02_four_nodes_join_it_through_a_longer_list_of_peers(joined: Cluster) -> None:
    wait_for(lambda: has_one_leader(joined))


def test_03_command_accepted_before_they_joined_is_applied_by_all_five(joined: Cluster) -> None:
    first = sales(joined, "a")[:1]
    wait_for(lambda: all(sales(joined, node_id)[:1] == first for node_id in "abcde"))


def test_04_command_after_they_joined_reaches_all_five(joined: Cluster) -> None:
    wait_for(lambda: has_one_leader(joined))
    sell(joined, "a", "Honey")
    all_have_sold_the_same(joined)


def test_05_five_nodes_that_start_together_have_one_leader(five: Cluster) -> None:
    assert has_one_leader(five)


def test_06_leader_stays_the_same_while_nothing_fails(five: Cluster) -> None:
    before = five.leader(), terms(five)
    for _ in range(AT_FIRST):
        sell(five, "b", "Olive oil")
    assert (five.leader(), terms(five)) == before


def test_07_when_the_leader_is_killed_one_of_the_four_others_leads(five: Cluster) -> None:
    leader = five.wait_for_leader()
    five.forget(leader)
    wait_for_another_leader(five, leader)
    assert roles(five) == {"leader": 1, "follower": 3}


def test_08_killed_leader_comes_back_and_follows(five: Cluster) -> None:
    leader = five.wait_for_leader()
    five.forget(leader)
    wait_for_another_leader(five, leader)
    five.come_back(leader)
    wait_for(lambda: has_one_leader(five))


def test_09_command_to_the_leader_is_applied_by_all_five(five: Cluster) -> None:
    leader, _ = leader_and_follower(five)
    sell(five, leader)
    all_have_sold_the_same(five)


def test_10_command_to_a_follower_is_applied_by_all_five_with_the_true_result(
    five: Cluster,
) -> None:
    leader, follower = leader_and_follower(five)
    left = sell(five, leader, "Plum jam")
    assert sell(five, follower, "Plum jam") == left - 1
    all_have_sold_the_same(five)


def test_11_many_commands_are_applied_by_all_nodes_in_the_same_order(five: Cluster) -> None:
    goods = ("Six eggs", "Goat cheese", "Apple juice", "Oat biscuits")
    for _ in range(AT_FIRST // len(goods)):
        for node_id, article in zip("abcde", [*goods, goods[0]], strict=True):
            sell(five, node_id, article)
    all_have_sold_the_same(five)
    check_invariants(five, five.agents)


def test_12_old_leader_catches_up_with_what_was_accepted_without_it(five: Cluster) -> None:
    leader, follower = leader_and_follower(five)
    five.forget(leader)
    wait_for_another_leader(five, leader)
    left = sell(five, follower, "Honey")
    five.come_back(leader)
    all_have_sold_the_same(five)
    assert sell(five, leader, "Honey") == left - 1
    all_have_sold_the_same(five)
