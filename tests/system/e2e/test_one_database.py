"""docs/deploy/one-database.md on a real PostgreSQL: `tests/postgres.sh pytest THIS_FILE`.

A container is a web server with a host name of its own and without a temporary folder.
"""

from __future__ import annotations

import json
import os
import socket
import sys
import time
import uuid
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
import requests

from ...project.test_docs import ROOT, snippets
from ...support.project_folder import ProjectFolder

pytestmark = [
    pytest.mark.long,
    pytest.mark.skipif(os.environ.get("RAFT_CONFIG_TEST_DB") != "postgres", reason="needs it"),
]

INSTALL, REPLICAS = (code for _, code in snippets("docs/deploy/one-database.md"))

PATIENCE_SECONDS = 120
SLACK_SECONDS = float(os.environ.get("RAFT_CONFIG_TEST_SLACK", "30"))
"""What a busy machine may add to the times that the manual promises."""

AFTER = """
from datetime import datetime, timedelta, timezone
from raft_config import config
import raft_config.writing.answering.from_python  # first, or a busy machine lets the time pass
after = lambda seconds: datetime.now(timezone.utc) + timedelta(seconds=seconds)
"""

SETTINGS = """
import os, tempfile
tempfile.tempdir, tempfile._candidate_tempdir_list = None, list
SECRET_KEY, ALLOWED_HOSTS, ROOT_URLCONF = "for the tests only", ["*"], "shop"
INSTALLED_APPS = ["django.contrib.contenttypes", "django.contrib.auth"]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["SHOP"]}}
DATABASES["default"]["CONN_HEALTH_CHECKS"] = True
if os.environ.get("POOL"):
    DATABASES["default"]["OPTIONS"] = {"pool": {"min_size": 2, "max_size": 2}}
"""

SHOP = """
import asyncio, os, time
from django.contrib.auth.models import User
from django.db.backends.signals import connection_created
from django.http import HttpResponse
from django.urls import path
from raft_config import config
from raft_config.signals import config_changed

def say(what):
    os.write(1, f"{what} {os.getpid()} {time.time()}\\n".encode())

def count(execute, *arguments):
    say("query")
    return execute(*arguments)

def connected(connection, **_):
    say("connected")
    connection.execute_wrappers[:] = [count]

def heard(new_value, **_):
    say(f"heard-{new_value}")

connection_created.connect(connected)
config_changed.connect(heard)
both = []

async def for_ada(request):
    ada = await User.objects.aget(username="ada")  # keeps a connection of the pool
    both.append(request)
    while len(both) < 2:
        await asyncio.sleep(0.01)
    return HttpResponse(config.context(user=ada).MAX_ITEMS)

urlpatterns = [path("", lambda request: HttpResponse(config.MAX_ITEMS)), path("ada", for_ada)]

async def for_first_user(request):  # it has no connection when it reads
    return HttpResponse(config.context(user=User(pk=1)).MAX_ITEMS)

async def hold_connection(request):
    await User.objects.acount()
    say("holding")
    while not os.path.exists("release"):
        await asyncio.sleep(0.01)
    return HttpResponse()

urlpatterns += [path("first", for_first_user), path("hold", hold_connection)]
"""

SERVER = """
from django.core.{0} import get_{0}_application
application = get_{0}_application()
import shop
"""


def until(find):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (found := find()):
        assert time.monotonic() < deadline
        time.sleep(0.1)
    return found


