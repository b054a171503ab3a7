"""What 3.0.0 left still says which scheduled values keep the rules of their setting."""

import json
from pathlib import Path

import pytest

from .cluster_databases import SHELL
from .migrated import opened

pytestmark = pytest.mark.long

DATA = Path(__file__).parent / "3.0.0.cluster"

PRINT_VALUES = """
import json
from datetime import datetime, timezone
from raft_config import config

days = [datetime(2999, 9, day, tzinfo=timezone.utc) for day in (2, 11, 21, 26)]
readers = [[config.at(day).context(plan=plan) for plan in ("free", "pro")] for day in days]
print(json.dumps({
    "SEGMENT": [[reader.SEGMENT for reader in pair] for pair in readers],
    "BEGUN": [config.context(plan=plan).BEGUN for plan in ("free", "pro")],
}))
"""
AS_LEFT = {"SEGMENT": [[10, 11], [30, 11], [40, 11], [30, 11]], "BEGUN": [3, 2]}
AFTER_EDIT = {"SEGMENT": [[10, 12], [30, 11], [40, 11], [30, 11]], "BEGUN": [3, 2]}


def values_of(node):
    return json.loads(node(*SHELL, PRINT_VALUES))


def check_that_only_the_plain_value_follows_an_edit(node):
    assert values_of(node) == AS_LEFT
    node("raft_config", "set", "SEGMENT", "10", "--when", "plan is pro", "12")
    assert values_of(node) == AFTER_EDIT


def test_single_site_keeps_its_marks(tmp_path):
    node = opened(DATA, tmp_path, "alone", nodes=1)
    check_that_only_the_plain_value_follows_an_edit(node)


def test_backup_keeps_its_marks(tmp_path):
    node = opened(DATA, tmp_path, "", nodes=1)
    node("raft_restore", str(DATA / "settings.backup"), "--yes")
    check_that_only_the_plain_value_follows_an_edit(node)


@pytest.mark.parametrize("node_id", ["a", "b"])
def test_snapshot_and_log_of_a_member_match_its_values(tmp_path, node_id):
    node = opened(DATA, tmp_path, node_id, nodes=3, node_id=node_id)
    assert values_of(node) == AS_LEFT
    assert "Everything is in order." in node("raft_verify", "--local")
