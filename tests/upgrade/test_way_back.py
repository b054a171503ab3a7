"""A site with scheduled values is upgraded from the real releases 2.0 and 3.0, and goes back."""

import json
import sys

import pytest

from tests.support.project import Project
from tests.support.releases import ROOT, code_of

SCRIPT = """
import json, time_machine
from datetime import datetime, timezone
from raft_config import Conditional, config, history, proposals
from raft_config.node.node import get_node

def year(number):
    return datetime(2090 + number, 1, 1, tzinfo=timezone.utc)

{lines}
spans = history.timeline("MAX_ITEMS").spans
print(json.dumps([[span.state.value, dict(span.state.cases)] for span in spans]))
"""


@pytest.mark.slow
@pytest.mark.parametrize("commit", ["ce7fa11a", "892ce6d8"])
def test_each_release_follows_and_edits_what_the_other_has_scheduled(tmp_path, commit):
    last_release = code_of(commit, tmp_path / "release")
    site = Project(tmp_path)

    def timeline_after(code, *lines):
        site.environment["PYTHONPATH"] = f"{code}:{tmp_path}"
        output = site.manage("shell", "-v0", "-c", SCRIPT.format(lines="\n".join(lines)))
        return json.loads(output.splitlines()[-1])

    timeline_after(
        last_release,
        "from django.core.management import call_command; call_command('migrate')",
        "config.MAX_ITEMS = Conditional(20, {'staff': 1})",
        "config.set('MAX_ITEMS', 30, apply_at=year(1))",
    )
    assert timeline_after(
        ROOT,
        "config.set('MAX_ITEMS', 40, apply_at=year(2))",
        "config.set('MAX_ITEMS', 50, apply_at=year(3))",
        "config.MAX_ITEMS = Conditional(20, {'staff': 2})",
    ) == [[value, {"staff": 2}] for value in (20, 30, 40, 50)]
    timeline_after(
        last_release,
        "own_rules = {'MAX_ITEMS': Conditional(50, {'staff': 9})}",
        "proposals.edit_schedule(history.scheduled()[-1].schedule_id, own_rules)",
    )
    assert timeline_after(ROOT, "config.MAX_ITEMS = Conditional(20, {'staff': 3})") == [
        *([value, {"staff": 3}] for value in (20, 30, 40)),
        [50, {"staff": 9}],
    ]

    timeline_after(
        ROOT,
        "time_machine.travel(year(1)).start()",
        "get_node().tick()",
        # The steps of docs/deploy/upgrading.md.
        "from django.core.management import call_command",
        "schedule_id = str(history.scheduled()[0].schedule_id)",
        "call_command('raft_config', 'edit', schedule_id, f'--apply-at={year(2)}')",
        "call_command('raft_snapshot')",
    )
    assert timeline_after(
        last_release,
        "time_machine.travel(year(2)).start()",
        "get_node().tick()",
    ) == [[40, {"staff": 3}], [50, {"staff": 9}]]
    site.manage("raft_verify")
    site.manage("raft_config", "history")
    last_index = "print(json.dumps(get_node().state.last_log_index)); raise SystemExit"
    indexes = [
        timeline_after(code, "get_node().tick()", last_index) for code in (ROOT, last_release)
    ]
    assert indexes[0] == indexes[1], "two releases on one database append nothing at a tick"
    export = site.run_process([sys.executable, "-m", "django", "raft_config", "export"])
    site.write("export.json", export.stdout)
    site.manage("raft_config", "reset", "MAX_ITEMS")
    site.manage("raft_config", "import", "export.json")
    assert timeline_after(last_release)[0] == [40, {"staff": 3}]
