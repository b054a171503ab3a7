"""The diagram, the headline and the banner of a cluster in which not all is well."""

from dataclasses import replace

import pytest

from raft_config.admin.cluster import charts, headlines
from raft_config.cluster.report import findings, overview

from ..cluster.test_overview import DOWN, composed, said

BANNER = "/admin/raft_config/node/attention/"


@pytest.fixture(autouse=True)
def configured(one_of_three):
    """This is node a, and it leads unless a test says otherwise."""


def test_diagram_says_what_is_wrong_with_each_node():
    current = {"commit_index": 9, "last_applied": 9, "last_log_index": 9}
    cluster = composed(
        members="abcdef",
        leader="b",
        a=said("a", last_applied=7),
        b=said("b", role="leader", up=("a", "b", "c"), **current),
        c=said("c", role="candidate", **current),
        d=said("d", **current),
        e=said("e", is_rolled_back=True, last_applied=4),
        f=DOWN,
    )
    drawing = charts.draw(cluster)
    assert drawing.description.split("; ") == [
        "a: follower, 2 behind",
        "b: leader, up to date",
        "c: candidate, up to date",
        "d: no contact, nothing known",
        "e: older copy, 5 behind",
        "f: no answer, nothing known",
    ]
    assert [link.kind for link in drawing.links] == ["behind", "up", "down", "down", "down"]


def test_node_that_only_the_leader_reaches_is_up_but_not_called_up_to_date():
    leader = said("b", role="leader", up=("a", "b", "c"))
    drawing = charts.draw(composed(leader="b", b=leader, c=DOWN))
    assert drawing.description.endswith("c: follower, nothing known")


def test_labels_are_on_the_outside_of_the_ring():
    top, right, left = charts.draw(composed()).markers
    assert left.x < top.x < right.x
    assert top.role_y < -charts.NODE_RADIUS
    assert left.role_y == right.role_y > charts.NODE_RADIUS


def test_learner_is_drawn_as_one_and_may_stop_when_no_voter_may():
    cluster = composed(c=DOWN)
    voter = cluster.nodes[1]
    member = replace(voter.member, node_id="d", is_voter=False)
    learner = replace(voter, member=member, facts=said("d").facts)
    cluster = replace(cluster, nodes=(*cluster.nodes, learner))

    assert charts.draw(cluster).markers[-1].role == "learner"
    assert headlines.whether_to_stop(cluster, learner) == "Yes"
    assert headlines.whether_to_stop(cluster, voter) == "No, too few would be left."


def test_no_voter_is_safe_to_stop_during_an_election():
    cluster = composed(leader=None)
    assert headlines.whether_to_stop(cluster, cluster.nodes[0]).startswith("No")


def test_node_that_lags_neither_agrees_nor_is_spare():
    cluster = replace(composed(), lagging=frozenset("c"))
    expected = "3 of 3 nodes are up. If one more fails, no setting can be changed."
    assert headlines.headline(cluster) == expected


def test_doubt_of_an_isolated_node_is_drawn_and_not_repeated_among_the_warnings():
    cluster = composed(leader=None, b=DOWN, c=DOWN)
    assert [marker.kind for marker in charts.draw(cluster).markers] == ["unsure", "down", "down"]
    assert headlines.with_commands(cluster.doubt) not in " ".join(headlines.warnings(cluster))


def test_banner_is_empty_unless_a_node_is_down_or_nothing_can_be_changed(editor, monkeypatch):
    def banner_of(cluster):
        monkeypatch.setattr(overview, "read", lambda **_: cluster)
        return editor.text(BANNER)

    election = composed(leader=None)
    assert banner_of(composed()) == ""
    assert banner_of(composed(c=DOWN)).startswith("2 of 3 nodes are up.")
    assert banner_of(election) == election.summary.plain_text


@pytest.mark.parametrize(
    ("problem", "advice"),
    [
        (findings.NO_LEADER, "No, wait until there is a leader."),
        (findings.LEADER_SLOW, "No, first solve the problem above."),
    ],
)
def test_voter_that_could_be_spared_gets_the_real_reason_not_to_stop(problem, advice):
    cluster = replace(composed(), summary=problem("leader", up=3, voters=3, leader="a"))
    assert headlines.whether_to_stop(cluster, cluster.nodes[1]) == advice
