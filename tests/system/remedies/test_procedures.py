"""Each procedure of operations.md, typed from the page, while a visitor loads pages."""

from __future__ import annotations

import re
import shutil

import pytest
import requests

from tests.system.installed.site import ROOT, eventually

from .operator import REAL_NODES
from .short_way import DRIVER, FIVE_LINES, SECRET, WEB, Machine, Shop

pytestmark = REAL_NODES

HEADINGS = re.findall(
    r"^## (.+)", (ROOT / "docs/cluster/operations.md").read_text("utf-8"), re.MULTILINE
)
RESTART, RESTORE, STAGING, MOVE, GROW, SHRINK, REPLACE, APART, ADD, RECOVER = HEADINGS
"""A new section needs a test here. That of APART is in test_replay.py."""

RETURN = ("Return to the default database", "deploy/databases.md")


def assert_they_work(shop: Shop, names: str, status: str = "3 of 3") -> None:
    """They have the latest value, are healthy, and all serve the next one."""
    shop.await_pages(names)
    shop.machines[names[0]].await_status(status)
    shop.change(names[-1])
    shop.await_pages(names)


def test_restart(three: Shop) -> None:
    assert three.commands(RESTART) == []
    for name in "abc":
        three.machines[name].restart()
        three.machines[name].await_status("3 of 3")
        three.change(name)
    three.await_pages("abc")


def test_back_up_and_restore(three: Shop) -> None:
    a, b, c, *_ = three
    backup, check = three.commands("Back up", "deploy/backups.md")
    (restore,) = three.commands(RESTORE)
    a.type(backup)
    assert "is intact" in a.type(check)
    value = three.value
    three.change("b")
    join = re.findall(r"On each other node: manage.py (.+)", a.type(restore))[0]
    b.type(f"{join} --confirm 'forget b'")
    c.type(f"{join} --confirm 'forget c'")
    three.await_pages("abc", value)
    three.change("c")
    assert_they_work(three, "abc")


def test_restore_on_a_fresh_cluster(shop: Shop) -> None:
    a, b, c, *_, former_site = shop
    shop.change("e")
    former_site.type(f"raft_backup {a.folder / 'settings.backup'}")
    for name in "abc":
        shop.install(name)
    a.await_status("3 of 3")

    refusal = a.attempt("raft_restore settings.backup --yes").stderr
    assert "Node a has no settings yet" in refusal
    assert "Add --replace" in refusal

    (restore,) = shop.commands(RESTORE)
    (join,) = re.findall(r"On each other node: manage.py (.+)", a.type(restore))
    b.type(f"{join} --confirm 'forget b'")
    c.type(f"{join} --confirm 'forget c'")
    a.await_status("3 of 3")
    assert_they_work(shop, "abc")


def test_staging(three: Shop) -> None:
    a, *_, staging = three
    (detach,) = three.commands(STAGING)
    staging.append("settings.py", FIVE_LINES)
    dump = (
        "import sqlite3, sys; sqlite3.connect('raft.sqlite3').backup(sqlite3.connect(sys.argv[1]))"
    )
    a.run("-c", dump, str(staging.folder / "raft.sqlite3"))
    assert staging.type("raft_config get MAX_ITEMS") == f"{three.value}\n"
    assert "copy" in staging.attempt("raft_config set MAX_ITEMS=1").stderr
    assert a.attempt(detach).returncode == 1
    staging.type(detach)
    staging.type("raft_config set MAX_ITEMS=1")
    assert_they_work(three, "abc")
    assert staging.type("raft_config get MAX_ITEMS") == "1\n"


def test_move_a_database(three: Shop) -> None:
    assert three.commands(MOVE) == []
    b = three.machines["b"]
    b.stop()
    three.change("a")
    (b.folder / "disk").mkdir()
    for path in b.folder.glob("raft.sqlite3*"):
        shutil.copy(path, b.folder / "disk")
    b.append("settings.py", 'DATABASES["raft_config"]["NAME"] = BASE_DIR / "disk/raft.sqlite3"')
    b.start()
    assert_they_work(three, "abc")


@pytest.mark.parametrize("order", ["bca", "abc"])
def test_grow(shop: Shop, old_server: Machine, order: str) -> None:
    backup, migrate_new, migrate_old, restore = shop.commands(GROW)
    old_server.type(backup)
    for name in order:
        machine = shop.set_up(name)
        if machine is old_server:
            machine.type(migrate_old)
            machine.type(restore)
            machine.stop(WEB)
        else:
            machine.type(migrate_new)
        machine.start()
    old_server.await_status("3 of 3")
    assert_they_work(shop, "abc")
    assert shop.machines["c"].type("raft_config history MAX_ITEMS").count("MAX_ITEMS") == 2


def test_shrink(three: Shop) -> None:
    a, b, c, *_ = three
    three.in_service = "a"
    for remove in three.commands(SHRINK):
        a.type(remove)
    b.stop()
    c.stop()
    assert three.outages == 0
    with_url = {"NODE_ID": "a", "URL": a.url, "SECRET": SECRET}
    for variables, health in (with_url, 200), ({}, 404):
        a.set_variables(**variables)
        a.stop(WEB)
        a.start(WEB)
        a.stop(DRIVER)
        assert requests.get(f"{a.url}/health/values", timeout=60).status_code == health
        assert_they_work(three, "a", "runs alone")
        three.value += 1
        a.type(f"raft_config set MAX_ITEMS={three.value} --apply-at +5s")
        three.await_pages("a")
        assert a.advice() == []
    three.outages = 0  # the only server was restarted


