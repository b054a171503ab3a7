"""Mistakes in growing by "the short way": the doctor's first advice leads to the values."""

from __future__ import annotations

import re

import pytest

from .operator import COMMAND, REAL_NODES
from .short_way import DRIVER, SECRET, WEB, Machine, Shop

pytestmark = REAL_NODES

MIGRATE = "migrate --database raft_config"
KEEPS_ITS_DATABASE = """
from raft_config import from_environment
from raft_config.storage import sqlite_database

DATABASES["default"] = sqlite_database(BASE_DIR / "db.sqlite3")
RAFT_CONFIG |= from_environment()
"""


def assert_grown(shop: Shop) -> None:
    shop.machines["a"].await_status("3 of 3")
    shop.await_pages("abc")


def switch_old_server(shop: Shop) -> Machine:
    """Steps 1 and 3, except for the restart."""
    old = shop.machines["a"]
    old.type("raft_backup grow.backup")
    shop.set_up("a").type(MIGRATE)
    old.type("raft_restore grow.backup --yes")
    return old


@pytest.mark.follows("values-left-behind")
def test_restore_is_forgotten(shop: Shop, old_server: Machine) -> None:
    old_server.type("raft_backup early.backup")
    shop.change("a")
    former = (old_server.folder / "mysite" / "settings.py").read_text()
    (old_server.folder / "mysite" / "former.py").write_text(former)
    assert "raft_config.W056" in shop.set_up("a").type(MIGRATE)
    old_server.restart()
    shop.install("b")
    shop.install("c")
    shop.in_service = "abc"
    for machine in (shop.machines["c"], old_server):
        found = machine.await_first_advice("values-left-behind")
        assert found["text"].startswith("The database of node a has no settings")
    assert "No backup was made" in old_server.attempt("raft_backup --local empty.backup").stderr
    assert "are later" in old_server.attempt("raft_restore early.backup --yes").stderr
    backup, restore = re.findall(r"`(raft_[^`]+)`", found["remedy"])
    old_server.type(f"{backup} --settings mysite.former")
    old_server.type(f"{restore} --yes")
    assert_grown(shop)


@pytest.mark.follows("left-out-of-peers")
def test_new_nodes_leave_out_the_old_server(shop: Shop, old_server: Machine) -> None:
    new = [shop.install(name, "bc") for name in "bc"]
    new[0].await_status("2 of 2")
    switch_old_server(shop).restart()
    for machine in (old_server, *new):
        assert "with node a" in machine.await_first_advice("left-out-of-peers")["remedy"]
    for name in "bc":
        shop.set_up(name).restart()
    for machine in (old_server, new[1]):
        ((name, join),) = COMMAND.findall(machine.advice()[0]["remedy"])
        shop.machines[name].type(f"{join} --confirm 'forget {name}'")
    assert_grown(shop)


@pytest.mark.follows("other-node-id")
def test_old_server_gets_another_id(shop: Shop, old_server: Machine) -> None:
    old_server.append("settings.py", KEEPS_ITS_DATABASE)
    old_server.set_variables(NODE_ID="a", PEERS=shop.peers("abc"), SECRET=SECRET)
    old_server.stop(WEB)
    old_server.start(WEB)
    b, c = shop.install("b"), shop.install("c")
    for machine in (old_server, b):
        assert "write node instead of a" in machine.await_first_advice("other-node-id")["remedy"]
    peers = shop.peers("abc").replace("a=", "node=")
    for name, machine in {"node": old_server, "b": b, "c": c}.items():
        machine.set_variables(NODE_ID=name, PEERS=peers, SECRET=SECRET)
        machine.restart()
    assert_grown(shop)


def test_one_mistake_after_the_other(shop: Shop, old_server: Machine) -> None:
    switch_old_server(shop)
    b = shop.set_up("b")
    assert MIGRATE in b.await_first_advice("database-without-tables")["remedy"]
    b.set_variables()
    b.type(MIGRATE)
    b.type("raft_status")  # it runs alone, under the default id
    shop.set_up("b").start()

    # The old server's web server has not been restarted.
    assert "restart its web server" in old_server.await_first_advice("own-url-fails")["text"]
    c = shop.install("c", SECRET=SECRET[::-1])
    old_server.stop(WEB)
    old_server.start(WEB, DRIVER)

    assert "messages are refused" in c.await_first_advice("waits-for-peers")["remedy"]
    assert "give both the same secret" in c.advice()[1]["text"]
    c.stop()
    c.remove_database()

    shop.install("c", NODE_ID="b")
    assert "correct its NODE_ID" in old_server.await_first_advice("node-refuses")["remedy"]
    assert "NODE_ID" in c.advice()[0]["remedy"]
    c.stop()
    assert "an empty database" in shop.set_up("c").advice()[0]["remedy"]
    c.remove_database()
    shop.install("c")
    assert_grown(shop)


@pytest.mark.follows("other-declarations")
def test_two_releases_of_the_project_run_side_by_side(three: Shop) -> None:
    a, b, c, *_ = three
    declaring = 'RAFT_CONFIG["SETTINGS"]["BANNER"] = Setting({})'.format
    for machine, default in (a, "[]"), (b, "[]"), (c, "''"):
        machine.append("settings.py", declaring(default))
        machine.restart()
    a.await_status("3 of 3")
    a.type("""raft_config set 'BANNER=["Cake"]'""")
    *declarations, unreadable = c.advice()
    assert [found["text"] for found in declarations] == [
        f"Node {name} declares these settings differently: BANNER (list there, str here)."
        for name in "ab"
    ]
    assert "Leave it as it is" in unreadable["remedy"]
    c.append("settings.py", declaring("[]"))
    c.restart()
    c.await_status("3 of 3")
    assert c.advice() == []
