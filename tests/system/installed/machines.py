"""The machines of docs/cluster/three-servers.md: folders, each with its own root.

The page's own commands run on them. Programs that would change this system, or load from the
network, have `STAND_INS`.
"""

from __future__ import annotations

import os
import re
import shlex
import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from .site import ROOT, Site, blocks, eventually, follow, stop

PAGE = "docs/cluster/three-servers.md"
HEADINGS = re.findall(r"^## (.+)$", (ROOT / PAGE).read_text(encoding="utf-8"), re.MULTILINE)
_, SHORT, _, SETTINGS, FILES, SECRET, COPY, INSTALL, START, AGREE = HEADINGS[:10]
VALUES, UPGRADE, RENEW, _ = HEADINGS[10:]
STAND_INS = {
    **dict.fromkeys(("apt-get", "useradd", "chown", "systemctl"), "exit 0"),
    "sudo": 'exec "$@"',
    "runuser": 'shift 3; exec "$@"',
    "ssh": 'cd "%(machines)s/${1%%%%.*}/home" && exec sh -c "$2"',
    "pip": "mkdir wheels; cp %(wheel)s wheels/",
    # "python3 -m venv" makes an environment that has the wheel, and what it needs, already.
    "python3": 'test "$2" = venv || exec %(python)s "$@"\n'
    'mkdir -p "$3/bin"; ln -s "$0" "$3/bin/python"; ln -s /bin/true "$3/bin/pip"',
}
NGINX = """
user root;
pid %(root)s/nginx.pid;
daemon off;
error_log stderr;
events {}
http {
access_log off;
%(temporary)s
include %(root)s/etc/nginx/conf.d/*.conf;
}
"""


def make_stand_ins(folder: Path, **given: object) -> None:
    folder.mkdir()
    for name, script in STAND_INS.items():
        (folder / name).write_text(f"#!/bin/sh\n{script % given}\n")
        (folder / name).chmod(0o755)


class Machine:
    """What is below / on a real one is below `root` here."""

    def __init__(self, root: Path, stand_ins: Path) -> None:
        self.root = root
        path = f"{stand_ins}:{root}/usr/local/bin:{os.environ['PATH']}"
        postgres = {name: value for name, value in os.environ.items() if name.startswith("PG")}
        self.environment = {"PATH": path, "TMPDIR": str(root), "HOME": str(root), **postgres}
        for folder in ("home", "srv", "usr/local/bin", "etc/systemd/system", "etc/nginx/conf.d"):
            (root / folder).mkdir(parents=True)

    def own(self, text: str) -> str:
        """Words of the page, for this machine."""
        return re.sub(r"/(?=(srv|etc|usr/local)/)", f"{self.root}/", text)

    def install(self, node_id: str) -> None:
        """Steps 5 and 6, with the project that step 4 has copied. `running` starts the services."""
        copied = self.root / "home" / "shop"
        for path in (*copied.glob("deploy/*"), copied / "private" / "node.env"):
            path.write_text(self.own(path.read_text()))
        self.follow(INSTALL, 0, node_id)
        self.follow(INSTALL, 1)
        self.follow(START)

    def follow(self, heading: str, number: int = 0, node_id: str = "a") -> None:
        block = self.own(blocks(PAGE, heading, "console")[number])
        block = block.replace("NODE_ID=a", f"NODE_ID={node_id}")
        follow(block, self.root / "home", self.environment)

    def manage(self, *words: str) -> subprocess.CompletedProcess[str]:
        line = [f"{self.root}/usr/local/bin/shop", *words]
        return subprocess.run(  # noqa: S603 - the page's own script
            line, env=self.environment, capture_output=True, text=True, check=False
        )

    def is_healthy(self) -> bool:
        return self.manage("raft_status").returncode == 0

    def reload_nginx(self) -> None:
        """Like `systemctl reload nginx`, but also wait until the old connections are closed."""
        master = (self.root / "nginx.pid").read_text().strip()
        children = Path(f"/proc/{master}/task/{master}/children")
        old_workers = set(children.read_text().split())
        os.kill(int(master), signal.SIGHUP)
        eventually(
            lambda: old_workers.isdisjoint(children.read_text().split()), "nginx did not reload."
        )

    @contextmanager
    def running(self) -> Iterator[None]:
        """nginx, and the units as systemd starts them."""
        places = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        temporary = "\n".join(f"{place}_temp_path {self.root}/{place};" for place in places)
        (self.root / "nginx.conf").write_text(NGINX % {"root": self.root, "temporary": temporary})
        with ExitStack() as running:
            log = running.enter_context((self.root / "nginx.log").open("ab"))
            line = ["nginx", "-p", str(self.root), "-c", str(self.root / "nginx.conf")]
            process = subprocess.Popen(line, stderr=log, start_new_session=True)  # noqa: S603 - ours
            running.callback(stop, process)
            for unit in sorted(self.root.glob("etc/systemd/system/*")):
                options = dict(re.findall(r"^(\w+)=(.+)$", unit.read_text(), re.MULTILINE))
                lines = Path(options["EnvironmentFile"]).read_text().splitlines()
                environment = self.environment | dict(line.split("=", 1) for line in lines)
                python, *words = shlex.split(options["ExecStart"])
                site = Site(Path(python), Path(options["WorkingDirectory"]), environment)
                running.enter_context(site.running(*words))
            yield
            assert process.poll() is None, (self.root / "nginx.log").read_text()


def write_files(folder: Path, with_hosts: Callable[[str], str]) -> None:
    """Steps 1 and 2. The first comment of each block says which file it goes into."""
    (folder / "deploy").mkdir()
    for heading in (SETTINGS, FILES):
        for language in ("python", "ini", "nginx", "sh"):
            for block in blocks(PAGE, heading, language):
                name = next(iter(re.findall(r"^# ([\w./-]+)", block, re.MULTILINE)))
                with (folder / name).open("a", encoding="utf-8") as file:
                    file.write(with_hosts(block))
