"""What the pages say of the cluster, from answers that a test gives and from real ones."""

import socket
import threading
from dataclasses import replace
from datetime import timezone

import pytest

from raft_config import __version__
from raft_config._time import datetime_at
from raft_config.admin.cluster import charts, headlines
from raft_config.cluster.report import overview, status, survey
from raft_config.cluster.report.facts import Facts
from raft_config.cluster.report.observation import observe
from raft_config.cluster.report.overview import Health, overview_of
from raft_config.cluster.report.status import MemberStatus
from raft_config.cluster.report.survey import PeerAnswer
from raft_config.conf import get_config
from raft_config.core.configuration import Configuration, Member
from raft_config.core.state import PROTOCOL_VERSION
from raft_config.exceptions import (
    PeerRejectedError,
    PeerSilentError,
    PeerUnavailableError,
    PeerUnreachableError,
)
from raft_config.transport.client import transport_for

from ...support.peers import GENERATION, append, elect, eventually, facts, from_peer

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.usefixtures("raft_settings")]


@pytest.fixture
def node(one_of_three):
    return one_of_three


def said(node_id, **more):
    sent = facts(node_id)
    sent["tallies"] = tuple(sent.pop("counts"))
    return PeerAnswer(Facts(**{**sent, **more}), offset_seconds=0.0)


DOWN = PeerAnswer(error=PeerUnreachableError("connection refused"))
LATE = PeerAnswer(error=PeerSilentError("no answer in time"))


def composed(here=None, members="abc", leader="a", incarnations=None, **answers):
    """The overview in which a, b and c answered so; `a` is this node, and leads if not told."""
    shown = tuple(
        MemberStatus(
            node_id, f"http://{node_id}.test", True, node_id == leader, node_id == "a", *[None] * 4
        )
        for node_id in members
    )
    driven = {"members": shown, "leader_id": leader, "term": 1, "driver_age_seconds": 0.0}
    own = here or replace(status.read(), **driven)
    up = tuple(node_id for node_id in members if answers.get(node_id) is not DOWN)
    everyone = {
        node_id: said(node_id, role="leader", up=up) if node_id == leader else said(node_id)
        for node_id in members
    }
    known = incarnations or {}
    every = tuple(Member(node_id, incarnation=known.get(node_id, "")) for node_id in members)
    configuration = Configuration(every, generation=GENERATION)
    return overview_of(
        observe(replace(get_config(), peers={}), own, {**everyone, **answers}, configuration)
    )


def codes(found):
    return [finding.code for finding in found.findings]


@pytest.mark.parametrize(
    ("down", "health", "says"),
    [
        ("", Health.HEALTHY, "3 of 3 voters up: 1 more may be lost before writes stop."),
        ("c", Health.DEGRADED, "2 of 3 voters up: one more loss stops writes."),
        ("bc", Health.NO_QUORUM, "1 of 3 voters up: no change can be made until more are back."),
    ],
)
def test_headline_tells_how_many_more_may_be_lost(node, down, health, says):
    found = composed(**dict.fromkeys(down, DOWN))
    assert (found.health, found.headline) == (health, says)


@pytest.mark.parametrize(
    ("members", "down", "says", "advice"),
    [
        (
            "abc",
            "",
            "All 3 nodes agree. The cluster survives the loss of one.",
            ["Yes, another one will lead.", "Yes", "Yes"],
        ),
        (
            "abc",
            "c",
            "2 of 3 nodes are up. If one more fails, no setting can be changed.",
            ["No, too few would be left.", "No, too few would be left.", ""],
        ),
        (
            "abc",
            "bc",
            "1 of 3 voters up: no change can be made until more are back.",
            ["No, too few would be left.", "", ""],
        ),
        (
            "abcde",
            "",
            "All 5 nodes agree. The cluster survives the loss of 2.",
            ["Yes, another one will lead.", "Yes", "Yes", "Yes", "Yes"],
        ),
        (
            "abcde",
            "e",
            "4 of 5 nodes are up. The cluster survives the loss of one more.",
            ["Yes, another one will lead.", "Yes", "Yes", "Yes", ""],
        ),
        (
            "a",
            "",
            "This site runs alone, and its settings can be changed.",
            ["No, it is the only one."],
        ),
    ],
)
def test_overview_says_in_plain_words_what_may_be_switched_off(node, members, down, says, advice):
    found = composed(members=members, **dict.fromkeys(down, DOWN))
    assert headlines.headline(found) == says
    assert [headlines.whether_to_stop(found, member) for member in found.nodes] == advice


