"""Beat goes on for a node that is off, and the real Redis keeps each tick until a worker takes it.

Runs when RAFT_CONFIG_TEST_REDIS=1 says that redis-server is installed, as `.ci/more` does.
"""

import os
import subprocess
import sys
from contextlib import contextmanager

import pytest
from celery import Celery

from benchmarks.nodes import wait_for
from demo_site.processes import ROOT
from raft_config.cluster.report.driver_check import _query_broker
from tests.system.e2e.test_redis import pytestmark, redis  # noqa: F401 - the same conditions, and a fixture

LIMIT = 100
FULL = "The queue raft.c gets no more ticks"

PROJECT = """
import os

from celery import Celery

os.environ["DJANGO_SETTINGS_MODULE"] = "project"
SECRET_KEY = "of this test"
INSTALLED_APPS = ["raft_config", *{apps!r}]
DATABASES = {{"default": {{"ENGINE": "django.db.backends.sqlite3", "NAME": "db.sqlite3"}}}}
RAFT_CONFIG = {{"NODE_ID": "a", "TICK_INTERVAL_SECONDS": 0.02}}

app = Celery("project")
app.conf.update({options!r})


@app.on_after_finalize.connect
def drive_the_node(sender, **kwargs):
    from raft_config.tasks import beat_schedule

    sender.conf.beat_schedule.update(beat_schedule("c"))
"""

SET_UPS = {
    "plain": {},
    "prefix": {"broker_transport_options": {"global_keyprefix": "shop:"}},
    "priorities": {
        "broker_transport_options": {"queue_order_strategy": "priority", "sep": ":"},
        "task_default_priority": 6,
    },
    "django-celery-beat": {"beat_scheduler": "django_celery_beat.schedulers:DatabaseScheduler"},
}


@contextmanager
def beat(folder, options):
    """Run the stock beat of a project, and yield its log file."""
    apps = ["django_celery_beat"] if "beat_scheduler" in options else []
    (folder / "project.py").write_text(PROJECT.format(apps=apps, options=options))
    environment = {
        **os.environ,
        "PYTHONPATH": f"{ROOT}:{folder}",
        "DJANGO_SETTINGS_MODULE": "project",
    }
    place = {"cwd": folder, "env": environment}
    if apps:
        pytest.importorskip("django_celery_beat")
        subprocess.run([sys.executable, "-m", "django", "migrate", "-v0"], check=True, **place)
    log = folder / "beat.log"
    with log.open("w") as output:
        command = [sys.executable, "-m", "celery", "-A", "project", "beat", "-l", "INFO"]
        process = subprocess.Popen(command, stdout=output, stderr=output, **place)  # noqa: S603
    try:
        yield log
    finally:
        process.kill()
        process.wait()


@pytest.mark.follows("With Redis, beat skips a queue")
@pytest.mark.parametrize("set_up", SET_UPS)
def test_ticks_stop_at_the_limit_and_begin_again(redis, tmp_path, set_up):  # noqa: F811
    options = {"broker_url": redis.url, **SET_UPS[set_up]}
    client = Celery(set_as_current=False, changes=options)
    for _ in range(LIMIT - 3):  # django-celery-beat sends only one in a second
        client.send_task("raft_config.tick", queue="raft.c", priority=3)

    def waiting():
        return _query_broker(client, "raft.c").waiting

    with beat(tmp_path, options) as log:
        wait_for(lambda: log.read_text().partition(FULL)[2].count("Sending due task") >= 3)
        assert waiting() == LIMIT
        assert log.read_text().count(FULL) == 1

        redis.stop()  # this loses the ticks
        wait_for(lambda: "Message Error" in log.read_text())  # beat has closed its channel
        redis.start()
        wait_for(waiting)
        wait_for(lambda: "The queue raft.c gets ticks again" in log.read_text())
    client.close()