class Site(ProjectFolder):
    def __init__(self, folder, stack):
        self.stack = stack
        self.name = f"shop_{uuid.uuid4().hex}"
        own = {
            "PYTHONPATH": str(ROOT),
            "PYTHONDONTWRITEBYTECODE": "1",  # a test may rewrite a module within a second
            "DJANGO_SETTINGS_MODULE": "settings",
            "SHOP": self.name,
        }
        super().__init__(folder, os.environ | own)
        self.sql(f"CREATE DATABASE {self.name}", "postgres")
        stack.callback(self.sql, f"DROP DATABASE {self.name} WITH (FORCE)", "postgres")
        self.write(shop=SHOP, wsgi=SERVER.format("wsgi"), asgi=SERVER.format("asgi"))
        self.configure()

    def write(self, **modules):
        for name, code in modules.items():
            (self.folder / f"{name}.py").write_text(code)

    def configure(self, *more):
        host = 'RAFT_CONFIG["NODE_ID"] = os.environ["HOSTNAME"]'
        self.write(settings="\n".join([SETTINGS, INSTALL, host, *more]))

    def sql(self, statement, database=None):
        import psycopg  # noqa: PLC0415 - only installed for PostgreSQL

        with psycopg.connect(dbname=database or self.name, autocommit=True) as connection:
            cursor = connection.execute(statement)
            return cursor.fetchall() if cursor.description else []

    @property
    def options(self):
        """Each process gets a new host name, as a container does."""
        host_name = f"web-{uuid.uuid4().hex[:8]}"
        return super().options | {"env": self.environment | {"HOSTNAME": host_name}}

    def python(self, code):
        return self.manage("shell", "-v0", "-c", code)

    def serve(self, server, *words, **environment):
        listening = self.stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        number = listening.fileno()
        given = {
            "gunicorn": ["wsgi", "-b", f"fd://{number}", "--worker-tmp-dir", ".", "-t", "0"],
            "uvicorn": ["asgi:application", "--fd", str(number), "--lifespan", "off"],
        }[server]
        command = [sys.executable, "-m", server, *given, "--log-level", "error", *words]
        log = self.folder / "output"
        process = self.start_process(command, log=log, variables=environment, pass_fds=[number])
        self.stack.callback(process.wait)
        self.stack.callback(process.terminate)
        return f"http://127.0.0.1:{listening.getsockname()[1]}/"

    def lines(self):
        return (self.folder / "output").read_text().splitlines()

    def times(self, what, since=0.0):
        """Which process has said this, and when."""
        said = [line.split() for line in self.lines() if line.startswith(f"{what} ")]
        return [(pid, float(at)) for _, pid, at in said if float(at) >= since]

    def wait_for(self, what, processes, since=0.0):
        until(lambda: len(dict(self.times(what, since))) >= processes)
        return self.times(what, since)


@pytest.fixture
def site(tmp_path):
    with ExitStack() as stack:
        yield Site(tmp_path, stack)


def get(url):
    return requests.get(url, timeout=PATIENCE_SECONDS).text


def warnings_of(site):
    """Except for a slow answer: twenty processes that connect at once may overload the machine."""
    slow = ("no answer within", "has the current settings again")
    warned = [line for line in site.lines() if len(line.split()) != 3]
    return [line for line in warned if not any(words in line for words in slow)]


