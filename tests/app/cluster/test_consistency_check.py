"""The leader finds out that a node has applied something else; and that it has not."""

import logging

import pytest

from raft_config.cluster.report import consistency_check, status
from raft_config.cluster.report.consistency_check import ConsistencyCheck, compare_hashes
from raft_config.cluster.report.survey import collect
from raft_config.core.events import AddLearner, Remove
from raft_config.models import Event, Node
from raft_config.state_machine import Value
from raft_config.storage.state_machine import HASHES, hash_of
from raft_config.storage.transaction import CHECKED_ENTRIES

from ...support.peers import Peers, adopt, append, elect, eventually, from_peer, make_node, put
from .test_overview import said

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.usefixtures("raft_settings")]


@pytest.fixture
def node(one_of_three):
    elect(one_of_three)
    one_of_three.clock.slow_down()  # or it steps down while a busy machine stores many entries
    return one_of_three


def events():
    kinds = ("disagreement", "agreement")
    return [(event.kind, event.subject) for event in Event.objects.filter(kind__in=kinds)][::-1]


def answers(node, **hashes):
    index, own = node.storage.applied_hash()
    return {
        node_id: said(node_id, last_applied=index, values_hash=own + more)
        for node_id, more in hashes.items()
    }


def test_equal_hashes_at_the_same_index_are_nothing_to_tell(node):
    compare_hashes(node, {}, answers(node, b=0, c=0))
    assert events() == []


def test_another_hash_at_the_same_index_is_an_alarm_reported_once(node, caplog):
    for _ in range(3):
        compare_hashes(node, {}, answers(node, b=0, c=1))
    assert events() == [("disagreement", "c")]
    assert status.read().disagreement == "c"
    assert [record.levelno for record in caplog.records if record.levelno >= logging.ERROR] == [
        logging.CRITICAL
    ]


def test_alarm_ends_when_that_node_is_found_equal(node):
    compare_hashes(node, {}, answers(node, c=1))
    compare_hashes(node, {}, answers(node, b=0))  # of c nothing is known
    assert status.read().disagreement == "c"
    compare_hashes(node, {}, answers(node, c=0))
    assert events() == [("disagreement", "c"), ("agreement", "c")]
    assert status.read().disagreement == ""


def test_alarm_ends_with_the_membership_of_that_node(node):
    compare_hashes(node, {}, answers(node, c=1))
    node.change_members(Remove("c"), timeout_seconds=10)
    assert status.read().disagreement == ""


def test_alarm_of_a_leader_that_leads_no_longer_is_ended_by_it(node):
    compare_hashes(node, {}, answers(node, c=1))
    node.receive(from_peer(node, append(node.state.current_term + 1)))
    index, own = node.storage.applied_hash()
    node.transport.facts["c"] = {"last_applied": index, "values_hash": own}
    comparison = ConsistencyCheck()

    def is_over():
        comparison.run_if_due()
        return status.read().disagreement == ""

    eventually(is_over)


def test_node_at_another_index_tells_nothing(node):
    compare_hashes(node, {}, {"c": said("c", last_applied=999, values_hash=1)})
    assert events() == []


def test_peer_may_stand_where_this_node_stood_when_it_asked(node):
    before = node.storage.applied_hash()
    stood = dict([before])
    node.dispatcher.close()  # a reply on its way would apply the last entry again
    Node.objects.update(values_hash=77, last_applied=before[0] - 1)
    level = said("c", last_applied=before[0], values_hash=before[1])
    compare_hashes(node, stood, {"c": level})
    assert events() == []
    compare_hashes(node, stood, {"c": said("c", last_applied=before[0], values_hash=before[1] + 1)})
    assert events() == [("disagreement", "c")]


def put_many(node, count):
    """So many entries more, of which none is level with a peer."""
    for first in range(0, count, 64):
        batch = [put("X", str(position), f"{first}-{position}") for position in range(64)]
        node.propose(batch, timeout_seconds=20)


