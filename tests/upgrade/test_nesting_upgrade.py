"""What 4f8a133b (0.3.0) left means the same: typed lists, nested values, an abridged snapshot."""

from __future__ import annotations

import json
from datetime import datetime, timezone
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for

from .cluster_databases import SHELL
from .migrated import MigratedNode
from .nesting_databases import PRINT_MEANING
from .test_cluster_upgrade import check_share_secret_stock_and_file

pytestmark = pytest.mark.long

DATA = Path(__file__).parent / "4f8a133b.cluster"
FACTS = json.loads((DATA / "facts.json").read_text("utf-8"))

PRINT_HISTORY_OF_BEGUN = """
from django.contrib.auth.models import User
from django.test import Client
client = Client(SERVER_NAME="localhost")
client.force_login(User.objects.get(username="di"))
print(client.get("/admin/raft_config/change/?name=BEGUN&origin=schedule").text)
"""


def opened(folder, name, *, nodes, node_id="a"):
    """A minute after the release has stopped."""
    sql = (DATA / f"{name}.sql").read_text("utf-8") if name else ""
    node = MigratedNode(folder, node_id, sql, nodes, settings_module="tests.upgrade.nesting_site")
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


@pytest.mark.parametrize(("node_id", "is_abridged"), [("a", True), ("b", False)])
def test_node_has_the_same_values_timelines_and_history(tmp_path, node_id, is_abridged):
    node = opened(tmp_path, node_id, nodes=3, node_id=node_id)
    assert meaning(node) == FACTS["cluster"]["meaning"]
    check_share_secret_stock_and_file(node)
    assert [request["number"] for request in node.ask("requests")] == FACTS["cluster"]["requests"]
    report = node("raft_verify", "--local")
    assert "Everything is in order." in report
    assert ("match their checksums" in report) is is_abridged


def test_backup_restores_the_same_values_timelines_and_history(tmp_path):
    node = opened(tmp_path, "", nodes=1)
    node("raft_restore", str(DATA / "settings.backup"), "--yes")
    found = meaning(node)
    found["changes"] = [row for row in found["changes"] if not row[3].startswith("Restored from")]
    assert found == FACTS["cluster"]["meaning"]
    check_share_secret_stock_and_file(node)


def test_nested_and_undone_values_end_as_that_release_has_forecast(alone):
    assert meaning(alone) == FACTS["alone"]["meaning"]
    for day, expected in (
        (2, {"BEGUN": 0, "NESTED": 50}),
        (4, {"NESTED": 70}),
        (6, {"NESTED": 50}),
        (11, {"NESTED": 20, "UNDONE": 20, "RESUMED": 20}),
        (21, {"NESTED": 0, "UNDONE": 0, "RESUMED": 0}),
    ):
        alone.set_clock(datetime(2999, 9, day, tzinfo=timezone.utc).timestamp())

        def is_as_expected(expected=expected):
            values = {row["name"]: row["value"] for row in alone.ask("list")}
            return expected.items() <= values.items()

        with alone.driven():
            wait_for(is_as_expected)
    assert "Everything is in order." in alone("raft_verify", "--local")


def test_history_shows_the_end_of_a_scheduled_value_that_began_in_that_release(alone):
    assert "2999" in alone(*SHELL, PRINT_HISTORY_OF_BEGUN)
