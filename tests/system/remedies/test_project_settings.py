"""Mistakes in the settings of a project."""

from __future__ import annotations

import pytest

from benchmarks.nodes import wait_for

from .operator import REAL_NODES, Operator, edit_settings, refusal

pytestmark = REAL_NODES


@pytest.mark.follows(
    "A key of `RAFT_CONFIG` is wrong",
    "A name is misspelt",
    "`SECRETS` or `ENCRYPTION_KEYS` is missing",
    "A declaration is not valid",
)
@pytest.mark.parametrize(
    ("wrong", "message", "right"),
    [
        ("['LEARNER'] = 'no'", "must be True or False, not 'no'", "['LEARNER'] = False"),
        ("['LERNER'] = False", "Did you mean 'LEARNER'?", "['LEARNER'] = False"),
        ("['SECRETS'] = ['short']", "of 5 characters, fewer than", "['SECRETS'] = [SECRET]"),
        (
            "['SETTINGS']['GOODS_SHOWN'] = ('many', '', int)",
            "has a default that is not valid",
            "['SETTINGS']['GOODS_SHOWN'] = (4, '', int)",
        ),
    ],
)
def test_node_works_once_the_check_passes(shared, wrong, message, right):
    edit_settings(shared, "c", f"RAFT_CONFIG{wrong}")
    assert message in refusal(shared, "c", "raft_config", "list")
    assert message in refusal(shared, "c", "check")

    edit_settings(shared, "c", f"RAFT_CONFIG{right}")
    shared.do("c", "check")
    shared.deploy("c")
    wait_for(Operator(shared).is_healthy)
    assert "error" not in shared.agents["c"].ask(set=message, timeout=60)
    wait_for(lambda: shared.agents["a"].ask()["value"] == message)


@pytest.mark.follows("A URL is malformed")
def test_command_accepts_the_url_once_it_has_a_scheme(shared):
    url = shared.cluster.node("c").raft_url
    command = ("raft_members", "set-url", "c")
    said = refusal(shared, "a", *command, url.removeprefix("http://"), "--yes")
    assert "The URL must be an address like" in said
    assert f"Node c is already at {url}" in shared.do("a", *command, url, "--yes")


@pytest.mark.follows("`PEERS` differs from the members")
def test_member_that_peers_leaves_out_is_reported_until_it_is_removed(nodes):
    message = "PEERS does not name c, which is a member"
    edit_settings(nodes, "a", "del RAFT_CONFIG['PEERS']['c']")
    assert message in nodes.manage("a", "check", "--database", "default").stderr

    Operator(nodes).type("a", "raft_members remove c")
    wait_for(lambda: message not in nodes.manage("a", "check", "--database", "default").stderr)
    assert "error" not in nodes.agents["a"].ask(set="new", timeout=60)
