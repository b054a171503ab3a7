"""A project whose every hook reads a setting can be built, started and repaired without values."""

import sys

import pytest

from ...support.project import Project

pytestmark = pytest.mark.slow

SETTINGS = """
INSTALLED_APPS += ["django.contrib.staticfiles", "shop.apps.Shop"]
DATABASE_ROUTERS = ["shop.apps.Router"]
MIDDLEWARE = ["shop.apps.middleware"]
STATICFILES_FINDERS = ["shop.finders.Finder"]
CACHES = {"default": {"BACKEND": "django.core.cache.backends.db.DatabaseCache", "LOCATION": "c"}}
ROOT_URLCONF, STATIC_URL, STATIC_ROOT = "shop.urls", "static/", HERE / "static"
"""
NEW_NODE = """
RAFT_CONFIG |= {"NODE_ID": "a", "SECRETS": ["s" * 40]}
RAFT_CONFIG["PEERS"] = {name: f"http://{name}.test/raft" for name in "abc"}
"""
NO_DATABASE = 'DATABASES = {"default": sqlite_database(HERE / "missing" / "db.sqlite3")}\n'

APPS = """
from django.apps import AppConfig
from django.core import checks
from django.db.backends.signals import connection_created
from raft_config import config

def read(*_, **__):
    config.MAX_ITEMS

class Router:
    db_for_read = db_for_write = allow_migrate = read

def middleware(get_response):
    read()
    return get_response

class Shop(AppConfig):
    name = "shop"

    def ready(self):
        read()
        checks.register(lambda **_: read() or [])
        connection_created.connect(read)
"""
FINDERS = """
from django.contrib.staticfiles.finders import FileSystemFinder
from raft_config import config

class Finder(FileSystemFinder):
    def list(self, ignore_patterns):
        return [] * config.MAX_ITEMS
"""
PRINT_VALUE = ("shell", "-v0", "-c", "from raft_config import config; print(config.MAX_ITEMS)")

BEFORE_THE_WEB_SERVER = """
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application

get_wsgi_application()  # not within an import, as with mod_wsgi
for command in [
    "migrate",
    "showmigrations",
    "makemigrations --check",
    "createcachetable",
    "loaddata groups.json",
    "createsuperuser --noinput --username ada --email ada@example.com",
    "raft_config history",
]:
    call_command(*command.split())
"""


@pytest.fixture
def project(tmp_path):
    project = Project(tmp_path)
    project.write("shop/apps.py", APPS)
    project.write("shop/finders.py", FINDERS)
    project.write("shop/urls.py", "from .apps import read\nread()\nurlpatterns = []")
    return project


def test_image_is_built_without_a_database(project):
    project.configure(SETTINGS + NO_DATABASE)
    project.manage("check")
    project.manage("collectstatic", "--noinput")
    assert "UnavailableError" in project.run("django", *PRINT_VALUE, code=1)


def test_any_command_of_a_build_has_the_defaults_with_an_empty_database(project):
    project.configure(SETTINGS)
    assert project.manage(*PRINT_VALUE) == "20\n"


def test_new_node_is_prepared_before_it_has_joined(project):
    project.configure(SETTINGS + NEW_NODE)
    project.write("groups.json", '[{"model": "auth.group", "fields": {"name": "Beta"}}]')
    project.run_process([sys.executable, "-c", BEFORE_THE_WEB_SERVER])
    assert "has not received them" in project.run("django", *PRINT_VALUE, code=1)
