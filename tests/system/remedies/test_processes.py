"""A process of a node lacks threads or a package, or meets an unexpected error."""

from __future__ import annotations

import uuid

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .machine import NEEDS_ROOT, OTHER_USER, WITHOUT_PRIVILEGES, check_healthy, deploy, page
from .operator import REAL_NODES, await_log, change, edit_settings, file_of, start, stop

pytestmark = REAL_NODES

FAILS_ONCE = """
from django.db.backends.signals import connection_created

def fail_once(execute, sql, *rest):
    if PROCESS == "web" and sql.startswith("INSERT") and "raft_config_logentry" in sql:
        if (DATA_DIR / "fail").exists():
            (DATA_DIR / "fail").unlink()
            raise KeyError("span")
    return execute(sql, *rest)

connection_created.connect(
    lambda connection, **_: connection.execute_wrappers.append(fail_once), weak=False
)
"""


@NEEDS_ROOT
@pytest.mark.follows("The process may start no more threads")
def test_process_sends_messages_once_it_may_start_threads(shared: Cluster) -> None:
    """The limit is that of `ulimit -u`, from which root is exempt."""

    def change_with(limit: int, value: str) -> str:
        leader = shared.wait_for_leader()
        source = (
            f"import os, resource; os.setresuid({OTHER_USER}, 0, 0)\n"
            f"resource.setrlimit(resource.RLIMIT_NPROC, ({limit}, {limit}))"
        )
        edit_settings(shared, leader, source + WITHOUT_PRIVILEGES)
        said = shared.manage(leader, "raft_config", "set", f"SHOP_NAME={value}").stderr
        edit_settings(shared, leader, "")
        assert "Traceback" not in said, said
        return said

    check_healthy(shared, shared.agents["a"].ask()["value"])
    wait_for(lambda: "Messages to peers cannot be sent now" in change_with(1, uuid.uuid4().hex))
    assert "cannot be sent" not in change_with(1000, "more threads")
    check_healthy(shared, "more threads")


@pytest.mark.follows("An unexpected error")
def test_node_continues_after_an_unexpected_error_without_a_restart(shared: Cluster) -> None:
    """The error is planted: a wrapper of queries in the settings fails once."""
    stop(shared, "c")
    change(shared, "a", "unexpected")
    file_of(shared, "c").with_name("fail").touch()
    edit_settings(shared, "c", FAILS_ONCE)
    start(shared, "c")
    await_log(shared, "c", "A message of another node could not be answered")
    await_log(shared, "c", "KeyError: 'span'")
    check_healthy(shared, "unexpected")


@pytest.mark.follows("`raft/metrics/` lacks its package")
def test_metrics_are_shown_with_their_package_after_a_restart(shared: Cluster) -> None:
    """The package is not uninstalled: the settings hide it."""
    change(shared, "a", "measured")
    deploy(shared, "b", 'import sys; sys.modules["prometheus_client"] = None')
    assert "Metrics need a package" in page(shared, "b", "raft/metrics/").text
    deploy(shared, "b", "")
    assert "# TYPE raft" in page(shared, "b", "raft/metrics/").text
    check_healthy(shared, "measured")
