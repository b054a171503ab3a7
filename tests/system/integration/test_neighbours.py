"""Beside other packages, each of them the real one."""

import os
import shutil
import signal
import socket
import subprocess
import sys
import sysconfig
from contextlib import contextmanager
from importlib.util import find_spec

import pytest
import requests

from ...app.process.databases import program
from ...app.transport.test_tracing import peer_url  # noqa: F401 - a fixture
from ...project.test_docs import snippets
from ...support.peers import PATIENCE_SECONDS, eventually
from ...support.project import ROOT, Project

pytestmark = pytest.mark.long


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def shell(project, code):
    return project.run("django", "shell", "-v0", "-c", code)


@contextmanager
def running(*command, **options):
    with subprocess.Popen(command, **options) as process:  # noqa: S603 - our own command line
        try:
            yield
        finally:
            process.send_signal(signal.SIGINT)


# -- caches of queries

STOCK = """
from django.db import models
from raft_config.replicated import ReplicatedModel

class Loaf(ReplicatedModel):
    id = models.AutoField(primary_key=True)
"""

COUNT_AFTER_UNSEEN_WRITES = """
import sqlite3
from django.contrib.auth.models import Group
from raft_config import config, history
from shop.models import Loaf

def counts():
    return len(history.changes()), Loaf.objects.count(), Group.objects.count()

counts()
config.MAX_ITEMS = 30
print(*counts())
with sqlite3.connect("db.sqlite3") as unseen:
    unseen.execute("DELETE FROM raft_config_change")
    unseen.execute("INSERT INTO shop_loaf VALUES (1)")
    unseen.execute("INSERT INTO auth_group VALUES (1, 'Editors')")
print(*counts())
"""


@pytest.mark.parametrize("position", [0, 9], ids=["listed first", "listed last"])
@pytest.mark.parametrize("package", ["cachalot", "cacheops"])
def test_cache_of_queries_serves_the_sites_tables_but_not_the_nodes(project, package, position):
    if not find_spec(package):
        pytest.skip(f"{package} is not installed")
    redis = project.folder / "redis"
    project.configure(
        f"INSTALLED_APPS.append('shop'); INSTALLED_APPS.insert({position}, '{package}')\n"
        f"CACHEOPS_REDIS = 'unix://{redis}'\n"
        "CACHEOPS = {'*.*': {'ops': 'all', 'timeout': 3600}}"
    )
    project.write("shop/models.py", STOCK)
    with running(program("redis-server"), "--port", "0", "--unixsocket", redis, "--save", ""):
        eventually(redis.exists)
        project.run("django", "migrate", "--run-syncdb")
        assert shell(project, COUNT_AFTER_UNSEEN_WRITES) == "1 0 0\n0 1 0\n"


READ_AFTER_A_SAVE_THAT_WAITED = """
import sqlite3, threading
from concurrent.futures import ThreadPoolExecutor
from django.contrib.auth.models import Group
from raft_config import config

def in_other_worker(work):
    with ThreadPoolExecutor() as worker:
        return worker.submit(work).result()

def name():
    return Group.objects.get(pk=1).name

Group(pk=1, name="first").save()
config.MAX_ITEMS = 1
reader = sqlite3.connect("db.sqlite3", check_same_thread=False, isolation_level=None)
reader.execute("BEGIN")
reader.execute("SELECT * FROM auth_group").fetchall()
threading.Timer(0.5, reader.close).start()
config.MAX_ITEMS = 2

in_other_worker(name)
Group(pk=1, name="ours").save()
print(in_other_worker(name))
name()
in_other_worker(Group(pk=1, name="theirs").save)
print(name())
"""


