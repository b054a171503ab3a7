"""three-servers.md, followed word for word on three machines: folders, each with its own root.

The page's own commands run, in its order. Of their words only hosts, ports and paths are replaced.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest
import requests

from benchmarks.nodes import free_ports

from .conftest import Built
from .machines import (
    AGREE,
    COPY,
    PAGE,
    SECRET,
    SHORT,
    UPGRADE,
    VALUES,
    Machine,
    make_stand_ins,
    write_files,
)
from .site import (
    HOST,
    ON_A_BUSY_MACHINE,
    Site,
    blocks,
    eventually,
    follow,
    repeat_until_right,
)
from .test_quickstart import ALONE, STEPS

ON_POSTGRES = os.environ.get("RAFT_CONFIG_TEST_DB") == "postgres"
SHARED = """
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "the_site"}}
"""


class LoopbackMachine(Machine):
    """One that shares its address with the others, and so has two ports of its own."""

    def __init__(self, root: Path, stand_ins: Path, *, inside: int, outside: int) -> None:
        super().__init__(root, stand_ins)
        self.inside, self.outside = f"{HOST}:{inside}", f"{HOST}:{outside}"

    def own(self, text: str) -> str:
        text = super().own(text)
        # Every message comes from HOST here: the lines for the other machines must let it in.
        text = text.replace("allow 127.0.0.1;", "").replace("192.0.2.1", HOST)
        text = text.replace("127.0.0.1:8001", self.inside)
        return text.replace("listen 443", f"listen {self.outside}")


def with_ports(text: str, ports: dict[str, int]) -> str:
    return re.sub(r"([abc])\.example\.com/raft", lambda at: f"{HOST}:{ports[at[1]]}/raft", text)


def on_loopback(text: str) -> str:
    return re.sub(r"[abc]\.example\.com", HOST, text)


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
        node_id: LoopbackMachine(
            machines / node_id, stand_ins, inside=inside, outside=outside[node_id]
        )
        for node_id, inside in zip("abc", ports[3:], strict=True)
    }
    write_files(site.folder, on_loopback)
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
            node.install(node_id)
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
