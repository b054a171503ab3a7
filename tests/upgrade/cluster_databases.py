"""Makes the databases of three nodes that an earlier version left, with the code of that version.

    git worktree add /tmp/earlier c26f1b8
    cd /tmp/earlier
    PYTHONPATH=. CHECKOUT/.venv/bin/python CHECKOUT/tests/upgrade/cluster_databases.py FOLDER

FOLDER then has `a.sql`, `b.sql`, `c.sql`, a backup, and the users who had a share. They are never
made again: each later version has to open them. 5bdf925 ran only the first six commands.
"""

from __future__ import annotations

import os
import shlex
import sqlite3
import subprocess
import sys
import tempfile
from base64 import b64encode
from contextlib import closing
from dataclasses import fields
from pathlib import Path

from benchmarks.nodes import MeasuredCluster, Nodes, free_ports, wait_for
from demo_site import cluster as clusters

SECRET = "the nodes of tests/upgrade share it"

CARD_KEY = "key-4711"

COMMANDS = (
    "raft_config set SHOP_NAME=Bakery GOODS_SHOWN=6 --user=eve",
    "raft_config set SALE=true --comment=Opening",
    "raft_config set CARD_KEY -",
    "raft_config reset GOODS_SHOWN",
    "raft_config set BANNER=Closed --expires-at=2999-12-31T00:00Z",
    "raft_config set SALE_PERCENT=30 --apply-at=2999-12-24T18:00Z",
    "raft_config set ACCENT_COLOUR '#000000' --when '30 %' '#ff0000'",
    "raft_config set LOGO 'data:image/svg+xml;name=logo.svg;base64,{logo}'",
    "raft_config set SHOP_NAME=Never --apply-at=2999-01-01T00:00Z",
)

LOGO = b'<svg xmlns="http://www.w3.org/2000/svg" width="8" height="8"><circle r="4"/></svg>'

SHELL = ("shell", "--verbosity=0", "--command")

CANCEL_AND_SELL = """
from raft_config import history, proposals, replicate
proposals.cancel_schedule(history.scheduled()[0].schedule_id)
replicate("stock", {"article": "Rye bread", "count": 2})
"""

SELL = """
from raft_config import replicate
replicate("stock", {"article": "Rye bread", "count": 1})
"""

PRINT_SHARE = """
from django.contrib.auth.models import User
from raft_config import config
for number in range(100):
    if config.context(user=User(username=f"user{number}")).ACCENT_COLOUR == "#ff0000":
        print(number, end=" ")
"""


def manage(nodes: Nodes, node_id: str, *words: str) -> str:
    """Run a command on a node; return what it prints."""
    environment = nodes.cluster.environment(nodes.cluster.node(node_id))
    return subprocess.run(  # noqa: S603 - our own command
        [sys.executable, "manage.py", *words],
        env={**os.environ, **environment},
        input=CARD_KEY,
        text=True,
        check=True,
        stdout=subprocess.PIPE,
    ).stdout


def planned_cluster(folder: Path, nodes: int, **more: str) -> MeasuredCluster:
    planned = clusters.plan(clusters.Request(folder, nodes=nodes, port=free_ports(nodes)))
    facts = {field.name: getattr(planned, field.name) for field in fields(planned)}
    return MeasuredCluster(**{**facts, "secret": SECRET}, **more)


def dump(node_folder: Path, file: Path) -> None:
    with closing(sqlite3.connect(node_folder / "db.sqlite3")) as found:
        found.execute("UPDATE auth_user SET password = '!'")
        text = "\n".join(found.iterdump())
    file.write_text(f"{text}\n", "utf-8")


def main(folder: Path) -> None:
    """Let three nodes live, and keep what they leave."""
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as data:
        nodes = Nodes(planned_cluster(Path(data), 3))
        try:
            live(nodes)
            manage(nodes, "a", "raft_backup", str(folder / "settings.backup"))
            (folder / "share.txt").write_text(manage(nodes, "b", *SHELL, PRINT_SHARE), "utf-8")
        finally:
            nodes.close()
        for node in nodes.cluster.nodes:
            dump(node.folder, folder / f"{node.node_id}.sql")


def live(nodes: Nodes) -> None:
    """Change settings on each node, so that there is a snapshot, and a log after it."""
    names = [node.node_id for node in nodes.cluster.nodes]
    logo = b64encode(LOGO).decode()
    for number, command in enumerate(COMMANDS):
        manage(nodes, names[number % len(names)], *shlex.split(command.format(logo=logo)))
    manage(nodes, "a", *SHELL, CANCEL_AND_SELL)
    for node_id in names:
        manage(nodes, node_id, "raft_snapshot")
    manage(nodes, "a", "raft_config", "set", "CURRENCY=$")
    manage(nodes, names[1 % len(names)], *SHELL, SELL)
    wait_for(nodes.are_level)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
