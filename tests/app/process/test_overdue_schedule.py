"""Real processes of a single site follow the schedule while their database refuses writes."""

import os
from importlib.util import find_spec

import pytest

from ...support.project import Project

pytestmark = [pytest.mark.long, pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")]

PROGRAM = """
import sys
if sys.argv[1] == "gevent":
    from gevent import monkey
    monkey.patch_all()
import asyncio, os, sqlite3, time
from datetime import datetime, timedelta, timezone
import django
django.setup()
from raft_config.exceptions import UnavailableError
from raft_config import config, history

def wait_for(value):
    deadline = time.monotonic() + 60
    while config.MAX_ITEMS != value:
        assert time.monotonic() < deadline, config.MAX_ITEMS
        time.sleep(0.05)

async def read():
    return config.MAX_ITEMS

config.set("SITE_NAME", "Open")
config.set("MAX_ITEMS", 50, expires_at=datetime.now(timezone.utc) + timedelta(seconds=4))
assert config.MAX_ITEMS == 50
time.sleep(4)
other = sqlite3.connect("db.sqlite3", isolation_level=None)
other.execute("begin immediate")
try:
    config.set("SITE_NAME", "Refused")
except UnavailableError:
    pass
wait_for(20)
assert asyncio.run(read()) == 20
if os.fork() == 0:
    os._exit(0 if config.MAX_ITEMS == 20 else 1)
assert os.wait()[1] == 0
assert len(history.scheduled()) == 1
other.execute("rollback")
config.set("SITE_NAME", "Open again")
assert (config.MAX_ITEMS, list(history.scheduled())) == (20, [])
print("followed")
"""


@pytest.mark.parametrize("threads", ["native", "gevent"])
def test_threads_coroutines_and_forks_follow_the_schedule(tmp_path, threads):
    if threads == "gevent" and not find_spec("gevent"):
        pytest.skip("needs gevent")
    project = Project(tmp_path)
    project.configure('DATABASES["default"]["OPTIONS"]["timeout"] = 1')
    project.write("program.py", PROGRAM)
    project.manage("migrate")
    assert project.run("program", threads).endswith("followed\n")