@pytest.mark.parametrize("obstacle", [{"drained": True}, {"may_lead": False}])
def test_leader_is_not_safe_to_stop_while_no_other_node_may_lead(node, obstacle):
    found = composed(b=said("b", **obstacle), c=said("c", **obstacle))
    assert found.headline == "3 of 3 voters up: one more loss stops writes."
    assert headlines.headline(found) == (
        "All 3 nodes agree. If the leader fails, no other node is ready to take over."
    )
    advice = [headlines.whether_to_stop(found, member) for member in found.nodes]
    assert advice == ["No: the other nodes are not ready to lead.", "Yes", "Yes"]


@pytest.mark.parametrize(("members", "drained"), [("abc", "c"), ("abcde", "cde")])
def test_cluster_survives_only_the_losses_that_leave_a_node_to_lead(node, members, drained):
    found = composed(members=members, **{name: said(name, drained=True) for name in drained})
    assert headlines.headline(found).endswith("The cluster survives the loss of one.")
    assert headlines.whether_to_stop(found, found.nodes[0]) == "Yes, another one will lead."


def test_drained_node_is_not_offered_as_the_leader(node, admin_client, monkeypatch):
    found = composed(b=said("b", drained=True))
    monkeypatch.setattr(overview, "read", lambda **_: found)
    page = admin_client.get("/admin/raft_config/node/").text
    assert ("raft-transfer-b" in page, "raft-transfer-c" in page) == (False, True)


def test_nodes_that_disagree_are_not_said_to_agree(node):
    found = composed()
    nodes = (*found.nodes[:2], replace(found.nodes[2], disagrees=True))
    assert headlines.headline(replace(found, nodes=nodes)).startswith("3 of 3 nodes are up.")


def test_voters_that_are_up_without_a_leader_can_change_nothing(node):
    found = composed(leader=None)
    assert (found.health, found.summary.code) == (Health.NO_QUORUM, "no-leader")


def test_leader_of_a_higher_term_is_believed_by_its_own_word(node):
    """This node may have been cut off, and believe in an old one."""
    found = composed(c=said("c", role="leader", term=9))
    assert found.leader_id == "c"


@pytest.mark.parametrize(
    ("answer", "code"),
    [
        (DOWN, "node-unreachable"),
        (LATE, "node-silent"),
        (("is_rolled_back", True), "older-copy"),
        (("is_driven", False), "not-driven"),
        (("is_late", True), "driver-late"),
        (("may_lead", False), "not-at-own-url"),
        (("drained", True), "drained"),
        (("halted_by", "newer"), "halted"),
    ],
)
def test_what_is_wrong_with_a_node_is_one_finding_with_its_remedy(node, answer, code):
    found = composed(b=said("b", **dict([answer])) if isinstance(answer, tuple) else answer)
    assert found.health is Health.DEGRADED
    (only,) = found.findings
    assert (only.code, only.subject) == (code, "node b")
    assert "ode b" in only.text
    assert only.remedy


def test_deploy_under_way_leaves_the_cluster_healthy(node):
    """Otherwise a deploy that waits for a healthy cluster would never continue."""
    found = composed(b=said("b", release="0.0.9", verifies=("another",)))
    assert sorted(codes(found)) == ["other-release", "other-secrets"]
    assert found.health is Health.HEALTHY


@pytest.mark.parametrize(
    ("leader", "code"), [("a", "no-spare-voter"), (None, "no-leader")], ids=str
)
def test_leader_of_another_cluster_says_nothing_of_this_one(node, leader, code):
    """As after raft_recover on c, which was only cut off."""
    other = said("c", role="leader", term=9, up=("c",), generation="another")
    found = composed(leader=leader, c=other)
    assert (found.leader_id, found.summary.code) == (leader, code)


def test_removed_node_reports_its_removal_with_the_way_back(node):
    """It may not have stored its removal, and counted itself among those that are up or down."""
    found = composed(leader="b", b=said("b", role="leader", members=("b", "c"), up=("b", "c")))
    assert (found.health, found.summary.code, found.findings) == (Health.NO_QUORUM, "removed", ())
    assert found.nodes == ()  # or the page would list it as a voter, and offer to drain it
    assert "on node a: `manage.py raft_recover --join http://b.test`" in found.summary.remedy


