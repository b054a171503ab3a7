"""The real constance fills its table, and a release without constance takes the values over.

`.ci/more moving` runs this on SQLite, PostgreSQL and MariaDB.
"""

import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from benchmarks.nodes import free_ports
from raft_config.storage import sqlite_database

from ...support import servers
from ...support.project import Project
from ...system.etcd.server import Etcd, needs_etcd
from ...system.installed.site import eventually, repeat_until_right

pytestmark = pytest.mark.long

KEYS = ["0123456789abcdefghijklmnopqrstuvwxyzABCDEFG"]

BOTH_RELEASES = """
import datetime, decimal, sys, pymysql
pymysql.install_as_MySQLdb()
CONSTANCE_BACKEND = "constance.backends.database.DatabaseBackend"
CONSTANCE_DATABASE_PREFIX = "shop:"
CONSTANCE_CONFIG = {
    "SITE_NAME": ("Shop", ""),
    "TAX": (decimal.Decimal("0.19"), ""),
    "PAUSE": (datetime.timedelta(0), ""),
    "MAX_ITEMS": (20, ""),
}
"""

NEW_RELEASE = """
sys.modules["constance"] = None
RAFT_CONFIG = {"SETTINGS": CONSTANCE_CONFIG, "IMPORT_FROM": "constance"}
RAFT_CONFIG["VERSION_FILE"] = str(HERE / "version")
"""

FILL = """
import datetime, decimal
from constance import config
config.SITE_NAME = "Käse 🧀"
config.TAX = decimal.Decimal("0.07")
config.PAUSE = datetime.timedelta(hours=1)
config.MAX_ITEMS = 20
"""

OLD_VALUES = "Käse 🧀 0.07 1:00:00 20"

MIGRATE_TOGETHER = """
import os, pathlib
from django.core.management import call_command
from benchmarks.nodes import wait_for
from raft_config.management.cli.moving import copied_values
write = copied_values.write

def write_when_both_have_planned(*arguments):
    pathlib.Path(f"planned-{os.getpid()}").touch()
    wait_for(lambda: len(list(pathlib.Path().glob("planned-*"))) == 2)
    return write(*arguments)

copied_values.write = write_when_both_have_planned
call_command("migrate")
"""

CHECK_IN_A_TRANSACTION = """
from django.contrib.auth.models import User
from django.core.management import call_command
from django.db import transaction
with transaction.atomic():
    call_command("check", "--database", "default")
    print(User.objects.count(), "users")
"""


class Installation(Project):
    def __init__(self, folder, database):
        super().__init__(folder)
        self.common = f"{BOTH_RELEASES}\nDATABASES = {{'default': {database!r}}}\n"
        self.configure(self.common + "INSTALLED_APPS[-1] = 'constance'")
        self.manage("migrate")
        self.shell(FILL)

    def upgrade(self, lines="", **options):
        self.configure(f"{self.common}{NEW_RELEASE}\nRAFT_CONFIG |= {options!r}\n{lines}")

    def shell(self, program):
        return self.manage("shell", "-v0", "-c", program).strip()

    def values(self):
        return self.shell("from raft_config import config; print(*config.all().values())")

    def migrate_twice_at_once(self, **options):
        self.upgrade(**options, IMPORT_FROM="")
        self.manage("migrate")  # Django itself cannot create a table twice at once
        self.upgrade(**options, WRITE_TIMEOUT_SECONDS=60)
        with ThreadPoolExecutor(2) as pool:
            printed = "".join(pool.map(self.shell, [MIGRATE_TOGETHER] * 2))
        assert printed.count("Copied 3") == 1
        assert len(json.loads(self.manage("raft_config", "history", "--json"))) == 3


@pytest.fixture
def cleanup():
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def install(tmp_path, cleanup):
    def install(name="a"):
        folder = tmp_path / name
        if servers.KIND == "sqlite":
            return Installation(folder, sqlite_database(str(folder / "db.sqlite3")))
        database = f"leaving_{os.getpid()}_{name}"
        servers.create_database(servers.KIND, database)
        cleanup.callback(servers.drop_database, servers.KIND, database)
        return Installation(folder, servers.entry(servers.KIND, database))

    return install


