"""A fork waits while a thread of the app holds a lock of SQLite, or imports a module."""

import os
import sqlite3
import sys
import threading
import time
from importlib import import_module
from types import SimpleNamespace

import pytest
from django.db import connections

from raft_config.process import forks
from raft_config.process.threads import start_thread
from raft_config.storage.machines import callbacks

from ....support.peers import PATIENCE_SECONDS, eventually
from .activities import (
    after_a_commit,
    after_an_error,
    after_closing_within_a_transaction,
    in_a_transaction,
    reading_rows,
    thread_within,
)

pytestmark = [
    pytest.mark.django_db,
    pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows does not fork"),
    pytest.mark.filterwarnings("ignore:.*is multi-threaded, use of fork:DeprecationWarning"),
]


def child_can_write(path):
    child = os.fork()
    if not child:
        try:
            sqlite3.connect(path, timeout=0).execute("BEGIN EXCLUSIVE")
            os._exit(0)
        finally:
            os._exit(1)
    return os.waitpid(child, 0)[1] == 0


def in_a_transaction_after_reconnecting(connection):
    connection.ensure_connection()
    connection.close()
    yield from in_a_transaction(connection)


@pytest.mark.parametrize(
    "activity", [in_a_transaction, in_a_transaction_after_reconnecting, reading_rows]
)
def test_fork_waits_until_our_thread_has_released_its_lock(path, monkeypatch, activity):
    monkeypatch.setattr(forks, "FORK_SECONDS", PATIENCE_SECONDS)
    with thread_within(activity, path) as may_finish:
        clock = SimpleNamespace(monotonic=time.monotonic, sleep=lambda _seconds: may_finish.set())
        monkeypatch.setattr(forks, "time", clock)
        assert child_can_write(path)


@pytest.mark.parametrize("patience", ["FORK_SECONDS", "GRACE_SECONDS"])
def test_fork_waits_until_our_thread_has_finished_an_import(tmp_path, monkeypatch, patience):
    """Django imports its routers and its SQL compiler at a receiver's first query."""
    (tmp_path / "slow_router.py").write_text(
        f"import threading; go = threading.Event(); is_done = go.wait({PATIENCE_SECONDS})"
    )
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(forks, "GRACE_SECONDS", 0)
    monkeypatch.setattr(forks, patience, PATIENCE_SECONDS)
    if patience == "GRACE_SECONDS":  # the import has begun after the gate was closed
        monkeypatch.setattr(forks.fork_gate, "_is_busy", lambda: False)
    thread = start_thread("raft-test", import_module, "slow_router")
    eventually(lambda: hasattr(sys.modules.get("slow_router"), "go"))
    module = sys.modules["slow_router"]
    clock = SimpleNamespace(monotonic=time.monotonic, sleep=lambda _seconds: module.go.set())
    monkeypatch.setattr(forks, "time", clock)

    child = os.fork()
    if not child:
        os._exit(0 if hasattr(module, "is_done") else 1)

    module.go.set()
    thread.join()
    del sys.modules["slow_router"]
    assert os.waitpid(child, 0)[1] == 0


def delays_a_fork(gate, monkeypatch):
    pauses = []
    clock = SimpleNamespace(monotonic=lambda: len(pauses), sleep=pauses.append)
    monkeypatch.setattr(forks, "time", clock)
    gate.close()
    gate.open()
    return bool(pauses)


@pytest.mark.parametrize(
    "activity", [after_a_commit, after_an_error, after_closing_within_a_transaction]
)
def test_idle_thread_delays_no_fork(path, gate, monkeypatch, activity):
    with thread_within(activity, path):
        assert not delays_a_fork(gate, monkeypatch)


def test_thread_of_the_site_delays_no_fork(path, gate, monkeypatch):
    with thread_within(in_a_transaction, path, name="report"):
        assert not delays_a_fork(gate, monkeypatch)


def test_thread_that_is_stuck_delays_only_the_first_fork(path, gate, monkeypatch):
    with thread_within(in_a_transaction, path):
        assert delays_a_fork(gate, monkeypatch)
        assert not delays_a_fork(gate, monkeypatch)


