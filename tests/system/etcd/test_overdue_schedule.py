"""A node that has lost its etcd follows its schedule."""

import sys
from datetime import datetime, timedelta, timezone

import pytest

from ...support.peers import eventually
from ...support.project import Project

pytestmark = pytest.mark.long


def test_temporary_value_ends_without_etcd(own_etcd, tmp_path):
    project = Project(tmp_path / "site")
    project.configure(
        f'RAFT_CONFIG.update(ENGINE="etcd", ETCD={{"ENDPOINTS": ["{own_etcd.url}"]}})'
    )
    project.manage("migrate")
    driver = project.start_process([sys.executable, "-m", "django", "raft_tick"])
    try:
        end = datetime.now(timezone.utc) + timedelta(seconds=12)
        project.manage("raft_config", "set", "MAX_ITEMS=50", "--expires-at", end.isoformat())
        own_etcd.kill()
        eventually(lambda: "20" in project.manage("raft_config", "get", "MAX_ITEMS").splitlines())
        assert datetime.now(timezone.utc) >= end
        assert "Its visitors get:\n  MAX_ITEMS = 20\n" in project.manage("raft_status", code=3)
    finally:
        driver.kill()
        driver.wait()
