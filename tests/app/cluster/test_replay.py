"""The first node is replaced, and its link drops while it replays the log of its time alone."""

import json

import pytest

from raft_config import health
from raft_config.checks.database_online import check_peers_are_the_members
from raft_config.cluster.operate import recovery
from raft_config.cluster.report import overview
from raft_config.exceptions import NotLeaderError
from raft_config.exchange import export
from raft_config.node.copies import Standing

from ...support.peers import URLS, put
from ..cli.conftest import run
from .sites import IN_CLUSTER, OTHER, REAL, operate
from .test_rebuilt import FIRST, await_one_cluster, joining, run_until

SMALL_BATCHES = {"MAX_BATCH_ENTRIES": 3}
OLD_VALUES = "This node is still catching up with its cluster, so the file has old values."


@pytest.fixture
def without_a(sites):
    """Node a has made changes alone, b and c have joined it, and then a has lost its database."""
    sites.start("a", FIRST | SMALL_BATCHES)
    with sites.on("a") as node:
        node.propose([put("LIMIT", OTHER, f"old {n}") for n in range(9)], timeout_seconds=5)
        node.propose([put("LIMIT", REAL, "last")], timeout_seconds=5)
    for node_id in "bc":
        sites.start(node_id, joining(node_id) | SMALL_BATCHES)
    await_one_cluster(sites)
    sites.replace("a")
    run_until(sites, lambda: sites.running["b"].state.is_leader)
    operate(sites, "b", "raft_members", "remove", "a")
    return sites


def rejoin_and_cut_off(sites, keys):
    """Start a, and lose the leader's messages to it once it has stored two batches."""
    sites.start("a", keys)
    node = sites.running["a"]
    sites.is_lost = lambda envelope: envelope.recipient == "a" and node.state.last_log_index > 3
    with sites.on("a"):
        recovery.join_again(node, URLS["b"])
    sites.run(4)
    assert node.state.configuration.is_only_member("a")
    return node


def heal(sites):
    sites.is_lost = lambda _envelope: False


@pytest.fixture
def stuck(without_a):
    rejoin_and_cut_off(without_a, joining("a", member="b"))
    return without_a


def codes(sites, node_id):
    return [finding.code for finding in sites.findings(node_id)]


def test_it_neither_leads_nor_serves_until_it_has_caught_up(stuck):
    with stuck.on("a") as node:
        assert node.lead_if_alone().role.name == "follower"
        assert not health.check().is_ready
        with pytest.raises(NotLeaderError):
            node.propose([put("LIMIT", OTHER, "lost")], timeout_seconds=1)
    assert stuck.served() == {"b": REAL, "c": REAL}
    heal(stuck)
    await_one_cluster(stuck)


@pytest.mark.parametrize("keys", [joining("a", member="b"), IN_CLUSTER], ids=["JOIN", "PEERS"])
def test_its_doctor_says_only_that_it_waits_for_its_leader(without_a, keys, caplog):
    node = rejoin_and_cut_off(without_a, keys)
    assert codes(without_a, "a") == ["waits-for-leader"]
    with without_a.on("a"):
        shown = overview.read()
        assert (shown.health, shown.nodes) == (overview.Health.NO_QUORUM, ())
        assert list(check_peers_are_the_members(node.config)) == []
    assert "raft_recover" not in without_a.findings("a")[0].remedy + caplog.text


def test_its_doctor_says_to_wait_while_the_entries_arrive(stuck):
    stuck.is_lost = lambda envelope: bool(getattr(envelope.message, "entries", ()))
    stuck.run(0.8)
    (finding,) = stuck.findings("a")
    assert finding.code == "not-a-member"
    assert finding.remedy.startswith("Wait: the leader is sending it the settings")


@pytest.mark.parametrize("words", ["remove a", "remove b", "promote a", "list"])
def test_commands_for_members_do_not_act_on_those_of_long_ago(stuck, words):
    options = () if words == "list" else ("--yes",)
    with stuck.on("a"):
        ended = run(*words.split(), *options, command="raft_members")
    assert (ended.code == 0) is (words == "list")
    assert stuck.running["b"].state.configuration.by_id.keys() == {"a", "b", "c"}


def test_it_joins_again_if_it_is_removed_meanwhile(stuck):
    operate(stuck, "b", "raft_members", "remove", "a")
    heal(stuck)
    operate(stuck, "a", "raft_recover", "--join", URLS["b"])
    await_one_cluster(stuck)


def test_export_and_local_backup_warn_of_old_values_until_it_has_caught_up(
    stuck, tmp_path, caplog, capsys
):
    def warnings(file_name):
        caplog.clear()
        with stuck.on("a"):
            export()
            exported = run("export")
            exported_said = capsys.readouterr().err
            backed_up = run(str(tmp_path / file_name), "--local", command="raft_backup")
            backup_said = capsys.readouterr().err
        assert (exported.code, backed_up.code) == (0, 0)
        assert json.loads(exported.out)["index"] > 0
        return [OLD_VALUES in text for text in (caplog.text, exported_said, backup_said)]

    assert warnings("early.backup") == [True, True, True]
    heal(stuck)
    await_one_cluster(stuck)
    assert warnings("late.backup") == [False, False, False]


def test_it_is_no_copy_of_the_machine_at_its_former_url(stuck, monkeypatch):
    """The old machine still runs there, with its own database."""
    stuck.start("a", joining("a", member="b"))  # a process that has no proof yet
    with stuck.on("a") as node:
        node.copies.query_again(shown_marks="those of the old machine")
        monkeypatch.setattr(
            node.transport, "call", lambda *_: {"marks": "those of the old machine"}
        )
        assert node.copies.standing() is Standing.ORIGINAL
    heal(stuck)
    await_one_cluster(stuck)


def test_founding_member_that_has_missed_the_start_is_still_advised_to_recover(sites):
    """It is a voter from its first entry on, so `raft_recover` accepts it."""
    sites.replace("a")
    for node_id in "abc":
        sites.start(node_id, IN_CLUSTER | SMALL_BATCHES)
    late = sites.running["c"]
    sites.is_lost = lambda envelope: envelope.recipient == "c"
    run_until(sites, lambda: sites.running["a"].state.commit_index > 1)
    with sites.on("a") as node:
        node.propose([put("LIMIT", REAL, f"missed {n}") for n in range(9)], timeout_seconds=5)
    sites.is_lost = lambda envelope: envelope.recipient == "c" and late.state.last_log_index > 0
    run_until(sites, lambda: late.state.last_log_index > 0)
    sites.stop("a")
    sites.stop("b")
    sites.run(4)
    assert late.state.is_replaying
    assert codes(sites, "c")[0] == "no-quorum"


def test_node_that_missed_how_the_cluster_shrank_to_a_learner_is_told_of_its_removal(without_a):
    sites = without_a
    sites.start("a", joining("a", member="b") | {"LEARNER": True})
    run_until(sites, lambda: sites.running["a"].state.has_caught_up)
    sites.is_lost = lambda envelope: envelope.recipient == "c"
    operate(sites, "b", "raft_members", "promote", "a")
    operate(sites, "b", "raft_members", "remove", "c")
    operate(sites, "b", "raft_members", "remove", "b")
    run_until(sites, lambda: sites.running["a"].state.is_leader)
    assert "a" not in sites.running["c"].state.configuration.voters
    assert codes(sites, "c")[0] == "removed"
