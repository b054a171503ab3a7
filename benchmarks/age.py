"""The part of `growth` about old sites: real nodes on SQLite, whose history is at its limit.

"Memory" is the most that a transaction of any process has added to that process; for a command, its
peak above that of `manage.py check`. "Lock" is the longest transaction, and in brackets the most
processor time of one. It needs Linux, and 15 GB of disk.
"""

from __future__ import annotations

import json
import os
import random
import subprocess
import sys
import time
from collections.abc import Iterable

from demo_site import processes
from demo_site.cluster import Node

from .nodes import Nodes, running, wait_for

SITES = {"list": "a list of 50 kB", "pictures": "156 pictures of 500 kB"}
PICTURES = 156
JOIN_SECONDS = 1800.0


def show_sites(
    sites: Iterable[str], sizes: Iterable[int], changes: int, *, only_writes: bool
) -> None:
    """Print a table of these sites, with each number of nodes."""
    print(f"\n| after {changes:,} changes | | memory | lock | takes |\n|---|---|---|---|---|")
    for site in sites:
        for size in sizes:
            with running(size, spare=1, settings_module="benchmarks.age_settings") as nodes:
                _show_site(nodes, site, changes, only_writes=only_writes)


def _show_site(nodes: Nodes, site: str, changes: int, *, only_writes: bool) -> None:
    members, writer = nodes.cluster.nodes, nodes.cluster.node(nodes.wait_for_leader())
    title = f"{SITES[site]}, {len(members)} node(s)"

    def change(first: int, last: int) -> None:
        arguments = {"site": site, "numbers": [first, last, changes]}
        answer = nodes.agents[writer.node_id].ask(call=f"{__name__}.write", arguments=arguments)
        assert "error" not in answer, answer

    _costs(members)
    change(0, changes)
    size = sum(file.stat().st_size for file in writer.folder.glob("*.sqlite3"))
    print(f"| {title}: {size / 1e6:.0f} MB | a write | {_costs(members)} | |", flush=True)
    if only_writes:
        return

    def has_joined() -> bool:
        change(changes, changes + 1)
        applied = nodes.agents[writer.node_id].ask()["applied"]
        time.sleep(1)
        return bool(nodes.agents[newcomer].ask().get("applied", 0) >= applied)

    newcomer, begun = nodes.grow(), time.monotonic()
    wait_for(has_joined, JOIN_SECONDS)
    seconds = time.monotonic() - begun
    print(f"| | the members during a join | {_costs(members)} | |")
    print(f"| | the node that joins | {_costs(nodes.cluster.nodes[-1:])} | {seconds:.0f} s |")

    usual, _ = _manage(nodes, writer, "check")
    for words in (
        ("raft_verify",),
        ("raft_backup", "backup"),
        ("raft_restore", "backup", "--replace", f"--confirm=replace {writer.node_id}"),
    ):
        memory, seconds = _manage(nodes, writer, *words)
        print(f"| | `{words[0]}` | {memory - usual:.0f} MB | | {seconds:.0f} s |", flush=True)


def write(site: str, numbers: list[int]) -> None:
    """In a node's agent: make the changes from one number to another, of so many in all."""
    from django.core.files.base import ContentFile  # noqa: PLC0415

    from raft_config import config  # noqa: PLC0415 - needs Django set up

    first, last, total = numbers
    dice = random.Random(first)  # noqa: S311 - no secret
    addresses = "\n".join(".".join(map(str, dice.randbytes(4))) for _ in range(3500))
    for number in range(first, last):
        if site == "list":
            config.set("BLOCKED", f"{addresses}\n{number}", timeout_seconds=60)
        elif number % max(1, total // PICTURES) or number // max(1, total // PICTURES) >= PICTURES:
            config.set("BLOCKED", str(number), timeout_seconds=60)
        else:
            picture = ContentFile(dice.randbytes(500_000), name="picture.bin")
            config.set("PICTURE", picture, timeout_seconds=60)


def _costs(members: Iterable[Node]) -> str:
    """The highest costs that these nodes have noted since the last call, as two cells."""
    found = [[0.0, 0.0, 0.0]]
    for file in (node.folder / "costs" for node in members):
        if file.exists():
            found += map(json.loads, file.read_text().splitlines())
            file.unlink()
    memory, seconds, processor = map(max, zip(*found, strict=True))
    return f"{memory:.0f} MB | {seconds:.2f} s ({processor:.2f} s)"


def _manage(nodes: Nodes, node: Node, *words: str) -> tuple[float, float]:
    """Run a command; return its peak of memory in MB, and its seconds."""
    begun = time.monotonic()
    with subprocess.Popen(  # noqa: S603 - our own command
        [sys.executable, str(processes.ROOT / "manage.py"), *words],
        cwd=node.folder,
        env={**os.environ, **nodes.cluster.environment(node), "NO_PROBE": "1"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as process:
        assert process.stdout is not None
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
    assert status == 0, output
    return usage.ru_maxrss / 1000, time.monotonic() - begun