DEPENDENT_MIGRATION = """
from django.db import migrations

class Migration(migrations.Migration):
    dependencies = [("raft_config", "0015_node_role_lag")]
    operations = [migrations.RunSQL("CREATE TABLE orders (id int)")]
"""
DROP_OLD_TABLES = """
from django.db import connection
for table in connection.introspection.table_names():
    if table.startswith("raft_config_"):
        connection.cursor().execute(f"DROP TABLE {table}")
"""


def leave_own_database(shop: Shop) -> str:
    """Give `a` a database of its own with a new value. Take steps 1 to 3, and return the tables."""
    settings = shop.machines["a"].folder / "mysite/settings.py"
    without_five_lines = settings.read_text()
    a = shop.set_up("a")
    a.set_variables(NODE_ID="a", URL=a.url, SECRET=SECRET)
    a.type("migrate --database raft_config")
    if (a.folder / "grow.backup").exists():
        a.type("raft_restore grow.backup --yes")
    shop.change("a")

    migrate, backup, inspect, *_ = shop.commands(*RETURN)
    a.type(migrate)
    a.type(backup)
    settings.write_text(without_five_lines)
    a.set_variables()
    return a.type(inspect)


def assert_it_has_returned(shop: Shop) -> None:
    a = shop.machines["a"]
    a.remove_database()
    a.type("migrate --check")
    a.start(WEB)
    assert_they_work(shop, "a", "runs alone")


def test_return_to_a_default_database_without_the_tables(shop: Shop) -> None:
    a = shop.machines["a"]
    *create_tables, restore = shop.commands(*RETURN)[3:-1]
    a.type("migrate raft_config zero")
    a.type("startapp orders")
    (a.folder / "orders/migrations/0001_initial.py").write_text(DEPENDENT_MIGRATION)
    a.append("settings.py", "INSTALLED_APPS += ['orders']")
    assert "raft_config_" not in leave_own_database(shop)
    a.type("migrate")
    assert "lacks tables" in a.attempt(restore).stderr

    for command in (*create_tables, restore):
        a.type(command)

    assert_it_has_returned(shop)


def test_return_to_a_default_database_with_old_values(shop: Shop) -> None:
    a = shop.machines["a"]
    replace = shop.commands(*RETURN)[-1]
    a.type("raft_config set MAX_ITEMS=7")
    a.type("raft_backup grow.backup")
    assert "db_table = 'raft_config_" in leave_own_database(shop)
    assert a.type("raft_config get MAX_ITEMS") == "7\n"

    a.type(f"{replace} --confirm 'replace node'")

    assert_it_has_returned(shop)


def test_return_to_a_default_database_whose_tables_have_missed_a_migration(shop: Shop) -> None:
    a = shop.machines["a"]
    a.type("raft_config set MAX_ITEMS=7")
    a.type("raft_backup grow.backup")
    a.type("migrate raft_config 0014")
    assert "db_table = 'raft_config_" in leave_own_database(shop)

    a.shell(DROP_OLD_TABLES)
    for command in shop.commands(*RETURN)[3:-1]:
        a.type(command)

    assert_it_has_returned(shop)


def test_replace_a_dead_node(three: Shop) -> None:
    a, _, c, *_ = three
    remove, wait, join = three.commands(REPLACE)
    c.stop()
    c.remove_database()
    eventually(lambda: a.attempt(remove).returncode == 0, remove)  # after an election
    three.change("a")
    three.install("c")
    c.type(join.replace("forget a", "forget c"))
    c.type(wait)
    assert c.type("raft_config get MAX_ITEMS") == f"{three.value}\n"
    assert_they_work(three, "abc")


def test_add_a_node_to_peers_and_move_it(three: Shop) -> None:
    for name in "abc":
        three.set_up(name, "abcd").restart()
        three.machines[name].await_status("3 of 3")
    d = three.install("d", "abcd")
    assert_they_work(three, "abcd", "4 of 4")
    d.stop()
    d.port, d.url = three.machines["e"].port, three.machines["e"].url
    three.set_up("d", "abcd").start()
    assert_they_work(three, "abcd", "4 of 4")


def test_add_a_node_by_hand(three: Shop) -> None:
    a, *_, d, _ = three
    three.set_up("d", PEERS="", JOIN=a.url, URL=d.url).type("migrate --database raft_config")
    d.start(WEB)
    for command in three.commands(ADD):
        a.type(command)
    d.start(DRIVER)
    assert_they_work(three, "abcd", "4 of 4")


def test_recover_after_the_loss_of_a_majority(three: Shop) -> None:
    a, b, c, *_ = three
    plan, recover = three.commands(RECOVER)
    b.stop()
    c.stop()
    a.type(plan)
    join = re.findall(r"On each other node: manage.py (.+)", a.type(recover))[0]
    three.change("a")
    three.await_pages("a")
    for name in "bc":
        three.machines[name].start()
        three.machines[name].type(f"{join} --confirm 'forget {name}'")
    assert_they_work(three, "abc")
