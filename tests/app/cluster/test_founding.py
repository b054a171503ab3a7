"""One server grows to three in any order, and no healthy node serves other values than it has."""

import itertools
import time
from dataclasses import replace

import pytest

from raft_config.cluster.operate import recovery
from raft_config.cluster.operate.backup import take_backup
from raft_config.cluster.operate.join import Joining
from raft_config.cluster.operate.operations import perform
from raft_config.cluster.operate.plans import Operation
from raft_config.cluster.report.finding_types import Level
from raft_config.core.events import Drain
from raft_config.core.state import NodeState
from raft_config.exceptions import MembershipError
from raft_config.state_machine import decode_command
from raft_config.writing.sending.leader_client import Attempts

from ...support.peers import URLS, put
from .sites import IN_CLUSTER, OTHER, REAL, follow_first_advice, operate

OLD_SERVER = {
    "unconfigured": {},
    "wrong secret": IN_CLUSTER | {"SECRETS": ["another secret, and long enough for that"]},
    "down": None,
    "ready": IN_CLUSTER,
}
WHY = {"unconfigured": "has no SECRETS", "wrong secret": "same secret", "down": "refused"}


def put_old_server(sites, condition):
    if OLD_SERVER[condition] is None:
        sites.stop("a")
    else:
        sites.start("a", OLD_SERVER[condition])


def wait(sites):
    """Let an hour pass, with time for elections before and after it."""
    for seconds, step_seconds in (2.4, 0.4), (3600, 1200), (2.4, 0.4):
        sites.run(seconds, step_seconds)
        assert set(sites.served().values()) <= {REAL}


def await_one_cluster(sites, node_ids="abc"):
    for _ in range(100):
        sites.run(0.4)
        members = [node.state.configuration.voters for node in sites.running.values()]
        if members == [set(node_ids)] * len(node_ids) and len(sites.served()) == len(node_ids):
            break
    assert sites.served() == dict.fromkeys(node_ids, REAL)
    for node_id in node_ids:
        assert [finding.code for finding in sites.findings(node_id) if finding.remedy] == []


def check_waiting(sites, node_id, condition):
    summary, *others = sites.findings(node_id)
    assert summary.code == "waits-for-peers"
    assert "waits for a" in summary.text
    (about_a,) = [finding for finding in others if finding.subject == "node a"]
    assert WHY[condition] in about_a.text
    assert not any("raft_recover" in finding.remedy for finding in (summary, *others))


@pytest.mark.parametrize(("leader", "is_logged"), [(None, True), ("a", False)])
def test_node_that_a_leader_has_reached_does_not_log_that_it_waits_to_found(
    sites, caplog, monkeypatch, leader, is_logged
):
    caplog.set_level("INFO", "raft_config")
    sites.stop("a")
    sites.start("b")
    with sites.on("b"):
        node = sites.running["b"]
        joining = Joining(node)
        before_the_leader = node.state
        monkeypatch.setattr(NodeState, "leader_id", leader)
        assert not joining._may_found(before_the_leader)
    assert ("before it founds a cluster" in caplog.text) == is_logged


def orders():
    """What the old server does before, between and after the starts of b and c."""
    for order in itertools.product(OLD_SERVER, repeat=3):
        # Once it has peers, being down or misconfigured is an ordinary fault of a member.
        if "ready" not in order or set(order[order.index("ready") :]) == {"ready"}:
            marks = () if order == ("unconfigured",) * 3 else pytest.mark.long
            yield pytest.param(order, id=", ".join(order), marks=marks)


@pytest.mark.slow
@pytest.mark.parametrize("order", list(orders()))
def test_new_nodes_wait_for_the_old_server_and_then_join_it(sites, order):
    for condition, new in zip(order, ("b", "c", ""), strict=True):
        put_old_server(sites, condition)
        if new:
            sites.start(new)
        wait(sites)
        if condition != "ready":
            for node_id in sites.running.keys() - {"a"}:
                check_waiting(sites, node_id, condition)
    sites.start("a")
    await_one_cluster(sites)


@pytest.mark.long
@pytest.mark.parametrize("first", "abc")
@pytest.mark.parametrize("condition", OLD_SERVER)
@pytest.mark.parametrize("replaced", ["c", "bc"])
@pytest.mark.parametrize("origin", ["grown", "founded"])
def test_nodes_that_are_replaced_under_their_names_get_the_real_values(
    sites, origin, replaced, condition, first
):
    if origin == "founded":
        sites.replace("a")
    for node_id in "abc":
        sites.start(node_id)
    if origin == "founded":
        sites.run(4)
        sites.set(sites.running["a"].state.leader_id, REAL)
    await_one_cluster(sites)
    put_old_server(sites, condition)
    for node_id in replaced:
        sites.replace(node_id)
    for node_id in replaced:
        sites.start(node_id)
    wait(sites)
    if replaced == "bc" and condition != "ready":
        check_waiting(sites, "b", condition)
    sites.start("a")
    wait(sites)
    for node_id in (first + "abc") * 2:
        follow_first_advice(sites, node_id)
        assert set(sites.served().values()) <= {REAL}
    await_one_cluster(sites)