@pytest.mark.parametrize("package", ["cachalot", "cacheops"])
def test_cache_of_queries_stays_current_after_a_save_that_waited_for_sqlite(project, package):
    if not find_spec(package):
        pytest.skip(f"{package} is not installed")
    redis = project.folder / "redis"
    project.configure(
        f"INSTALLED_APPS.append('{package}')\n"
        "DATABASES['default']['OPTIONS'] = {}\n"
        f"CACHEOPS_REDIS = 'unix://{redis}'\n"
        "CACHEOPS = {'*.*': {'ops': 'all', 'timeout': 3600}}"
    )
    with running(program("redis-server"), "--port", "0", "--unixsocket", redis, "--save", ""):
        eventually(redis.exists)
        project.run("django", "migrate", "--run-syncdb")
        assert shell(project, READ_AFTER_A_SAVE_THAT_WAITED) == "ours\ntheirs\n"


# -- admindocs

WITH_ADMINDOCS = """
from tests.settings import INSTALLED_APPS, MIDDLEWARE, STATIC_URL, TEMPLATES
INSTALLED_APPS += ["django.contrib.admindocs"]
ROOT_URLCONF, ALLOWED_HOSTS = "urls", ["testserver"]
"""

URLS = """
from django.contrib import admin
from django.urls import include, path
urlpatterns = [
    path("admin/doc/", include("django.contrib.admindocs.urls")),
    path("admin/", admin.site.urls),
    path("raft/", include("raft_config.urls")),
    path("api/", include("raft_config.api.urls")),
]
"""

OPEN_OUR_DOCS = """
import re
from django.contrib.auth.models import User
from django.test import Client

client = Client(raise_request_exception=False)
client.force_login(User.objects.create_superuser("ada"))
for part in ("tags", "filters", "models", "views"):
    page = client.get(f"/admin/doc/{part}/")
    print(page.status_code, part, "System Message" in page.text)
    for url in {*re.findall(f'href="(/admin/doc/{part}/raft_config[^"]*)"', page.text)}:
        page = client.get(url)
        print(page.status_code, url, "System Message" in page.text)
"""


def test_each_page_of_admindocs_about_the_app_opens(project):
    pytest.importorskip("docutils")
    project.configure(WITH_ADMINDOCS)
    project.write("urls.py", URLS)
    project.run("django", "migrate")
    lines = shell(project, OPEN_OUR_DOCS).splitlines()
    assert "200 /admin/doc/models/raft_config.storedvalue/ False" in lines
    assert [line for line in lines if line.split()[::2] != ["200", "False"]] == []


# -- uWSGI

BY_HAND = "uwsgi.post_fork_hook, uwsgi.spooler = after_fork, print; spooler = uwsgi.spooler"
DECORATED = "import uwsgidecorators; uwsgidecorators.postfork(after_fork); spooler = uwsgi.spooler"

WSGI = """
import threading, uwsgi
from django.core.wsgi import get_wsgi_application

forks = []
def after_fork():
    forks.append(1)

{before}
django = get_wsgi_application()
from raft_config import config
config.MAX_ITEMS
{after}

def application(environ, start_response):
    django(environ, lambda *_: None).close()
    start_response("200 OK", [])
    has_thread = "raft-watch" in [thread.name for thread in threading.enumerate()]
    return [f"{{forks}} {{uwsgi.spooler is spooler}} {{has_thread}} {{config.MAX_ITEMS}}".encode()]
"""


@pytest.mark.skipif(
    not shutil.which(f"uwsgi_python3{sys.version_info.minor}"),
    reason="Debian's uWSGI is not installed for this version of Python",
)
@pytest.mark.parametrize("when", ["before", "after"])
@pytest.mark.parametrize("hooks", [BY_HAND, DECORATED], ids=["by hand", "uwsgidecorators"])
def test_hooks_of_the_project_stay_under_uwsgi_and_a_worker_gets_changes(project, hooks, when):
    project.configure("ROOT_URLCONF, ALLOWED_HOSTS = 'tests.support.no_urls', ['127.0.0.1']")
    project.write("wsgi.py", WSGI.format(**{"before": "", "after": "", when: hooks}))
    project.run("django", "migrate")
    paths = os.pathsep.join(map(str, [ROOT, project.folder, sysconfig.get_path("purelib")]))
    with socket.create_server(("127.0.0.1", 0)) as listening, requests.Session() as session:
        session.trust_env = False
        url = f"http://127.0.0.1:{listening.getsockname()[1]}/"
        with running(
            *(program("uwsgi"), "--plugin=python3", "--master", "--enable-threads", "--need-app"),
            *("--module=wsgi", "--http-socket", f"fd://{listening.fileno()}"),
            env={"PYTHONPATH": paths, "DJANGO_SETTINGS_MODULE": "site_settings"},
            pass_fds=[listening.fileno()],
        ):
            assert session.get(url, timeout=PATIENCE_SECONDS).text == "[1] True True 20"
            project.run("django", "raft_config", "set", "MAX_ITEMS=30")
            assert session.get(url, timeout=PATIENCE_SECONDS).text == "[1] True True 30"