def test_node_of_another_cluster_is_reported_and_has_removed_nobody(node):
    """It may be the one that was left behind: nobody is to forget a log at its word."""
    other = said("b", role="leader", members=("b",), up=("b",), generation="another")
    found = composed(leader=None, b=other)
    assert codes(found)[0] == "other-cluster"
    assert found.summary.code != "removed"


def test_leader_that_is_heard_and_does_not_answer_has_its_quorum(node):
    """It was asked in vain once, and would have stepped down without a majority."""
    here = replace(composed(leader="b").here, hears_leader=True)
    found = composed(here, leader="b", b=LATE, c=DOWN)
    assert (found.health, found.summary.code) == (Health.DEGRADED, "leader-slow")
    assert [member.is_up for member in found.nodes] == [True, True, False]
    gone = composed(here, leader="b", b=DOWN, c=DOWN)
    unheard = composed(replace(here, hears_leader=False), leader="b", b=LATE, c=DOWN)
    assert gone.health is unheard.health is Health.NO_QUORUM


def test_nodes_that_refuse_this_one_are_not_reported_as_down(node):
    refusal = PeerAnswer(error=PeerRejectedError("Compare SECRETS."))
    found = composed(leader=None, b=refusal, c=refusal)
    assert found.summary.code == "refused-by-members"
    assert codes(found) == ["node-refuses", "node-refuses", "may-be-behind"]
    assert "Compare SECRETS." in found.findings[0].text
    assert [marker.role for marker in charts.draw(found).markers[1:]] == [
        "messages are refused"
    ] * 2


def test_clock_that_differs_is_reported_and_what_differs_from_all_others_is_this_nodes_own(node):
    off = {node_id: replace(said(node_id), offset_seconds=-12.0) for node_id in "bc"}
    (only,) = composed(**off).findings
    assert only.text == "The clock of node a is 12.0 s ahead."
    (only,) = composed(b=off["b"]).findings
    assert only.text == "The clock of node b is 12.0 s behind."


def test_who_is_up_is_what_the_leader_hears(node):
    """Or two nodes, each with a broken link of its own, would tell of two quorums."""
    found = composed(a=said("a"), leader="b", b=said("b", role="leader", up=("a", "b")))
    assert (found.health, found.summary.code) == (Health.DEGRADED, "no-spare-voter")
    (only,) = found.findings
    assert (only.code, only.subject) == ("node-not-heard", "node c")


def test_node_that_only_the_leader_hears_is_up_and_warned_of(node):
    leader = said("b", role="leader", up=("a", "b", "c"))
    found = composed(a=said("a"), leader="b", b=leader, c=DOWN)
    assert (found.health, found.summary.code) == (Health.DEGRADED, "quorum")
    assert codes(found) == ["node-unreachable"]


@pytest.mark.parametrize(
    ("members", "answers", "disagreeing"),
    [
        ("abc", {"c": {"values_hash": 5}}, "c"),
        ("abc", {"b": {"last_applied": 4, "values_hash": 5}}, ""),  # of another index
        ("ab", {"b": {"values_hash": 5}}, "ab"),  # no majority says which one is wrong
    ],
)
def test_nodes_with_other_values_at_the_same_index_disagree(node, members, answers, disagreeing):
    given = {node_id: said(node_id, **more) for node_id, more in answers.items()}
    found = composed(members=members, **given)
    assert "".join(member.node_id for member in found.nodes if member.disagrees) == disagreeing


def test_disagreement_is_the_first_finding_and_drawn(node):
    found = composed(b=DOWN, c=said("c", values_hash=5), a=said("a", role="leader"))
    assert found.findings[0].text == "Nodes have applied different changes (a, c)."
    drawn = {marker.seen.node_id: marker.detail for marker in charts.draw(found).markers}
    assert drawn["c"] == "disagrees"


# -- no remedy costs the only copy of a setting


KNOWN = {"b": "life of b", "c": "life of c"}


def wiped(node_id, **more):
    return said(node_id, incarnation="new", last_log_index=0, last_log_term=0, **more)


def test_node_whose_database_was_wiped_joins_again_while_the_others_have_a_leader(node):
    found = composed(incarnations=KNOWN, c=wiped("c"))
    (only,) = found.findings
    assert only.code == "database-replaced"
    assert only.remedy == (
        "On node a: `manage.py raft_members remove c`. Then on node c: "
        "`manage.py raft_recover --join http://a.test`"
    )


