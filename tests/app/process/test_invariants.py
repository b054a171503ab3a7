"""One test for each invariant at the top of `process/refresher.py`, in the same order."""

import math
import os
import threading
import time

import pytest
from django.db import connection

from raft_config import config
from raft_config.process import refresher as module
from raft_config.process.refresher import Refresher
from raft_config.storage import queries

from ...support.peers import PATIENCE_SECONDS, eventually
from ...support.single_node import let_a_second_pass
from .stand_in import change_in_another_container, pollers, refresher

pytestmark = pytest.mark.django_db(transaction=True)


def delay_next_answer(monkeypatch, name):
    """The query is made at once, but its result is under way until the second event is set."""
    query, was_made, may_arrive = getattr(queries, name), threading.Event(), threading.Event()

    def delayed(alias):
        found = query(alias)
        if not was_made.is_set():
            was_made.set()
            assert may_arrive.wait(PATIENCE_SECONDS)
        return found

    monkeypatch.setattr(queries, name, delayed)
    return was_made, may_arrive


def test_poll_is_trusted_from_when_it_was_sent_and_not_from_its_answer(database, monkeypatch):
    was_made, may_arrive = delay_next_answer(monkeypatch, "poll_node")
    let_a_second_pass()
    refresher().poll_result(waits=False)
    assert was_made.wait(PATIENCE_SECONDS)
    sent_by = time.monotonic()
    may_arrive.set()
    assert eventually(lambda: refresher().fresh_until) <= sent_by + module.POLL_SECONDS


def test_token_changes_before_a_poll_is_trusted(database, monkeypatch):
    tokens, before = [], refresher().file.token()

    def note(self, name, value):
        if name == "fresh_until" and value:
            tokens.append(self.file.token())
        object.__setattr__(self, name, value)

    monkeypatch.setattr(Refresher, "__setattr__", note)
    change_in_another_container(30)
    refresher().poll_result()
    assert tokens == [refresher().file.token()] != [before]


def test_change_that_is_announced_during_a_poll_is_read_at_once(database, monkeypatch):
    was_made, may_arrive = delay_next_answer(monkeypatch, "poll_node")
    let_a_second_pass()
    refresher().poll_result(waits=False)
    assert was_made.wait(PATIENCE_SECONDS)
    change_in_another_container(30)  # which expires, as an announcement does
    may_arrive.set()
    refresher().poller.stop(PATIENCE_SECONDS)
    assert config.LIMIT == 30


def test_reads_keep_one_connection_which_is_not_the_sites(database):
    change_in_another_container(30)
    assert config.LIMIT == 30
    assert len({*database.used}) == 1
    assert connection.connection not in database.used


def test_late_answer_of_an_abandoned_attempt_does_not_count(database, monkeypatch):
    was_made, may_arrive = delay_next_answer(monkeypatch, "stored_settings")
    (hung,) = pollers()
    change_in_another_container(30)
    refresher()._refresh(with_values=True, waits=False)
    assert was_made.wait(PATIENCE_SECONDS)
    monkeypatch.setattr(module, "GIVE_UP_SECONDS", -math.inf)
    change_in_another_container(40)
    assert config.LIMIT == 40
    current = refresher().stored()
    may_arrive.set()
    hung.join()
    assert refresher().stored() is current


@pytest.mark.filterwarnings("ignore:.*is multi-threaded, use of fork:DeprecationWarning")
def test_child_has_the_values_but_no_connection_or_lock_of_its_parent(database):
    is_held, may_release = threading.Event(), threading.Event()

    def hold():
        with refresher()._lock:
            is_held.set()
            may_release.wait()

    def check_child():
        parents, database.used = database.used, []
        assert (config.LIMIT, database.used) == (20, [])
        assert refresher()._lock.acquire(blocking=False)
        refresher()._lock.release()
        let_a_second_pass()
        assert (config.LIMIT, refresher().problem) == (20, None)
        assert database.used
        assert not {*database.used} & {*parents}

    (holder := threading.Thread(target=hold)).start()
    assert is_held.wait(PATIENCE_SECONDS)
    if not (child := os.fork()):
        status = 1
        try:
            check_child()
            status = 0
        finally:
            os._exit(status)
    may_release.set()
    holder.join()
    assert os.waitpid(child, 0)[1] == 0
