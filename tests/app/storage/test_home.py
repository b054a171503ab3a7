"""A database knows its place, and keeps the latest marks."""

import shutil
from types import SimpleNamespace

import pytest
from django.db import connection

from raft_config.node.node import get_node
from raft_config.storage import database_identity
from raft_config.storage.vendors import PostgreSQL, SQLite


@pytest.fixture
def row(transactional_db):
    return get_node().state


def test_new_database_is_at_home(row):
    assert (
        database_identity.stored_home("default")
        == database_identity.database_location("default")
        != ""
    )
    database_identity.set_home("default", database_identity.ELSEWHERE)
    assert database_identity.stored_home("default") == database_identity.ELSEWHERE


def test_only_the_latest_marks_are_kept(row):
    marks = [database_identity.leave_mark("default") for _ in range(65)]
    assert database_identity.marks_in("default") == "".join(reversed(marks[1:]))


def sqlite_at(monkeypatch, name):
    found = SimpleNamespace(vendor="sqlite", settings_dict={"NAME": name})
    monkeypatch.setattr(database_identity, "vendor_of", lambda _alias: SQLite(found))
    monkeypatch.setattr(database_identity, "database_file", lambda _alias: name)
    return database_identity.database_location("default")


def test_file_keeps_its_place_when_it_is_renamed_and_a_copy_has_another(tmp_path, monkeypatch):
    (tmp_path / "first").touch()
    place = sqlite_at(monkeypatch, tmp_path / "first")
    shutil.copy2(tmp_path / "first", tmp_path / "copy")
    assert sqlite_at(monkeypatch, tmp_path / "copy") != place
    assert sqlite_at(monkeypatch, (tmp_path / "first").rename(tmp_path / "second")) == place
    assert sqlite_at(monkeypatch, ":memory:") == "memory"


def test_place_in_postgresql_names_the_server_and_the_database(db, monkeypatch):
    if connection.vendor != "postgresql":
        monkeypatch.setattr(connection, "vendor", "postgresql")
        monkeypatch.setattr(PostgreSQL, "select", lambda *_: [(7412, 16384)])
    server, database = database_identity.database_location("default").split("/")
    assert int(server) != 0 < int(database)
