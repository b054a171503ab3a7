"""What 07aabd2 (0.1.0) left opens whole: a dict, Enums, overlapping plans, counts, permissions."""

from __future__ import annotations

import json
from datetime import datetime, timezone
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for

from .cluster_databases import SHELL
from .migrated import MigratedNode
from .test_cluster_upgrade import check_share_secret_stock_and_file
from .test_team_upgrade import counts_of

pytestmark = pytest.mark.long

DATA = Path(__file__).parent / "07aabd2.cluster"
FACTS = json.loads((DATA / "facts.json").read_text("utf-8"))

PRINT_VALUES = """
from raft_config import config
from tests.upgrade.plans_site import Mode
print(config.TIERS, config.MODE == Mode.FAST)
"""

PRINT_GRANTS = """
from django.contrib.auth.models import User
users = User.objects.filter(is_superuser=False, is_staff=True)
print(sum(user.has_perm(f"raft_config.{user.username}") for user in users), len(users))
"""


def opened(folder, name, *, nodes, node_id="a"):
    """A minute after the release has stopped."""
    sql = (DATA / f"{name}.sql").read_text("utf-8") if name else ""
    node = MigratedNode(folder, node_id, sql, nodes, settings_module="tests.upgrade.plans_site")
    node.set_clock(FACTS["alone" if name == "alone" else "cluster"]["written_at"] + 60)
    return node


def check_values(node, facts):
    # That release sorted the keys, and what is stored stays as it is.
    assert node(*SHELL, PRINT_VALUES) == "{'100': 8, '20': 4, '5': 2} True\n"
    assert [request["number"] for request in node.ask("requests")] == facts["requests"]
    check_share_secret_stock_and_file(node)


def test_follower_keeps_its_values_its_counts_and_each_granted_permission(tmp_path):
    node = opened(tmp_path, "b", nodes=3, node_id="b")
    check_values(node, FACTS["cluster"])
    rollout = node.ask("rollout", "SUPPORT_EMAIL")
    assert (rollout["state"], rollout["step"]) == ("running", 1)
    assert (rollout["new"]["requests"], rollout["old"]["requests"]) == counts_of(FACTS["cluster"])
    kept, granted = map(int, node(*SHELL, PRINT_GRANTS).split())
    assert kept == granted >= 57
    assert "Everything is in order." in node("raft_verify", "--local")


def test_backup_restores_the_values(tmp_path):
    node = opened(tmp_path, "", nodes=1)
    node("raft_restore", str(DATA / "settings.backup"), "--yes")
    check_values(node, FACTS["cluster"])


def test_overlapping_plans_apply_as_that_release_would_have_applied_them(tmp_path):
    node = opened(tmp_path, "alone", nodes=1)
    node.execute(f"UPDATE raft_config_node SET home = '{node.database.stat().st_ino}'")  # noqa: S608
    for month, day, postage in ((3, 1, 0), (3, 2, 2), (3, 3, 2), (3, 4, 5), (4, 1, 8)):
        node.set_clock(datetime(2999, month, day, 12, tzinfo=timezone.utc).timestamp())
        with node.driven():
            wait_for(lambda postage=postage: node.ask("get", "POSTAGE")["value"] == postage)
