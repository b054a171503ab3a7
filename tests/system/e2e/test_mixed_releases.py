"""This release and the last one run side by side, and each continues what the other has begun.

The cluster is upgraded node by node, and goes back in the same way, with Raft and with etcd.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from benchmarks.nodes import Agent, MeasuredCluster, wait_for
from demo_site import processes

from ...support.releases import ROOT, code_of
from ..etcd.server import Etcd, needs_etcd
from .databases import POSTGRES, check_invariants, rows
from .growing import IS_POSTGRES, Cluster, Writer, growing
from .pricing import Prices, RefusedError, run
from .test_earlier_releases import HALTED, LAST_RELEASE, code_in, deploy, value_everywhere
from .test_growth import HISTORY

pytestmark = [pytest.mark.e2e, pytest.mark.long]

MIGRATIONS = "select name from django_migrations where app = 'raft_config' order by name"
STEPS = ("--step", "10 %", "1d", "--step", "30 %", "1d", "--step", "60 %", "1d")
SETTINGS = POSTGRES if IS_POSTGRES else "demo_site.settings"
FAR_START = "2999-01-01T00:00:00+00:00"
DUE_TIMES = "select count(*) from raft_config_change where name = 'raft_config:due'"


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


@pytest.fixture
def release(tmp_path) -> Path:
    """The code of the last release, with today's tests for their settings and their editor."""
    folder = code_of(LAST_RELEASE, tmp_path / "release")
    (folder / "tests").symlink_to(ROOT / "tests")
    return folder


@pytest.fixture(params=["raft", pytest.param("etcd", marks=needs_etcd)])
def cluster(request, release, tmp_path, monkeypatch) -> Iterator[MixedCluster]:
    engine = request.param
    with ExitStack() as stack:
        settings_module = SETTINGS
        if engine == "etcd":
            etcd = Etcd(tmp_path)
            stack.callback(etcd.kill)
            monkeypatch.setenv("DEMO_ENGINE", "etcd")
            monkeypatch.setenv("DEMO_ETCD", etcd.url)
            settings_module = "tests.system.etcd.demo_settings"
        with code_in(release):
            nodes = stack.enter_context(growing(3, room=3, settings_module=settings_module))
        yield MixedCluster(nodes, engine, release)


def prepare_way_back(nodes: Cluster) -> None:
    """The steps of docs/deploy/upgrading.md before 3.0 is installed."""
    agent = nodes.agents["a"]
    wait_for(nodes.are_level)
    for row in run(agent, "schedule"):
        if not row["reverts"]:
            run(agent, "edit", str(row["id"]), "--apply-at", row["apply_at"])
    wait_for(nodes.are_level)
    for node_id in nodes.agents:
        nodes.do(node_id, "raft_snapshot")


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
    prepare_way_back(nodes)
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


# -- scheduled prices, and edits of their rules


def check_pages(nodes: Cluster, prices: Prices, base: str) -> None:
    prices.check_pages([nodes.cluster.node(node_id).site_url for node_id in nodes.agents], base)


def edit_before_price(cluster: MixedCluster, prices: Prices, scheduler: str, editor: str) -> None:
    """One node schedules a price, and another edits the rules before it is due."""
    nodes = cluster.nodes
    earlier = [node_id for node_id in "abc" if cluster.code[node_id] != ROOT]
    price = prices.schedule(nodes.agents[scheduler])
    wait_for(nodes.are_level)
    if earlier and editor not in earlier:
        with pytest.raises(RefusedError, match="Make this change on such a node") as refusal:
            prices.edit_rules(nodes.agents[editor])
        assert earlier[0] in str(refusal.value).rpartition("(")[2]
        editor = earlier[0]
    prices.edit_rules(nodes.agents[editor])
    check_pages(nodes, prices, price)


def upgrade_while_price_is_due(cluster: MixedCluster, prices: Prices, node_id: str) -> None:
    nodes = cluster.nodes
    cluster.make_leader(node_id)
    price = prices.schedule(nodes.agents[node_id])
    prices.edit_rules(nodes.agents[node_id])
    cluster.install(node_id, ROOT)
    check_pages(nodes, prices, price)


