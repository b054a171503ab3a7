import sqlite3
from contextlib import closing

import pytest

from raft_config.process import forks

from .activities import (
    INSERT,
)


@pytest.fixture
def path(tmp_path):
    """A database without WAL, as `startproject` makes it: even a reader locks out writers."""
    path = tmp_path / "shop.sqlite3"
    with closing(sqlite3.connect(path)) as database:
        database.executescript(f"PRAGMA synchronous=OFF; CREATE TABLE item (id); {INSERT}")
    return path


@pytest.fixture
def gate(monkeypatch):
    """A gate that no thread of another test is passing."""
    gate = forks.ForkGate()
    monkeypatch.setattr(forks, "fork_gate", gate)
    return gate
