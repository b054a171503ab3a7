"""docs/deployment.md, run: a project's own Celery and a Procfile. See also test_examples.py."""

from __future__ import annotations

import shlex

import pytest
import requests

from benchmarks.nodes import free_ports

from .site import HOST, Site, answers, blocks, eventually
from .test_quickstart import ALONE, URLS

PAGE = "docs/deployment.md"
(SCHEDULE,) = blocks("docs/celery.md", "Add the schedule", "python")
_, BEAT, _ = blocks("docs/celery.md", "Start the workers and beat", "console")
PROCFILE, OTHER_SERVER = blocks(PAGE, "A Procfile", "text")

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
    web = [own.get(word, word) for word in words["web"]]
    with site.running(*web), site.running(*words["node"]):
        eventually(lambda: answers(f"http://{HOST}:{port}/"), "the web server did not start")
        ready = f"http://{HOST}:{port}/raft/health/ready"
        eventually(lambda: requests.get(ready, timeout=10).ok, "the node did not become ready")
