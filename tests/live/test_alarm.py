"""The web processes of a single node do the work of its driver, and only when there is some."""

import sys
import threading
import time
from datetime import datetime, timedelta, timezone
from types import SimpleNamespace

import pytest

from raft_config import Conditional, compat, config, history
from raft_config.conf import get_config
from raft_config.live.alarm import Alarm
from raft_config.live.watcher import Watcher
from raft_config.models import ScheduledChange, StoredValue
from raft_config.schema import Setting
from raft_config.schema.strict_json import salt_in
from raft_config.storage.local.version_file import version_file_of

from ..peers import SECRETS, URLS, eventually

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture(autouse=True)
def _single(settings, tmp_path):
    declared = {"LIMIT": Setting(10)}
    settings.RAFT_CONFIG = {"SETTINGS": declared, "VERSION_FILE": str(tmp_path / "version")}


@pytest.fixture
def web_processes():
    found = [Watcher() for _ in range(3)]
    yield found
    threads = [each._thread for each in found if each._thread]
    for each in found:
        each.stop()
    for each in threads:
        each.join()


def after(seconds):
    return datetime.now(timezone.utc) + timedelta(seconds=seconds)


def test_scheduled_change_is_made_once_without_a_driver(web_processes):
    config.set("LIMIT", 50, apply_at=after(0.5))
    for each in web_processes:
        each.keep_time(has_request=True)
    eventually(lambda: config.LIMIT == 50)
    assert len(history.changes()) == 1


def test_one_query_finds_out_that_nothing_is_due(django_assert_num_queries):
    config.set("LIMIT", 50, apply_at=after(3600))
    file = version_file_of(get_config())
    file.check_at = 0.0
    with django_assert_num_queries(1):
        Alarm().drive_if_due(get_config())
    assert 3000 < file.work_at - time.time() <= 3600


def test_watcher_does_not_wait_for_the_import_of_the_driver(monkeypatch, tmp_path):
    (tmp_path / "slow_driver.py").write_text(
        "import signs\nsigns.go_on.wait(60)\ndrive = signs.driven.set"
    )
    signs = SimpleNamespace(go_on=threading.Event(), driven=threading.Event())
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setitem(sys.modules, "signs", signs)
    monkeypatch.setattr("raft_config.live.alarm.DRIVER", "slow_driver.drive")
    config.set("LIMIT", 50, apply_at=after(3600))
    ScheduledChange.objects.update(apply_at=0.0)
    version_file_of(get_config()).check_at = 0.0
    alarm = Alarm()
    alarm.drive_if_due(get_config())
    assert not signs.driven.is_set()
    signs.go_on.set()
    eventually(lambda: alarm.drive_if_due(get_config()) or signs.driven.is_set())
    del sys.modules["slow_driver"]


def test_new_release_corrects_what_is_stored_without_a_write(settings):
    config.LIMIT = Conditional(10, {"50 %": 20})
    stored = StoredValue.objects.filter(name="LIMIT")
    stored.update(text='{"if":[["50 %",20]],"type":"int","value":10}')  # by an earlier release
    renamed = {"MOST": Setting(10, renamed_from=("LIMIT",))}
    settings.RAFT_CONFIG = {**settings.RAFT_CONFIG, "SETTINGS": renamed}
    alarm = Alarm()
    eventually(lambda: alarm.drive_if_due(get_config()) or salt_in(stored.get().text))


@pytest.mark.parametrize(
    "given", [{"STANDBY_DRIVER": False}, {"NODE_ID": "a", "PEERS": URLS, "SECRETS": SECRETS}]
)
def test_no_thread_keeps_time_if_that_is_off_or_the_node_has_peers(settings, web_processes, given):
    settings.RAFT_CONFIG = given
    web_processes[0].keep_time(has_request=True)
    assert web_processes[0]._thread is None


def test_no_thread_keeps_time_in_the_tests_of_a_project(monkeypatch, web_processes):
    monkeypatch.setattr(compat, "notices_tests", True)
    web_processes[0].keep_time(has_request=True)
    assert web_processes[0]._thread is None
