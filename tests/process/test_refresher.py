"""The states of the refresher, with the tests' database in the place of a server."""

import asyncio
import math
import os
import sys
import threading
import time
from contextvars import ContextVar
from types import SimpleNamespace

import pytest
from django.db import DatabaseError, OperationalError, connection, connections, transaction
from django.test import Client

from raft_config import config
from raft_config.conf import get_config
from raft_config.live.notify import channels
from raft_config.models import Node, StoredValue
from raft_config.process import connections as own
from raft_config.process import forks
from raft_config.process import refresher as module
from raft_config.process.apart import own_connections, query_apart, query_in_thread
from raft_config.process.refresher import refresher_of
from raft_config.process.threads import start_thread, wait
from raft_config.schema import Setting, declared
from raft_config.storage import queries
from raft_config.storage.vendors import SQLite

from ..lone import let_a_second_pass, store
from ..peers import PATIENCE_SECONDS, eventually

pytestmark = pytest.mark.django_db(transaction=True)


class Database:
    """Stands before the queries of a read. It notes the connection of each."""

    def __init__(self):
        self.answers = threading.Event()
        self.answers.set()
        self.error = None
        self.cut = []
        self.used = []

    def before(self, query):
        def run(alias, *more):
            connection.ensure_connection()
            self.used.append(line := connection.connection)
            assert self.answers.wait(PATIENCE_SECONDS)
            if self.error or line in self.cut:
                connections[alias].errors_occurred = True
                raise self.error or OperationalError("cut")
            return query(alias, *more)

        return run


@pytest.fixture
def database(settings, tmp_path, node, monkeypatch):
    settings.RAFT_CONFIG = {"SETTINGS": {"LIMIT": Setting(10)}, "VERSION_FILE": tmp_path / "v"}
    store(LIMIT=20)
    found = Database()
    monkeypatch.setattr(SQLite, "is_file", False)
    monkeypatch.setattr(own, "is_under_test", lambda: False)
    monkeypatch.setattr(module, "LOOK_SECONDS", 3600)  # the test says when a second has passed
    for name in ("stored_outlook", "stored_settings"):
        monkeypatch.setattr(queries, name, found.before(getattr(queries, name)))
    module.refreshers.clear()
    assert config.LIMIT == 20
    yield found
    found.answers.set()
    refresher().worker.stop()
    eventually(lambda: not any(each.name.startswith("raft-load") for each in threading.enumerate()))
    refresher().connections.close_unused(0.0)


def refresher():
    return refresher_of(get_config())


def change_in_another_container(limit):
    StoredValue.objects.update(text=declared()["LIMIT"].encode(limit))
    index = Node.objects.get().last_applied + 1
    Node.objects.update(last_applied=index, commit_index=index, last_log_index=index)
    let_a_second_pass()


def fall_silent(database, monkeypatch):
    database.answers.clear()
    let_a_second_pass()
    with monkeypatch.context() as impatient:
        impatient.setattr(module, "WAIT_SECONDS", 0.05)
        assert config.LIMIT == 20


def test_reads_keep_one_connection_which_is_not_the_sites(database):
    change_in_another_container(30)
    assert config.LIMIT == 30
    assert len({*database.used}) == 1
    assert connection.connection not in database.used


def test_all_threads_wait_for_one_look(database):
    change_in_another_container(30)
    database.answers.clear()
    database.used.clear()
    found = []
    threads = [start_thread("reader", lambda: found.append(config.LIMIT)) for _ in range(8)]
    eventually(lambda: database.used)
    database.answers.set()
    for each in threads:
        each.join()
    assert (found, len(database.used)) == ([30] * 8, 2)  # a look and a load


def test_cut_connection_is_replaced_within_the_same_read(database, caplog):
    database.cut += database.used
    change_in_another_container(30)
    assert (config.LIMIT, caplog.messages) == (30, [])


def test_refusal_is_logged_once_and_so_is_the_recovery(database, caplog):
    database.error = OperationalError("refused")
    ages = []
    for _ in range(3):
        change_in_another_container(30)
        assert config.LIMIT == 20
        ages.append(config.meta.values_age_seconds)
    database.error = None
    let_a_second_pass()
    assert (config.LIMIT, ages) == (30, sorted({*ages}))
    eventually(lambda: len(caplog.messages) >= 2)  # a read does not wait for the log
    assert caplog.messages == [
        "This process cannot ask its database for the settings, and uses its last values: refused",
        "This process has the current settings again.",
    ]


