"""The tests of a project, in its own process: they reach neither its data nor its other nodes."""

import re
import shutil
import socket
import unittest
from unittest import mock

import pytest
from django.core.exceptions import ValidationError
from django.db import transaction
from django.http import HttpResponse
from django.test import SimpleTestCase, TestCase, TransactionTestCase

from raft_config import Conditional, compat, config, pytest_plugin
from raft_config.exceptions import InvalidCommandError
from raft_config.middleware import settings_for_visitor
from raft_config.models import StoredValue

from ...support.project import HEADER, ROOT, Project
from .test_testing import problems, run

CLUSTER = """
RAFT_CONFIG |= {
    "NODE_ID": "a",
    "PEERS": {node_id: f"%(url)s/{node_id}" for node_id in "abc"},
    "ENGINE": "%(engine)s",
    "DRIVER": "web" if "%(engine)s" == "raft" else "process",
    "ETCD": {"ENDPOINTS": ["%(url)s"]},
    "SECRETS": ["for the tests only, and long enough for that"],
    "VERSION_FILE": str(HERE / "db.version"),
}
INSTALLED_APPS += ["shop"]
ROOT_URLCONF = "shop"
STATIC_URL = "static/"
"""

SHOP = """
from django.http import HttpResponse
from django.urls import path
from raft_config import config
urlpatterns = [path("", lambda request: HttpResponse(str(config.MAX_ITEMS)))]
"""

READS_AT_START = """
import sys
import warnings
from django.apps import AppConfig
from raft_config import config
class Shop(AppConfig):
    name = "shop"
    def ready(self):
        with warnings.catch_warnings():
            is_test = "test" in sys.argv or "pytest" in sys.modules
            warnings.simplefilter("error" if is_test else "ignore")
            assert config.MAX_ITEMS == 20 or not is_test
"""

# Each test finds the default first and last, in whatever order they run.
WITHOUT_DATABASE = """
class Each:
    def setUp(self):
        assert config.MAX_ITEMS == 20
        self.addCleanup(lambda: self.assertEqual(config.MAX_ITEMS, 20))

    def test_mock(self):
        with mock.patch.object(config, "MAX_ITEMS", 3):
            config.MAX_ITEMS = 4
            assert config.MAX_ITEMS == 4
        assert config.MAX_ITEMS == 20

    def test_assignment(self):
        config.MAX_ITEMS = "5"
        assert config.MAX_ITEMS == 5

class Plain(Each, unittest.TestCase): pass

class Simple(Each, SimpleTestCase):
    async def test_asynchronous(self):
        config.MAX_ITEMS = 5
        assert config.MAX_ITEMS == 5
"""

REFUSED = """
class Refused(unittest.TestCase):
    def test_real_database(self):
        self.assertRaises(NoTestDatabaseError, config.set, "MAX_ITEMS", 3)
        self.assertRaises(NoTestDatabaseError, history.changes)
"""

WITH_DATABASE = """
from django.core.handlers.wsgi import WSGIHandler
from raft_config.signals import config_changed

class InTransaction(Each, TestCase):
    @classmethod
    def setUpTestData(cls):
        config.SITE_NAME = "Deli"

    def test_class(self):
        assert config.SITE_NAME == "Deli"

    def test_transaction_of_the_project_refuses_as_in_production(self):
        with transaction.atomic(), self.assertRaises(InvalidCommandError):
            config.MAX_ITEMS = 5

class RolledBack(TestCase):
    def test_change(self):
        assert (config.MAX_ITEMS, len(history.changes())) == (20, 0)
        config.set("MAX_ITEMS", 3)
        assert self.client.get("/").text == "3"

    test_same_change = test_change

class Writing(TransactionTestCase):
    def test_assignment(self):
        assert (config.MAX_ITEMS, config.SITE_NAME) == (20, "Shop")
        heard = mock.Mock(spec=lambda **facts: None)
        config_changed.connect(lambda **facts: heard(**facts), weak=False)
        config.MAX_ITEMS = 5
        assert (config.MAX_ITEMS, len(history.changes()), heard.call_count) == (5, 1, 1)
        assert self.client.get("/").text == "5"
        WSGIHandler()(RequestFactory().get("/").environ, lambda *_: None)  # as a live server does
        assert {thread.name for thread in threading.enumerate()}.isdisjoint(
            {"raft-watch", "raft-standby"}
        )

    def test_peers_stay_out_of_an_override(self):
        import site_settings
        with override_settings(RAFT_CONFIG={**site_settings.RAFT_CONFIG, "CLUSTER_ID": "other"}):
            config.set("MAX_ITEMS", 3)
"""