def test_without_a_majority_the_node_with_the_settings_is_recovered_and_not_the_wiped_one(node):
    found = composed(leader=None, incarnations=KNOWN, b=DOWN, c=wiped("c"))
    assert "on node a: `manage.py raft_recover`" in found.summary.remedy
    (replaced,) = [finding for finding in found.findings if finding.code == "database-replaced"]
    assert "on node a: `manage.py raft_recover`" in replaced.remedy


def test_leader_that_other_wiped_nodes_have_elected_is_none(node):
    """They are a majority, and this node has the only copy."""
    elected = wiped("b", role="leader", term=7, up=("b", "c"))
    found = composed(leader=None, incarnations=KNOWN, b=elected, c=wiped("c"))
    assert found.leader_id is None
    assert found.summary.code == "no-quorum"
    assert "On node a: `manage.py raft_recover`" in found.summary.remedy


def test_wiped_majority_is_not_advised_to_remove_the_node_that_has_the_settings(node):
    own = said("a", role="leader", up=("a", "b"), last_log_index=2, commit_index=2)
    found = composed(a=own, c=said("c", last_log_index=900, commit_index=900))
    (only,) = found.findings
    assert only.code == "unknown-changes"
    assert "Do not remove node c" in only.remedy


def test_nodes_that_the_leader_does_not_hear_are_not_taken_for_lost(node):
    found = composed(leader="b", b=said("b", role="leader", up=("b",)))
    assert found.summary.code == "no-quorum"
    assert found.summary.remedy.startswith("Enough nodes answer")


@pytest.mark.parametrize("sign", [{"is_rolled_back": True}, {"last_log_index": 2}])
def test_copy_from_before_this_node_joined_has_not_removed_it(node, sign):
    own = said("a", last_log_index=9, commit_index=9)
    alone = {"role": "leader", "members": ("b",), "last_log_index": 9}
    assert composed(leader=None, a=own, b=said("b", **alone)).summary.code == "removed"
    assert composed(leader=None, a=own, b=said("b", **alone | sign)).summary.code != "removed"


def test_leader_that_has_stepped_down_is_not_asked_who_is_up(node):
    found = composed(leader="b", b=said("b", role="follower"))
    assert (found.headline, codes(found)) == ("3 of 3 voters up, but none of them leads yet.", [])


def test_nodes_that_cannot_store_a_change_are_no_quorum(node):
    found = composed(b=said("b", write_fault="locked"), c=said("c", write_fault="locked"))
    assert found.headline == "1 of 3 voters up: no change can be made until more are back."
    assert found.summary.remedy.startswith("Enough nodes answer")


def test_wiped_node_that_is_the_only_one_left_is_not_recovered_from(node):
    found = composed(leader=None, a=wiped("a"), b=DOWN, c=DOWN)
    assert "restore a backup" in found.summary.remedy
    assert "raft_recover" not in found.summary.remedy


def older_copy_of_this_node(**answers):
    return composed(a=said("a", is_rolled_back=True), **answers)


def test_older_copy_goes_on_alone_only_where_no_other_copy_is_left(node):
    leads = said("b", role="leader", up=("b", "c"))
    remedy = older_copy_of_this_node(leader="b", b=leads).summary.remedy
    assert remedy.startswith("On node b: `manage.py raft_members remove a`. Then on node a: ")
    remedy = older_copy_of_this_node(leader=None).summary.remedy
    assert "run `raft_doctor` on node b" in remedy
    remedy = older_copy_of_this_node(leader=None, c=DOWN).summary.remedy
    assert remedy.endswith("on node b: `manage.py raft_recover`")
    new = said("b", role="leader", generation="recovered")
    remedy = older_copy_of_this_node(leader=None, b=new, c=DOWN).summary.remedy
    assert remedy.startswith("On node a: `manage.py raft_recover --join http://b.test`")
    remedy = older_copy_of_this_node(leader=None, b=DOWN, c=DOWN).summary.remedy
    assert remedy.startswith("Start the nodes that are down (b, c). They may have changes")
    alone = older_copy_of_this_node(members="a", leader=None).summary.remedy
    assert alone.endswith("on node a: `manage.py raft_recover`")


# -- a node that cannot know whether it is up to date


