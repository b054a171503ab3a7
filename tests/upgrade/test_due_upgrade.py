"""In what 4.0.0 left, a scheduled plain value has the rules of the day on which it is applied."""

import json
from datetime import datetime, timezone
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for

from .cluster_databases import PRINT_SHARE, SHELL
from .migrated import opened

pytestmark = pytest.mark.long

DATA = Path(__file__).parent / "4.0.0.cluster"
FACTS = json.loads((DATA / "facts.json").read_text("utf-8"))

PRINT_VALUES = """
import json
from datetime import datetime, timedelta, timezone
from raft_config import config

def both_plans(name, time):
    return [config.at(time).context(plan=plan).get(name) for plan in ("free", "pro")]

found = {{}}
for name, text in {due_at}.items():
    due = datetime.fromisoformat(text.replace("Z", "+00:00"))
    moment = timedelta(microseconds=1)
    found[name] = [both_plans(name, time) for time in (due - moment, due + moment)]
days = [datetime(2999, 9, day, tzinfo=timezone.utc) for day in (2, 11, 16, 21)]
for name in ("SEGMENT", "NESTED"):
    found[name] = [both_plans(name, day) for day in days]
print(json.dumps(found))
"""
AS_LEFT = {
    "BEGUN": [[1, 4], [3, 4]],
    "RESUMED": [[1, 1], [3, 3]],
    "SEGMENT": [[20, 12], [30, 12], [20, 12], [40, 12]],
    "NESTED": [[7, 8], [5, 8], [5, 8], [5, 8]],
}


def check_values(node, facts):
    printed = node(*SHELL, PRINT_VALUES.format(due_at=facts["due_at"]))
    assert json.loads(printed) == AS_LEFT
    assert node(*SHELL, PRINT_SHARE).split() == facts["share"]


def test_single_site_knows_the_due_times_without_its_plans(tmp_path):
    node = opened(DATA, tmp_path, "alone", nodes=1)
    node.execute("DELETE FROM raft_config_planrecord")  # they would give the same times
    check_values(node, FACTS["alone"])


def test_pending_value_is_applied_with_the_edited_rule(tmp_path):
    node = opened(DATA, tmp_path, "alone", nodes=1)
    node.set_clock(datetime(2999, 9, 2, tzinfo=timezone.utc).timestamp())
    with node.driven():
        wait_for(lambda: "2999-09-01" not in node("raft_config", "schedule"))
    assert node.ask("explain", "SEGMENT", "--with", "plan=free")["value"] == 20
    assert node.ask("explain", "SEGMENT", "--with", "plan=pro")["value"] == 12


def test_backup_has_the_past_and_the_future(tmp_path):
    node = opened(DATA, tmp_path, "", nodes=1)
    node("raft_restore", str(DATA / "settings.backup"), "--yes")
    check_values(node, FACTS["cluster"])


@pytest.mark.parametrize("node_id", ["a", "b"])
def test_snapshot_and_log_of_a_member_match_its_values(tmp_path, node_id):
    node = opened(DATA, tmp_path, node_id, nodes=3, node_id=node_id)
    check_values(node, FACTS["cluster"])
    assert "Everything is in order." in node("raft_verify", "--local")