def in_a_thread(work):
    start_thread("raft-test", work).join()


def as_callback_of_a_state_machine(work):
    thread = threading.Thread(target=callbacks._run, args=[work], name=callbacks.THREAD)
    thread.start()
    thread.join()


@pytest.mark.parametrize("run", [in_a_thread, as_callback_of_a_state_machine])
def test_fork_waits_for_the_first_connect_of_a_thread(gate, monkeypatch, run):
    delays = []

    def connect():
        connection = connections["default"]
        log_in = connection.get_new_connection

        def log_in_during_a_fork(parameters):
            delays.append(delays_a_fork(gate, monkeypatch))
            return log_in(parameters)

        connection.get_new_connection = log_in_during_a_fork
        connection.ensure_connection()
        connection.close()

    run(connect)
    assert delays == [True]


def test_thread_lets_a_waiting_fork_go_first_but_finishes_what_it_has_begun(gate, monkeypatch):
    monkeypatch.setattr(forks, "FORK_SECONDS", PATIENCE_SECONDS)
    monkeypatch.setattr(forks, "YIELD_SECONDS", 2 * PATIENCE_SECONDS)
    steps = []

    def fork():
        gate.close()
        steps.append("fork")
        gate.open()

    forking = threading.Thread(target=fork)
    with gate.passing():
        forking.start()
        eventually(lambda: gate._waiting_forks)
        with gate.passing():
            steps.append("query within the transaction")
    with gate.passing():
        steps.append("next query")
    forking.join()
    assert steps == ["query within the transaction", "fork", "next query"]


def test_thread_does_not_wait_for_a_fork_that_another_thread_holds_up(gate, monkeypatch):
    monkeypatch.setattr(forks, "FORK_SECONDS", 2 * PATIENCE_SECONDS)

    def fork():
        gate.close()
        gate.open()

    forking = threading.Thread(target=fork)
    querying = threading.Thread(target=lambda: gate.leave(gate.enter()))
    with gate.passing():
        forking.start()
        eventually(lambda: gate._waiting_forks)
        querying.start()
        querying.join(PATIENCE_SECONDS)
        has_queried = not querying.is_alive()
    forking.join()
    assert has_queried


def test_thread_goes_on_as_soon_as_the_fork_is_over(gate, monkeypatch):
    pauses = []

    def end_the_fork(seconds):
        pauses.append(seconds)
        gate._waiting_forks = 0

    monkeypatch.setattr(forks, "YIELD_SECONDS", PATIENCE_SECONDS)
    monkeypatch.setattr(
        forks, "time", SimpleNamespace(monotonic=time.monotonic, sleep=end_the_fork)
    )
    gate._waiting_forks = 1
    gate.leave(gate.enter())
    assert len(pauses) == 1


def test_fork_gives_up_a_stuck_thread_but_waits_for_a_query_that_began_later(gate, monkeypatch):
    pauses = []
    tickets = []

    def pause(seconds):
        pauses.append(seconds)
        if len(pauses) == 1:
            tickets.append(gate.enter("query"))
        elif len(pauses) > forks.FORK_SECONDS:
            gate.leave(tickets[0])

    monkeypatch.setattr(forks, "time", SimpleNamespace(monotonic=lambda: len(pauses), sleep=pause))
    with gate.passing("stuck"):
        gate.close()
        assert (gate.is_in_use("stuck"), gate.is_in_use("query")) == (True, False)
        gate.open()


def test_thread_does_not_wait_as_long_as_the_fork_does(gate, monkeypatch):
    monkeypatch.setattr(forks, "FORK_SECONDS", PATIENCE_SECONDS)
    forking = threading.Thread(target=lambda: (gate.close(), gate.open()))
    with gate.passing():
        forking.start()
        eventually(lambda: gate._waiting_forks)
        in_a_thread(lambda: gate.leave(gate.enter()))
        assert gate._waiting_forks
    forking.join()
