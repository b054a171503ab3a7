"""Listeners are called for each change, in every process."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
import time
from dataclasses import replace

import pytest
from django.core.management import call_command
from django.db import DatabaseError, connection
from django.utils import translation

from raft_config import Conditional, config
from raft_config.cluster.operate.backup import take_backup
from raft_config.cluster.operate.recovery import restore_backup
from raft_config.conf import get_config
from raft_config.history.watcher import Watcher, watcher
from raft_config.live import cache
from raft_config.node.node import get_node
from raft_config.process.refresher import refresher_of
from raft_config.schema import Setting
from raft_config.signals import config_changed

from ...support.peers import PATIENCE_SECONDS, eventually
from ...support.project import Project

HEARD = []


def hear(**facts):
    HEARD.append(facts)


def fail(**_):
    raise RuntimeError("a listener of the project's own")


SETTINGS = {
    "LIMIT": Setting(10),
    "NAME": Setting("Shop", on_change=("tests.app.history.test_watcher.fail", hear)),
    "QUIET": Setting(1),
}

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture(autouse=True)
def configured(set_raft_config, tmp_path):
    set_raft_config(SETTINGS=SETTINGS, VERSION_FILE=str(tmp_path / "version"))
    watcher.stop()  # a process that has just begun
    HEARD.clear()
    yield
    watcher.stop()


@pytest.fixture
def signals():
    heard = []

    def receive(sender, signal, **facts):
        heard.append(facts)

    config_changed.connect(receive)
    yield heard
    config_changed.disconnect(receive)


def test_listeners_in_the_writing_process_are_called_before_the_write_returns(signals, admin_user):
    watcher.listen()
    index = config.set("LIMIT", 20, user=admin_user, comment="why")
    assert signals == [
        {
            "name": "LIMIT",
            "old_value": 10,
            "new_value": 20,
            "index": index,
            "user": "admin",
            "comment": "why",
            "origin": "python",
        }
    ]


def test_listener_does_not_read_in_the_language_of_the_writer(update_raft_config):
    def read(**_):
        HEARD.append(config.LIMIT)

    update_raft_config(SETTINGS={"LIMIT": Setting(10, on_change=read)})
    with translation.override("de"):
        config.LIMIT = Conditional(20, {"language is de": 30})
        assert (HEARD, config.LIMIT) == ([20], 30)


def test_first_change_of_a_process_is_announced(signals):
    config.set("LIMIT", 20)
    assert [(call["old_value"], call["new_value"]) for call in signals] == [(10, 20)]


def test_other_listeners_are_called_if_one_fails(caplog):
    watcher.listen()
    config.update({"NAME": "Bakery", "QUIET": 2})
    assert [(call["name"], call["new_value"]) for call in HEARD] == [("NAME", "Bakery")]
    assert "A listener of NAME failed" in caplog.text
    assert config.NAME == "Bakery"


def test_list_that_a_listener_changes_is_its_own(update_raft_config):
    def spoil(old_value, new_value, **_):
        old_value.append("mine")
        new_value.append("mine")

    tags = Setting(["a"], on_change=(spoil, hear))
    update_raft_config(SETTINGS={"TAGS": tags})
    config_changed.connect(spoil)
    try:
        config.set("TAGS", ["b"])
    finally:
        config_changed.disconnect(spoil)
    assert [(call["old_value"], call["new_value"]) for call in HEARD] == [(["a"], ["b"])]
    assert (config.TAGS, tags.default) == (["b"], ["a"])


def test_reset_is_a_change_to_the_default(signals):
    config.set("LIMIT", 20)
    signals.clear()
    config.reset("LIMIT")
    assert [(call["old_value"], call["new_value"]) for call in signals] == [(20, 10)]


def test_write_of_the_same_value_is_not_announced(signals):
    watcher.listen()
    config.set("LIMIT", 10)
    assert signals == []


def test_receiver_may_write_in_turn(signals):
    def follow(sender, name, new_value, **_):
        if name == "LIMIT":
            config.set("QUIET", new_value)

    watcher.listen()
    config_changed.connect(follow)
    try:
        config.set("LIMIT", 20)
    finally:
        config_changed.disconnect(follow)
    assert sorted(call["name"] for call in signals) == ["LIMIT", "QUIET"]
    assert config.QUIET == 20


def test_change_that_could_not_be_loaded_is_announced_with_the_next_one(signals, monkeypatch):
    watcher.listen()
    with monkeypatch.context() as patch:
        broken = replace(cache.latest(), is_complete=False)
        patch.setattr("raft_config.history.watcher.in_force", lambda: broken)
        config.set("LIMIT", 20)
    assert signals == []
    config.set("QUIET", 3)
    assert sorted(call["name"] for call in signals) == ["LIMIT", "QUIET"]


def test_change_without_a_readable_history_is_announced_with_the_next_one(signals, monkeypatch):
    def broken(*_):
        raise DatabaseError("the disk is full")

    watcher.listen()
    with monkeypatch.context() as patch:
        patch.setattr("raft_config.history.watcher.query_committed", broken)
        index = config.set("LIMIT", 20)  # which stands
    assert (index > 0, signals) == (True, [])
    config.set("QUIET", 3)
    assert sorted(call["name"] for call in signals) == ["LIMIT", "QUIET"]


def test_changes_before_the_process_started_are_not_announced(signals):
    config.set("LIMIT", 20)
    signals.clear()
    later = Watcher()
    later.listen()
    later.announce()
    later.stop()
    assert signals == []


@pytest.mark.parametrize("later_changes", [1, 5], ids=["same index", "lower index"])
def test_restored_backup_is_announced(signals, later_changes):
    config.update({"LIMIT": 20, "QUIET": 2})
    backup = take_backup(get_node())
    for number in range(later_changes):
        config.update({"LIMIT": 30 + number, "NAME": "Bakery"})
    signals.clear()
    restore_backup(get_node(), backup)
    heard = {
        call["name"]: (call["old_value"], call["new_value"], call["origin"]) for call in signals
    }
    assert heard == {
        "LIMIT": (29 + later_changes, 20, "restore"),
        "NAME": ("Bakery", "Shop", "restore"),
    }
    config.set("QUIET", 3)
    assert [call["origin"] for call in signals[2:]] == ["python"]


def test_loaded_dump_and_flush_are_announced(signals, tmp_path):
    config.set("LIMIT", 20)
    call_command("dumpdata", "raft_config", output=str(tmp_path / "dump.json"), verbosity=0)
    config.set("LIMIT", 30)
    signals.clear()
    call_command("loaddata", str(tmp_path / "dump.json"), verbosity=0)
    call_command("flush", interactive=False, verbosity=0)
    eventually(lambda: signals[1:])
    assert [(call["old_value"], call["new_value"]) for call in signals] == [(30, 20), (20, 10)]


def test_receiver_reads_the_value_for_everybody_and_not_the_editors():
    def read(name, **_):
        found.append(config[name])

    found = []
    config_changed.connect(read)
    with config.context(user="ada"):
        config.LIMIT = Conditional(30, {"user is ada": 500})
        assert (found, config.LIMIT) == ([30], 500)


def test_no_thread_runs_without_listeners(update_raft_config):
    update_raft_config(SETTINGS={"LIMIT": Setting(10)})
    receivers, config_changed.receivers = config_changed.receivers, []
    try:
        watcher.listen()
        config.set("LIMIT", 20)
    finally:
        config_changed.receivers = receivers
    assert not refresher_of(get_config()).worker.is_running


@pytest.mark.slow
def test_change_of_another_process_is_announced(signals, settings):
    watcher.listen()
    config.set("QUIET", 5)
    signals.clear()
    change_elsewhere(settings)
    eventually(lambda: signals)
    assert [(call["name"], call["old_value"], call["new_value"]) for call in signals] == [
        ("LIMIT", 10, 20)
    ]
    assert signals[0]["comment"] == "from elsewhere"


@pytest.fixture
def connect_receiver(update_raft_config, monkeypatch, request):
    """A process without listeners. The function connects the first one, and returns its calls."""
    update_raft_config(SETTINGS={"LIMIT": Setting(10)})
    monkeypatch.setattr(config_changed, "receivers", [])
    return lambda: request.getfixturevalue("signals")


def old_and_new(signals):
    return [(call["old_value"], call["new_value"]) for call in signals]


@pytest.mark.slow
def test_receiver_that_is_connected_after_a_read_is_called(connect_receiver, settings):
    assert config.LIMIT == 10
    signals = connect_receiver()
    change_elsewhere(settings)
    eventually(lambda: signals)
    assert old_and_new(signals) == [(10, 20)]


def test_receiver_that_is_connected_after_a_read_starts_from_the_current_values(connect_receiver):
    assert config.LIMIT == 10
    config.set("LIMIT", 15)
    signals = connect_receiver()
    assert refresher_of(get_config()).worker.is_running
    config.set("LIMIT", 20)
    assert old_and_new(signals) == [(15, 20)]


def test_receiver_that_is_connected_before_any_read_loads_nothing(connect_receiver):
    connect_receiver()
    assert cache.state.loaded is None
    assert not refresher_of(get_config()).worker.is_running


@pytest.mark.slow
def test_receiver_can_be_connected_in_the_settings_module(tmp_path):
    project = Project(tmp_path)
    project.configure(
        "from raft_config.signals import config_changed\n"
        "config_changed.connect(lambda name, **_: print('heard', name), weak=False)\n"
    )
    project.run("django", "migrate")
    assert "heard MAX_ITEMS" in project.run("django", "raft_config", "set", "MAX_ITEMS=30")


def change_elsewhere(settings):
    """Another process of this node sets LIMIT to 20."""
    code = (
        "import django; django.setup()\n"
        "from django.conf import settings\n"
        "from raft_config import config, Setting\n"
        f"settings.DATABASES['default']['NAME'] = {connection.settings_dict['NAME']!r}\n"
        "settings.RAFT_CONFIG = {'SETTINGS': {'LIMIT': Setting(10)}, "
        f"'VERSION_FILE': {settings.RAFT_CONFIG['VERSION_FILE']!r}}}\n"
        "config.set('LIMIT', 20, comment='from elsewhere')"
    )
    environment = {**os.environ, "DJANGO_SETTINGS_MODULE": "tests.settings"}
    command = [sys.executable, "-c", code]
    subprocess.run(command, env=environment, check=True)  # noqa: S603 - our own command


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*is multi-threaded, use of fork:DeprecationWarning")
def test_forked_process_calls_its_own_listeners(signals):
    """Like a web worker that is forked after the app was loaded."""
    watcher.listen()
    config.set("QUIET", 5)
    read_end, write_end = os.pipe()
    child = os.fork()
    if child == 0:  # pragma: no cover - another process
        _report_what_is_heard(signals, write_end)
    try:
        os.close(write_end)
        assert os.read(read_end, 10) == b"ready"
        config.set("LIMIT", 20)
        assert os.read(read_end, 10) == b"heard"
    finally:
        os.close(read_end)
        os.waitpid(child, 0)


def _report_what_is_heard(signals, write_end):
    try:
        signals.clear()
        connection.connection = None  # the parent's
        os.write(write_end, b"ready")
        deadline = time.monotonic() + 20
        while not signals and time.monotonic() < deadline:
            time.sleep(0.01)
        os.write(write_end, b"heard" if signals else b"none")
    finally:
        os._exit(0)


def test_change_of_a_renamed_setting_is_announced_by_its_present_name(update_raft_config, signals):
    config.set("LIMIT", 20)
    renamed = {"MAXIMUM": Setting(10, renamed_from=("LIMIT",))}
    update_raft_config(SETTINGS=renamed)
    signals.clear()
    config.set("MAXIMUM", 30)
    config.reset("MAXIMUM")
    heard = [(call["name"], call["old_value"], call["new_value"]) for call in signals]
    assert heard == [("MAXIMUM", 20, 30), ("MAXIMUM", 30, 10)]


def test_reset_of_a_value_under_a_former_name_is_announced(update_raft_config, signals):
    config.set("LIMIT", 20)
    renamed = {"MAXIMUM": Setting(10, renamed_from=("LIMIT",))}
    update_raft_config(SETTINGS=renamed)
    signals.clear()
    config.reset("MAXIMUM")
    heard = [(call["name"], call["old_value"], call["new_value"]) for call in signals]
    assert heard == [("MAXIMUM", 20, 10)]


def test_listener_that_cannot_be_imported_does_not_stop_the_others(
    update_raft_config, signals, caplog
):
    broken = {"LIMIT": Setting(10, on_change="shop.missing"), "QUIET": Setting(1)}
    update_raft_config(SETTINGS=broken)
    config.update({"LIMIT": 20, "QUIET": 2})
    assert {call["name"] for call in signals} == {"LIMIT", "QUIET"}
    assert "The on_change of LIMIT cannot be called" in caplog.text


@pytest.mark.slow
def test_change_during_the_start_of_the_watcher_is_announced(signals, settings, monkeypatch):
    def load_and_be_overtaken():
        found = cache.latest()
        monkeypatch.setattr("raft_config.history.watcher.latest", cache.latest)
        change_elsewhere(settings)
        return found

    config.set("QUIET", 5)
    watcher.stop()
    signals.clear()
    monkeypatch.setattr("raft_config.history.watcher.latest", load_and_be_overtaken)
    watcher.listen()
    eventually(lambda: [call["new_value"] for call in signals] == [20])


@pytest.mark.filterwarnings("ignore:.*is multi-threaded, use of fork:DeprecationWarning")
def test_process_that_was_forked_during_a_call_of_listeners_does_not_hang():
    watcher.listen()
    is_held, let_go = threading.Event(), threading.Event()

    def hold():
        with watcher._lock:
            is_held.set()
            let_go.wait(PATIENCE_SECONDS)

    holder = threading.Thread(target=hold)
    holder.start()
    assert is_held.wait(PATIENCE_SECONDS)
    child = os.fork()
    if child == 0:  # pragma: no cover - another process
        signal.alarm(10)  # if it waits for a thread that it does not have
        status = 1
        try:
            connection.connection = None  # the parent's
            watcher.listen()
            watcher.announce()
            status = 0
        finally:
            os._exit(status)
    let_go.set()
    holder.join()
    assert os.waitpid(child, 0)[1] == 0