def test_node_without_a_majority_is_not_called_up_to_date(node):
    found = composed(leader=None, b=DOWN, c=DOWN)
    own = charts.draw(found).markers[0]
    assert (own.kind, own.detail, own.seen.lag_entries) == ("unsure", "may be behind", None)
    assert "a recovery loses those" in found.summary.remedy
    assert not composed(c=DOWN).doubt
    assert not composed(leader=None).doubt  # an election: all of them answer


def test_node_that_was_down_is_out_of_contact_since_then_and_not_since_its_start(node, settings):
    settings.TIME_ZONE = "UTC"
    node.receive(from_peer(node, append(1)))
    heard = datetime_at(node.state.role.heard_at, timezone.utc)
    node.transport.down = {"b", "c"}
    node.clock.skipped += 3600
    node.tick()
    assert node.state.leader_id is None
    assert overview.read().doubt.endswith(f"since {heard:%Y-%m-%d %H:%M:%S} UTC.")


def test_leader_that_was_down_is_out_of_contact_since_it_last_heard_a_majority(node):
    elect(node)
    heard_by = node.clock()
    node.transport.down = {"b", "c"}
    node.dispatcher.close()  # an answer that is still on its way would count as a contact
    node.dispatcher.take_replies()
    node.clock.skipped += 3600
    eventually(lambda: node.tick() and not node.state.is_leader)
    assert heard_by - 60 < status.read().contact_at < heard_by + 60


@pytest.mark.slow
def test_page_without_a_quorum_offers_nothing_that_needs_a_leader(node, admin_client, monkeypatch):
    elect(node)
    heard_at = min(progress.contact_at for progress in node.state.role.progress.values())
    monkeypatch.setattr(node, "clock", lambda: heard_at)
    monkeypatch.setattr(survey, "PAGE_SECONDS", 20)
    needs_leader = ("raft-transfer", "raft-add", "raft-remove", "raft-set-url")
    page = admin_client.get("/admin/raft_config/node/").text
    assert all(phrase in page for phrase in needs_leader)

    def refuse(*_):
        raise PeerUnreachableError("[Errno 111] Connection refused")

    node.transport.call, survey._last.node = refuse, None
    page, _, details = admin_client.get("/admin/raft_config/node/").text.partition("<details")
    assert [
        phrase
        for phrase in (*needs_leader, "raft_members", "Errno", "up to date")
        if phrase in page
    ] == []
    assert "The site still reads its settings." in page
    assert "[Errno 111]" in details


def test_builds_with_the_same_number_are_told_apart_by_their_protocol(node):
    (only,) = composed(b=said("b", version=2)).findings
    assert only.text == (
        f"Node b runs release {__version__} (protocol 2), "
        f"this node {__version__} (protocol {PROTOCOL_VERSION})."
    )


# -- changes that are overdue


@pytest.mark.parametrize(
    ("due_in", "is_driven", "code"),
    [
        (None, False, None),
        (60.0, False, "schedule-needs-driver"),
        (60.0, True, None),
        (-2.0, False, "change-overdue"),
        (-2.0, True, None),
        (-60.0, True, "change-overdue"),
    ],
)
def test_scheduled_change_that_nothing_applies_on_time_is_reported(
    node, update_raft_config, due_in, is_driven, code
):
    update_raft_config(STANDBY_DRIVER=False)
    age = 1.0 if is_driven else None
    here = replace(
        composed(members="a").here, next_change_in_seconds=due_in, driver_age_seconds=age
    )
    assert codes(composed(here, members="a")) == ([code] if code else [])


@pytest.mark.parametrize(("due_in", "found"), [(60, []), (-2, []), (-60, ["change-overdue"])])
def test_single_node_relies_on_its_web_processes_until_a_change_is_overdue(node, due_in, found):
    here = composed(members="a").here
    seen = composed(replace(here, next_change_in_seconds=due_in, driver_age_seconds=None), "a")
    assert codes(seen) == found
    assert all("web server" in finding.remedy for finding in seen.findings)


# -- drawing


def test_drawing_shows_each_node_once_and_a_link_from_the_leader_to_each_other(node):
    drawn = charts.draw(composed(c=DOWN))
    assert [(marker.seen.node_id, marker.kind) for marker in drawn.markers] == [
        ("a", "leader"),
        ("b", "voter"),
        ("c", "down"),
    ]
    assert [link.kind for link in drawn.links] == ["up", "down"]
    assert drawn.description.startswith("a: leader, up to date")


