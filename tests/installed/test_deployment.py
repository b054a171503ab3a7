"""docs/deployment.md, run: a project's own Celery, a Procfile and a Compose file."""

from __future__ import annotations

import shlex
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import pytest
import requests
import yaml

from benchmarks.nodes import free_ports

from .site import HOST, Site, answers, blocks, eventually
from .test_quickstart import ALONE, URLS

PAGE = "docs/deployment.md"
(SCHEDULE,) = blocks(PAGE, "Celery with a broker of its own", "python")
_, BEAT = blocks(PAGE, "Celery with a broker of its own", "console")[0].splitlines()
PROCFILE, OTHER_SERVER = blocks(PAGE, "A Procfile", "text")
(COMPOSE,) = blocks(PAGE, "Docker Compose", "yaml")

CELERY = """
import os
from celery import Celery

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "mysite.settings")
app = Celery("mysite")
app.config_from_object("django.conf:settings", namespace="CELERY")
app.autodiscover_tasks()
"""


@pytest.mark.long
def test_beat_of_a_project_with_the_celery_of_its_documentation_ticks(site: Site) -> None:
    """The schedule was only named, and wherever one put it, Django did not start any more."""
    site.append("settings.py", ALONE)
    site.append("settings.py", 'CELERY_BROKER_URL = "memory://"\n')
    site.append("__init__.py", "from .celery import app as celery_app\n")
    site.append("celery.py", CELERY)
    site.append("celery.py", SCHEDULE)
    site.manage("check")
    with site.running(*shlex.split(BEAT.removeprefix("$ python ")), "--loglevel=info"):
        log = site.folder / "--loglevel=info.log"
        eventually(lambda: "Sending due task raft_config.tick" in log.read_text(), "no tick")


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
    web = [own.get(each, each) for each in words["web"]]
    with site.running(*web), site.running(*words["node"]):
        eventually(lambda: answers(f"http://{HOST}:{port}/"), "the web server did not start")
        ready = f"http://{HOST}:{port}/raft/health/ready"
        eventually(lambda: requests.get(ready, timeout=10).ok, "the node did not become ready")


@pytest.mark.skipif(find_spec("check_jsonschema") is None, reason="it needs Python 3.11")
@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ("restart: unless-stopped", "ok -- validation done"),
        ("restarts: unless-stopped", "'restarts' was unexpected"),
        ("restart: 3", "3 is not of type 'string'"),
    ],
)
@pytest.mark.long
def test_compose_file_is_valid_by_the_schema_of_compose(
    written: str, expected: str, tmp_path: Path
) -> None:
    """The compose-spec project's own schema, as check-jsonschema carries it."""
    file = tmp_path / "compose.yaml"
    file.write_text(COMPOSE.replace("restart: unless-stopped", written))
    line = ["-m", "check_jsonschema", "--builtin-schema", "vendor.compose-spec", str(file)]
    ended = subprocess.run([sys.executable, *line], capture_output=True, text=True, check=False)  # noqa: S603 - ours
    assert expected in ended.stdout


def test_compose_file_names_nothing_that_it_does_not_declare() -> None:
    """What no schema tells, and Compose refuses."""
    file = yaml.safe_load(COMPOSE)
    services: dict[str, Any] = file["services"]
    for service in services.values():
        assert {volume.partition(":")[0] for volume in service["volumes"]} <= file["volumes"].keys()
        assert service.get("depends_on", {}).keys() <= services.keys()
        assert all(isinstance(value, str) for value in service["environment"].values())
    assert services["node"]["command"] == PROCFILE.splitlines()[2].partition(": ")[2]