# -- a second factor

OTP_SETTINGS = """
ALLOWED_HOSTS = ["testserver"]
ROOT_URLCONF = "mysite.urls"
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
INSTALLED_APPS += ["django.contrib.admin", "django.contrib.sessions", "rest_framework.authtoken"]
INSTALLED_APPS += ["django_otp", "django_otp.plugins.otp_static"]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django_otp.middleware.OTPMiddleware",
]
REST_FRAMEWORK = {
    "DEFAULT_AUTHENTICATION_CLASSES": [
        "rest_framework.authentication.SessionAuthentication",
        "rest_framework.authentication.BasicAuthentication",
        "rest_framework.authentication.TokenAuthentication",
    ],
}
"""

OTP_URLS = """
from django.urls import include, path
from django_otp.admin import OTPAdminSite

urlpatterns = [
    path("admin/", OTPAdminSite().urls),
    path("api/", include("raft_config.api.urls")),
    path("ofrep/", include("raft_config.ofrep")),
]
"""

TRY_EACH_LOGIN = """
from base64 import b64encode
from django.contrib.auth.models import User
from django.test import Client
from rest_framework.authtoken.models import Token

User.objects.all().delete()
ada = User.objects.create_superuser("ada", password="secret")
device = ada.staticdevice_set.create()
device.token_set.create(token="123456")
token = Token.objects.create(user=User.objects.create_superuser("script"))
clients = {
    "password": Client(headers={"Authorization": "Basic " + b64encode(b"ada:secret").decode()}),
    "session": Client(),
    "verified": Client(),
    "token": Client(headers={"Authorization": f"Token {token.key}"}),
}
login = {"username": "ada", "password": "secret"}
clients["session"].login(**login)
second_factor = {"otp_device": device.persistent_id, "otp_token": "123456"}
clients["verified"].post("/admin/login/", login | second_factor)
for name, client in clients.items():
    responses = {
        "write": client.put("/api/MAX_ITEMS/", {"value": 30}, "application/json"),
        "watch": client.get("/api/watch/"),
        "ofrep": client.post("/ofrep/v1/evaluate/flags/MAX_ITEMS", {}, "application/json"),
        "public": client.get("/api/public/"),
    }
    print(f"{name}:", *(key for key, response in responses.items() if response.status_code == 200))
"""


def test_api_needs_the_second_factor_that_the_admin_or_the_advice_of_its_page_demands(project):
    if not find_spec("django_otp"):
        pytest.skip("django-otp is not installed")
    project.configure(OTP_SETTINGS)
    project.write("mysite/urls.py", OTP_URLS)
    project.run("django", "migrate", "--skip-checks")
    protected = [
        "password: public",
        "session: public",
        "verified: write watch ofrep public",
        "token: write watch ofrep public",
    ]
    assert shell(project, TRY_EACH_LOGIN).splitlines() == protected

    # Only the login page asks for it.
    only_at_login = "\nOTPAdminSite.has_permission = lambda site, request: request.user.is_staff"
    project.write("mysite/urls.py", OTP_URLS + only_at_login)
    assert shell(project, TRY_EACH_LOGIN).splitlines()[:2] == [
        "password: write watch ofrep public",
        "session: write watch ofrep public",
    ]

    module, options = (
        code for _, code in snippets("docs/reference/api.md") if "VerifiedSession" in code
    )
    project.write("mysite/authentication.py", module)
    project.configure(OTP_SETTINGS + options)
    assert shell(project, TRY_EACH_LOGIN).splitlines() == protected


