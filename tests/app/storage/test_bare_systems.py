"""Storage without options for SQLite, a temporary folder, or what Python lacks on Windows."""

import os
import tempfile

import pytest
from django.db import connections

from raft_config.conf import get_config
from raft_config.storage import durability
from raft_config.storage.local import files
from raft_config.storage.local.version_file import VersionFile

from ...support.peers import SECRETS, URLS
from ...support.project import Project

WRITERS = """
import multiprocessing
from raft_config import config, history
from raft_config.writing.answering import from_python
forks = multiprocessing.get_context("fork")
barrier = forks.Barrier(3)
def write(first):
    barrier.wait()
    for number in range(first, first + 4):
        config.MAX_ITEMS = number
writers = [forks.Process(target=write, args=[first]) for first in (100, 200, 300)]
for call in (forks.Process.start, forks.Process.join):
    list(map(call, writers))
print(len(history.changes()))
"""


@pytest.mark.long
def test_database_of_startproject_needs_no_options_also_with_several_writers(tmp_path):
    project = Project(tmp_path)
    project.configure('del DATABASES["default"]["OPTIONS"]')
    assert project.run("django", "migrate", "-v0") == ""
    assert not {"WARNING", "ERROR"} & {*project.run("django", "raft_doctor").split()}
    assert project.run("django", "shell", "-v0", "-c", WRITERS) == "12\n"


@pytest.fixture
def _read_only(monkeypatch):
    monkeypatch.setattr(connections["default"], "vendor", "postgresql")
    monkeypatch.setattr(tempfile, "tempdir", None)
    monkeypatch.setattr(tempfile, "_candidate_tempdir_list", list)


@pytest.mark.usefixtures("_read_only")
def test_single_node_needs_no_temporary_folder(set_raft_config, caplog):
    set_raft_config()
    file = VersionFile(get_config())
    file.follow("life")
    file.publish(7)
    assert file.version() == 7
    assert files.saves_path(get_config(), "life") == ""
    assert not caplog.records


@pytest.mark.usefixtures("_read_only")
def test_member_without_a_temporary_folder_says_what_it_cannot_notice(set_raft_config, caplog):
    set_raft_config(NODE_ID="a", PEERS=URLS, SECRETS=SECRETS)
    assert files.saves_path(get_config(), "life") == ""
    assert "Set VERSION_FILE" in caplog.text


def test_words_are_shared_on_a_system_without_owners(monkeypatch, tmp_path):
    for name in ("geteuid", "O_NOFOLLOW"):
        monkeypatch.delattr(os, name)
    one, other = (files.map_words(str(tmp_path / "words"), 1)[0] for _ in range(2))
    one[0] = 7
    assert other[0] == 7


def test_wal_is_not_held_open_on_windows(monkeypatch):
    monkeypatch.delattr(os, "fork")
    monkeypatch.setattr(durability, "wal_path", pytest.fail)
    durability.FlushWatch("default").ensure_flushed()
    assert durability._flush_checker() is os.fsync