def test_twenty_processes_that_share_only_a_database_are_one_node(site):
    site.manage("migrate")
    for _ in range(2):  # under another host name each time
        assert not {"WARNING", "ERROR"} & {*site.manage("raft_doctor").split()}
    urls = [site.serve("gunicorn"), site.serve("uvicorn", POOL="yes")]
    site.serve("gunicorn", "--preload", "--workers", "18")
    site.wait_for("query", 20)  # without any request

    def heard_by_all(value):
        heard = sorted(at for _, at in site.wait_for(f"heard-{value}", 20))
        assert len(heard) == 20
        return heard

    def require_in_time(what, seconds, promised):
        print(f"{what} after {seconds:.2f} s")  # noqa: T201
        assert 0 <= seconds < promised + SLACK_SECONDS

    site.python(f"{AFTER}config.set('MAX_ITEMS', 50, apply_at=after(8))")
    heard = heard_by_all(50)
    ((due,),) = site.sql("SELECT MAX(apply_at) FROM raft_config_planrecord")
    require_in_time("a scheduled change is made", heard[0] - due, 2)
    require_in_time("it is everywhere", heard[-1] - heard[0], 1)

    site.python(f"{AFTER}config.set('MAX_ITEMS', 70, expires_at=after(2))")
    changes = "SELECT new_text FROM raft_config_change WHERE name = 'MAX_ITEMS' ORDER BY \"index\""
    until(lambda: len(site.sql(changes)) >= 3)

    made = float(site.python(f"{AFTER}config.MAX_ITEMS = 21; print(after(0).timestamp())"))
    require_in_time("a change is everywhere", max(0, heard_by_all(21)[-1] - made), 1)
    assert [json.loads(text)["value"] for (text,) in site.sql(changes)] == [50, 70, 50, 21]

    idle = time.time()
    site.wait_for("query", 20, since=idle + 4)
    queries = Counter(pid for pid, at in site.times("query", idle) if at < idle + 4)
    assert max(queries.values()) <= 7  # one at each end, and two if the connection is renewed
    assert max(Counter(pid for pid, _ in site.times("connected", idle)).values(), default=0) <= 1
    assert [get(url) for url in urls] == ["21", "21"]

    others = f"datname = '{site.name}' AND pid != pg_backend_pid()"
    site.sql(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE {others}")  # noqa: S608
    site.manage("raft_config", "set", "MAX_ITEMS=22")
    site.wait_for("heard-22", 20)
    assert warnings_of(site) == []


def test_twenty_containers_send_each_notification_once(site):
    site.write(audit="from shop import say\ndef record(message): say(message['id'])")
    site.configure('RAFT_CONFIG["NOTIFY"] = [{"CALL": "audit.record", "NAME": "audit"}]')
    site.manage("migrate")
    site.manage("raft_config", "set", "MAX_ITEMS=21")  # before any container runs
    for _ in range(2):
        site.serve("gunicorn", "--preload", "--workers", "10")
    site.wait_for("query", 20)
    site.python("from raft_config import config\nfor n in range(9): config.MAX_ITEMS = 30 + n")
    until(lambda: sum(line.startswith("msg_") for line in site.lines()) >= 10)
    until(lambda: "audit: 0 waiting" in site.manage("raft_config", "notify").splitlines())
    ids = [line.split()[0] for line in site.lines() if line.startswith("msg_")]
    assert len(ids) == len(set(ids)) == 10
    print("entries:", site.sql("SELECT last_applied FROM raft_config_node"))  # noqa: T201
    assert warnings_of(site) == []


def test_async_views_that_hold_the_whole_pool_get_their_values(site):
    site.manage("migrate")
    site.python(
        "from django.contrib.auth.models import User; from raft_config import Conditional, config\n"
        "User.objects.create(username='ada').groups.create(name='beta')\n"
        "config.MAX_ITEMS = Conditional(20, {'group is beta': 500})"
    )
    url = site.serve("uvicorn", POOL="yes")
    with ThreadPoolExecutor(2) as pool:
        assert list(pool.map(get, [f"{url}ada"] * 2)) == ["500", "500"]
        pool.map(get, [f"{url}hold"] * 2)
        try:
            until(lambda: len(site.times("holding")) == 2)
            assert get(f"{url}first") == "500"
        finally:
            (site.folder / "release").touch()


def test_replica_is_never_asked_once_the_router_is_listed(site):
    replica = (
        'DATABASES["replica"] = {**DATABASES["default"], "NAME": "postgres"}  # without tables\n'
        "class Replicas:\n"
        '    def db_for_read(self, model, **hints): return "replica"\n'
        'DATABASE_ROUTERS = ["settings.Replicas"]'
    )
    site.configure(replica)
    assert "Put 'raft_config.storage.RaftRouter' first" in site.manage("check", code=1)
    site.configure(replica, REPLICAS)
    site.manage("migrate")
    site.manage("raft_config", "set", "MAX_ITEMS=30")
    assert "30" in site.manage("raft_config", "history")
    site.manage("raft_doctor")
