"""An etcd that is too old."""

import os

import pytest

from raft_config import config
from raft_config.cluster.report.doctor import examine_cluster
from raft_config.exceptions import PeerRejectedError
from raft_config.node.etcd.client import EtcdClient, version_error
from raft_config.node.node import get_node

from .conftest import settings_for
from .server import Etcd, needs_etcd, old_etcd_folder
from .test_moving import move, refusal_of

pytestmark = needs_etcd

REASON = "has version 3.4.16, whose gateway cannot return a large backlog"


@pytest.mark.parametrize(
    ("version", "is_refused"),
    [("3.3.27", True), ("3.4.9", True), ("3.4.17", False), ("3.10.0-rc.1", False), ("", False)],
)
def test_versions_are_compared_as_numbers(version, is_refused):
    assert bool(version_error("http://etcd", {"version": version})) == is_refused


@pytest.mark.long
def test_old_etcd_is_refused_but_can_be_left(
    transactional_db, tmp_path, set_raft_config, monkeypatch, request
):
    monkeypatch.setenv("PATH", old_etcd_folder(), prepend=os.pathsep)
    etcd = Etcd(tmp_path)
    request.addfinalizer(etcd.kill)
    given = settings_for(etcd, tmp_path)
    with monkeypatch.context() as earlier_release:
        earlier_release.setattr(EtcdClient, "require_supported_version", lambda _client: None)
        set_raft_config(given)
        config.set("LIMIT", 20)

    with pytest.raises(PeerRejectedError, match=REASON):
        config.set("LIMIT", 30)
    assert any(REASON in finding.text for finding in examine_cluster(get_node()))
    assert config.LIMIT == 20

    assert move("--to", "raft", "--yes")["step"] == "move"
    get_node().close()
    set_raft_config(given, ENGINE="raft")
    assert REASON in refusal_of("--to", "etcd", "--yes")[0]
    config.set("LIMIT", 30)