@pytest.mark.parametrize(("error", "lines"), [("refused", 1), ("no such table: node", 0)])
def test_defaults_have_no_age_and_are_no_outage_before_migrate(database, caplog, error, lines):
    refresher().forget()
    database.error = OperationalError(error)
    assert (config.read("LIMIT"), config.meta.values_age_seconds) == (10, math.inf)
    eventually(lambda: not any(each.name == "raft-load" for each in threading.enumerate()))
    assert caplog.text.count("uses their defaults") == lines
    assert Client().get("/raft/health/values").status_code == 503


def test_silent_database_is_waited_for_once(database, monkeypatch, caplog):
    monkeypatch.setattr(module, "FROZEN_SECONDS", math.inf)
    fall_silent(database, monkeypatch)
    with monkeypatch.context() as patch:
        patch.setattr(module, "wait", pytest.fail)
        change_in_another_container(30)
        assert (config.LIMIT, config.meta.leader_id) == (20, None)
        health = Client().get("/raft/health/values").json()
        assert health == {"status": "has values", "warnings": ["database"]}
        metrics = Client().get("/raft/metrics/").text
        assert "\nraft_config_has_leader 0" in metrics
        assert "\nraft_config_values_age_seconds " in metrics
    database.answers.set()
    eventually(lambda: len(caplog.messages) == 2)  # without any read
    assert config.LIMIT == 30


def test_attempts_that_hang_are_given_up_and_do_not_pile_up(database, monkeypatch):
    fall_silent(database, monkeypatch)
    monkeypatch.setattr(module, "FROZEN_SECONDS", math.inf)
    monkeypatch.setattr(module, "GIVE_UP_SECONDS", -math.inf)
    assert [config.LIMIT for _ in range(10)] == [20] * 10
    eventually(lambda: len({*database.used}) == module.MAX_ATTEMPTS)
    assert sum(each.name == "raft-load" for each in threading.enumerate()) == module.MAX_ATTEMPTS
    monkeypatch.setattr(module, "HUNG_SECONDS", 0.0)  # but they are not the last ones
    assert config.LIMIT == 20
    eventually(lambda: len({*database.used}) > module.MAX_ATTEMPTS)


def test_silence_from_before_a_freeze_does_not_keep_a_read_from_waiting(database, monkeypatch):
    monkeypatch.setattr(refresher().worker, "start", lambda: None)
    refresher().worker.stop()
    fall_silent(database, monkeypatch)
    change_in_another_container(30)
    monkeypatch.setattr(module, "FROZEN_SECONDS", -1.0)
    database.answers.set()
    assert config.LIMIT == 30


def test_time_in_which_the_process_was_frozen_is_no_wait(monkeypatch):
    done, hours = threading.Event(), iter(range(0, 10**6, 3600))
    monkeypatch.setattr(done, "wait", lambda _seconds: None)
    monkeypatch.setattr(
        "raft_config.process.threads.time", SimpleNamespace(monotonic=hours.__next__)
    )
    assert wait(done, 0.45) <= 0
    assert next(hours) == 10 * 3600  # five slices, each of an hour


def test_connection_is_renewed_after_a_read_and_given_up_without_reads(database, monkeypatch):
    kept = refresher().connections._kept
    (old,) = kept.values()
    old.renew_at = old.used_at
    let_a_second_pass()
    assert config.LIMIT == 20
    eventually(lambda: old.django.connection is None and kept)
    kept["default"].used_at -= own.UNUSED_SECONDS
    eventually(lambda: not kept and not refresher().worker.is_running)


def test_change_arrives_after_a_cleaner_has_removed_the_version_file(database, tmp_path):
    (tmp_path / "v").unlink()
    let_a_second_pass()
    refresher().outlook()  # the worker's look, which maps a new file
    change_in_another_container(30)
    refresher().outlook()
    assert config.LIMIT == 30


def test_server_that_is_behind_what_this_machine_knows_is_left(database):
    refresher().file.publish(99)
    assert config.LIMIT == 20
    assert len({*database.used}) == 2


def test_read_by_a_wrapper_of_queries_does_not_wait_for_itself(database, monkeypatch):
    query, inner = queries.stored_outlook, []
    monkeypatch.setattr(
        queries, "stored_outlook", lambda alias: inner.append(config.LIMIT) or query(alias)
    )
    change_in_another_container(30)
    assert (config.LIMIT, inner) == (30, [20])


