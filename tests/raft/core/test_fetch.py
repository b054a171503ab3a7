"""A peer asks the leader for its next message."""

from raft_config.core.effects import Reply
from raft_config.core.events import Fetch, Propose, Receive, Tick

from .build import follower, leader, messages_to, of_type
from .test_snapshot import compacted_leader


def test_leader_replies_with_a_copy_of_what_is_in_flight_and_changes_nothing():
    node = leader(term=1, log="1")
    (posted,) = messages_to(node.step(Propose((b"x",))), "b")
    before = node.state
    (fetched,) = node.step(Fetch("b"))
    assert posted.entries
    assert isinstance(fetched, Reply)
    assert (messages_to([fetched], "b"), node.state) == ([posted], before)


def test_whole_snapshot_arrives_although_every_posted_chunk_is_lost():
    node, peer = compacted_leader(), follower(term=3, node_id="b")
    node.step(Tick())
    for _ in range(4):  # three chunks, and the entry after them
        (fetched,) = of_type(node.step(Fetch("b")), Reply)
        (answer,) = of_type(peer.step(Receive(fetched.envelope)), Reply)
        node.step(Receive(answer.envelope))
    assert (peer.state.snapshot_index, node.role.progress["b"].match_index) == (3, 4)


def test_follower_sends_nothing_and_a_stranger_gets_nothing():
    assert messages_to(follower(leader_id="c").step(Fetch("b")), "b") == []
    assert messages_to(leader(term=1, log="1").step(Fetch("x")), "x") == []


def test_leader_whose_heartbeats_are_overdue_sends_nothing():
    """It may be unable to store, and each reply would postpone the election of another."""
    node = leader(term=1, log="1")
    due_at, timeout = node.role.heartbeat_deadline, node.settings.election_timeout_seconds
    node.now = due_at + 0.9 * timeout
    assert messages_to(node.step(Fetch("b")), "b")
    node.now = due_at + 1.1 * timeout
    assert node.step(Fetch("b")) == []
