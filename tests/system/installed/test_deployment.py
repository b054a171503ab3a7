"""deployment.md, run: a Procfile. See also test_examples.py and tests/system/containers."""

from __future__ import annotations

import shlex

import pytest
import requests

from benchmarks.nodes import free_ports

from .site import HOST, Site, answers, blocks, eventually
from .test_quickstart import ALONE, URLS

PAGE = "docs/cluster/deployment.md"
PROCFILE, OTHER_SERVER = blocks(PAGE, "A Procfile", "text")


@pytest.mark.long
@pytest.mark.parametrize("changed", ["", OTHER_SERVER], ids=["gunicorn", "granian"])
def test_procfile_runs_a_node(site: Site, changed: str) -> None:
    site.append("settings.py", ALONE)
    site.append("urls.py", URLS)
    port = free_ports(1)
    lines = dict(line.split(": ", 1) for line in (*PROCFILE.splitlines(), *changed.splitlines()))
    words = {name: shlex.split(line)[1:] for name, line in lines.items()}
    assert [*words] == ["release", "web", "node"]
    site.run(*words["release"])
    own = {"0.0.0.0:$PORT": f"{HOST}:{port}", "0.0.0.0": HOST, "$PORT": str(port)}  # noqa: S104
    web = [own.get(word, word) for word in words["web"]]
    with site.running(*web), site.running(*words["node"]):
        eventually(lambda: answers(f"http://{HOST}:{port}/"), "the web server did not start")
        ready = f"http://{HOST}:{port}/raft/health/ready"
        eventually(lambda: requests.get(ready, timeout=10).ok, "the node did not become ready")
