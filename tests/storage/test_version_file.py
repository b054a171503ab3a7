"""How the processes of a node learn that something was applied."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import pytest
from django.core.signals import request_started
from django.db import DatabaseError, connection, transaction

from raft_config.conf import get_config
from raft_config.node.node import get_node
from raft_config.storage.local import version_file
from raft_config.storage.local.files import version_path
from raft_config.storage.local.version_file import (
    MOVED,
    VERSION,
    WORDS,
    VersionFile,
    note_served,
    version_file_of,
)
from raft_config.storage.queries import Identity, query_apart, query_current, query_in_thread

from ..peers import SECRETS, URLS, put


@pytest.fixture(autouse=True)
def path(settings, tmp_path):
    settings.RAFT_CONFIG = {"VERSION_FILE": str(tmp_path / "version")}
    return tmp_path / "version"


def two_processes():
    return VersionFile(get_config()), VersionFile(get_config())


def test_publishing_changes_the_token_of_every_process():
    one, other = two_processes()
    before = other.token()
    one.publish(7)
    assert other.token() == one.token() != before


def test_new_process_publishes_a_version_that_another_one_has_missed():
    one, other = two_processes()
    one.publish_if_missed(7)
    assert other.version() == 7


def test_process_that_starts_later_knows_the_version():
    one, other = two_processes()
    one.publish(7)
    assert other.version() == 7


@pytest.mark.parametrize("has_file", [False, True])
def test_database_in_memory_is_never_asked(monkeypatch, settings, path, has_file):
    """Only this process can change it."""
    monkeypatch.setattr(connection, "vendor", "sqlite")
    monkeypatch.setitem(connection.settings_dict, "NAME", ":memory:")
    settings.RAFT_CONFIG = {"VERSION_FILE": str(path)} if has_file else {}
    monkeypatch.setattr(version_file, "query_current", pytest.fail)
    file = VersionFile(get_config())
    file.publish(7)
    assert file.version() == 7
    assert file.exists()
    assert path.exists() is has_file
    assert version_path(get_config(), "") == (str(path) if has_file else "")


def test_nodes_that_shared_a_file_before_they_had_rows_lose_no_news(
    monkeypatch, settings, tmp_path
):
    """Without a row, only the settings say which file it is, and they can be the same."""
    monkeypatch.setattr(connection, "vendor", "postgresql")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    settings.RAFT_CONFIG = {}
    one, other = two_processes()
    seen = other.token()
    assert one.token() == seen
    one.note_loaded(Identity("life"))
    one.check_at = 0.0  # as after a second
    one.token()
    assert other.token() not in (seen, MOVED)
    assert other.token() != one.token()


def test_versions_published_in_the_wrong_order_still_change_the_token():
    """Two processes applied 5 and 6; who loaded between the two must load again (no ABA)."""
    one, other = two_processes()
    one.publish(5)
    seen = other.token()
    one.publish(6)
    one.publish(5)
    assert other.token() != seen


def test_version_that_fell_in_a_power_cut_is_noticed():
    one, other = two_processes()
    one.publish(9)
    seen = other.token()
    one.publish_if_missed(8)
    assert other.token() != seen


def test_what_was_published_already_is_not_published_again():
    one, other = two_processes()
    one.publish(9)
    seen = other.token()
    other.publish_if_missed(9)
    assert one.token() == seen


def test_file_that_a_cleaner_took_away_is_mapped_anew(path):
    one, other = two_processes()
    one.publish(1)
    other.token()
    path.unlink()
    for each in (one, other):
        each.check_at = 0.0  # as after a second
    one.publish(2)
    other.check_at = 0.0
    assert other.token() == one.token()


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


@pytest.mark.django_db(transaction=True)
def test_without_a_file_the_row_is_asked(path, caplog):
    path.mkdir()  # nothing that could be mapped
    reader = VersionFile(get_config())
    seen = reader.token()
    get_node().propose([put("X", "1")], timeout_seconds=20)
    reader.check_at = 0.0  # as after a second
    assert reader.token() != seen
    assert "cannot be used" in caplog.text
    caplog.clear()
    reader.check_at = 0.0
    reader.token()
    assert not caplog.text


def test_link_in_its_place_is_not_followed(path, tmp_path, caplog):
    target = tmp_path / "somebody's"
    target.write_bytes(b"precious")
    path.symlink_to(target)
    VersionFile(get_config()).publish(1)
    assert target.read_bytes() == b"precious"
    assert "cannot be used" in caplog.text


def test_request_that_one_process_answered_is_known_to_the_others():
    one, other = two_processes()
    for each in (one, other):
        each.token()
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
    for each in (one, other):
        each.token()
    assert other.driver_age() is None
    one.note_driven()
    assert 0 <= other.driver_age() < 60
    monkeypatch.setattr(time, "monotonic_ns", lambda: 0)
    assert other.driver_age() is None


def test_answering_a_request_asks_no_database(path, django_assert_num_queries, db):
    path.mkdir()  # nothing that could be mapped: a reader now asks the row
    with django_assert_num_queries(0):
        note_served()


def test_answering_a_request_never_fails_for_wrong_settings(settings, transactional_db):
    settings.RAFT_CONFIG = {"PEERS": 7}
    request_started.send(None)
    note_served()


def test_page_that_is_answered_is_noted(client, settings):
    settings.RAFT_CONFIG = {**settings.RAFT_CONFIG, "URL": URLS["a"], "SECRETS": SECRETS}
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


# -- queries that leave the caller's connection alone


@pytest.mark.django_db(transaction=True)
def test_failing_query_does_not_break_the_callers_transaction():
    with transaction.atomic():
        with pytest.raises(DatabaseError):
            query_apart("default", lambda: _run("select * from nowhere"))
        assert _run("select 1") == 1


@pytest.mark.django_db(transaction=True)
def test_query_within_a_transaction_has_a_connection_of_its_own():
    with transaction.atomic():
        assert query_apart("default", lambda: connection.connection) is not connection.connection
    assert query_apart("default", lambda: connection.in_atomic_block) is False


@pytest.mark.django_db(transaction=True)
def test_query_of_an_async_view_runs_in_a_thread():
    """Django allows none on the thread of the event loop."""

    async def view():
        return query_apart("default", lambda: _run("select 1"))

    assert asyncio.run(view()) == 1


def test_result_from_before_the_published_version_is_read_again():
    """A connection with a result that is only partly read shows the database as it was."""
    versions = iter([1, 2])
    assert query_current("default", lambda: next(versions), int, published=2) == 2


def test_query_that_hangs_is_given_up():
    released = threading.Event()
    with pytest.raises(TimeoutError, match=r"did not answer within 0\.01 s"):
        query_in_thread("default", lambda: released.wait(20), seconds=0.01)
    released.set()


def _run(statement):
    with connection.cursor() as cursor:
        cursor.execute(statement)
        return cursor.fetchone()[0]