FUNCTIONS = """
import pytest

@pytest.mark.parametrize("turn", [1, 2])
def test_without_database(turn, monkeypatch):
    assert (config.MAX_ITEMS, config.SITE_NAME) == (20, "Shop")
    config.MAX_ITEMS = 5
    monkeypatch.setattr(config, "SITE_NAME", "Deli")
    assert (config.MAX_ITEMS, config.SITE_NAME) == (5, "Deli")

@pytest.mark.parametrize("commits", [
    pytest.param(commits, marks=pytest.mark.django_db(transaction=commits))
    for commits in (False, False, True, True)
])
def test_with_database(commits):
    assert config.MAX_ITEMS == 20
    config.MAX_ITEMS = 5
    assert (config.MAX_ITEMS, len(history.changes())) == (5, commits)
    assert config.compare_and_set("SITE_NAME", "Shop", "Deli")
"""


@pytest.fixture(scope="module")
def migrated(tmp_path_factory):
    """The folder of a project whose developer has changed a setting."""
    project = Project(tmp_path_factory.mktemp("project"))
    project.run("django", "migrate")
    project.run("django", "raft_config", "set", "MAX_ITEMS=30")
    return project.folder


@pytest.fixture
def project(migrated, tmp_path):
    return Project(shutil.copytree(migrated, tmp_path / "project"))


@pytest.fixture
def cluster(project, request):
    """That project as one of three nodes. Afterwards: nobody has called, and nothing is changed."""
    with socket.create_server(("127.0.0.1", 0)) as others:
        url = f"http://127.0.0.1:{others.getsockname()[1]}"
        project.configure(CLUSTER % {"url": url, "engine": getattr(request, "param", "raft")})
        project.write("shop/__init__.py", SHOP)
        before = (project.folder / "db.sqlite3").read_bytes()
        yield project
        others.setblocking(False)
        with pytest.raises(BlockingIOError):
            others.accept()
    assert (project.folder / "db.sqlite3").read_bytes() == before


def require_quiet(said, count):
    usual = r"Found \d+ test|System check identified no|(Creating|Destroying|Cloning) test|-+$"
    lines = [line for line in said.splitlines() if line and not re.match(usual, line)]
    assert re.fullmatch(rf"\.{{{count}}} Ran {count} tests in \S+ OK", " ".join(lines)), said


@pytest.mark.slow
def test_tests_without_a_database_have_the_defaults_and_print_nothing(cluster):
    cluster.write("shop/apps.py", READS_AT_START)
    cluster.write("test_it.py", HEADER + WITHOUT_DATABASE + REFUSED)
    require_quiet(cluster.run("django", "test"), 6)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cluster", "options"),
    [("raft", []), pytest.param("etcd", ["--parallel=2"], marks=pytest.mark.long)],
    indirect=["cluster"],
)
def test_tests_of_every_class_run_on_a_node_that_is_alone(cluster, options):
    cluster.write("shop/apps.py", READS_AT_START)
    cluster.write("test_it.py", HEADER + WITHOUT_DATABASE + WITH_DATABASE)
    require_quiet(cluster.run("django", "test", *options), 13)


SPAWNS_WORKERS = """
import multiprocessing
multiprocessing.set_start_method("spawn", force=True)
"""


