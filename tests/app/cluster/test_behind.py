"""Each way to stop following, for a leader and for a follower: the node has the change, or says so.

A node that has lost its etcd is in `tests/system/etcd/test_faults.py`. Real disks and locks are in
`tests/system/remedies`.
"""

from collections.abc import Callable
from dataclasses import dataclass

import pytest

from raft_config.cluster.operate.backup import take_last_backup
from raft_config.cluster.operate.join import forget_all
from raft_config.cluster.operate.recovery import restore_backup
from raft_config.cluster.report.finding_types import Level

from ...support.alerts import assert_firing, scrape
from ...support.peers import GENERATION, URLS
from .sites import follow_first_advice, operate
from .troubles import OTHER_KEY, USUAL, TroubledSites

STATED_SECONDS = 15
"""docs/problems/cluster-limits.md promises an answer within this time."""


@dataclass
class Way:
    begin: Callable
    status: int
    """Of health/values."""
    problem: str = ""
    """A problem of health/ready, which raises the alert; "" if the node repairs itself."""
    finding: str = ""
    """The doctor's first, on that node."""
    follow_advice: Callable = TroubledSites.repair
    has_change: bool = False


def failing(kind, message):
    return lambda sites, node_id: sites.fail(node_id, kind, message)


def restarted_with(**keys):
    return lambda sites, node_id: sites.start(node_id, USUAL | keys)


def cut_off(sites, node_id):
    sites.cut_off.add(node_id)


def halt(sites, node_id):
    sites.fail(node_id, "apply", "Upgrade this node.")
    with sites.on(node_id) as node:
        node.reachability.allow_leadership(allowed=False)  # as its driver does, after a ping


def begin_to_join_again(sites, node_id):
    """`raft_recover --join` has emptied the database, and was interrupted."""
    sites.remove(node_id)
    sites.run_until(lambda: sites.leader(without=node_id))
    sites.cut_off.add(node_id)
    with sites.on(node_id) as node:
        forget_all(node, GENERATION)


def lose_entries(sites, node_id):
    """A proxy refuses large messages, and passes heartbeats."""
    if sites.leader() == node_id:
        sites.cut_off.add(node_id)
        sites.run_until(lambda: sites.leader(without=node_id))
        sites.cut_off.clear()
    sites.too_large_for.add(node_id)


FULL, FAILS, LOCKED = "database or disk is full", "disk I/O error", "database is locked"
WAYS = {
    "removed": Way(TroubledSites.remove, 503, "no member", "removed", follow_first_advice),
    "full disk": Way(failing("any", FULL), 503, "database", "database-full"),
    "room only for heartbeats": Way(failing("flushed", FULL), 503, "database", "database-full"),
    "failing disk": Way(failing("flushed", FAILS), 503, "database", "database-disk-fails"),
    "locked database": Way(failing("lock", LOCKED), 503, "database", "database-locked"),
    "moved": Way(TroubledSites.move, 200, has_change=True),
    "cut off": Way(cut_off, 200, "no leader", "no-quorum"),
    "entries are lost": Way(lose_entries, 503, "not following", "behind"),
    "wrong secret": Way(
        restarted_with(SECRETS=[OTHER_KEY]),
        200,
        "no leader",
        "refused-by-members",
        restarted_with(),
    ),
    "wrong key": Way(
        restarted_with(ENCRYPTION_KEYS=[OTHER_KEY]),
        *(200, "key missing", "key-missing", restarted_with()),
        has_change=True,
    ),
    "halted": Way(halt, 503, "halted", "halted"),
    "joining again": Way(begin_to_join_again, 503, "no member", "not-a-member"),
}
QUICK = {("removed", "follower"), ("moved", "leader")}


@pytest.fixture
def sites(tmp_path, empty_database, monkeypatch, django_db_blocker):
    with django_db_blocker.unblock():
        sites = TroubledSites(tmp_path, empty_database, monkeypatch)
        try:
            sites.found()
            yield sites
        finally:
            sites.close()


