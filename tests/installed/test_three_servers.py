"""docs/three-servers.md, followed word for word on three machines: folders, each with its own root.

The page's own commands run, in its order. Of their words only hosts, ports and paths are replaced.
Programs that would change this system, or load from the network, have `STAND_INS`.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
import requests

from benchmarks.nodes import free_ports

from .conftest import Built
from .site import (
    HOST,
    ON_A_BUSY_MACHINE,
    ROOT,
    Site,
    blocks,
    eventually,
    follow,
    repeat_until_right,
    stop,
)
from .test_quickstart import ALONE, STEPS

PAGE = "docs/three-servers.md"
HEADINGS = re.findall(r"^## (.+)$", (ROOT / PAGE).read_text(encoding="utf-8"), re.MULTILINE)
_, SHORT, _, SETTINGS, FILES, SECRET, COPY, INSTALL, START, AGREE, VALUES, UPGRADE, _ = HEADINGS
ON_POSTGRES = os.environ.get("RAFT_CONFIG_TEST_DB") == "postgres"
SHARED = """
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "the_site"}}
"""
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

    def __init__(self, root: Path, stand_ins: Path, *, inside: int, outside: int) -> None:
        self.root = root
        self.inside, self.outside = f"{HOST}:{inside}", f"{HOST}:{outside}"
        path = f"{stand_ins}:{root}/usr/local/bin:{os.environ['PATH']}"
        postgres = {name: value for name, value in os.environ.items() if name.startswith("PG")}
        self.environment = {"PATH": path, "TMPDIR": str(root), "HOME": str(root), **postgres}
        for folder in ("home", "srv", "usr/local/bin", "etc/systemd/system", "etc/nginx/conf.d"):
            (root / folder).mkdir(parents=True)

    def own(self, text: str) -> str:
        """Words of the page, for this machine."""
        text = re.sub(r"/(?=(srv|etc|usr/local)/)", f"{self.root}/", text)
        # Every message comes from HOST here: the lines for the other machines must let it in.
        text = text.replace("allow 127.0.0.1;", "").replace("192.0.2.1", HOST)
        text = text.replace("127.0.0.1:8001", self.inside)
        return text.replace("listen 443", f"listen {self.outside}")

    def adapt_files(self) -> None:
        copied = self.root / "home" / "shop"
        for path in (*copied.glob("deploy/*"), copied / "private" / "node.env"):
            path.write_text(self.own(path.read_text()))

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


def with_ports(text: str, ports: dict[str, int]) -> str:
    return re.sub(r"([abc])\.example\.com/raft", lambda at: f"{HOST}:{ports[at[1]]}/raft", text)


def write_files(folder: Path, heading: str) -> None:
    """Write the files of a section; the first comment of each says where it goes."""
    for language in ("python", "ini", "nginx", "sh"):
        for block in blocks(PAGE, heading, language):
            name = next(iter(re.findall(r"^# ([\w./-]+)", block, re.MULTILINE)))
            with (folder / name).open("a", encoding="utf-8") as file:
                file.write(re.sub(r"[abc]\.example\.com", HOST, block))


@pytest.mark.e2e
@pytest.mark.long
@pytest.mark.skipif(shutil.which("nginx") is None, reason="nginx is not installed")
def test_reader_of_the_page_gets_three_nodes_that_agree(
    site: Site, built: Built, tmp_path: Path
) -> None:
    site.append("settings.py", ALONE)
    for block in STEPS:
        site.follow(block)
    exporting, importing = blocks(PAGE, VALUES, "console")
    site.follow(exporting)

    stand_ins, machines = tmp_path / "bin", tmp_path / "machines"
    make_stand_ins(stand_ins, machines=machines, wheel=built.wheel, python=site.python)
    first_port = free_ports(6)
    ports = range(first_port, first_port + 6)
    outside = dict(zip("abc", ports[:3], strict=True))
    nodes = {
        node_id: Machine(machines / node_id, stand_ins, inside=inside, outside=outside[node_id])
        for node_id, inside in zip("abc", ports[3:], strict=True)
    }
    (site.folder / "deploy").mkdir()
    for heading in (SETTINGS, FILES):
        write_files(site.folder, heading)
    if ON_POSTGRES:
        create = ["psql", "--no-psqlrc", "--command", "CREATE DATABASE the_site"]
        subprocess.run(create, check=True)  # noqa: S603 - ours
        site.append("settings.py", SHARED)
    here = site.environment | {"PATH": f"{stand_ins}:{site.environment['PATH']}"}
    for heading in (SECRET, COPY):
        (block,) = blocks(PAGE, heading, "console")
        block = with_ports(block, outside)
        follow(re.sub(r"DNS:[abc]\.example\.com", f"IP:{HOST}", block), site.folder, here)

    with ExitStack() as running:
        for node_id, node in nodes.items():
            node.adapt_files()
            node.follow(INSTALL, 0, node_id)
            node.follow(INSTALL, 1)
            node.follow(START)
            running.enter_context(node.running())
        a, b, _ = nodes.values()
        eventually(a.is_healthy, "the three did not become healthy")
        repeat_until_right(lambda: a.follow(AGREE, 0))
        eventually(lambda: b.manage("raft_config", "get", "MAX_ITEMS").stdout == "40\n", "not 40")
        b.follow(AGREE, 1)

        shutil.copy(site.folder / "settings.json", a.root / "home")
        follow(importing, a.root / "home", a.environment)
        assert a.manage("raft_config", "get", "MAX_ITEMS").stdout == "30\n"

        shutil.rmtree(site.folder / "wheels")
        follow(blocks(PAGE, COPY, "console")[0], site.folder, here)
        repeat_until_right(lambda: b.follow(UPGRADE))
        assert not (b.root / "srv" / "shop" / "private").exists()


CHANGE = """
from django.http import HttpResponse
from raft_config import config

