"""After each ordinary mistake in growing, the first advice on every node leads to the values."""

from dataclasses import replace

import pytest
from django.db import OperationalError, connections

from raft_config.checks.database_online import (
    check_tables_are_our_own,
    check_values_were_brought_along,
)
from raft_config.cluster.operate.backup import encode_backup, take_backup
from raft_config.cluster.operate.recovery import restore_backup
from raft_config.cluster.report.doctor import examine_cluster
from raft_config.core.events import Tick
from raft_config.storage import former_database

from ...support.peers import SECRETS, URLS
from ..cli.conftest import run
from .sites import IN_CLUSTER, OTHER, REAL, follow_first_advice

AS_NODE = IN_CLUSTER | {"PEERS": {"node": URLS["a"], "b": URLS["b"], "c": URLS["c"]}}
WITHOUT_A = IN_CLUSTER | {"PEERS": {node_id: URLS[node_id] for node_id in "bc"}}


def first(sites, node_id):
    return next(finding for finding in sites.findings(node_id) if finding.remedy)


def codes(sites, node_id):
    return [finding.code for finding in sites.findings(node_id)]


def start(sites, node_ids, keys=IN_CLUSTER):
    for node_id in node_ids:
        sites.start(node_id, keys)


def pass_time(sites, rounds=2):
    sites.run(rounds * 1.7, 1.7)


def assert_all_get_the_value(sites):
    expected = dict.fromkeys(sites.running, REAL)
    for _ in range(100):
        sites.run(0.4)
        if sites.served() == expected:
            break
    assert sites.served() == expected


def backup_of(sites, node_id):
    with sites.on(node_id) as node:
        return take_backup(node)


def restore(sites, node_id, backup):
    with sites.on(node_id) as node:
        restore_backup(node, backup)


# -- the old server gets a database of its own


@pytest.fixture
def backup(sites, monkeypatch):
    """Its former database is the `default` of all nodes; the result is a backup of that."""
    found = backup_of(sites, "a")
    monkeypatch.setattr(former_database, "FORMER_ALIAS", sites.running["a"].config.database)
    monkeypatch.setattr(former_database, "may_open_other_databases", lambda: True)
    sites.replace("a")
    return found


@pytest.mark.slow
def test_no_cluster_is_founded_while_the_values_are_in_the_former_database(sites, backup, caplog):
    start(sites, "abc")
    pass_time(sites)
    assert [node.state.current_term for node in sites.running.values()] == [0, 0, 0]
    assert "still be in the database 'default' of node a" in caplog.text
    found = first(sites, "a")
    assert (found.code, found.stops_changes) == ("values-left-behind", True)
    assert found.remedy.startswith("Run `raft_backup FILE` there")
    restore(sites, "a", backup)
    assert_all_get_the_value(sites)


def test_new_node_waits_for_the_former_database_of_another_machine(sites, backup, monkeypatch):
    two = IN_CLUSTER | {"PEERS": {node_id: URLS[node_id] for node_id in "ab"}}
    start(sites, "ab", two)
    tables, of_b = former_database._former_tables, sites.running["b"].config.database
    monkeypatch.setattr(
        former_database,
        "_former_tables",
        lambda alias: tables(former_database.FORMER_ALIAS if alias == of_b else alias),
    )
    pass_time(sites)
    assert sites.running["b"].state.current_term == 0
    assert first(sites, "b").text.startswith("The database of node a has no settings")


@pytest.mark.slow
def test_machines_that_ran_alone_in_their_new_databases_do_not_join_each_other(sites, backup):
    start(sites, "abc", {})
    for node in sites.running.values():
        assert node.process(Tick())[0].is_leader  # as `raft_status` elects it
    pass_time(sites, 1)
    assert codes(sites, "a") == ["values-left-behind"]
    start(sites, "abc")
    pass_time(sites, 1)
    assert all(node.state.is_alone for node in sites.running.values())


