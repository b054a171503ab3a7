"""State machines of the project on etcd, where nodes know each other by what they announce."""

from dataclasses import replace

import pytest

from raft_config import config, replicate, state_of
from raft_config.exceptions import OutcomeUnknownError
from raft_config.node.etcd.roster import Roster
from raft_config.node.node import get_node
from raft_config.storage.machines.digests import take_digests

from ...app.cli.conftest import run
from ...app.storage.test_machine_skips import Words
from .conftest import settings_for
from .server import needs_etcd

pytestmark = needs_etcd


@pytest.fixture
def node(transactional_db, shared_etcd, tmp_path, set_raft_config, monkeypatch):
    monkeypatch.setattr(Words, "mailed", [], raising=False)
    machines = {"words": f"{Words.__module__}.Words"}
    set_raft_config(settings_for(shared_etcd, tmp_path, STATE_MACHINES=machines))
    found = get_node()
    replicate("words", "one")
    yield found
    found.close()


def announce(node, node_id, digest=None, **more):
    """Another node, which is like this one but for that."""
    own = node._announcement()
    digests = [
        replace(known, node_id=node_id, digest=digest or known.digest)
        for known in own.machine_digests
    ]
    told = replace(own, machine_digests=tuple(digests), **more)
    Roster(node.etcd.client, node.config.etcd.prefix, node_id, lambda: told).announce()


def test_node_with_another_state_is_named(node):
    take_digests("default")
    announce(node, "b")
    assert "equal on a, b at index" in run(command="raft_verify").out
    announce(node, "c", "other")
    for command in ("raft_verify", "raft_doctor"):
        assert "words has another state on: c." in run(command=command).out


def test_command_is_skipped_once_it_has_stopped_every_node(node):
    index = node.state.last_applied + 1
    with pytest.raises(OutcomeUnknownError):
        replicate("words", "gift", timeout_seconds=0)
    assert run("--json", command="raft_doctor").json["findings"][0]["code"] == "halted"
    announce(node, "b", is_halted=False)
    assert "Node b has not stopped" in run(index, "--yes", command="raft_skip").error
    announce(node, "b")
    assert run(index, "--yes", command="raft_skip").code == 0
    config.LIMIT = 20
    replicate("words", "two")
    assert state_of("words").words == ["one", "two"]
