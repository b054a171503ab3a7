"""What real nodes write to their logs while one of them is refused: one line, not one a second."""

import logging
import os
import subprocess
import sys
import time
from types import SimpleNamespace

import pytest

from benchmarks.nodes import running, wait_for
from demo_site import processes
from raft_config.core.effects import LeaderChanged, RoleChanged
from raft_config.node.notifications import announce

pytestmark = [pytest.mark.e2e, pytest.mark.long]

SECONDS = 10.0
"""Some fifty heartbeats, and as many refusals."""


@pytest.fixture
def nodes():
    with running(3) as found:
        yield found


def lines(nodes, node_id):
    """What all processes of a node have logged."""
    return nodes.cluster.node(node_id).events_file.read_text().splitlines()


def new_lines(nodes, node_ids, begun):
    """What the nodes have written since then, once there is time for much more."""
    time.sleep(SECONDS)
    return {node_id: lines(nodes, node_id)[begun[node_id] :] for node_id in node_ids}


def test_wiped_node_is_one_line_in_the_log_of_the_leader(nodes):
    leader = nodes.wait_for_leader()
    wiped, other = (node_id for node_id in "abc" if node_id != leader)
    nodes.agents.pop(wiped).close()
    nodes.kill(wiped)
    node = nodes.cluster.node(wiped)
    for path in node.folder.glob("db.sqlite3*"):
        path.unlink()
    begun = {node_id: len(lines(nodes, node_id)) for node_id in "abc"}
    processes.prepare(SimpleNamespace(nodes=[node], environment=nodes.cluster.environment))
    nodes.start(wiped)
    wait_for(lambda: any("members do not know" in line for line in lines(nodes, leader)))
    found = new_lines(nodes, (leader, other), begun)
    assert sum("members do not know" in line for line in found[leader]) <= 2  # one for each process
    assert len(found[leader]) + len(found[other]) <= 4


def test_removed_node_is_one_line_in_each_log(nodes):
    leader = nodes.wait_for_leader()
    removed, other = (node_id for node_id in "abc" if node_id != leader)
    assert "error" not in nodes.agents[leader].ask(set="a change before the removal")
    wait_for(nodes.are_level)
    begun = {node_id: len(lines(nodes, node_id)) for node_id in "abc"}
    subprocess.run(  # noqa: S603 - our own command
        [
            sys.executable,
            str(processes.ROOT / "manage.py"),
            "raft_members",
            "remove",
            removed,
            "--yes",
        ],
        env={**os.environ, **nodes.cluster.environment(nodes.cluster.node(leader))},
        check=True,
        capture_output=True,
        timeout=60,
    )
    wait_for(lambda: any("was removed" in line for line in lines(nodes, removed)))
    found = new_lines(nodes, "abc", begun)
    for node_id in (leader, other):
        (line,) = found[node_id]
        assert f"the members are {', '.join(sorted((leader, other)))}" in line
    assert sum("was removed" in line for line in found[removed]) <= 2  # one for each process


@pytest.mark.parametrize(
    ("effect", "is_single", "level"),
    [
        (RoleChanged("leader", 1), False, "INFO"),
        (RoleChanged("leader", 1), True, "DEBUG"),
        (RoleChanged("candidate", 1), False, "DEBUG"),
        (LeaderChanged("b", 1), False, "INFO"),
        (LeaderChanged("a", 1), False, "DEBUG"),
    ],
)
def test_only_the_result_of_an_election_in_a_cluster_is_news(caplog, effect, is_single, level):
    with caplog.at_level(logging.DEBUG, "raft_config"):
        announce(object, "a", effect, is_single=is_single)
    assert [record.levelname for record in caplog.records] == [level]
