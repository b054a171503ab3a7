"""The databases of three nodes, as each release left them, are opened by this one."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from .cluster_databases import CARD_KEY, LOGO, PRINT_SHARE, SHELL
from .migrated import MigratedNode

pytestmark = pytest.mark.long

FIRST = Path(__file__).parent / "5bdf925.cluster"
SECOND = Path(__file__).parent / "c26f1b8.cluster"

VALUES = {
    "SHOP_NAME": "Bakery",
    "GOODS_SHOWN": 4,
    "SALE": True,
    "BANNER": "Closed",
    "SALE_PERCENT": 15,
    "CURRENCY": "$",
}

PRINT_THE_REST = """
from demo_site.models import StockItem
from raft_config import config
print(config.CARD_KEY, StockItem.objects.get().left, config.LOGO.read().decode())
"""


def check_settings(run):
    def ask(*words):
        return json.loads(run("raft_config", *words, "--json"))

    values = {setting["name"]: setting["value"] for setting in ask("list")}
    assert values | VALUES == values
    (*_, first) = ask("history", "GOODS_SHOWN")
    assert (first["new"], first["user"]) == (6, "eve")
    planned = [(*schedule["values"], *schedule["reset"]) for schedule in ask("schedule")]
    assert planned == [("SALE_PERCENT",), ("BANNER",)]


def check_share_secret_stock_and_file(run):
    share, rest = run(*SHELL, f"{PRINT_SHARE}\nprint(){PRINT_THE_REST}").splitlines()
    assert share.split() == (SECOND / "share.txt").read_text("utf-8").split()
    assert rest == f"{CARD_KEY} 9 {LOGO.decode()}"


@pytest.mark.parametrize("node_id", "abc")
def test_each_node_of_the_first_release_keeps_everything(tmp_path, node_id):
    check_settings(MigratedNode(tmp_path, node_id, (FIRST / f"{node_id}.sql").read_text("utf-8")))


@pytest.mark.parametrize("node_id", "abc")
def test_each_node_of_the_second_release_keeps_everything(tmp_path, node_id):
    run = MigratedNode(tmp_path, node_id, (SECOND / f"{node_id}.sql").read_text("utf-8"))
    check_settings(run)
    check_share_secret_stock_and_file(run)
    assert "Everything is in order." in run("raft_verify", "--local")


def test_backup_of_the_second_release_restores_everything(tmp_path):
    run = MigratedNode(tmp_path, "a", nodes=1)
    run("raft_restore", str(SECOND / "settings.backup"), "--yes")
    check_settings(run)
    check_share_secret_stock_and_file(run)
