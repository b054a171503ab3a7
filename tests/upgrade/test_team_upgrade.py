"""What 16947b0 left in the middle of a team's work opens whole, and the work goes on."""

from __future__ import annotations

import json
import sqlite3
from contextlib import closing
from datetime import datetime, timezone
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for

from .cluster_databases import SHELL
from .migrated import MigratedNode
from .test_cluster_upgrade import check_settings, check_share_secret_stock_and_file

pytestmark = pytest.mark.long

THIRD = Path(__file__).parent / "16947b0.cluster"
FACTS = json.loads((THIRD / "facts.json").read_text("utf-8"))

PRINT_WHO_HAS_THE_NEW_VALUE = """
from django.test import Client
for visitor in range(300):
    client = Client(SERVER_NAME="localhost")
    client.cookies["raft_config_visitor"] = f"visitor-{visitor}"
    if b"new@example.com" in client.get("/").content:
        print(visitor)
"""

PRINT_FLAG_FOR_STAFF = """
from django.contrib.auth.models import User
from raft_config import config
print(config.context(user=User(username="cook", is_staff=True)).PRICE_PER_KILO)
"""


def opened(folder, name, *, facts, nodes, node_id="a"):
    """A minute after the release has stopped."""
    sql = (THIRD / f"{name}.sql").read_text("utf-8") if name else ""
    node = MigratedNode(folder, node_id, sql, nodes, settings_module="tests.upgrade.team_site")
    node.set_clock(facts["written_at"] + 60)
    return node


@pytest.fixture
def alone(tmp_path):
    """Upgraded in place: the file is the one in which the release was at home."""
    node = opened(tmp_path, "alone", facts=FACTS["alone"], nodes=1)
    node.execute(f"UPDATE raft_config_node SET home = '{node.database.stat().st_ino}'")  # noqa: S608
    return node


def check_open_work(node, facts):
    check_settings(node)
    check_share_secret_stock_and_file(node)
    assert [request["number"] for request in node.ask("requests")] == facts["requests"]
    assert node.ask("get", "PRICE_PER_KILO")["switched_off"]
    rollout = node.ask("rollout", "SUPPORT_EMAIL")
    assert (rollout["state"], rollout["step"], len(rollout["steps"])) == ("running", 1, 2)
    return rollout["new"]["requests"], rollout["old"]["requests"]


def counts_of(facts):
    return len(facts["has_new_value"]), 300 - len(facts["has_new_value"])


@pytest.mark.parametrize("node_id", "abc")
def test_each_node_of_the_third_release_keeps_everything(tmp_path, node_id):
    facts = FACTS["cluster"]
    node = opened(tmp_path, node_id, facts=facts, nodes=3, node_id=node_id)
    assert check_open_work(node, facts) == counts_of(facts)
    assert "Everything is in order." in node("raft_verify", "--local")


def test_backup_of_the_third_release_restores_the_open_work(tmp_path):
    node = opened(tmp_path, "", facts=FACTS["cluster"], nodes=1)
    node("raft_restore", str(THIRD / "settings.backup"), "--yes")
    check_open_work(node, FACTS["cluster"])


def test_rollout_goes_on_with_its_visitors_once_this_release_has_seen_no_harm(alone):
    facts = FACTS["alone"]
    alone.set_clock(facts["written_at"] + 2 * 3600)
    for _ in range(2):  # each process stores its counts when it ends
        alone(*SHELL, PRINT_WHO_HAS_THE_NEW_VALUE)
    with alone.driven():
        wait_for(lambda: alone.ask("rollout", "SUPPORT_EMAIL")["step"] == 2)
    have_it = {*map(int, alone(*SHELL, PRINT_WHO_HAS_THE_NEW_VALUE).split())}
    assert have_it > {*facts["has_new_value"]}
    alone.ask("rollout", "SUPPORT_EMAIL", "--take-back")
    assert alone.ask("get", "SUPPORT_EMAIL")["source"] == "default"


def test_requests_are_approved_a_flag_is_resumed_and_temporary_values_end(alone):
    fee, rollout = map(str, FACTS["alone"]["requests"])
    alone("raft_config", "approve", fee, "--user=ada", accepted=(1,))
    for number in (fee, rollout):
        alone.ask("approve", number, "--user=bob")
    assert alone.ask("get", "DELIVERY_FEE")["value"] == 4
    assert alone.ask("rollout", "MINIMUM_ORDER")["state"] == "running"
    assert alone(*SHELL, PRINT_FLAG_FOR_STAFF) == "False\n"
    alone.ask("resume", "PRICE_PER_KILO")
    assert alone(*SHELL, PRINT_FLAG_FOR_STAFF) == "True\n"

    alone.set_clock(datetime(3000, 1, 1, tzinfo=timezone.utc).timestamp())
    with alone.driven():
        wait_for(lambda: not alone.ask("schedule"))
    values = {setting["name"]: setting["value"] for setting in alone.ask("list")}
    assert (values["DELIVERY_FEE"], values["SALE_PERCENT"]) == (3, 30)
    assert values["BANNER"] == "Fresh bread every morning."
    assert "Everything is in order." in alone("raft_verify", "--local")


def test_messages_are_sent_after_a_move_that_follows_the_upgrade(alone):
    alone.set_clock(FACTS["alone"]["written_at"] + 600)
    alone.ask("notify", "--send")
    moved = alone.database.with_name("moved")
    with closing(sqlite3.connect(alone.database)) as old, closing(sqlite3.connect(moved)) as new:
        old.backup(new)
    moved.replace(alone.database)
    assert alone.ask("notify", "--test")["findings"] == []


def test_messages_that_waited_are_sent_once_and_no_earlier_one_again(alone, tmp_path):
    alone.set_clock(FACTS["alone"]["written_at"] + 600)
    for _ in range(2):
        alone.ask("notify", "--send")
    sent = [json.loads(line) for line in (tmp_path / "messages").read_text().splitlines()]
    assert [(message["type"], message["data"]["changes"][0]["name"]) for message in sent] == [
        ("setting.changed", "PRICE_PER_KILO"),
        ("setting.switched_off", "PRICE_PER_KILO"),
        ("request.open", "DELIVERY_FEE"),
        ("request.declined", "DELIVERY_FEE"),
        ("request.open", "DELIVERY_FEE"),
        ("request.open", "MINIMUM_ORDER"),
        ("setting.changed", "SUPPORT_EMAIL"),
    ]