@pytest.mark.slow
def test_parallel_workers_that_are_not_forked_have_a_node_that_is_alone_too(cluster):
    """That is the default on macOS and Windows, and on Linux from Python 3.14 on."""
    cluster.write("shop/apps.py", SPAWNS_WORKERS + READS_AT_START)
    cluster.write("test_it.py", HEADER + WITHOUT_DATABASE + WITH_DATABASE)
    require_quiet(cluster.run("django", "test", "--parallel=2"), 13)


@pytest.mark.long
@pytest.mark.parametrize("cluster", ["etcd"], indirect=True)
def test_pytest_runs_them_too_and_every_snippet_of_the_page_on_testing(cluster):
    page = (ROOT / "docs/settings/testing.md").read_text()
    for number, code in enumerate(
        re.findall(r"^```python\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
    ):
        cluster.write(f"test_{number}.py", code)
    cluster.write("test_it.py", HEADER + WITHOUT_DATABASE + WITH_DATABASE + FUNCTIONS)
    # Under nox this folder is inside the checkout, whose options pytest would take.
    cluster.write("pytest.ini", "")
    plugins = ["-p", "no:cacheprovider", "-p", "raft_config.pytest_plugin"]
    assert "27 passed" in cluster.run("pytest", "-q", *plugins)


MODELS = """
from django.db import models
from raft_config import config
class Page(models.Model):
    id = models.AutoField(primary_key=True)
    size = models.IntegerField(default=config["MAX_ITEMS"])
"""


@pytest.mark.slow
def test_model_that_reads_a_setting_gets_the_default_and_a_warning(project):
    project.configure('INSTALLED_APPS += ["shop"]')
    project.write("shop/__init__.py", "")
    project.write("shop/models.py", MODELS)
    said = project.run("django", "makemigrations", "shop", "--dry-run", "-v3")
    assert "IntegerField(default=20)" in said
    assert "models.py:6: RuntimeWarning: A setting is read while Django is still loading" in said


# -- in this process


@pytest.fixture
def declared(set_raft_config):
    set_raft_config(SETTINGS={"MAX_ITEMS": (20,)})


def test_mocks_nest_and_store_nothing(declared, transactional_db):
    with mock.patch.object(config, "MAX_ITEMS", 3):
        with mock.patch("raft_config.config.MAX_ITEMS", 4):
            assert config.MAX_ITEMS == 4
        with pytest.raises(ValidationError), mock.patch.object(config, "MAX_ITEMS", "many"):
            pass
        assert config.MAX_ITEMS == 3
    assert (config.MAX_ITEMS, StoredValue.objects.count()) == (20, 0)


def test_setting_cannot_be_deleted(declared):
    with pytest.raises(AttributeError, match=r"config\.reset"):
        del config.MAX_ITEMS


def test_undeclared_setting_cannot_be_deleted_either(declared):
    with pytest.raises(AttributeError, match="no setting MAX_ITEM"):
        del config.MAX_ITEM


@pytest.fixture
def in_a_project(declared, monkeypatch):
    """The app treats this test as one of a project."""
    monkeypatch.setattr(compat, "notices_tests", True)
    yield
    pytest_plugin.pytest_runtest_logfinish()


@pytest.mark.parametrize(
    ("base", "databases", "source"),
    [
        (unittest.TestCase, {"default"}, "layer"),
        (SimpleTestCase, {"default"}, "layer"),
        (TestCase, {"default"}, "layer"),
        (TransactionTestCase, set(), "layer"),
        (TransactionTestCase, {"default"}, "database"),
    ],
)
@pytest.mark.usefixtures("in_a_project", "transactional_db")
def test_assignment_is_stored_only_by_a_class_that_flushes_the_database(
    monkeypatch, base, databases, source
):
    monkeypatch.delenv("PYTEST_CURRENT_TEST")
    seen = []

    def assign(_self):
        config.MAX_ITEMS = 5
        is_stored = bool(databases) and StoredValue.objects.exists()
        seen.append((config.MAX_ITEMS, "database" if is_stored else "layer"))

    case = type("Case", (base,), {"databases": databases, "test_assignment": assign})

    assert problems(run(case)) == []
    assert (seen, config.MAX_ITEMS) == ([(5, source)], 20)


def test_assignment_in_set_up_class_lasts_until_the_end_of_the_class(in_a_project):
    seen = []

    class Case(unittest.TestCase):
        @classmethod
        def setUpClass(cls):
            config.MAX_ITEMS = 5

        def test_first(self):
            seen.append(config.MAX_ITEMS)
            config.MAX_ITEMS = 6

        def test_second(self):
            seen.append(config.MAX_ITEMS)

    assert problems(run(Case)) == []
    assert (seen, config.MAX_ITEMS) == ([5, 5], 20)


@pytest.mark.parametrize("owner", [object, "no class"])
def test_assignment_in_another_function_named_set_up_class_lasts_for_the_test(in_a_project, owner):
    def setUpClass(cls):
        config.MAX_ITEMS = 5

    setUpClass(owner)
    assert config.MAX_ITEMS == 5
    pytest_plugin.pytest_runtest_logfinish()
    assert config.MAX_ITEMS == 20


def test_assignment_of_a_test_that_commits_is_stored_unless_the_setting_is_mocked(
    in_a_project, transactional_db
):
    with mock.patch.object(config, "MAX_ITEMS", 3):
        config.MAX_ITEMS = 4
        assert (config.MAX_ITEMS, StoredValue.objects.count()) == (4, 0)
    config.MAX_ITEMS = 5
    assert (config.MAX_ITEMS, StoredValue.objects.count()) == (5, 1)


def test_assignment_in_a_transaction_of_the_project_is_refused_as_in_production(in_a_project, db):
    with transaction.atomic(), pytest.raises(InvalidCommandError, match="within transaction"):
        config.MAX_ITEMS = 5
    config.MAX_ITEMS = 6
    assert (config.MAX_ITEMS, StoredValue.objects.count()) == (6, 0)


def test_assignment_between_tests_is_a_real_change(in_a_project, db, monkeypatch):
    monkeypatch.delenv("PYTEST_CURRENT_TEST")
    config.MAX_ITEMS = 5
    assert StoredValue.objects.count() == 1


def test_conditions_hold_when_a_test_overrides_the_middleware(declared, settings, rf):
    settings.MIDDLEWARE = ["django.middleware.common.CommonMiddleware"]
    assert settings.MIDDLEWARE == [
        "raft_config.middleware.settings_for_visitor",
        "django.middleware.common.CommonMiddleware",
    ]
    with mock.patch.object(config, "MAX_ITEMS", Conditional(20, {"site is testserver": 99})):
        respond = settings_for_visitor(lambda _request: HttpResponse(str(config.MAX_ITEMS)))
        assert respond(rf.get("/")).content == b"99"


CLOSES_CONNECTIONS = """
import sqlite3, time
from django.contrib.auth.models import Group
from django.db import connection
from raft_config.process.queries import query_in_thread
from raft_config.process.threads import start_thread

def is_open(driver_connection):
    try:
        return driver_connection.total_changes >= 0
    except sqlite3.ProgrammingError:
        return False

class InMemory(TestCase):
    def test_connections(self):
        assert connection.is_in_memory_db()
        opened, connect = [], sqlite3.dbapi2.connect

        def watched(*arguments, **options):
            opened.append(connect(*arguments, **options))
            return opened[-1]

        with mock.patch("sqlite3.dbapi2.connect", watched):
            assert config.MAX_ITEMS == 20
            query_in_thread("default", Group.objects.count, seconds=None)
            start_thread("raft-step", Group.objects.count).join()
        assert len(opened) == 3
        deadline = time.monotonic() + 30
        while any(map(is_open, opened)):
            assert time.monotonic() < deadline, "a connection stays open"
            time.sleep(0.01)
        assert Group.objects.count() == 0
"""


@pytest.mark.slow
def test_threads_close_their_connections_to_a_database_in_memory(tmp_path):
    """Since Python 3.13, a connection that is never closed gives a ResourceWarning."""
    project = Project(tmp_path)
    project.write("test_closing.py", HEADER + CLOSES_CONNECTIONS)
    assert "Ran 1 test" in project.run("django", "test", "test_closing")
