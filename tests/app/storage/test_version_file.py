"""How the processes of a node learn that something was applied."""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pytest
from django.core.signals import request_started
from django.db import connection
from django.test import override_settings

from raft_config.conf import get_config
from raft_config.storage.local.files import version_path
from raft_config.storage.local.version_file import (
    MOVED,
    VERSION,
    WORDS,
    VersionFile,
    note_served,
    version_file_of,
)

from ...support.peers import SECRETS, URLS


@pytest.fixture(autouse=True)
def path(set_raft_config, tmp_path):
    set_raft_config(VERSION_FILE=str(tmp_path / "version"))
    return tmp_path / "version"


def two_processes():
    return VersionFile(get_config()), VersionFile(get_config())


def test_publishing_changes_the_token_of_every_process():
    one, other = two_processes()
    before = other.token()
    one.publish(7)
    assert other.token() == one.token() != before


def test_process_that_starts_later_knows_the_version():
    one, other = two_processes()
    one.publish(7)
    assert other.version() == 7


@pytest.mark.parametrize("has_file", [False, True])
def test_database_in_memory_needs_no_file(monkeypatch, set_raft_config, path, has_file):
    """Only this process can change it."""
    monkeypatch.setattr(connection, "vendor", "sqlite")
    monkeypatch.setitem(connection.settings_dict, "NAME", ":memory:")
    set_raft_config({"VERSION_FILE": str(path)} if has_file else {})
    file = VersionFile(get_config())
    file.publish(7)
    assert file.version() == 7
    assert file.exists("")
    assert path.exists() is has_file
    assert version_path(get_config(), "") == (str(path) if has_file else "")


def test_nodes_that_shared_a_file_before_they_had_rows_lose_no_news(
    monkeypatch, set_raft_config, tmp_path
):
    """Without a row, only the settings say which file it is, and they can be the same."""
    monkeypatch.setattr(connection, "vendor", "postgresql")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    set_raft_config()
    one, other = two_processes()
    assert (one.token() != other.token(), list(tmp_path.iterdir())) == (True, [])
    for version_file in (one, other):
        version_file.follow("")
    seen = other.token()
    assert one.token() == seen
    one.follow("life")
    assert other.token() == MOVED
    other.check_again()
    assert other.token() not in (seen, MOVED, one.token())


def test_versions_published_in_the_wrong_order_still_change_the_token():
    """Two processes applied 5 and 6; who loaded between the two must load again (no ABA)."""
    one, other = two_processes()
    one.publish(5)
    seen = other.token()
    one.publish(6)
    one.publish(5)
    assert other.token() != seen


def test_file_that_a_cleaner_took_away_is_mapped_anew(path):
    one, other = two_processes()
    one.publish(1)
    other.token()
    path.unlink()
    for version_file in (one, other):
        version_file.check_again()
    one.publish(2)
    other.check_again()
    assert other.token() == one.token()


@pytest.mark.slow
def test_other_process_sees_it_through_the_file():
    mine = VersionFile(get_config())
    seen = mine.token()
    code = (
        "import django; django.setup()\n"
        "from raft_config.conf import RaftConfig\n"
        "from raft_config.storage.local.version_file import VersionFile\n"
        f"VersionFile(RaftConfig(version_file={get_config().version_file!r})).publish(3)"
    )
    environment = {**os.environ, "DJANGO_SETTINGS_MODULE": "tests.settings"}
    command = [sys.executable, "-c", code]
    subprocess.run(command, env=environment, check=True)  # noqa: S603 - our own command
    assert mine.token() != seen
    assert mine.words[VERSION] == 3


def test_file_that_cannot_be_used_is_reported_once(path, caplog):
    path.mkdir()
    file = VersionFile(get_config())
    for _ in range(2):
        file.check_again()
        file.token()
    assert caplog.text.count("cannot be used") == 1


def test_link_in_its_place_is_not_followed(path, tmp_path, caplog):
    target = tmp_path / "somebody's"
    target.write_bytes(b"precious")
    path.symlink_to(target)
    VersionFile(get_config()).publish(1)
    assert target.read_bytes() == b"precious"
    assert "cannot be used" in caplog.text


def test_request_that_one_process_answered_is_known_to_the_others():
    one, other = two_processes()
    for version_file in (one, other):
        version_file.token()
    assert not other.has_served_within(60.0)
    one.note_served()
    assert other.has_served_within(60.0)
    assert not other.has_served_within(-1.0)


def test_request_that_was_answered_before_a_reboot_counts_no_more(monkeypatch):
    (file, _) = two_processes()
    file.note_served()
    monkeypatch.setattr(time, "monotonic_ns", lambda: 0)
    assert not file.has_served_within(60.0)


def test_driver_that_has_looked_is_known_until_the_next_reboot(monkeypatch):
    one, other = two_processes()
    for version_file in (one, other):
        version_file.token()
    assert other.driver_age() is None
    one.note_driven()
    assert 0 <= other.driver_age() < 60
    monkeypatch.setattr(time, "monotonic_ns", lambda: 0)
    assert other.driver_age() is None


def test_answering_a_request_asks_no_database(path, django_assert_num_queries, db):
    path.mkdir()  # nothing that could be mapped: a reader now asks the row
    with django_assert_num_queries(0):
        note_served()


def test_answering_a_request_never_fails_for_wrong_settings(transactional_db):
    with override_settings(RAFT_CONFIG={"PEERS": 7}):  # the flush after the test needs right ones
        request_started.send(None)
        note_served()


def test_page_that_is_answered_is_noted(client, update_raft_config):
    update_raft_config(URL=URLS["a"], SECRETS=SECRETS)
    client.get("/nowhere/")
    assert version_file_of(get_config()).has_served_within(60.0)


def test_driver_hears_what_another_of_its_processes_planned():
    one, other = two_processes()
    one.publish(1)
    other.publish(1)
    one.plan(7.5)
    assert (other.plan(8.0), one.plan(9.0)) == (7.5, 8.0)


def test_file_of_an_older_release_is_made_longer(path):
    path.write_bytes(bytes(32))
    file = VersionFile(get_config())
    file.publish(7)
    file.note_served()
    assert path.stat().st_size == 8 * WORDS


def test_file_is_for_its_owner_only(path):
    VersionFile(get_config()).publish(1)
    assert Path(path).stat().st_mode & 0o077 == 0


def test_process_has_one_view_of_the_file():
    assert version_file_of(get_config()) is version_file_of(get_config())
