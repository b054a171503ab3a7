"""This release and the last one run side by side, and each continues what the other has begun.

The cluster is upgraded node by node, and goes back in the same way, with Raft and with etcd.
"""

from __future__ import annotations

import json
import shutil
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from benchmarks.nodes import wait_for

from ...support.releases import ROOT, code_of
from ..etcd.server import Etcd, needs_etcd
from .databases import check_invariants, rows
from .growing import Cluster, Writer, growing
from .test_earlier_releases import HALTED, LAST_RELEASE, code_in, deploy, value_everywhere
from .test_growth import HISTORY

pytestmark = [pytest.mark.e2e, pytest.mark.long]

MIGRATIONS = "select name from django_migrations where app = 'raft_config' order by name"
STEPS = ("--step", "10 %", "1d", "--step", "30 %", "1d", "--step", "60 %", "1d")


class MixedCluster:
    """Three nodes. A command runs the release that its node has."""

    def __init__(self, nodes: Cluster, engine: str, last_release: Path) -> None:
        self.nodes = nodes
        self.engine = engine
        self.last_release = last_release
        self.code = dict.fromkeys("abc", last_release)

    def install(self, node_id: str, code: Path) -> None:
        self.code[node_id] = code
        with code_in(code):
            deploy(self.nodes, node_id)

    def do(self, node_id: str, *words: str) -> str:
        with code_in(self.code[node_id]):
            return self.nodes.do(node_id, *words)

    def config(self, node_id: str, *words: str) -> Any:
        """What a subcommand of `raft_config` says, once this node has all changes."""
        wait_for(self.nodes.are_level)
        return json.loads(self.do(node_id, "raft_config", *words, "--json"))

    def writer(self, node_id: str) -> Writer:
        with code_in(self.code[node_id]):
            return Writer(self.nodes, node_id)

    def make_leader(self, node_id: str) -> None:
        if self.engine == "raft" and self.nodes.wait_for_leader() != node_id:
            self.do(node_id, "raft_transfer", node_id, "--yes")

    def await_value(self, name: str, value: object) -> None:
        def is_stored() -> bool:
            text = value_everywhere(self.nodes, name)
            return text is not None and json.loads(text).get("value") == value

        wait_for(is_stored)


@pytest.fixture(params=["raft", pytest.param("etcd", marks=needs_etcd)])
def cluster(request, tmp_path, monkeypatch) -> Iterator[MixedCluster]:
    engine = request.param
    release = code_of(LAST_RELEASE, tmp_path / "release")
    with ExitStack() as stack:
        settings_module = "demo_site.settings"
        if engine == "etcd":
            etcd = Etcd(tmp_path)
            stack.callback(etcd.kill)
            # The folder of the release has no tests, so both get these settings from a third one.
            (tmp_path / "settings").mkdir()
            shutil.copy(ROOT / "tests/system/etcd/demo_settings.py", tmp_path / "settings")
            monkeypatch.setenv("PYTHONPATH", str(tmp_path / "settings"))
            monkeypatch.setenv("DEMO_ENGINE", "etcd")
            monkeypatch.setenv("DEMO_ETCD", etcd.url)
            settings_module = "demo_settings"
        with code_in(release):
            nodes = stack.enter_context(growing(3, room=3, settings_module=settings_module))
        yield MixedCluster(nodes, engine, release)


def hand_over_schedule(cluster: MixedCluster, first: str, second: str) -> None:
    """One node schedules a temporary value, and the other one edits and ends it."""
    cluster.config(first, "set", "BANNER", "Open", "--for-everybody")
    cluster.config(first, "set", "BANNER=Closed", "--apply-at=+1d", "--expires-at=+2d")
    (scheduled,) = cluster.config(second, "schedule")
    cluster.config(second, "edit", str(scheduled["id"]), "--apply-at=+8s")
    cluster.await_value("BANNER", "Closed")
    (end,) = cluster.config(first, "schedule")
    cluster.config(first, "edit", str(end["id"]), "--expires-at=+8s")
    cluster.await_value("BANNER", "Open")


def hand_over_rollout(cluster: MixedCluster, first: str, second: str, value: int) -> None:
    """One node starts a roll-out, both take a step, and the other one finishes it."""
    cluster.config(first, "rollout", "GOODS_SHOWN", str(value), *STEPS)
    for node_id in (second, first, second):
        cluster.config(node_id, "rollout", "GOODS_SHOWN", "--next")
    cluster.await_value("GOODS_SHOWN", value)


def write_on_both(cluster: MixedCluster, first: str, second: str) -> list[str]:
    """Both nodes write at once. Return the acknowledged values."""
    with cluster.writer(first) as one, cluster.writer(second) as other:
        one.goes_on()
        other.goes_on()
    assert one.failures + other.failures == []
    return one.acknowledged + other.acknowledged


def install_under_writes(cluster: MixedCluster, node_id: str, code: Path) -> list[str]:
    """Install the code on one node while another writes. Return the acknowledged values."""
    with cluster.writer("b" if node_id == "a" else "a") as writer:
        cluster.install(node_id, code)
        writer.goes_on()
    assert writer.failures == []
    return writer.acknowledged


def test_each_release_continues_the_work_of_the_other(cluster: MixedCluster) -> None:
    nodes = cluster.nodes
    migrations = rows(nodes, "a", MIGRATIONS)
    cluster.config("a", "rollout", "FREE_DELIVERY", "on", *STEPS)

    written = install_under_writes(cluster, "b", ROOT)
    assert "runs release" in nodes.manage("b", "raft_doctor").stdout
    for value, (first, second) in enumerate(["ab", "ba"], start=5):
        cluster.make_leader(second)
        written += write_on_both(cluster, first, second)
        hand_over_schedule(cluster, first, second)
        hand_over_rollout(cluster, first, second, value)

    written += install_under_writes(cluster, "c", ROOT)
    written += install_under_writes(cluster, "a", ROOT)
    assert [rows(nodes, node_id, MIGRATIONS) for node_id in "abc"] == [migrations] * 3

    # Only this release lets a command interrupt a temporary value, and keeps a later rule.
    cluster.config("a", "rollout", "FREE_DELIVERY", "--next")
    cluster.config("a", "set", "SALE_PERCENT=20", "--expires-at=+9d")
    cluster.config("b", "set", "SALE_PERCENT=30", "--expires-at=+1d")
    cluster.config("c", "set", "BANNER=Moved", "--apply-at=+1d")
    cluster.config("a", "set", "BANNER", "Open", "--when", "staff", "Hello")
    future = cluster.config("a", "timeline")

    for node_id in "abc":
        written += install_under_writes(cluster, node_id, cluster.last_release)
    assert cluster.config("a", "timeline") == future
    assert cluster.config("a", "rollout", "FREE_DELIVERY")["step"] == 2
    cluster.config("b", "rollout", "FREE_DELIVERY", "--take-back")
    assert cluster.config("c", "get", "FREE_DELIVERY")["source"] == "default"

    for node_id in "abc":
        kept = Counter(json.loads(text)["value"] for (text,) in rows(nodes, node_id, HISTORY))
        assert kept == Counter(written)
        assert rows(nodes, node_id, HALTED) == [("",)]
    check_invariants(nodes, "abc")
    cluster.do("b", "raft_verify")