def test_prices_keep_the_edits_of_their_rules_on_the_way_up_and_back(cluster: MixedCluster) -> None:
    nodes = cluster.nodes
    prices = Prices(nodes.agents["a"])
    far_price = prices.schedule(nodes.agents["a"], FAR_START)

    upgrade_while_price_is_due(cluster, prices, "b")
    for leader in "ab":
        cluster.make_leader(leader)
        edit_before_price(cluster, prices, "a", "b")
        edit_before_price(cluster, prices, "b", "c")
    upgrade_while_price_is_due(cluster, prices, "c")
    edit_before_price(cluster, prices, "b", "c")
    assert rows(nodes, "a", DUE_TIMES) == [(0,)]
    upgrade_while_price_is_due(cluster, prices, "a")
    edit_before_price(cluster, prices, "a", "b")

    # One node is down, so it lacks an entry that only this release can apply.
    nodes.forget("c")
    wait_for(lambda: nodes.wait_for_leader() != "c")
    edit_before_price(cluster, prices, "b", "a")
    assert rows(nodes, "a", DUE_TIMES)[0][0] >= 2
    # The far price was stored with rules, although the setting has none by now.
    for language in list(prices.rules):
        prices.remove_rule(nodes.agents["a"], language)
    prices.check_future(nodes.agents["a"], FAR_START, far_price)

    prepare_way_back(nodes)
    cluster.code["c"] = cluster.last_release
    with code_in(cluster.last_release):
        nodes.come_back("c")
    check_pages(nodes, prices, prices.base)
    for node_id in "ab":
        cluster.install(node_id, cluster.last_release)
        check_pages(nodes, prices, prices.base)
        prices.check_future(nodes.agents[node_id], FAR_START, far_price)
    edit_before_price(cluster, prices, "c", "a")
    prices.check_future(nodes.agents["a"], FAR_START, far_price)

    wait_for(nodes.are_level)
    assert [rows(nodes, node_id, HALTED) for node_id in "abc"] == [[("",)]] * 3
    check_invariants(nodes, "abc")
    cluster.do("b", "raft_verify")
    assert "raft_config:" not in cluster.do("b", "raft_config", "history")


def test_single_site_runs_both_releases_and_goes_back(release: Path, monkeypatch) -> None:
    monkeypatch.setattr(MeasuredCluster, "is_single_site", True)
    with ExitStack() as stack:
        with code_in(release):
            nodes = stack.enter_context(growing(1, room=1, settings_module=SETTINGS))
        node = nodes.cluster.node("a")
        old = nodes.agents["a"]
        prices = Prices(old)
        far_price = prices.schedule(old, FAR_START)

        # A second container, with the same settings but another port.
        nodes.do("a", "migrate")
        beside = replace(node, port=node.port + 1)
        same_site = SimpleNamespace(environment=lambda _: nodes.cluster.environment(node))
        kinds = (processes.WEB, processes.RAFT)
        children = [processes.start(same_site, beside, kind) for kind in kinds]
        stack.callback(processes.stop, children)
        new = Agent(nodes.cluster, node)
        stack.callback(new.close)
        urls = [node.site_url, beside.site_url]
        prices.check_pages(urls, prices.base)

        for scheduler in [old, new] * 2:
            prices.edit_rules(new)  # the manual allows that while no price is due soon
            price = prices.schedule(scheduler)
            prices.edit_rules(old)
            prices.check_pages(urls, price)

        nodes.stop("a")
        nodes.agents["a"] = new
        old.close()
        price = prices.schedule(new)
        prices.edit_rules(new)
        prices.check_pages([beside.site_url], price)
        prices.check_future(new, FAR_START, far_price)
        assert rows(nodes, "a", DUE_TIMES) != [(0,)]

        prepare_way_back(nodes)
        with code_in(release):
            nodes.come_back("a")
            prices.check_pages(urls, prices.base)
            processes.stop(children)
            old = nodes.agents["a"]
            prices.check_future(old, FAR_START, far_price)
            price = prices.schedule(old)
            prices.edit_rules(old)
            prices.check_pages([node.site_url], price)
            nodes.do("a", "raft_verify")
        assert rows(nodes, "a", HALTED) == [("",)]
