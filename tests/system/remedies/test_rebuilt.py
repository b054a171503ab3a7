"""The node that founded a cluster alone comes back with another database, and three web workers.

On SQLite, and on PostgreSQL with `tests/postgres.sh`. The demo has a state machine of its own.
"""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Iterator

import pytest

from benchmarks.nodes import Agent, wait_for
from demo_site.processes import WEB
from tests.system.e2e.databases import rows
from tests.system.e2e.growing import IS_POSTGRES, Cluster, growing
from tests.system.e2e.selling import sale

from .diagnosis import await_remedy, await_voters, run_commands
from .machine import page
from .membership import await_one_cluster, configure, join, url_of
from .operator import SETTINGS, await_log, change, file_of, refusal, start, stop

pytestmark = [pytest.mark.e2e, pytest.mark.long]
only_on_sqlite = pytest.mark.skipif(IS_POSTGRES, reason="it copies files")

LOST = "has lost its database, and is out of service"


def without_peers(nodes: Cluster, **keys: object) -> None:
    configure(nodes, "a", **{"PEERS": {}, "URL": url_of(nodes, "a"), **keys})


@pytest.fixture
def grown() -> Iterator[Cluster]:
    """Node a has neither PEERS nor JOIN, and b and c have joined it. SHOP_NAME is "old"."""
    module = "tests.system.remedies.postgres_settings" if IS_POSTGRES else SETTINGS
    with growing(1, room=5, settings_module=module, web_workers=3) as nodes:
        without_peers(nodes)
        nodes.deploy("a")
        change(nodes, "a", "old")
        nodes.grow_by(2)
        await_voters(nodes, 3)
        yield nodes


def lose_a(nodes: Cluster, **keys: object) -> None:
    """Give a an empty database and the same settings. Its processes stay down."""
    stop(nodes, "a")
    wait_for(lambda: nodes.leader() in ("b", "c"))
    nodes.wipe("a")
    without_peers(nodes, **keys)


def health_of_a(nodes: Cluster) -> set[int]:
    """Asked so often that each worker is likely to answer."""
    return {page(nodes, "a", "raft/health/values").status_code for _ in range(12)}


def check_stays_in_service(nodes: Cluster) -> None:
    """Start a, and wait until it has rejected a heartbeat of the others."""
    start(nodes, "a")
    wait_for(lambda: "Node a belongs to another cluster" in nodes.events("b") + nodes.events("c"))
    wait_for(lambda: health_of_a(nodes) == {200})
    change(nodes, "a", "of a")
    assert LOST not in nodes.events("a")


@pytest.mark.follows("lost-database", "The log and the events of a node")
def test_rebuilt_first_node_leaves_service_and_joins_again(grown: Cluster) -> None:
    lose_a(grown)
    start(grown, "a")
    remedy = await_remedy(grown, "a", "lost-database")
    assert health_of_a(grown) == {503}
    assert grown.events("a").count(LOST) == 1
    assert "raft_doctor" in refusal(grown, "a", "raft_config", "set", "SHOP_NAME=of a")

    run_commands(grown, remedy)
    join(grown, "a", re.findall(r"the URL of node (\w+)", remedy)[0])
    await_one_cluster(grown, "old")
    wait_for(lambda: health_of_a(grown) == {200})


@pytest.mark.follows("would-start-alone")
def test_first_node_with_join_finds_its_way_back(grown: Cluster) -> None:
    (url,) = re.findall(r"http://[^,]+", await_remedy(grown, "a", "would-start-alone"))
    wait_for(lambda: grown.manage("a", "raft_doctor").returncode == 0)
    without_peers(grown, JOIN=url)
    grown.deploy("a")
    found = json.loads(grown.manage("a", "raft_doctor", "--json").stdout)["findings"]
    assert "would-start-alone" not in [finding["code"] for finding in found]

    lose_a(grown, JOIN=url)
    refusal(grown, "a", "raft_config", "set", "SHOP_NAME=before the first heartbeat")
    start(grown, "a")
    run_commands(grown, await_remedy(grown, "a", "name-in-use", "raft_members remove"))
    await_one_cluster(grown, "old")


@pytest.mark.follows("The first node has lost its database, and somebody")
def test_command_of_a_state_machine_is_kept(grown: Cluster) -> None:
    lose_a(grown)
    agent = Agent(grown.cluster, grown.cluster.node("a"))
    agent.ask(**sale())
    agent.close()
    start(grown, "a")
    await_log(grown, "a", "Node a runs alone, but node")
    assert health_of_a(grown) == {503}
    assert LOST not in grown.events("a")

    leader = grown.agents["b"].ask()["leader"]
    await_remedy(grown, leader, "other-cluster")
    grown.do(leader, "raft_members", "remove", "a", "--yes")
    join(grown, "a", leader)
    await_one_cluster(grown, "old")


def test_change_that_races_the_heartbeat_is_kept_or_refused(grown: Cluster) -> None:
    lose_a(grown)
    agent = grown.agents["a"] = Agent(grown.cluster, grown.cluster.node("a"))
    agent.ask()
    grown.start_one("a", WEB)
    page(grown, "a", "raft/health/live")
    is_stored = "error" not in agent.ask(set="raced", timeout=2)
    await_log(grown, "a", "Node a runs alone, but node" if is_stored else LOST)
    assert health_of_a(grown) == {503}
    assert bool(rows(grown, "a", "select * from raft_config_change")) == is_stored


def test_restored_node_stays(grown: Cluster, tmp_path) -> None:
    backup = str(tmp_path / "all.backup")
    grown.do("a", "raft_backup", backup)
    lose_a(grown)
    grown.do("a", "raft_restore", backup, "--yes")
    check_stays_in_service(grown)


def test_recovered_node_stays(grown: Cluster) -> None:
    stop(grown, "b", "c")
    grown.do("a", "raft_recover", "--confirm", "a without b c")
    stop(grown, "a")
    start(grown, "b", "c")
    wait_for(lambda: grown.leader() in ("b", "c"))
    check_stays_in_service(grown)


@only_on_sqlite
def test_detached_copy_stays(grown: Cluster, tmp_path) -> None:
    stop(grown, "a")
    copy = tmp_path / "copy"
    shutil.copytree(file_of(grown, "a").parent, copy)
    settings = file_of(grown, "a").with_name("local_settings.py")
    with settings.open("a") as file:
        file.write(f"\nDATABASES['default']['NAME'] = {str(copy / 'db.sqlite3')!r}\n")
    grown.do("a", "raft_recover", "--detach", "--confirm", "detach")
    check_stays_in_service(grown)


def test_node_without_a_secret_stays(grown: Cluster) -> None:
    lose_a(grown, SECRETS=[])
    start(grown, "a")
    await_log(grown, grown.agents["b"].ask()["leader"], "has no SECRETS")
    assert health_of_a(grown) == {200}
    change(grown, "a", "of a")


def test_removed_node_runs_alone_even_if_somebody_tries_to_add_it(grown: Cluster) -> None:
    lose_a(grown)
    grown.do("b", "raft_members", "remove", "a", "--yes")
    start(grown, "a")
    wait_for(lambda: grown.agents["a"].ask()["leader"] == "a")
    wait_for(lambda: health_of_a(grown) == {200})
    add = ("raft_members", "add", "a", url_of(grown, "a"), "--yes")
    assert "already has a log of its own" in refusal(grown, "b", *add)
    change(grown, "b", "a heartbeat goes to every member")
    assert health_of_a(grown) == {200}
    assert LOST not in grown.events("a")