# -- a mail provider's API

MAILJET_SETTINGS = """
import django
ANYMAIL = {"MAILJET_API_KEY": "key", "MAILJET_SECRET_KEY": "secret"}
if django.VERSION >= (6, 1):
    MAILERS = {"default": {"BACKEND": "mysite.mail.Backend"}}
else:
    EMAIL_BACKEND = "mysite.mail.Backend"
RAFT_CONFIG["NOTIFY"] = [{"MAIL": ["team@example.com"], "NAME": "team"}]
"""

MAILJET_WITHOUT_NETWORK = """
from anymail.backends.mailjet import EmailBackend
from anymail.message import AnymailRecipientStatus

class Backend(EmailBackend):
    def post_to_esp(self, payload, message):
        print("posted:", payload.serialize_data())

    def parse_recipient_status(self, response, payload, message):
        return {"team@example.com": AnymailRecipientStatus("1", "sent")}
"""


def test_mail_for_mailjet_has_none_of_the_headers_that_it_refuses(project):
    if not find_spec("anymail"):
        pytest.skip("django-anymail is not installed")
    project.configure(MAILJET_SETTINGS)
    project.write("mysite/mail.py", MAILJET_WITHOUT_NETWORK)
    project.run("django", "migrate")
    output = project.run("django", "raft_config", "set", "MAX_ITEMS=30")
    output += project.run("django", "raft_config", "notify", "--send")
    (posted,) = [line for line in output.splitlines() if line.startswith("posted:")]
    assert "MAX_ITEMS" in posted
    assert "Headers" not in posted


# -- OpenTelemetry's instrumentation of HTTP calls

CALLS_WITH_BAGGAGE = """
from contextlib import suppress
import requests
from opentelemetry import baggage, context, trace
from opentelemetry.instrumentation.requests import RequestsInstrumentor
from opentelemetry.instrumentation.urllib3 import URLLib3Instrumentor
from opentelemetry.sdk.trace import SpanProcessor, TracerProvider
from raft_config.conf import get_config
from raft_config.conf.options import EtcdOptions
from raft_config.exceptions import RaftConfigError
from raft_config.node.etcd.client import EtcdClient
from raft_config.transport.client import transport_for

class Printer(SpanProcessor):
    def on_end(self, span):
        print(span.name)

trace.set_tracer_provider(TracerProvider(active_span_processor=Printer()))
RequestsInstrumentor().instrument()
URLLib3Instrumentor().instrument()
context.attach(baggage.set_baggage("customer", "alice"))
with suppress(RaftConfigError):
    transport_for(get_config()).call("b", URL, "ping", {}, 60)
with suppress(RaftConfigError):
    EtcdClient(EtcdOptions(endpoints=(URL,)), timeout_seconds=60).status(URL)
with requests.Session() as session:
    session.trust_env = False
    session.post(URL, data="the project's own call")
"""


def test_only_the_projects_own_calls_make_http_spans_and_carry_its_baggage(project, peer_url):  # noqa: F811 - a fixture
    if not find_spec("opentelemetry.instrumentation"):
        pytest.skip("OpenTelemetry's instrumentation is not installed")
    url, received = peer_url
    project.write("program.py", f"import django; django.setup(); URL = {url!r}{CALLS_WITH_BAGGAGE}")
    assert project.run("program") == "POST\n"
    assert [headers.get("baggage") for headers in received] == [None, None, "customer=alice"]


# -- OpenTelemetry's instrumentation of the database

