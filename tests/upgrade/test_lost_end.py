"""The advice of the changelog for a roll-out whose end 0.5.0 has dropped."""

import re
import shlex

import pytest

from ..support.project import ROOT, Project
from ..support.releases import code_of

pytestmark = pytest.mark.long

RELEASE_0_5_0 = "4feb6508"
PAGE = (ROOT / "CHANGELOG.md").read_text("utf-8")
(ADVICE,) = re.findall(r"`manage.py (raft_config set NEW_CHECKOUT .+?)`", PAGE)

ROLL_OUT = """
from datetime import timedelta
from django.utils import timezone
from raft_config import history, rollouts
end = timezone.now() + timedelta(days=3)
rollouts.start("NEW_CHECKOUT", True, [("superuser", "9d"), ("staff", "9d")], expires_at=end)
for _ in range(%d):
    rollouts.next_step("NEW_CHECKOUT")
assert history.timeline("NEW_CHECKOUT").spans[0].end is None
"""
PRINT_NOW_AND_AFTER_THE_END = """
import time, time_machine
from raft_config import config
from raft_config.node.node import get_node
print(config.context(staff=True).NEW_CHECKOUT)
with time_machine.travel(time.time() + 4 * 24 * 3600):
    get_node().tick()
    print(config.context(staff=True).NEW_CHECKOUT)
"""


@pytest.fixture(params=[1, 2], ids=["running", "finished"])
def site(request, tmp_path, tmp_path_factory):
    """A site that took one or both steps on 0.5.0, and was upgraded then."""
    site = Project(tmp_path)
    site.configure('RAFT_CONFIG["SETTINGS"]["NEW_CHECKOUT"] = (False,)')
    old_package = tmp_path / "raft_config"  # Python searches the project's folder first
    old_package.symlink_to(code_of(RELEASE_0_5_0, tmp_path_factory.mktemp("old")) / "raft_config")
    site.run("django", "migrate")
    site.run("django", "shell", "-c", ROLL_OUT % request.param)
    old_package.unlink()
    return site


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        (ADVICE, ["True", "False"]),
        (ADVICE.replace("--for-everybody", "--when superuser on"), ["True", "False"]),
        (ADVICE.replace("--apply-at +3d", ""), ["False", "False"]),
    ],
    ids=["plain", "with a rule", "overdue"],
)
def test_earlier_value_returns_at_the_time_of_the_lost_end(site, command, expected):
    site.run("django", *shlex.split(command))

    printed = site.run("django", "shell", "-v0", "-c", PRINT_NOW_AND_AFTER_THE_END)
    assert printed.split() == expected
