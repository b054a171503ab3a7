"""What the admin of one node among three says about its leader and its own membership."""

import pytest

from raft_config import health
from raft_config.admin.cluster.event_text import shown_event
from raft_config.core.effects import Removed
from raft_config.core.events import AllowLeadership, Receive, TransferLeadership
from raft_config.core.messages import AppendEntriesResponse, RequestVote, TimeoutNow
from raft_config.models import Event

from ...support.peers import append, elect, from_peer
from .conftest import LIST, markup_of

CLUSTER = "/admin/raft_config/node/"


@pytest.fixture(autouse=True)
def configured(one_of_three):
    """This is node a."""


def loss_of_leader():
    shown = shown_event(Event.objects.get(kind="no leader"))
    return shown.text, shown.is_serious


@pytest.mark.parametrize(
    ("message", "sender", "target"),
    [(TimeoutNow(1), "b", "a"), (RequestVote(2, 0, 0, transfer=True), "c", "c")],
    ids=["its target", "a third node"],
)
def test_transfer_is_not_a_lost_leader(one_of_three, message, sender, target):
    node = one_of_three
    node.receive(from_peer(node, append(1)))
    node.receive(from_peer(node, message, sender))
    assert loss_of_leader() == (f"The leader asked node {target} to take over in term 2.", False)


def test_leader_knows_its_own_transfer_when_an_answer_has_the_new_term(one_of_three):
    node = one_of_three
    elect(node)
    node.clock.slow_down()
    node.process(TransferLeadership("c"))
    answer = AppendEntriesResponse(2, success=False, match_index=0, prev_log_index=0)
    node.process(Receive(from_peer(node, answer)))
    assert loss_of_leader() == ("The leader asked node c to take over in term 2.", False)


def test_leader_that_becomes_unreachable_during_a_transfer_is_lost(one_of_three):
    node = one_of_three
    elect(node)
    node.clock.slow_down()
    node.process(TransferLeadership("c"))
    node.process(AllowLeadership(allowed=False))
    assert loss_of_leader() == ("The leader was lost in term 1.", True)


def test_removed_node_is_not_among_its_own_members(one_of_three, editor):
    def members():
        rows = editor.get("/admin/raft_config/member/").context["cl"].result_list
        return sorted(row.node_id for row in rows)

    assert one_of_three.state
    assert members() == ["a", "b", "c"]
    one_of_three.journal.note_effect(Removed(by="b"), "a", 1)
    assert members() == ["b", "c"]


@pytest.mark.parametrize(
    ("permission", "has_banner"),
    [("view_node", True), ("operate_cluster", True), ("view_member", False)],
)
def test_banner_is_for_all_who_may_see_the_cluster(staff, monkeypatch, permission, has_banner):
    monkeypatch.setattr(health, "check_state", lambda: health.Readiness(()))
    page = markup_of(staff("view_storedvalue", permission).get(LIST))
    assert (f'data-raft-attention="{CLUSTER}attention/"' in page) is has_banner
