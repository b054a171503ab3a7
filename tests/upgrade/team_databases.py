"""Makes what 16947b0 left in the middle of a team's work, with the code of that version.

    git worktree add /tmp/earlier 16947b0
    cd /tmp/earlier
    export PYTHONPATH=.:CHECKOUT/tests/upgrade
    CHECKOUT/.venv/bin/python CHECKOUT/tests/upgrade/team_databases.py FOLDER

FOLDER then has what `cluster_databases` makes, `alone.sql` of a single node, and `facts.json`.
They are never made again: each later version has to open them.
"""

from __future__ import annotations

import json
import shlex
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from subprocess import CalledProcessError

import requests
from cluster_databases import PRINT_SHARE, SHELL, dump, live, manage, planned_cluster

from benchmarks.nodes import Nodes, wait_for

ADD_USERS = """
from django.contrib.auth.models import User
for name in ("ada", "bob"):
    User.objects.create_superuser(name)
"""

WHILE_THE_RECEIVER_IS_DOWN = (
    "set PRICE_PER_KILO on --when staff on --user=ada",
    "switch-off PRICE_PER_KILO --user=bob --comment=Broken",
    "set DELIVERY_FEE 9 --user=ada --comment=Greed",
    "decline {newest} --user=bob --comment=No",
    "set DELIVERY_FEE 4 --expires-at=2999-06-01T00:00Z --user=ada --comment=Petrol",
    "rollout MINIMUM_ORDER 15 --step staff 1d --step '20 %' 2d --user=ada --comment=Boxes",
    "rollout SUPPORT_EMAIL new@example.com --step '50 %' 1h --step '80 %' 1d --user=ada",
)

VISITORS = 300


def ask(nodes: Nodes, *words: str):
    return json.loads(manage(nodes, "a", "raft_config", *words, "--json"))


def work(nodes: Nodes, data: Path) -> dict:
    """Return what the site itself says in the end."""
    names = [node.node_id for node in nodes.cluster.nodes]
    for name in names:
        manage(nodes, name, *SHELL, ADD_USERS)
    wait_for(lambda: "audit: 0 waiting" in manage(nodes, "a", "raft_config", "notify"))
    (data / "receiver is down").touch()
    for number, command in enumerate(WHILE_THE_RECEIVER_IS_DOWN):
        newest = ask(nodes, "requests")[-1]["number"] if "{newest}" in command else None
        words = shlex.split(command.format(newest=newest))
        with suppress(CalledProcessError):  # the exit code of a request
            manage(nodes, names[number % len(names)], "raft_config", *words)
    wait_for(nodes.are_level)
    has_new_value = []
    for visitor in range(VISITORS):
        url = nodes.cluster.nodes[visitor % len(names)].site_url
        page = requests.get(url, cookies={"raft_config_visitor": f"visitor-{visitor}"}, timeout=30)
        has_new_value += [visitor] * ("new@example.com" in page.text)

    def is_counted():
        found = ask(nodes, "rollout", "SUPPORT_EMAIL")
        return found["new"]["requests"] + found["old"]["requests"] == VISITORS

    wait_for(is_counted)
    return {
        "written_at": time.time(),
        "has_new_value": has_new_value,
        "requests": [request["number"] for request in ask(nodes, "requests")],
        "share": manage(nodes, "a", *SHELL, PRINT_SHARE).split(),
    }


def main(folder: Path, work=work, site: str = "team_site") -> None:
    """Let a single node and three nodes do the same work, and keep what they leave."""
    folder.mkdir(parents=True, exist_ok=True)
    facts = {}
    for name, size in (("alone", 1), ("cluster", 3)):
        with tempfile.TemporaryDirectory() as data:
            nodes = Nodes(planned_cluster(Path(data), size, settings_module=site))
            try:
                live(nodes)
                facts[name] = work(nodes, Path(data))
                if size > 1:
                    manage(nodes, "a", "raft_backup", str(folder / "settings.backup"))
            finally:
                nodes.close()
            for node in nodes.cluster.nodes:
                dump(node.folder, folder / f"{node.node_id if size > 1 else name}.sql")
    (folder / "facts.json").write_text(f"{json.dumps(facts)}\n", "utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