def test_new_node_of_a_cluster_with_values_ignores_the_former_database(sites, backup):
    sites.start("b")
    assert first(sites, "b").remedy.startswith("If the nodes that do not answer (a, c) have")
    sites.start("a")
    restore(sites, "a", backup)
    assert "values-left-behind" not in codes(sites, "b")
    assert_all_get_the_value(sites)


def test_founding_waits_for_a_former_database_that_does_not_answer(sites, backup, monkeypatch):
    def fail():
        raise OperationalError

    introspection = connections[former_database.FORMER_ALIAS].introspection
    monkeypatch.setattr(introspection, "table_names", fail)
    sites.start("a", {})
    assert codes(sites, "a") == ["single-node"]
    sites.replace("a")
    start(sites, "abc")
    pass_time(sites)
    assert sites.running["a"].state.current_term == 0
    assert first(sites, "a").remedy.startswith("Start that database")


@pytest.mark.slow
def test_founded_cluster_does_not_wait_for_a_former_database(sites, backup, monkeypatch):
    found = former_database.LeftBehind.NOTHING
    monkeypatch.setattr("raft_config.cluster.report.facts.left_behind", lambda _alias: found)
    start(sites, "abc")
    sites.run(3)
    assert sites.served().keys() == {"a", "b", "c"}
    found = former_database.LeftBehind.UNKNOWN
    assert "values-left-behind" not in codes(sites, "a")


def test_single_site_may_get_another_host_name(sites):
    sites.start("a", {"NODE_ID": "new-host"})
    assert codes(sites, "a") == ["single-node"]


def test_former_database_is_neither_created_nor_left_open(sites, backup, tmp_path):
    connection = connections[former_database.FORMER_ALIAS]
    connection.close()
    assert former_database.left_behind("new") is former_database.LeftBehind.SETTINGS
    assert connection.connection is None
    connection.settings_dict["NAME"] = missing = tmp_path / "missing.sqlite3"
    assert former_database.left_behind("new") is former_database.LeftBehind.NOTHING
    assert not missing.exists()


def test_migrate_and_the_doctor_each_say_it_once_until_the_restore(sites, backup):
    sites.start("a", {})
    with sites.on("a") as node:
        assert [found.id for found in check_values_were_brought_along(node.config)] == [
            "raft_config.W056"
        ]
        found = [finding.code for finding in examine_cluster(node)]
        assert (found[0], "raft_config.W056" in found) == ("values-left-behind", False)
        restore_backup(node, backup)
        assert not [*check_values_were_brought_along(node.config)]


@pytest.mark.parametrize("options", [(), ("--local",)])
def test_no_backup_is_made_of_the_new_database(sites, backup, tmp_path, options):
    sites.start("a")
    with sites.on("a"):
        ended = run(str(tmp_path / "new.backup"), *options, command="raft_backup")
    assert "this database has no settings, but the database `default` has" in ended.error
    assert not (tmp_path / "new.backup").exists()


def test_no_backup_is_made_of_a_node_that_has_not_joined(sites, tmp_path):
    sites.start("b")
    with sites.on("b"):
        ended = run(str(tmp_path / "new.backup"), "--local", command="raft_backup")
    assert "this node has no settings yet" in ended.error


@pytest.mark.parametrize(("is_old", "options"), [(False, ()), (True, ()), (True, ("--force",))])
def test_backup_that_lacks_later_changes_needs_force(sites, backup, tmp_path, is_old, options):
    is_refused = is_old and not options
    former_database.Change.objects.using(former_database.FORMER_ALIAS).update(changed_at=1000)
    path = tmp_path / "old.backup"
    path.write_bytes(b"".join(encode_backup(replace(backup, made_at=999 if is_old else 1001))))
    sites.start("a")
    with sites.on("a"):
        ended = run(str(path), "--yes", *options, command="raft_restore")
    assert ("changes that are later than this backup" in ended.error) == is_refused
    assert sites.served() == ({} if is_refused else {"a": REAL})


