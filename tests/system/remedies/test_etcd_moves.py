"""A move between the engines is unfinished, out of order, or finds other settings in etcd."""

from __future__ import annotations

from pathlib import Path

import pytest

from benchmarks.nodes import free_ports, wait_for

from .operator import (
    Operator,
    await_finding,
    edit_settings,
    refusal,
    start,
)
from .with_etcd import (
    CHANGE,
    TO_ETCD,
    TO_RAFT,
    WITH_ETCD,
    change,
    check_repaired,
    configure,
    forget_own_settings,
    site,
)

pytestmark = WITH_ETCD


@pytest.mark.follows("A [move between engines]", "move-unfinished")
def test_move_to_etcd_is_completed_after_steps_in_the_wrong_order(tmp_path: Path) -> None:
    with site(tmp_path, 3, "raft") as (nodes, _):
        nodes.do("a", *TO_ETCD)
        wait_for(lambda: "moving to another engine" in refusal(nodes, "b", *CHANGE))
        for node_id in "ab":
            codes = {found["code"] for found in Operator(nodes).wrong(node_id)}
            assert codes - {"raft_config.E029"} == {"move-unfinished"}
        assert "were already moved" in refusal(nodes, "b", "raft_config", "move", "--cancel")
        configure(nodes, "c", ENGINE="etcd")
        assert "Move it first" in refusal(nodes, "c", "raft_doctor")
        configure(nodes, "c", ENGINE="raft")
        for node_id in "abc":
            nodes.do(node_id, *TO_ETCD)
        configure(nodes, *"abc", ENGINE="etcd")
        check_repaired(nodes)


@pytest.mark.follows("A [move between engines]")
def test_engine_that_was_set_too_early_is_set_back_for_the_move(tmp_path: Path) -> None:
    with site(tmp_path, 1, "raft") as (nodes, _):
        for old, new, move in (("raft", "etcd", TO_ETCD), ("etcd", "raft", TO_RAFT)):
            configure(nodes, "a", ENGINE=new)
            assert f"at '{old}' until the settings are moved" in refusal(nodes, "a", *move)
            configure(nodes, "a", ENGINE=old)
            nodes.do("a", *move)
            configure(nodes, "a", ENGINE=new)
        check_repaired(nodes)


@pytest.mark.follows("A [move between engines]")
def test_move_back_is_completed_with_the_same_peers(tmp_path: Path) -> None:
    with site(tmp_path, 2) as (nodes, _):
        nodes.do("a", *TO_RAFT)
        assert "moved from etcd to another engine" in refusal(nodes, "b", *CHANGE)
        configure(nodes, "a", ENGINE="raft")
        assert "Node b has not finished" in await_finding(nodes, "a", "move-unfinished")["text"]
        assert "raft_recover" not in refusal(nodes, "a", "raft_doctor")
        configure(nodes, "b", PEERS={})
        assert "Correct PEERS" in refusal(nodes, "b", *TO_RAFT)
        configure(nodes, "b")
        nodes.do("b", *TO_RAFT)
        configure(nodes, *"ab", ENGINE="raft")
        check_repaired(nodes)


@pytest.mark.follows("A [move between engines]")
def test_node_that_was_left_out_of_the_move_back_joins_later(tmp_path: Path) -> None:
    with site(tmp_path, 2) as (nodes, _):
        configure(nodes, *"ab", PEERS={})
        nodes.do("a", *TO_RAFT)
        assert "`raft_recover --join URL`" in refusal(nodes, "b", *TO_RAFT)
        configure(nodes, *"ab", ENGINE="raft", PEERS={})
        url = nodes.cluster.node("a").raft_url
        wait_for(lambda: not Operator(nodes).wrong("a"))
        Operator(nodes).type("b", f"raft_recover --join {url}")
        for node_id, other_id in ("ab", "ba"):
            advice = await_finding(nodes, node_id, "would-start-alone")["remedy"]
            other_url = nodes.cluster.node(other_id).raft_url
            assert other_url in advice
            configure(nodes, node_id, ENGINE="raft", PEERS={}, JOIN=other_url)
        check_repaired(nodes)


@pytest.mark.follows("etcd and this node have different settings")
def test_second_move_to_etcd_takes_another_prefix(tmp_path: Path) -> None:
    with site(tmp_path) as (nodes, etcd):
        nodes.do("a", *TO_RAFT)
        configure(nodes, "a", ENGINE="raft")
        change(nodes, "new")
        assert "Choose another PREFIX" in refusal(nodes, "a", *TO_ETCD)
        nodes.do("a", "raft_backup", "--local", "backup")
        other = {"ENDPOINTS": [etcd.url], "PREFIX": "/again"}
        configure(nodes, "a", ENGINE="raft", ETCD=other)
        nodes.do("a", *TO_ETCD)
        configure(nodes, "a", ETCD=other)
        check_repaired(nodes, "new")


@pytest.mark.follows("etcd and this node have different settings")
def test_node_on_raft_forgets_its_settings_to_follow_those_in_etcd(tmp_path: Path) -> None:
    with site(tmp_path) as (nodes, _):
        nodes.name_in_peers(2)
        edit_settings(nodes, "b", "RAFT_CONFIG.update(ENGINE='raft', PEERS={})")
        start(nodes, "b")
        for number in range(5):
            assert "error" not in nodes.agents["b"].ask(set=f"its own {number}")
        forget_own_settings(nodes, "b")
        check_repaired(nodes)


@pytest.mark.follows("etcd-down")
def test_new_node_follows_once_its_endpoints_are_corrected(tmp_path: Path) -> None:
    with site(tmp_path) as (nodes, _):
        nodes.name_in_peers(2)
        mistyped = {"ENDPOINTS": [f"http://127.0.0.1:{free_ports(1)}"]}
        edit_settings(nodes, "b", f"RAFT_CONFIG['ETCD'] = {mistyped!r}")
        start(nodes, "b")
        await_finding(nodes, "b", "etcd-down")
        configure(nodes, "b")
        check_repaired(nodes)