def miss_a_switch_off(sites, way, role):
    """Let it befall a node, switch FLAG off elsewhere, and wait; return that node."""
    leader = sites.leader()
    node_id = leader if role == "leader" else min(URLS.keys() - {leader})
    way.begin(sites, node_id)

    def is_switched_off():
        if not way.has_change and sites.leader() == node_id:  # an editor tries it there
            with pytest.raises(Exception, match=r"disk|locked|lead|known|answer"):
                sites.change("FLAG", False)
        if not sites.leader(without="" if way.has_change else node_id):
            return False
        sites.change("FLAG", False, without="" if way.has_change else node_id)
        return True

    sites.run_until(is_switched_off)
    sites.run(STATED_SECONDS)
    return node_id


def problems_in_metrics(sites, node_id):
    with sites.on(node_id):
        gauges = scrape()
    return [labels["problem"] for name, labels, value in gauges if "problem" in labels and value]


@pytest.mark.parametrize(
    ("name", "role"),
    [
        pytest.param(name, role, marks=() if (name, role) in QUICK else pytest.mark.slow)
        for name in WAYS
        for role in ("leader", "follower")
    ],
)
def test_node_has_the_change_or_says_so_and_finds_its_way_back(sites, name, role):
    way = WAYS[name]
    node_id = miss_a_switch_off(sites, way, role)
    status, answer = sites.health(node_id)
    said = answer.get("problems", []) + answer.get("warnings", [])
    assert (sites.value(node_id, "FLAG"), status) == (not way.has_change, way.status), answer
    problems = problems_in_metrics(sites, node_id)
    assert problems == sites.health(node_id, "ready")[1].get("problems", [])
    findings = sites.findings(node_id)
    # "One more loss stops writes" is true, but advises nothing.
    wrong = [found.code for found in findings if found.level is not Level.OK and found.remedy]
    if way.problem:
        assert way.problem in said
        assert way.problem in problems
        assert wrong[0] == way.finding, wrong
    else:
        assert (said, problems, wrong) == ([], [], [])
    for other in URLS.keys() - {node_id}:
        assert sites.health(other) == (200, {"status": "has values"})

    way.follow_advice(sites, node_id)
    sites.run_until(lambda: sites.health(node_id) == (200, {"status": "has values"}))
    assert (sites.value(node_id, "FLAG"), sites.value(node_id, "KEY")) == (False, "sk_1")
    assert problems_in_metrics(sites, node_id) == []


@pytest.mark.parametrize("role", ["follower", pytest.param("leader", marks=pytest.mark.slow)])
def test_cluster_that_a_restore_leaves_behind_warns_and_stays_in_service(sites, role):
    restored = sites.leader() if role == "leader" else min(URLS.keys() - {sites.leader()})
    others, healthy = sorted(URLS.keys() - {restored}), (200, {"status": "has values"})
    with sites.on(restored) as node:
        restore_backup(node, take_last_backup(node))
    sites.run(STATED_SECONDS)
    leader = sites.leader(without=restored)
    assert sites.health(leader) == (200, {"status": "has values", "warnings": ["other cluster"]})
    assert problems_in_metrics(sites, leader) == ["other cluster"]
    assert [sites.health(node_id) for node_id in URLS.keys() - {leader}] == [healthy] * 2

    for node_id in others:
        operate(sites, node_id, "raft_recover", "--join", URLS[restored])
    sites.run_until(lambda: all(sites.health(node_id) == healthy for node_id in URLS))


@pytest.mark.long
@pytest.mark.parametrize("name", [name for name, way in WAYS.items() if way.problem])
def test_prometheus_pages_somebody(sites, name):
    node_id = miss_a_switch_off(sites, WAYS[name], "follower")
    with sites.on(node_id):
        gauges = [gauge for gauge in scrape() if gauge[0] != "raft_config_driven"]
    assert_firing("NotReady", samples=gauges)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["any", "apply"])
def test_fault_of_all_nodes_at_once_takes_none_out_of_service(sites, kind):
    for node_id in URLS:
        sites.fail(node_id, kind, FULL)
    with pytest.raises(Exception, match=r"disk|known|answer"):
        sites.change("FLAG", False)
    sites.run(STATED_SECONDS)
    for node_id in URLS:
        status, answer = sites.health(node_id)
        assert (status, bool(answer["warnings"])) == (200, True)
        assert problems_in_metrics(sites, node_id)
