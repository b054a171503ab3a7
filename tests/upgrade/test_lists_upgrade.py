"""What 8a2b8e88 (0.2.0) left means the same: lists, conditions, a masked value, edited plans."""

from __future__ import annotations

import json
from datetime import datetime, timezone
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for

from .cluster_databases import SHELL
from .lists_databases import PASSWORD, PRINT_MEANING
from .migrated import MigratedNode
from .test_cluster_upgrade import check_share_secret_stock_and_file

pytestmark = pytest.mark.long

DATA = Path(__file__).parent / "8a2b8e88.cluster"
FACTS = json.loads((DATA / "facts.json").read_text("utf-8"))

PRINT_HISTORY_FOR_A_VIEWER = """
from django.contrib.auth.models import Permission, User
from django.test import Client
user = User.objects.create_user("viewer", is_staff=True)
user.user_permissions.add(Permission.objects.get(codename="view_storedvalue"))
client = Client(SERVER_NAME="localhost")
client.force_login(user)
for page in ("change/?q=SMTP", "change/diff/?from=1"):
    print(client.get(f"/admin/raft_config/{page}").text)
"""


def opened(folder, name, *, nodes, node_id="a"):
    """A minute after the release has stopped."""
    sql = (DATA / f"{name}.sql").read_text("utf-8") if name else ""
    node = MigratedNode(folder, node_id, sql, nodes, settings_module="tests.upgrade.lists_site")
    node.set_clock(FACTS["alone" if name == "alone" else "cluster"]["written_at"] + 60)
    return node


@pytest.fixture
def alone(tmp_path):
    """Upgraded in place: the file is the one in which the release was at home."""
    node = opened(tmp_path, "alone", nodes=1)
    node.execute(f"UPDATE raft_config_node SET home = '{node.database.stat().st_ino}'")  # noqa: S608
    return node


def meaning(node):
    return json.loads(node(*SHELL, PRINT_MEANING))


@pytest.mark.parametrize("node_id", "ab")
def test_node_has_the_same_values_plans_and_history(tmp_path, node_id):
    node = opened(tmp_path, node_id, nodes=3, node_id=node_id)
    assert meaning(node) == FACTS["cluster"]["meaning"]
    check_share_secret_stock_and_file(node)
    assert [request["number"] for request in node.ask("requests")] == FACTS["cluster"]["requests"]
    assert "Everything is in order." in node("raft_verify", "--local")


def test_backup_restores_the_same_values_plans_and_history(tmp_path):
    node = opened(tmp_path, "", nodes=1)
    node("raft_restore", str(DATA / "settings.backup"), "--yes")
    found = meaning(node)
    found["changes"] = [row for row in found["changes"] if not row[3].startswith("Restored from")]
    assert found == FACTS["cluster"]["meaning"]
    check_share_secret_stock_and_file(node)


def test_edited_and_continued_plans_apply_as_that_release_has_forecast(alone):
    assert meaning(alone) == FACTS["alone"]["meaning"]
    for month, day, name, value in (
        (2, 2, "BONUS", 0),
        (5, 2, "DISCOUNT", 20),
        (5, 4, "DISCOUNT", 50),
        (5, 6, "DISCOUNT", 20),
        (5, 11, "DISCOUNT", 0),
        (7, 2, "BONUS", 6),
        (7, 6, "BONUS", 0),
    ):
        alone.set_clock(datetime(2999, month, day, tzinfo=timezone.utc).timestamp())
        with alone.driven():
            wait_for(lambda name=name, value=value: alone.ask("get", name)["value"] == value)
    assert "Everything is in order." in alone("raft_verify", "--local")


def test_masked_value_stays_masked_when_its_declaration_is_gone(alone):
    alone.environment["RENAMED"] = "yes"
    pages = alone(*SHELL, PRINT_HISTORY_FOR_A_VIEWER)
    assert "SMTP_PASSWORD" in pages
    assert PASSWORD not in pages
    assert "first-sesame" not in pages