def change(request, number):
    config.MAX_ITEMS = number
    return HttpResponse()

urlpatterns += [path("change/<int:number>", change)]
"""


@pytest.mark.e2e
@pytest.mark.long
def test_short_way_gives_a_cluster_that_needs_only_two_sync_workers(
    site: Site, tmp_path: Path
) -> None:
    (settings,), (variables,), (commands,) = (
        blocks(PAGE, SHORT, language) for language in ("python", "sh", "console")
    )
    migrate, driver, status = re.split(r"^(?=\$ )", commands, flags=re.MULTILINE)[1:]
    assert len(re.findall(r"^[^#\n]", settings, re.MULTILINE)) <= 5
    site.append("settings.py", ALONE)
    site.append("settings.py", settings)
    site.append("settings.py", ON_A_BUSY_MACHINE)
    site.append("urls.py", CHANGE)
    first = free_ports(3)
    ports = dict(zip("abc", range(first, first + 3), strict=True))
    variables = with_ports(variables, ports).replace("https", "http").replace("...", "s" * 32)
    given = dict(line.split("=", 1) for line in variables.splitlines())

    with ExitStack() as running:
        nodes, stops = {}, {}
        for node_id, port in ports.items():
            folder = shutil.copytree(site.folder, tmp_path / node_id)
            node = nodes[node_id] = Site(site.python, folder, given | {"RAFT_NODE_ID": node_id})
            node.follow(migrate)
            stops[node_id] = own = running.enter_context(ExitStack())
            web = ("-m", "gunicorn", "mysite.wsgi", "--bind", f"{HOST}:{port}", "--workers", "2")
            own.enter_context(node.running(*web))
            own.enter_context(node.running(*driver.split()[2:-1]))
        repeat_until_right(lambda: nodes["a"].follow(status))

        # Without the third node, each change needs the follower whose workers it holds.
        shown = repeat_until_right(lambda: nodes["a"].manage("raft_status", "--json"))
        follower, third = ports.keys() - {json.loads(shown)["leader_id"]}
        stops[third].close()
        urls = [f"http://{HOST}:{ports[follower]}/change/{number}" for number in range(12)]
        with ThreadPoolExecutor(4) as clients:
            answers = clients.map(lambda url: requests.get(url, timeout=60).status_code, urls)
            assert [*answers] == [200] * 12
        history = nodes[follower].manage("raft_config", "history", "MAX_ITEMS", "--json")
        assert len(json.loads(history)) == 12
