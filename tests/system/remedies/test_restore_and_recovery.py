"""Restores and recoveries that are refused, and the two clusters that they can leave."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .membership import await_one_cluster, install, join, members, url_of
from .operator import (
    REAL_NODES,
    await_finding,
    await_log,
    await_value,
    change,
    refusal,
    start,
    stop,
)

pytestmark = REAL_NODES


def restore(node_id: str, path: Path) -> tuple[str, ...]:
    return "raft_restore", str(path), "--replace", "--confirm", f"replace {node_id}"


@pytest.mark.follows("A recovery is not needed")
def test_nodes_that_can_be_started_need_no_recovery(nodes: Cluster) -> None:
    stop(nodes, "b", "c")
    assert "Later changes are lost, if b, c had any" in nodes.do("a", "raft_recover", "--plan")
    start(nodes, "b", "c")
    await_one_cluster(nodes, "old")
    assert "The quorum is not lost" in refusal(nodes, "a", "raft_recover")


@pytest.mark.follows("A recovery is not needed", "Somebody ran `raft_recover`")
def test_recovery_on_the_node_that_the_plan_names_keeps_the_last_change(nodes: Cluster) -> None:
    install(nodes, "d", LEARNER=True)
    start(nodes, "d")
    await_value(nodes, "old")
    stop(nodes, "a")
    change(nodes, "b", "new")
    await_value(nodes, "new")
    stop(nodes, "b", "c")
    start(nodes, "a")
    wait_for(lambda: members(nodes, "d")["a"]["answers"])
    assert "Run this on node d" in refusal(nodes, "a", "raft_recover", "--plan")
    said = nodes.do("d", "raft_recover", "--confirm", "d without a b c")
    assert f"On each other node: manage.py raft_recover --join {url_of(nodes, 'd')}" in said
    await_log(nodes, "d", "Node d is now a new cluster of one")
    join(nodes, "a", "d")
    await_one_cluster(nodes, "new")


@pytest.mark.follows("other-cluster", "Somebody ran `raft_recover`")
@pytest.mark.parametrize("kept", ["old", "new"])
def test_either_cluster_can_be_kept_after_a_restore(
    nodes: Cluster, tmp_path: Path, kept: str
) -> None:
    nodes.do("c", "raft_backup", str(tmp_path / "backup"))
    assert "On each other node" in nodes.do("c", *restore("c", tmp_path / "backup"))
    change(nodes, "a", "new")
    wait_for(lambda: "Compare the settings" in await_finding(nodes, "a", "other-cluster")["remedy"])
    assert '"new"' in nodes.do("a", "raft_config", "export")
    assert '"old"' in nodes.do("c", "raft_config", "export")
    if kept == "old":
        join(nodes, "a", "c")
        join(nodes, "b", "c")
    else:
        words = ("raft_recover", "--join", url_of(nodes, "a"), "--confirm", "forget c")
        assert "raft_members remove c" in refusal(nodes, "c", *words)
        assert nodes.agents["c"].ask()["value"] == "old"
        nodes.do("a", "raft_members", "remove", "c", "--yes")
        nodes.do("c", *words)
    await_one_cluster(nodes, kept)


@pytest.mark.follows("The backup is damaged")
def test_backup_is_restored_when_copied_again_and_an_export_is_imported(
    alone: Cluster, tmp_path: Path
) -> None:
    backup, copy, export = (tmp_path / name for name in ("backup", "copy", "export.json"))
    alone.do("a", "raft_backup", str(backup))
    change(alone, "a", "new")
    alone.do("a", "raft_config", "export", "--output", str(export))
    content = backup.read_bytes()
    copy.write_bytes(content[:-100])
    assert "its end is missing" in refusal(alone, "a", *restore("a", copy))
    copy.write_bytes(content.replace(b"old", b"odd"))
    assert "its checksum is wrong" in refusal(alone, "a", *restore("a", copy))
    copy.write_bytes(content.replace(b"\n", b"\r\n"))  # copied as text
    assert "line ends of the backup were changed" in refusal(alone, "a", *restore("a", copy))
    await_value(alone, "new")
    copy.write_bytes(content)
    alone.do("a", *restore("a", copy))
    await_value(alone, "old")

    assert "This is not a backup" in refusal(alone, "a", *restore("a", export))
    alone.do("a", "raft_config", "import", str(export))
    await_one_cluster(alone, "new")


@pytest.mark.follows("A restore would replace")
def test_cluster_goes_back_in_time_without_a_backup(nodes: Cluster, tmp_path: Path) -> None:
    backup = str(tmp_path / "backup")
    (index,) = re.findall(r"as of index (\d+)", nodes.do("a", "raft_backup", backup))
    change(nodes, "a", "wrong")
    assert "Node a already has settings" in refusal(nodes, "a", "raft_restore", backup)
    nodes.do("a", "raft_config", "restore", index)
    await_one_cluster(nodes, "old")


@pytest.mark.follows("A dump of the database")
def test_member_loads_a_dump_without_the_settings_and_imports_those(
    alone: Cluster, tmp_path: Path
) -> None:
    dump, export = str(tmp_path / "dump.json"), str(tmp_path / "export.json")
    values = str(tmp_path / "values.json")
    alone.do("a", "dumpdata", "--output", dump)
    alone.do("a", "dumpdata", "raft_config.StoredValue", "--output", values)
    alone.do("a", "raft_config", "export", "--with-secrets", "--output", export)
    alone.grow_by(1)
    change(alone, "a", "new")
    await_one_cluster(alone, "new")
    assert "cannot be loaded from a dump" in refusal(alone, "b", "loaddata", dump)
    for node_id in ("a", "b"):
        assert "cannot be loaded from a dump" in refusal(alone, node_id, "loaddata", values)
    alone.do("b", "loaddata", dump, "--exclude", "raft_config")
    alone.do("b", "raft_config", "import", export)
    await_one_cluster(alone, "old")


def test_script_for_a_restore_works_on_an_empty_node_too(alone: Cluster, tmp_path: Path) -> None:
    alone.do("a", "raft_backup", str(tmp_path / "backup"))
    stop(alone, "a")
    alone.wipe("a")
    alone.do("a", *restore("a", tmp_path / "backup"))
    start(alone, "a")
    await_value(alone, "old")