IDLE_POLLS_WITH_TRACES = """
import sqlite3, threading
from opentelemetry import trace
from opentelemetry.instrumentation.sqlite3 import SQLite3Instrumentor
from opentelemetry.sdk.trace import SpanProcessor, TracerProvider
from django.contrib.auth.models import Group
from raft_config import config
from raft_config.process import refresher, worker
from raft_config.storage import queries

class Printer(SpanProcessor):
    def on_end(self, span):
        print(span.attributes["db.statement"].split()[-1])

polls = threading.Semaphore(0)

def count(alias, poll=queries.poll_node):
    result = poll(alias)
    other_process.execute("UPDATE raft_config_node SET values_hash = values_hash + 1")
    polls.release()
    return result

other_process = sqlite3.connect("db.sqlite3", check_same_thread=False, isolation_level=None)
queries.poll_node = count
worker.IDLE_POLL_SECONDS = refresher.POLL_SECONDS = 0.05
trace.set_tracer_provider(TracerProvider(active_span_processor=Printer()))
SQLite3Instrumentor().instrument()
assert config.MAX_ITEMS == 30
assert all(polls.acquire(timeout=60) for _ in range(3))
Group.objects.count()
"""


def test_only_the_projects_own_queries_make_spans_in_an_idle_process(project):
    if not find_spec("opentelemetry.instrumentation"):
        pytest.skip("OpenTelemetry's instrumentation is not installed")
    project.run("django", "migrate")
    project.run("django", "raft_config", "set", "MAX_ITEMS=30")
    project.write("program.py", f"import django; django.setup(){IDLE_POLLS_WITH_TRACES}")
    assert project.run("program") == '"auth_group"\n'


# -- programs that save with raw=True

REVERT_AND_SYNC = """
import reversion
from django.contrib.auth.models import User
from django.core.management import call_command
from reversion.models import Version
from raft_config import Conditional, config

def print_blocked():
    print([user.username for user in User.objects.all() if config.context(user=user).BLOCKED])

reversion.register(User)
with reversion.create_revision():
    user = User.objects.create(pk=1, username="bob")
config.BLOCKED = Conditional(False, {"user is bob": True})
first = Version.objects.get()
for revert in (first.revert, first.revision.revert):
    user.username = "robert"
    user.save()
    revert()
    print_blocked()
call_command("syncdata", "users.json", verbosity=0)
print_blocked()
"""

CAROL_IN_THE_ROW_OF_BOB = """[
    {"model": "auth.user", "pk": 1, "fields": {"username": "carol", "password": "!"}},
    {"model": "auth.user", "pk": 2, "fields": {"username": "bob", "password": "!"}}
]"""


def test_rule_follows_django_reversion_but_not_syncdata(project):
    if not (find_spec("reversion") and find_spec("django_extensions")):
        pytest.skip("django-reversion or django-extensions is not installed")
    project.configure(
        "INSTALLED_APPS += ['reversion', 'django_extensions']\n"
        "RAFT_CONFIG['SETTINGS']['BLOCKED'] = (False,)"
    )
    project.write("users.json", CAROL_IN_THE_ROW_OF_BOB)
    project.write("program.py", f"import django; django.setup(){REVERT_AND_SYNC}")
    project.run("django", "migrate")
    assert project.run("program").splitlines() == ["['bob']"] * 3


# -- gevent

BATCH = """
from gevent import monkey
monkey.patch_all()
import django, gevent
django.setup()
from raft_config import config
from raft_config.conf import get_config
from raft_config.process import refresher, worker
from raft_config.signals import config_changed

worker.IDLE_POLL_SECONDS = 0.2
refresher.POLL_SECONDS = 0.05
assert config.MAX_ITEMS == 20
idle_polls = refresher.refresher_of(get_config()).idle_polls
for _ in range(3):
    checked_at = idle_polls.checked_at
    with gevent.Timeout(30):
        while idle_polls.checked_at == checked_at:
            gevent.sleep(0.01)
print("ends:", gevent.wait(timeout=30))
config_changed.connect(lambda **_: None, weak=False)
print("ends with a receiver:", gevent.wait(timeout=0.5))
"""


def test_script_that_has_read_a_setting_can_end_with_gevent_wait(project):
    if not find_spec("gevent"):
        pytest.skip("gevent is not installed")
    project.write("program.py", BATCH)
    project.run("django", "migrate")
    assert project.run("program") == "ends: True\nends with a receiver: False\n"
