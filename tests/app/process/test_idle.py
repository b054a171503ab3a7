"""A process that reads nothing polls now and then. One that could not drops its values."""

import math
import os
import threading
import time

import pytest
from django.db import OperationalError

from raft_config import compat, config
from raft_config.background.timed_work import TimedWork
from raft_config.exceptions import UnavailableError
from raft_config.process import refresher as module
from raft_config.process.worker import IDLE_POLL_SECONDS, UNCHECKED_SECONDS, IdlePolls

from ...support.peers import PATIENCE_SECONDS, eventually
from ...support.project import Project
from ...support.single_node import let_a_second_pass
from .stand_in import be_a_new_process, change_in_another_container, fall_silent, pollers, refresher

pytestmark = pytest.mark.django_db(transaction=True)

PLAN_NEXT = IdlePolls.plan_next
FAILURES = ["refused", "database is locked", "no such table: raft_config_node"]


@pytest.fixture
def database(database, monkeypatch):
    """With the idle polls that other tests do without."""
    monkeypatch.setattr(IdlePolls, "plan_next", PLAN_NEXT)
    let_a_second_pass()
    assert config.LIMIT == 20
    return database


def let_time_pass(seconds):
    refresher().idle_polls.checked_at -= seconds
    refresher().idle_polls._serves_since -= seconds
    let_a_second_pass()


def be_idle():
    """Skip the longest pause, and wait for the poll after it. No connection stays open."""
    let_time_pass(IDLE_POLL_SECONDS)
    checked_at = refresher().idle_polls.checked_at
    worker = refresher().worker
    for job in [*worker.jobs]:
        worker.jobs[job] -= IDLE_POLL_SECONDS
    worker.wake()
    eventually(lambda: refresher().idle_polls.checked_at > checked_at and not pollers())
    let_a_second_pass()


def be_frozen():
    let_time_pass(2 * UNCHECKED_SECONDS)


def watchers():
    return [thread for thread in threading.enumerate() if thread.name == "raft-watch"]


@pytest.mark.parametrize("failure", FAILURES)
def test_idle_worker_meets_an_outage_with_the_latest_values(database, failure):
    change_in_another_container(30)
    for _ in range(4):
        be_idle()
    database.error = OperationalError(failure)
    assert config.LIMIT == 30


def test_polls_that_load_nothing_do_not_put_off_the_idle_poll(database):
    planned = dict(refresher().worker.jobs)
    change_in_another_container(30)
    refresher().poll_result()  # as the ticks do in a Celery worker
    assert refresher().worker.jobs == planned


def test_idle_worker_keeps_its_values_however_long_the_outage_lasts(database):
    database.error = OperationalError("refused")
    for _ in range(4):
        be_idle()
    assert config.LIMIT == 20


def test_sleeping_thread_wakes_up_to_retry_a_silent_database(database, monkeypatch):
    monkeypatch.setattr("raft_config.process.worker.IDLE_POLL_SECONDS", 3600)
    be_idle()
    fall_silent(database, monkeypatch)
    database.answers.set()
    eventually(lambda: refresher().problem is None and len(refresher().worker.jobs) == 1)


@pytest.mark.parametrize("failure", FAILURES)
@pytest.mark.parametrize("polls_first", [False, True])
def test_worker_that_could_not_poll_has_no_values_in_an_outage(database, failure, polls_first):
    be_frozen()
    database.error = OperationalError(failure)
    if polls_first:
        refresher().poll_result()
    for _ in range(2):
        with pytest.raises(UnavailableError):
            _ = config.LIMIT
        let_a_second_pass()
    database.error = None
    assert config.LIMIT == 20


def test_worker_that_could_not_poll_waits_longer_for_a_silent_database(database, monkeypatch):
    monkeypatch.setattr(module, "WAIT_SECONDS", math.inf)
    monkeypatch.setattr(module, "LONG_WAIT_SECONDS", 0.05)
    database.answers.clear()
    be_frozen()
    with pytest.raises(UnavailableError):
        _ = config.LIMIT


def test_poll_that_finds_a_change_does_not_make_the_old_values_current(database):
    change_in_another_container(30)
    be_frozen()
    refresher().poll_result()
    database.error = OperationalError("refused")
    with pytest.raises(UnavailableError):
        _ = config.LIMIT


def test_without_the_standby_driver_nothing_polls_and_a_web_process_keeps_its_values(
    database, update_raft_config
):
    update_raft_config(STANDBY_DRIVER=False)
    be_a_new_process()
    assert config.LIMIT == 20
    TimedWork().start(has_request=True)
    assert not refresher().worker.is_running
    be_frozen()
    database.error = OperationalError("refused")
    assert config.LIMIT == 20


def test_web_process_does_not_begin_with_the_old_values_of_its_parent(database):
    be_frozen()
    refresher().idle_polls.note_first_request()
    database.error = OperationalError("refused")
    with pytest.raises(UnavailableError):
        _ = config.LIMIT


def test_web_process_that_drives_nothing_loads_the_values_without_a_read(database):
    be_a_new_process()
    refresher().idle_polls.note_first_request()
    be_idle()
    database.error = OperationalError("refused")
    assert config.LIMIT == 20


def test_process_that_has_read_nothing_starts_no_thread(database):
    be_a_new_process()
    refresher().poll_result()
    assert not refresher().worker.is_running


def test_thread_ends_without_a_poll_when_the_tests_of_a_project_begin(database, monkeypatch):
    (job,) = refresher().worker.jobs
    monkeypatch.setattr(compat, "notices_tests", True)
    refresher().worker.wake()
    eventually(lambda: not watchers())
    refresher().worker.add(job)
    assert not watchers()


@pytest.mark.filterwarnings("ignore:.*is multi-threaded, use of fork:DeprecationWarning")
def test_parent_and_child_both_poll_after_a_fork(database, monkeypatch):
    monkeypatch.setattr(module, "CLOSE_SECONDS", PATIENCE_SECONDS)
    (before,) = eventually(lambda: len(watchers()) == 1 and watchers())
    if not (child := os.fork()):
        (begins_at,) = refresher().worker.jobs.values()
        is_planned = begins_at <= time.monotonic() + IDLE_POLL_SECONDS
        os._exit(0 if is_planned and watchers() else 1)
    assert os.waitpid(child, 0)[1] == 0
    eventually(lambda: not before.is_alive())
    be_idle()


FORKING = """
import os, sys, warnings, django
# These releases also count a thread that starts after the fork: python/cpython#137109.
if (3, 13) <= sys.version_info < (3, 13, 10) or sys.version_info[:3] == (3, 14, 0):
    warnings.filterwarnings("ignore", ".*is multi-threaded, use of fork")
# Hooks run in reverse order, so this one runs after ours.
os.register_at_fork(before=lambda: print(len(os.listdir("/proc/self/task")), flush=True))
django.setup()
from raft_config import config
from raft_config.process import forks, refresher
forks.FORK_SECONDS = refresher.CLOSE_SECONDS = 60
config.MAX_ITEMS
for _generation in range(2):
    if os.fork():
        os.wait()
        break
"""


@pytest.mark.slow
@pytest.mark.skipif(not os.access("/proc/self/task", os.F_OK), reason="needs Linux")
def test_process_that_has_only_read_settings_forks_with_a_single_thread(tmp_path):
    project = Project(tmp_path)
    project.write("program.py", FORKING)
    project.manage("migrate")
    assert project.run("program") == "1\n1\n"