def test_process_without_threads_reads_on_its_own_connection(database, monkeypatch):
    def refuse(_thread):
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(threading.Thread, "start", refuse)
    change_in_another_container(30)
    assert config.LIMIT == 30
    assert connection.connection not in database.used


def test_master_of_uwsgi_keeps_no_connection(database, monkeypatch):
    master = SimpleNamespace(worker_id=lambda: 0, masterpid=os.getpid)
    monkeypatch.setitem(sys.modules, "uwsgi", master)
    change_in_another_container(30)
    assert (config.LIMIT, bool(refresher().connections)) == (30, False)


def test_thread_has_nothing_of_the_context_that_starts_it(monkeypatch):
    trace, found, start = ContextVar("trace", default=None), [], threading.Thread.start
    monkeypatch.setattr(
        threading.Thread, "start", lambda self: (found.append(trace.get()), start(self))
    )
    trace.set("a request")
    start_thread("raft-test", lambda: found.append(trace.get())).join()
    assert found == [None, None]


# -- other queries


def one():
    return queries.select("default", "SELECT 1")[0][0]


def test_failing_query_does_not_break_the_callers_transaction():
    with transaction.atomic():
        with pytest.raises(DatabaseError):
            query_apart("default", lambda: queries.select("default", "SELECT * FROM nowhere"))
        assert one() == 1


def test_query_of_an_async_view_runs_in_a_thread():
    async def view():
        return query_apart("default", one)

    assert asyncio.run(view()) == 1


def test_result_that_is_not_current_is_read_again():
    """A connection with a result that is only partly read shows the database as it was."""
    versions = iter([1, 2])
    assert query_apart("default", lambda: next(versions), lambda found: found >= 2) == 2


def test_query_that_hangs_is_given_up():
    released = threading.Event()
    with pytest.raises(TimeoutError, match=r"did not answer within 0\.01 s"):
        query_in_thread("default", lambda: released.wait(20), seconds=0.01)
    released.set()


def test_of_two_connections_in_use_at_once_one_is_kept(database):
    def used():
        return one() and connection.connection

    outer, inner = query_in_thread(
        "default", lambda: (used(), query_in_thread("default", used)), None
    )
    assert (outer in database.used, inner in database.used) == (True, False)
    assert query_in_thread("default", used, None) is inner


def test_pool_of_any_database_is_left_to_the_site(monkeypatch):
    entry = {**connections.settings["default"], "OPTIONS": {"pool": True}}
    monkeypatch.setitem(connections.settings, "replica", entry)
    found = query_in_thread("default", lambda: connections["replica"].settings_dict, None)
    assert ("pool" in found["OPTIONS"], entry["OPTIONS"]) == (False, {"pool": True})


def read_with(work, _monkeypatch):
    refresher().connections.run(work, lambda _: True)


def connect_with(work, monkeypatch):
    refresher().connections.close_unused(0.0)
    monkeypatch.setattr(type(connections["default"]), "connect", lambda _: work())
    with own_connections("default"):
        connections["default"].connect()


def notify_with(work, monkeypatch):
    monkeypatch.setitem(channels.CHANNELS, "CALL", lambda *_: work())
    channels.deliver(SimpleNamespace(kind="CALL"), None)


@pytest.mark.filterwarnings("ignore:.*is multi-threaded, use of fork:DeprecationWarning")
@pytest.mark.parametrize("job", [read_with, connect_with, notify_with])
def test_fork_waits_until_no_thread_is_inside_a_library(database, monkeypatch, job):
    """The child would inherit the lock, which stands for one of OpenSSL, but not its holder."""
    monkeypatch.setattr(forks, "FORK_SECONDS", PATIENCE_SECONDS)
    lock, is_forking = threading.Lock(), threading.Event()

    def work():
        with lock:
            assert is_forking.wait(PATIENCE_SECONDS)
            with forks.fork_gate.passing():  # the waiting fork holds up nobody
                pass

    def pause(_seconds):
        is_forking.set()

    with monkeypatch.context() as patches:
        thread = start_thread("raft-load", job, work, patches)
        eventually(lock.locked)
        patches.setattr(forks, "time", SimpleNamespace(monotonic=time.monotonic, sleep=pause))
        if not (child := os.fork()):
            os._exit(lock.locked())
        is_forking.set()
        thread.join()
    assert os.waitpid(child, 0)[1] == 0
    refresher().expire()
    assert (config.LIMIT, refresher().problem) == (20, None)  # the parent may ask again
