"""The first table of the cluster page."""

from dataclasses import replace

import pytest

from raft_config import __version__
from raft_config.admin.cluster import charts
from raft_config.admin.cluster.node_rows import node_rows
from raft_config.storage.vendors import WriteFault

from ..cluster.test_overview import DOWN, composed, said

pytestmark = pytest.mark.django_db(transaction=True)


def rows_of(found):
    rows = node_rows(found, charts.draw(found).markers)
    return [(row.role, row.condition, *row.notes) for row in rows]


def test_healthy_nodes_have_a_role_and_no_notes(one_of_three):
    assert rows_of(composed()) == [
        ("leader", "up to date"),
        ("follower", "up to date"),
        ("follower", "up to date"),
    ]


@pytest.mark.parametrize(
    ("silent_ms", "notes"),
    [
        ((400, 0, 12_300), ("no contact for 13 s",)),
        ((0, 0, 7_500_000), ("no contact for 2\N{NO-BREAK SPACE}hours",)),
        ((), ()),  # the leader runs an earlier release
    ],
)
def test_follower_shows_how_long_the_leader_has_missed_a_node(one_of_three, silent_ms, notes):
    leader = said("b", role="leader", up=("a", "b"), silent_ms=silent_ms)
    a, _b, c = rows_of(composed(leader="b", b=leader, c=DOWN))
    assert (a, c) == (("follower", "up to date"), ("voter", "no answer", *notes))


@pytest.mark.parametrize(
    ("fault", "row"),
    [
        ({"incarnation": "wiped"}, ("voter", "different database")),
        ({"generation": "restored"}, ("voter", "different database")),
        ({"is_rolled_back": True}, ("voter", "older copy")),
        ({"write_fault": WriteFault.FULL.value}, ("voter", "database fails")),
        ({}, ("voter", "no contact", "no contact for 13 s")),
    ],
)
def test_node_that_answers_has_no_contact_only_if_its_database_is_right(one_of_three, fault, row):
    leader = said("b", role="leader", up=("a", "b"), silent_ms=(0, 0, 12_300))
    found = composed(leader="b", incarnations={"c": "life of c"}, b=leader, c=said("c", **fault))
    assert rows_of(found)[2] == row


def test_releases_are_shown_while_they_differ(one_of_three):
    rows = rows_of(composed(b=said("b", release="1.0.0"), c=DOWN))
    assert [row[2:] for row in rows] == [(f"release {__version__}",), ("release 1.0.0",), ()]


def test_learner_that_is_down_is_still_called_a_learner(one_of_three):
    found = composed(c=DOWN)
    learner = replace(found.nodes[2], member=replace(found.nodes[2].member, is_voter=False))
    assert rows_of(replace(found, nodes=(*found.nodes[:2], learner)))[2][0] == "learner"


def test_row_says_why_a_node_will_not_lead(one_of_three):
    rows = rows_of(composed(b=said("b", drained=True), c=said("c", may_lead=False)))
    assert [row[2:] for row in rows] == [(), ("drained",), ("not at its own URL",)]