def test_under_a_stream_of_writes_the_last_remembered_hash_is_compared(node):
    put_many(node, CHECKED_ENTRIES + 64)
    index, own = node.storage.checked_hash()
    assert index == CHECKED_ENTRIES < node.storage.applied_hash()[0]
    lagging = {"last_applied": index + 3, "values_hash": 1, "checked_index": index}
    compare_hashes(node, {}, {"c": said("c", checked_hash=own, **lagging)})
    assert events() == []
    compare_hashes(node, {}, {"c": said("c", checked_hash=own + 1, **lagging)})
    assert events() == [("disagreement", "c")]
    compare_hashes(node, {}, {"c": said("c", checked_hash=own, **lagging)})
    assert events()[-1] == ("agreement", "c")


def test_remembered_hash_is_that_of_its_index_however_many_entries_came_at_once(node):
    """Every node cuts its batches there: it is the hash that was at that index, not later."""
    sizes = (CHECKED_ENTRIES - node.state.last_applied - 1, 2)
    for number, size in enumerate(sizes):
        batch = [put("X", str(position), f"{number}-{position}") for position in range(size)]
        node.propose(batch, timeout_seconds=20)
        if number == 0:
            before = node.storage.values()
    assert node.storage.applied_hash()[0] == CHECKED_ENTRIES + 1
    at = {**before, "X": Value("0", CHECKED_ENTRIES)}
    assert node.storage.checked_hash() == (CHECKED_ENTRIES, hash_of(at) % HASHES)


def test_driver_of_the_leader_asks_and_concludes_without_waiting(node):
    index, own = node.storage.applied_hash()
    for peer, more in (("b", 0), ("c", 1)):
        node.transport.facts[peer] = {"last_applied": index, "values_hash": own + more}
    comparison = ConsistencyCheck()

    def found():
        comparison.run_if_due()
        return events()

    assert eventually(found) == [("disagreement", "c")]
    asked = len(node.transport.calls)
    comparison.run_if_due()
    assert len(node.transport.calls) == asked, (
        f"again before {consistency_check.INTERVAL_SECONDS} s"
    )


def check_with_unread_answers(node, differing):
    """That of a web process, which has driven the node for a moment and then left it alone."""
    index, own = node.storage.applied_hash()
    for peer in "bc":
        values_hash = own + 1 if peer == differing else own
        node.transport.facts[peer] = {"last_applied": index, "values_hash": values_hash}
    comparison = ConsistencyCheck()
    comparison.run_if_due()
    assert collect(comparison._under_way, 20)[differing].facts.values_hash != own
    return comparison


def test_old_answer_of_a_node_that_was_replaced_since_is_no_alarm(node):
    comparison = check_with_unread_answers(node, differing="c")
    node.change_members(Remove("c"), timeout_seconds=20)
    node.change_members(AddLearner("c", "http://c.test/raft", "new database"), timeout_seconds=20)
    comparison.run_if_due()
    assert events() == []


def test_change_of_the_members_does_not_delay_the_alarm_about_another_node(node, monkeypatch):
    monkeypatch.setattr(consistency_check, "INTERVAL_SECONDS", 3600.0)
    comparison = check_with_unread_answers(node, differing="b")
    node.change_members(Remove("c"), timeout_seconds=20)
    node.transport.facts["b"]["last_applied"] = node.state.last_applied

    def found():
        comparison.run_if_due()
        return events()

    assert eventually(found) == [("disagreement", "b")]


def test_follower_compares_nothing(raft_settings):
    made = adopt(make_node(Peers()))
    try:
        ConsistencyCheck().run_if_due()
        assert made.transport.calls == []
    finally:
        made.close()


@pytest.mark.usefixtures("one_of_three")
def test_follower_makes_no_query_until_the_next_check(monkeypatch, django_assert_num_queries):
    monkeypatch.setattr(consistency_check, "INTERVAL_SECONDS", 3600.0)
    comparison = ConsistencyCheck()
    comparison.run_if_due()
    with django_assert_num_queries(0):
        comparison.run_if_due()


def test_node_of_another_cluster_is_no_alarm(node):
    index, own = node.storage.applied_hash()
    compare_hashes(
        node, {}, {"c": said("c", last_applied=index, values_hash=own + 1, generation="g")}
    )
    assert events() == []


def test_leader_that_differs_from_all_others_is_the_one_that_is_wrong(node):
    compare_hashes(node, {}, answers(node, b=1, c=1))
    compare_hashes(node, {}, answers(node, b=1))
    assert events() == [("disagreement", "a")]
    compare_hashes(node, {}, answers(node, b=0))
    assert status.read().disagreement == ""
