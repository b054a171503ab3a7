"""The web processes of a single node do the work of its driver, and only when there is some."""

import threading
import time
from datetime import datetime, timedelta, timezone

import pytest
from django.db import connection

from raft_config import Conditional, compat, config, history
from raft_config.background.timed_work import TimedWork
from raft_config.conf import get_config
from raft_config.models import StoredValue
from raft_config.process.refresher import refresher_of
from raft_config.schema import Setting
from raft_config.schema.stored_format import salt_in

from ...support.peers import SECRETS, URLS, eventually
from ...support.single_node import failing_reads, let_a_second_pass, store

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture(autouse=True)
def _single(set_raft_config, tmp_path):
    declared = {"LIMIT": Setting(10)}
    set_raft_config(SETTINGS=declared, VERSION_FILE=str(tmp_path / "version"))


@pytest.fixture
def web_processes():
    found = [TimedWork() for _ in range(3)]
    yield found
    refresher_of(get_config()).worker.stop()
    eventually(lambda: not any(thread.name == "raft-watch" for thread in threading.enumerate()))


def after(seconds):
    return datetime.now(timezone.utc) + timedelta(seconds=seconds)


@pytest.mark.slow
def test_scheduled_change_is_made_once_without_a_driver(web_processes):
    config.set("LIMIT", 50, apply_at=after(0.5))
    for process in web_processes:
        process.start(has_request=True)
    eventually(lambda: config.LIMIT == 50)
    assert len(history.changes()) == 1


def test_one_query_finds_out_that_nothing_is_due(django_assert_num_queries):
    config.set("LIMIT", 50, apply_at=after(3600))
    assert config.LIMIT == 10  # so no change is left to load
    let_a_second_pass()
    with django_assert_num_queries(int(connection.vendor == "sqlite")):  # else on its own one
        TimedWork().do_what_is_due()
    assert 3000 < refresher_of(get_config()).poll_result().work_at - time.time() <= 3600


def test_idle_process_has_the_latest_values_when_the_database_fails():
    config.set("LIMIT", 20)
    assert config.LIMIT == 20
    store(LIMIT=30)
    TimedWork().do_what_is_due()
    with failing_reads():
        assert config.LIMIT == 30


def test_web_process_that_has_read_nothing_has_the_values_when_the_database_fails():
    config.set("LIMIT", 30)
    refresher_of(get_config()).forget()
    TimedWork().do_what_is_due()
    with failing_reads():
        assert config.LIMIT == 30


def test_new_release_corrects_what_is_stored_without_a_write(update_raft_config):
    config.LIMIT = Conditional(10, {"50 %": 20})
    stored = StoredValue.objects.filter(name="LIMIT")
    stored.update(text='{"if":[["50 %",20]],"type":"int","value":10}')  # by an earlier release
    renamed = {"MOST": Setting(10, renamed_from=("LIMIT",))}
    update_raft_config(SETTINGS=renamed)
    work = TimedWork()
    eventually(lambda: work.do_what_is_due() or salt_in(stored.get().text))


@pytest.mark.parametrize(
    "given", [{"STANDBY_DRIVER": False}, {"NODE_ID": "a", "PEERS": URLS, "SECRETS": SECRETS}]
)
def test_no_thread_keeps_time_if_that_is_off_or_the_node_has_peers(
    set_raft_config, web_processes, given
):
    set_raft_config(given)
    web_processes[0].start(has_request=True)
    assert not refresher_of(get_config()).worker.jobs


def test_no_thread_keeps_time_in_the_tests_of_a_project(monkeypatch, web_processes):
    monkeypatch.setattr(compat, "notices_tests", True)
    web_processes[0].start(has_request=True)
    assert not refresher_of(get_config()).worker.jobs


@pytest.mark.slow
@pytest.mark.parametrize("has_request", [False, True])
def test_work_moves_to_a_servers_workers_but_not_to_their_children(web_processes, has_request):
    work, refresher = web_processes[0], refresher_of(get_config())
    work.start(has_request=has_request)
    work.leave_to_child()
    assert bool(refresher.worker.jobs) is has_request
    refresher.start_again()
    work.continue_in_child()
    assert bool(refresher.worker.jobs) is not has_request
