"""A real worker with each pool: ticks drive the node, keep no process, and let the worker stop."""

import os
import subprocess
import sys
from array import array
from importlib.util import find_spec

import pytest
from celery import Celery

from benchmarks.nodes import wait_for
from raft_config.storage.local.version_file import DRIVEN
from tests.system.e2e.redis_server import Redis
from tests.system.installed.site import stop

pytestmark = [
    pytest.mark.long,
    pytest.mark.skipif(
        os.environ.get("RAFT_CONFIG_TEST_REDIS") != "1", reason="needs redis-server: see .ci/setup"
    ),
]

WORKER = "-m celery -A demo_site worker -Q raft.solo -l info --without-mingle"
POOLS = ["prefork -c 3", "prefork -c 1 --max-tasks-per-child 1", "threads", "solo", "gevent"]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("node")


@pytest.fixture(scope="module")
def environment(folder):
    node = {
        "DJANGO_SETTINGS_MODULE": "demo_site.settings",
        "DATA_DIR": str(folder),
        "NODE_ID": "solo",
    }
    environment = os.environ | node
    subprocess.run([sys.executable, "manage.py", "migrate", "-v0"], env=environment, check=True)
    return environment


@pytest.fixture
def redis(tmp_path):
    server = Redis(tmp_path)
    yield server
    server.stop()


@pytest.fixture
def log(tmp_path):
    return tmp_path / "worker.log"


@pytest.fixture(params=POOLS)
def worker(request, environment, redis, log):
    if request.param == "gevent" and not find_spec("gevent"):
        pytest.skip("gevent is not installed")
    with log.open("wb") as output:
        process = subprocess.Popen(  # noqa: S603 - our own command
            [sys.executable, *WORKER.split(), "--pool", *request.param.split()],
            env=environment | {"BROKER_URL": redis.url},
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
    yield process
    stop(process)


def last_driven(folder):
    for file in folder.glob("*-version"):
        return array("Q", file.read_bytes())[DRIVEN]
    return 0


def test_ticks_drive_the_node_after_they_return_until_a_warm_shutdown(worker, redis, folder, log):
    with Celery(broker=redis.url, set_as_current=False) as app:
        for _ in range(3):
            app.send_task("raft_config.tick", kwargs={"intervals": 3600}, queue="raft.solo")
    wait_for(lambda: log.read_text().count("succeeded") == 3)
    before = last_driven(folder)
    wait_for(lambda: last_driven(folder) > before)
    worker.terminate()
    assert worker.wait(60) == 0
    assert "Traceback" not in log.read_text(), log.read_text()
