"""How long a change takes into every web process of several containers that share a PostgreSQL.

    tests/postgres.sh python -m benchmarks.reach

A gunicorn with its own temporary folder stands in for a container. The time runs from the call of
`config.set` in another process until the last of them has called a receiver of `config_changed`.
Every other change is made without its notification, as MySQL and a pooler have it.
"""

from __future__ import annotations

import argparse
import os
import random
import socket
import statistics
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

from .new_project import WITH_APP, Project, new_project

ON_POSTGRESQL = """
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}}
"""

RECEIVER = """
import os, time
from raft_config import config
from raft_config.signals import config_changed

def report(new_value, **_):
    os.write(1, f"{new_value} {time.time()}\\n".encode())

config_changed.connect(report)
report(config.MAX_ITEMS)
"""

EDITOR = """
import sys, time, django
django.setup()
from raft_config import config
from raft_config.storage.vendors import PostgreSQL, Vendor

ways = {"notified": PostgreSQL.announce_change, "looking": Vendor.announce_change}
for line in sys.stdin:
    PostgreSQL.announce_change, value = ways[line.strip()], config.MAX_ITEMS + 1
    begun_at = time.time()
    config.MAX_ITEMS = value
    print(begun_at, flush=True)
"""


def start_container(project: Project, stack: ExitStack, number: int) -> subprocess.Popen[str]:
    """It has loaded the site when this returns."""
    (folder := project.folder / f"container-{number}").mkdir()
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    options = ("-b", address, "--worker-tmp-dir", str(folder))
    quiet = ("--no-control-socket", "--log-level", "error")
    (folder / "gunicorn.py").write_text(f"import tempfile\ntempfile.tempdir = {str(folder)!r}")
    words = ("-m", "gunicorn", "mysite.wsgi", "-c", str(folder / "gunicorn.py"), *options, *quiet)
    container = stack.enter_context(project.start(WITH_APP, *words))
    stack.callback(container.terminate)
    next_line(container)
    return container


def next_line(process: subprocess.Popen[str]) -> float:
    """The time at the end of its next line."""
    assert process.stdout is not None
    return float(process.stdout.readline().split()[-1])


def milliseconds(
    editor: subprocess.Popen[str], way: str, all_of: list[subprocess.Popen[str]]
) -> float:
    """Of one change, at any moment between two looks."""
    time.sleep(random.uniform(0.2, 1.2))  # noqa: S311 - no secret
    print(way, file=editor.stdin, flush=True)
    begun_at = next_line(editor)
    return 1000 * (max(map(next_line, all_of)) - begun_at)


def main() -> None:
    """Print the medians for each number of containers."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--containers", type=int, nargs="+", default=[4, 20])
    parser.add_argument("--changes", type=int, default=15)
    options = parser.parse_args()
    if "raft_config_postgres" not in os.environ.get("PGHOST", ""):
        sys.exit("This needs a PostgreSQL of its own: start it with tests/postgres.sh.")
    with new_project() as project, ExitStack() as stack:
        for name, more in (("with_app.py", ON_POSTGRESQL), ("wsgi.py", RECEIVER)):
            path = Path(project.folder, "mysite", name)
            path.write_text(path.read_text() + more)
        project.run(WITH_APP, "manage.py", "migrate")
        editor = stack.enter_context(project.start(WITH_APP, "-c", EDITOR))
        containers: list[subprocess.Popen[str]] = []
        for count in sorted(options.containers):
            containers += [
                start_container(project, stack, n) for n in range(len(containers), count)
            ]
            milliseconds(editor, "notified", containers)  # the first change imports code
            pairs = [
                [milliseconds(editor, way, containers) for way in ("notified", "looking")]
                for _ in range(options.changes)
            ]
            notified, looking = zip(*pairs, strict=True)
            print(
                f"{count} gunicorn servers: {statistics.median(notified):.0f} ms (longest "
                f"{max(notified):.0f}); without notifications {statistics.median(looking):.0f} ms"
            )


if __name__ == "__main__":
    main()