def test_same_backup_on_two_nodes_gets_the_same_advice_on_both(sites):
    found = backup_of(sites, "a")
    sites.replace("a")
    for node_id in "ab":
        sites.start(node_id)
        restore(sites, node_id, found)
    for node_id in "ab":
        assert first(sites, node_id).remedy.startswith("On node b: `manage.py raft_recover --join")
    sites.set("b", OTHER)
    assert first(sites, "a").remedy.startswith("Compare the settings")


@pytest.mark.slow
def test_same_backup_on_all_nodes_ends_in_one_cluster(sites):
    found = backup_of(sites, "a")
    for node_id in "abc":
        sites.replace(node_id)
        sites.start(node_id)
        restore(sites, node_id, found)
    assert follow_first_advice(sites, "c")
    assert follow_first_advice(sites, "b")
    assert sites.running["a"].state.configuration.by_id.keys() == {*"abc"}


# -- PEERS


@pytest.fixture
def left_out(sites):
    start(sites, "bc", WITHOUT_A)
    sites.start("a")
    pass_time(sites)
    return sites


def test_new_nodes_that_leave_out_the_old_server_are_told_on_both_sides(left_out):
    for node_id in "ab":
        assert first(left_out, node_id).text.startswith("The PEERS of node b do not name node a")
        assert "other-cluster" not in codes(left_out, node_id)
    left_out.stop("a")
    left_out.skip(121)
    assert "left-out-of-peers" not in codes(left_out, "b")


@pytest.mark.slow
def test_new_nodes_that_left_out_the_old_server_get_its_values(left_out):
    left_out.run(2.4)
    start(left_out, "bc")
    for node_id in "abc":
        follow_first_advice(left_out, node_id)
    assert_all_get_the_value(left_out)


def test_peer_that_refuses_is_not_to_be_started(sites):
    sites.start("a", IN_CLUSTER | {"SECRETS": [SECRETS[0][::-1]]})
    sites.start("c")
    summary, cause, *_ = sites.findings("c")
    assert summary.remedy.startswith("Node a is running, but messages are refused.")
    assert "give both the same secret" in cause.text


# -- ids


@pytest.mark.slow
def test_old_server_that_gets_another_id_is_told_to_keep_its_own(sites):
    sites.replace("a")
    sites.start("a", {"NODE_ID": "node"})
    sites.set("a", REAL)
    start(sites, "ab")
    pass_time(sites)
    assert sites.running["a"].state.is_alone
    assert first(sites, "a").stops_changes
    for node_id in "ab":
        assert "write node instead of a in its NODE_ID" in first(sites, node_id).remedy
    sites.start("a", AS_NODE | {"NODE_ID": "node"})
    sites.start("b", AS_NODE)
    assert_all_get_the_value(sites)


def test_new_machine_that_ran_under_the_default_id_takes_its_own(sites):
    sites.start("b", {"NODE_ID": "node"})
    pass_time(sites, 1)
    start(sites, "ab")
    with sites.on("b") as node:
        assert not [*check_tables_are_our_own(node.config)]
    assert "its driver renames it" in first(sites, "b").remedy
    assert_all_get_the_value(sites)


def test_new_machine_with_a_copy_of_the_old_database_is_told_to_empty_it(sites):
    sites.clone("a", "b")
    start(sites, "ab")
    pass_time(sites, 1)
    for node_id in "ab":
        assert first(sites, node_id).remedy.startswith("Stop node b, give it an empty database")
    sites.stop("a")
    assert first(sites, "b").remedy.startswith("A node keeps its first id. If that machine was")


def test_two_machines_with_one_id_stay_out_until_one_is_corrected(sites):
    sites.start("c", IN_CLUSTER | {"NODE_ID": "b"})
    start(sites, "ab")
    pass_time(sites, 3)
    assert sites.running["a"].state.is_alone
    for node_id in "abc":
        assert "is meant to be node c, correct its NODE_ID" in first(sites, node_id).remedy
        assert codes(sites, node_id).count("node-refuses") == 1
    sites.start("c")
    assert first(sites, "c").remedy.startswith("Stop node c, give it an empty database")
    sites.replace("c")
    sites.start("c")
    assert_all_get_the_value(sites)
