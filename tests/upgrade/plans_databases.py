"""Makes what 07aabd2 (0.1.0) left: the team's work, a dict, Enums, plans and permissions.

Run it like `team_databases`, in a checkout of that commit.
"""

from __future__ import annotations

import shlex
import sys
from pathlib import Path

import team_databases
from cluster_databases import SHELL, manage

from benchmarks.nodes import Nodes

COMMANDS = (
    """set 'TIERS={"5": 2, "20": 4, "100": 8}'""",
    "set MODE=fast OTHER_MODE=turbo",  # that release took any string
    "set POSTAGE=2 --apply-at=2999-03-02T00:00Z --expires-at=2999-03-04T00:00Z",
    "set POSTAGE=0 --apply-at=2999-03-01T00:00Z --expires-at=2999-03-03T00:00Z",
    "set POSTAGE=7 --apply-at=2999-04-01T00:00Z",
    "set POSTAGE=8 --apply-at=2999-04-01T00:00Z",
)

GRANT_EACH_PERMISSION = """
from django.contrib.auth.models import Permission, User
for permission in Permission.objects.filter(content_type__app_label="raft_config"):
    User.objects.create_user(permission.codename, is_staff=True).user_permissions.add(permission)
"""


def work(nodes: Nodes, data: Path) -> dict:
    for node in nodes.cluster.nodes:
        manage(nodes, node.node_id, *SHELL, GRANT_EACH_PERMISSION)
    for command in COMMANDS:
        manage(nodes, "a", "raft_config", *shlex.split(command))
    return team_databases.work(nodes, data)


if __name__ == "__main__":
    team_databases.main(Path(sys.argv[1]).resolve(), work, "plans_site")