def test_url_breaks_at_its_slashes_and_between_the_names_of_its_host(node):
    here = composed().here
    url = "https://config-a.eu.example.com:8443/raft"
    members = tuple(replace(member, address=url) for member in here.members)
    drawn = charts.draw(composed(replace(here, members=members)))
    parts = ["https://", "config-a.", "eu.", "example.", "com:8443/", "raft"]
    assert [marker.address_parts for marker in drawn.markers] == [parts] * 3


def test_drawing_without_a_leader_has_no_links(node):
    assert charts.draw(composed(leader=None)).links == ()


# -- asking


def test_peers_are_asked_once_a_second_however_many_look(node, monkeypatch):
    elect(node)
    monkeypatch.setattr(survey, "REPEAT_SECONDS", 60)  # a busy machine needs more than one
    node.transport.calls.clear()
    for _ in range(5):
        overview.read()
    asked = [call[0] for call in node.transport.calls if call[2] == "describe"]
    assert sorted(asked) == ["b", "c"]


def test_picture_is_shown_while_every_peer_is_down(node):
    elect(node)
    node.transport.down = {"b", "c"}
    found = overview.read()
    assert [(member.node_id, member.is_up) for member in found.nodes] == [
        ("a", True),
        ("b", False),
        ("c", False),
    ]
    assert found.nodes[1].problem == "b is down"
    assert found.health is Health.NO_QUORUM


@pytest.mark.parametrize(
    ("error", "code"),
    [
        (PeerUnreachableError("connection refused"), "node-unreachable"),
        (PeerUnavailableError("status 501: an older copy of itself"), "node-silent"),
        (PeerRejectedError("Compare SECRETS of both nodes."), "node-refuses"),
    ],
)
def test_why_a_node_does_not_answer_decides_what_is_advised(node, monkeypatch, error, code):
    def fail(*_):
        raise error

    elect(node)
    monkeypatch.setattr(node.transport, "call", fail)
    found = overview.read()
    assert {finding.code for finding in found.findings if finding.subject == "node b"} == {code}
    assert str(error) in found.nodes[1].problem
    assert found.nodes[1].refuses is isinstance(error, PeerRejectedError)


def test_peer_whose_name_is_still_being_looked_up_is_not_called_reachable(node, monkeypatch):
    let_go = threading.Event()

    def hang(*_):
        let_go.wait(20)
        raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")

    elect(node)
    monkeypatch.setattr(socket, "getaddrinfo", hang)
    monkeypatch.setattr(node.transport, "call", transport_for(node.config).call)
    calls = survey.begin_survey(node, survey.PAGE_SECONDS)
    early = survey.collect(calls, 0.0)
    let_go.set()
    final = survey.collect(calls)

    (finding,) = composed(b=early["b"]).findings
    assert finding.code == "node-silent"
    assert finding.text == "Node b does not answer. There was no answer within 0.0 s."
    assert codes(composed(b=final["b"])) == ["node-unreachable"]


def test_peer_that_hangs_holds_the_page_up_for_a_second_at_most(node, monkeypatch):
    let_go = threading.Event()

    def hang(*_):
        let_go.wait(20)
        raise PeerUnavailableError("late")

    elect(node)
    # A peer that has answered a heartbeat while the page waits counts as slow, not as down.
    node.dispatcher.close()
    node.clock.skipped += 0.1
    monkeypatch.setattr(node.transport, "call", hang)
    monkeypatch.setattr(survey, "PAGE_SECONDS", 0.05)
    try:
        found = overview.read()  # returns, while they still hang
    finally:
        let_go.set()
    assert [member.is_up for member in found.nodes] == [True, False, False]


def test_clock_of_a_peer_is_compared_with_the_middle_of_the_way(node):
    elect(node)
    node.transport.facts["b"] = {"clock_ms": facts("b")["clock_ms"] + 5000}
    offset = survey.recent_survey(node)["b"].offset_seconds
    assert offset == pytest.approx(5.0, abs=0.9)


def test_node_of_another_cluster_is_not_called_damaged(node):
    found = composed(c=said("c", generation="another", values_hash=7))
    assert [finding.code for finding in found.findings] == ["other-cluster"]


def test_node_that_cannot_write_is_no_reason_to_check_the_network(node):
    found = composed(a=said("a", role="leader", up=("a", "b")), c=said("c", write_fault="full"))
    assert [finding.code for finding in found.findings] == ["database-full"]
