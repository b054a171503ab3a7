"""The diagnosis during a move between engines."""

import pytest

from raft_config.cluster.report import overview
from raft_config.state_machine import SEAL

from ...support.peers import PATIENCE_SECONDS, put

ON_ETCD = {"members": ("etcd",), "generation": "moved"}


@pytest.mark.parametrize(
    ("down", "code"),
    [
        ("", "move-unfinished"),
        ("c", "move-unfinished"),
        ("bc", "no-quorum"),
    ],
)
def test_stopped_changes_do_not_hide_other_faults(leader, peers, down, code):
    leader.propose([put(SEAL, '"etcd"')], timeout_seconds=PATIENCE_SECONDS)
    peers.down = {*down}
    found = overview.read()
    assert found.summary.code == code
    assert {f"node {node_id}" for node_id in down} <= {
        finding.subject for finding in found.findings
    }


@pytest.mark.parametrize(("their_term", "left_behind"), [(2, "a"), (0, "b")], ids=["to", "back"])
def test_node_that_was_left_behind_is_named(leader, peers, their_term, left_behind):
    peers.facts = {node_id: {**ON_ETCD, "term": their_term} for node_id in "bc"}
    found = overview.read()
    assert found.headline == f"Node {left_behind} has not finished a move between engines."
    assert "raft_recover" not in " ".join(found.warnings)