@pytest.fixture
def split(sites, monkeypatch):
    """An earlier release has let b and c found an empty cluster beside a."""
    with monkeypatch.context() as patched:
        patched.setattr(Joining, "_may_found", lambda *_: True)
        sites.start("b")
        sites.start("c")
        sites.run(4)
    for node_id in "abc":
        sites.start(node_id)
    sites.run(2.4)
    assert sites.served() == {"a": REAL, "b": None, "c": None}
    return sites


def remedies(sites, node_id):
    found = [finding for finding in sites.findings(node_id) if finding.code == "other-cluster"]
    assert {finding.level for finding in found} == {Level.ERROR}
    return {finding.remedy for finding in found}


@pytest.mark.slow
@pytest.mark.parametrize("first", ["b", *(pytest.param(n, marks=pytest.mark.long) for n in "ac")])
def test_two_clusters_are_an_error_on_both_sides_whose_remedy_keeps_the_values(split, first):
    assert split.findings("a")[0].code == "other-cluster"
    assert remedies(split, "a") == remedies(split, "b") | remedies(split, "c")
    assert follow_first_advice(split, first)
    (left,) = [node_id for node_id, value in split.served().items() if value is None]
    assert f"On node {left}: `manage.py raft_recover --join" in split.findings(left)[0].remedy
    with pytest.raises(MembershipError, match="This node has no settings"):
        operate(split, left, "raft_recover")
    assert follow_first_advice(split, left)
    await_one_cluster(split)


@pytest.mark.long
def test_two_clusters_with_values_are_left_to_the_operator_to_compare(split):
    split.set(split.running["b"].state.leader_id, OTHER)
    for node_id in "abc":
        (remedy,) = remedies(split, node_id)
        assert remedy.startswith("Compare the settings")


@pytest.mark.long
def test_machines_that_have_run_alone_wait_for_the_old_server_too(sites):
    sites.stop("a")
    for keys in ({}, IN_CLUSTER):
        sites.start("b", keys)
        sites.start("c", keys)
        sites.run(3600, 600)
    assert all(node.state.is_alone for node in sites.running.values())
    sites.start("a")
    await_one_cluster(sites)


@pytest.mark.slow
def test_old_server_whose_only_change_is_scheduled_is_the_one_to_join(sites):
    """No server has a value yet, and the other one comes first by name."""
    sites.replace("a")
    for node_id in "ac":
        sites.start(node_id, {})
    sites.run(2.4)
    with sites.on("c") as node:
        node.store(replace(decode_command(put("LIMIT", REAL)), apply_at=node.clock() + 3600), 5)
    for node_id in "abc":
        sites.start(node_id)
    sites.run(2.4)
    assert len({node.state.configuration.generation for node in sites.running.values()}) == 1
    sites.skip(3600)
    sites.run(4)
    await_one_cluster(sites)


@pytest.mark.long
def test_old_server_that_gets_a_new_database_restores_its_backup_before_it_starts(sites):
    with sites.on("a") as node:
        backup = take_backup(node)
    sites.start("b")
    sites.start("c")
    wait(sites)
    sites.replace("a")
    sites.start("a")
    with sites.on("a") as node:
        recovery.restore_backup(node, backup)
    await_one_cluster(sites)


@pytest.mark.long
@pytest.mark.parametrize("last", "ac")
def test_cluster_shrinks_to_one_server_by_the_steps_of_the_manual(sites, last):
    for node_id in "abc":
        sites.start(node_id)
    await_one_cluster(sites)
    leaving = sorted({*"abc"} - {last}, reverse=True)
    for node_id in leaving:
        operate(sites, last, "raft_members", "remove", node_id)
    for node_id in leaving:
        sites.stop(node_id)
    sites.start(last, {})
    assert sites.served() == {last: REAL}
    sites.set(last, OTHER)
    assert sites.served() == {last: OTHER}
    assert [finding.code for finding in sites.findings(last) if finding.remedy] == []


@pytest.mark.long
@pytest.mark.parametrize("is_drained", [False, True])
def test_last_node_accepts_changes_after_its_leader_was_removed(sites, is_drained):
    two = IN_CLUSTER | {"PEERS": {node_id: URLS[node_id] for node_id in "ab"}}
    sites.start("a", two)
    sites.start("b", two)
    await_one_cluster(sites, "ab")
    with sites.on("a") as node:
        node.process(Drain(drained=True))
    sites.run(4)
    with sites.on("a") as node:
        node.process(Drain(drained=is_drained))
    with sites.on("b"):
        perform(Operation("remove", "b"))
    sites.stop("b")
    sites.start("a", {})
    assert sites.running["a"].state.leader_id == "b"

    def attempt(seconds):
        sites.skip(0.5)  # no driver runs
        return node.store(decode_command(put("LIMIT", OTHER)), seconds)

    with sites.on("a") as node:
        Attempts(node, time.monotonic() + 5).run(attempt)
    assert sites.served() == {"a": OTHER}
