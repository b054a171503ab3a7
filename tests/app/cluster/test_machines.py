"""State machines of the project in a cluster: nodes that differ, and nodes that have all halted."""

from dataclasses import asdict, replace

import pytest

from raft_config import replicate
from raft_config.cluster.report import status
from raft_config.cluster.report.consistency_check import ConsistencyCheck, compare_hashes
from raft_config.cluster.report.facts import describe
from raft_config.cluster.report.survey import query_all
from raft_config.exceptions import OutcomeUnknownError
from raft_config.models import MachineDigest
from raft_config.storage.machines.digests import take_digests

from ...support.peers import eventually
from ..cli.conftest import run
from ..storage.test_machine_skips import Words

ALARMS = ("machine-differs", "disagreement")


@pytest.fixture
def raft_settings(raft_settings, set_raft_config, monkeypatch):
    monkeypatch.setattr(Words, "mailed", [], raising=False)
    machines = {"words": f"{Words.__module__}.Words"}
    set_raft_config(raft_settings, STATE_MACHINES=machines)


@pytest.fixture
def node(node, peers):
    node.clock.slow_down()
    peers.answers["probe"] = lambda **_: {"address": "http://a.test/raft", "problem": ""}
    peers.answers["digest"] = lambda: dict(
        zip(("index", "digest"), node.storage.digest(), strict=True)
    )
    return node


def let_peers_have(node, **digests):
    """Each of these peers has this digest; None for the same as this node."""
    take_digests("default")
    (own,) = describe(node).machine_digests
    for name, digest in digests.items():
        theirs = replace(own, node_id=name, digest=digest or own.digest)
        node.transport.facts[name] = {"machine_digests": [asdict(theirs)]}


def findings(command):
    return run("--json", command=command).json["findings"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("b", "c", "named", "remedy"),
    [
        (None, "other", "c", "raft_recover --join"),
        ("other", "other", "a", "raft_recover --join"),
        ("other", "third", "a, b, c", "It is not clear which state is right"),
    ],
)
def test_doctor_and_verify_name_the_nodes_that_differ(leader, b, c, named, remedy):
    let_peers_have(leader, b=b, c=c)
    compare_hashes(leader, {}, query_all(leader))
    for command in ("raft_doctor", "raft_verify"):
        (found,) = [finding for finding in findings(command) if finding["code"] in ALARMS]
        assert found["text"].endswith(f"words has another state on: {named}.")
        assert remedy in found["remedy"]
    assert run(command="raft_verify").code == 1


@pytest.mark.slow
def test_verify_says_which_nodes_it_has_compared_and_not_equal_if_none(leader):
    assert findings("raft_verify")[-1]["level"] == "unknown"
    let_peers_have(leader, b=None)
    assert findings("raft_verify")[-1]["text"].startswith("equal on a, b at index")


def test_leader_raises_the_alarm_once_and_ends_it_after_the_repair(leader, caplog):
    def compare(**digests):
        let_peers_have(leader, **digests)
        for name in "bc":
            leader.transport.facts[name]["last_applied"] = leader.state.last_applied
        compare_hashes(leader, {}, query_all(leader))
        return status.read().disagreement

    assert [compare(b=None, c="other") for _ in range(2)] == ["c", "c"]
    assert caplog.text.count("words has another state on: c") == 1
    assert compare(b=None, c=None) == ""


@pytest.mark.usefixtures("leader")
def test_driver_renews_the_digests():
    check = ConsistencyCheck()
    check.run_if_due()
    eventually(lambda: check._next_digests_at < float("inf"))
    assert MachineDigest.objects.get().machine == "words"


@pytest.fixture
def halted(leader, peers):
    """All three have stopped at a command, and none leads. Returns its index."""
    index = leader.state.last_applied + 1
    with pytest.raises(OutcomeUnknownError):
        replicate("words", "gift", timeout_seconds=0)
    eventually(leader.storage.halted_by)
    eventually(lambda: leader.check_reachability() or not leader.state.may_lead)
    same = {"halted_by": leader.storage.halted_by(), "may_lead": False, "leader_id": ""}
    peers.facts = {node_id: {**same, "last_applied": index - 1} for node_id in "bc"}
    return index


@pytest.mark.slow
def test_doctor_names_the_command_first_and_blames_no_url(halted):
    first, *others = findings("raft_doctor")
    assert (first["code"], f"raft_skip {halted}`" in first["remedy"]) == ("halted", True)
    assert "on a, b, c. Entry" in first["text"]
    assert 'the command "gift" here: ImportError' in first["text"]
    assert not {"no-leader", "not-at-own-url", "halted"} & {finding["code"] for finding in others}


@pytest.mark.slow
@pytest.mark.parametrize(("missed", "code"), [(1, "halted"), (0, "no-leader")])
def test_doctor_waits_for_a_healthy_node_only_if_it_can_be_elected(halted, peers, missed, code):
    peers.facts["b"] |= {"last_log_index": halted}
    peers.facts["c"] |= {"halted_by": "", "may_lead": True, "last_log_index": halted - missed}
    assert findings("raft_doctor")[0]["code"] == code


@pytest.mark.slow
@pytest.mark.parametrize(
    ("facts", "refusal"),
    [
        ({"last_applied": 99}, "has not stopped before"),
        ({"last_log_index": 99}, "has a longer log"),
    ],
)
def test_skip_is_refused_if_another_node_is_further(halted, peers, facts, refusal):
    peers.facts["c"] |= facts
    assert f"Node c {refusal}" in run(halted, "--yes", command="raft_skip").error