def test_one_migrate_brings_the_values(install):
    site = install()
    site.upgrade()
    assert "SITE_NAME, TAX, PAUSE." in site.manage("check", "--database", "default")
    site.manage("migrate")
    assert site.values() == OLD_VALUES
    assert "constance" not in site.manage("migrate") + site.manage("raft_doctor")


def test_two_migrates_at_once_copy_once(install):
    site = install()
    site.migrate_twice_at_once()
    assert site.values() == OLD_VALUES


def test_node_with_its_own_database_gets_the_values_when_that_is_migrated(install):
    site = install()
    own_database = """
DATABASES["raft_config"] = sqlite_database(HERE / "node.sqlite3")
DATABASE_ROUTERS = ["raft_config.storage.RaftRouter"]
"""
    site.upgrade(own_database, DATABASE="raft_config")
    assert "migrate --database raft_config" in site.manage("migrate")
    site.manage("migrate", "--database", "raft_config")
    assert site.values() == OLD_VALUES


@pytest.mark.skipif(servers.KIND != "postgres", reason="needs tests/postgres.sh")
def test_table_that_we_may_not_read_is_quiet_in_checks_but_fails_the_import(install):
    site = install()
    role = f"leaving_{os.getpid()}"
    statements = (
        f"create role {role} login",
        f"grant all on schema public to {role}",
        f"grant all on all tables in schema public to {role}",
        f"revoke all on constance_constance from {role}",
    )
    servers.run("postgres", f"{role}_a", *statements)
    site.upgrade(f"DATABASES['default']['USER'] = {role!r}")
    assert "constance cannot be read: permission denied" in site.manage("migrate", code=1)
    assert "no issues" in site.manage("check", "--database", "default")
    assert site.shell(CHECK_IN_A_TRANSACTION).endswith("0 users")


@needs_etcd
def test_nodes_of_an_etcd_import_once_and_can_start_without_it(install, tmp_path, cleanup):
    etcd = Etcd(tmp_path)
    cleanup.callback(etcd.kill)
    engine = {"ENGINE": "etcd", "ETCD": {"ENDPOINTS": [etcd.url]}}
    first = install("a")
    first.migrate_twice_at_once(NODE_ID="a", **engine)
    first.manage("raft_config", "reset", "TAX")

    second = install("b")
    second.upgrade(NODE_ID="b", **engine)
    etcd.kill()
    assert "the defaults are served" in second.manage("migrate")
    etcd.start()
    assert "Copying" not in second.manage("migrate")
    assert second.values() == OLD_VALUES.replace("0.07", "0.19")


def test_new_cluster_starts_with_the_defaults_and_imports_later(install, cleanup):
    port = free_ports(3)
    addresses = {name: f"127.0.0.1:{port + number}" for number, name in enumerate("abc")}
    urls = {name: f"http://{address}/raft" for name, address in addresses.items()}
    sites = {name: install(name) for name in "abc"}
    peers = {name: urls[name] for name in "ab"}
    serving = "ALLOWED_HOSTS = ['*']\nROOT_URLCONF = 'raft_config.urls'"
    for name, site in sites.items():
        members = {"PEERS": peers} if name in peers else {"JOIN": urls["a"], "URL": urls[name]}
        site.upgrade(serving, NODE_ID=name, SECRETS=KEYS, SERVE_URL=True, **members)
        assert "the defaults are served" in site.manage("migrate")

    for name, site in sites.items():
        for words in (["runserver", "--noreload", addresses[name]], ["raft_tick"]):
            command = [sys.executable, "-m", "django", *words]
            process = site.start_process(command, log=site.folder / "log")
            cleanup.callback(process.wait)
            cleanup.callback(process.kill)

    assert "Copied 3" in sites["a"].manage("import_constance", "--timeout", "120")
    repeat_until_right(sites["c"].values)  # it refuses to read until it has joined
    eventually(lambda: sites["c"].values() == OLD_VALUES, "The joining node lacks the values.")
    assert "constance" not in sites["b"].manage("migrate")
