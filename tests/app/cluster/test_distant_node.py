"""A node that needs longer than a page waits is not down."""

import threading
from dataclasses import replace

import pytest

from raft_config.admin.cluster import charts, headlines
from raft_config.admin.cluster.node_rows import node_rows
from raft_config.cluster.report import observation, overview, status, survey
from raft_config.cluster.report.consistency_check import ConsistencyCheck
from raft_config.cluster.report.finding_types import Level
from raft_config.cluster.report.overview import Health
from raft_config.exceptions import PeerUnavailableError

from ...support.peers import elect, eventually
from .test_overview import LATE, composed

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.usefixtures("raft_settings")]


@pytest.fixture
def node(one_of_three):
    return one_of_three


def overdue():
    return survey.collect({"c": survey.Future()}, 0.0)["c"]


def test_survey_notes_how_long_it_has_waited():
    assert survey.collect({"c": survey.Future()}, 0.01)["c"].waited_seconds == 0.01


def seen_by_leader(last_contact_seconds, match_index=1):
    """The overview on the leader, if c was too slow for a survey of 0.8 s."""
    here = composed().here
    contact = {"last_contact_seconds": last_contact_seconds, "match_index": match_index}
    members = (*here.members[:2], replace(here.members[2], **contact))
    return composed(replace(here, members=members), c=replace(overdue(), waited_seconds=0.8))


def row_of_c(found):
    return node_rows(found, charts.draw(found).markers)[2]


def test_node_that_has_answered_a_heartbeat_meanwhile_is_up_but_not_said_to_agree(node):
    found = seen_by_leader(0.3)
    assert headlines.headline(found).startswith("3 of 3 nodes are up.")
    assert (row_of_c(found).role, row_of_c(found).condition) == (
        "follower",
        "no answer within 0.8 s",
    )
    (finding,) = found.findings
    assert finding.level is Level.WARNING
    assert finding.remedy == "That is normal for a distant node. `raft_status` waits longer for it."


@pytest.mark.parametrize(("seconds", "match_index"), [(0.9, 1), (0.3, None)])
def test_node_without_a_sign_of_life_does_not_count(node, seconds, match_index):
    found = seen_by_leader(seconds, match_index)
    assert headlines.headline(found).startswith("2 of 3 nodes are up.")
    assert row_of_c(found).condition == "no answer within 0.8 s"
    assert [finding.level for finding in found.findings] == [Level.ERROR]


def test_node_that_accepts_a_connection_and_is_silent_is_not_drawn_as_down(node):
    assert charts.draw(composed(c=LATE)).markers[2].kind == "unsure"


def test_node_whose_proxy_answers_with_an_error_is_drawn_as_down(node):
    found = composed(c=survey.PeerAnswer(error=PeerUnavailableError("status 502")), leader="b")
    found = replace(found, nodes=(*found.nodes[:2], replace(found.nodes[2], is_up=False)))
    assert (row_of_c(found).marker.kind, row_of_c(found).condition) == ("down", "no answer")


@pytest.fixture
def far_away(node, monkeypatch):
    """Peers answer only after a page has given up, and not at all within the page's timeout."""
    call = node.transport.call

    def slowly(node_id, url, name, payload, seconds):
        threading.Event().wait(0.05)
        assert seconds == node.config.rpc_timeout_seconds
        return call(node_id, url, name, payload, seconds)

    elect(node)
    monkeypatch.setattr(node.transport, "call", slowly)
    for module in (survey, observation):
        monkeypatch.setattr(module, "PAGE_SECONDS", 0.0)
    monkeypatch.setattr(status, "_driver_age", lambda *_: 0.0)
    return node


def test_command_waits_as_long_as_the_nodes_do(far_away):
    found = overview.read(patient=True)
    assert [bool(member.facts) for member in found.nodes] == [True] * 3
    assert found.health is Health.HEALTHY


def test_command_also_waits_for_the_second_answer_of_a_node_that_seemed_to_lag(far_away):
    observed = overview.read(patient=True)
    behind = replace(observed.nodes[2], facts=replace(observed.nodes[2].facts, last_log_index=0))
    observed = replace(observed, nodes=(*observed.nodes[:2], behind))
    assert observation.with_lagging(far_away, observed, patient=True).lagging == set()


def test_values_of_a_distant_node_are_compared_too(far_away):
    far_away.transport.facts["c"] = {"values_hash": 7}
    check = ConsistencyCheck()

    def is_noticed():
        check.run_if_due()
        return status.read().disagreement == "c"

    eventually(is_noticed)
