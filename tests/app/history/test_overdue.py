"""Reads follow the stored schedule while no leader applies it."""

from __future__ import annotations

import asyncio
import io
import json
import logging
import time
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import datetime, timedelta, timezone
from unittest.mock import Mock, patch

import pytest
from django.apps import apps
from django.contrib.auth.models import Permission, User
from django.core.management import call_command
from django.db import OperationalError

from raft_config import config, proposals, rollouts
from raft_config.conf import get_config
from raft_config.core.configuration import Configuration, Member
from raft_config.core.state import Follower
from raft_config.exchange.import_export import export
from raft_config.history import overdue
from raft_config.history.watcher import watcher
from raft_config.live import cache
from raft_config.live.cache import latest
from raft_config.live.pins import Pin, current, pin
from raft_config.node.node import get_node
from raft_config.permissions import create_group_permissions, group_codename
from raft_config.process.refresher import refresher_of
from raft_config.schema import Conditional, Setting
from raft_config.signals import config_changed
from raft_config.state_machine import Command, FireSchedule
from raft_config.storage import queries
from raft_config.storage.local.version_file import FAILED
from raft_config.writing.building.command_builder import Author
from raft_config.writing.planning.plan import ChangePlan

from ...support.single_node import let_a_second_pass, stop_periodic_check

pytestmark = pytest.mark.django_db(transaction=True)

START = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=1)

SETTINGS = {
    "ON_SALE": Setting(False, group="Sale", public=True),
    "FEE": Setting(150, group="Money"),
    "KEY": Setting("", secret=True),
}


def at(minutes):
    return START + timedelta(minutes=minutes)


@pytest.fixture(autouse=True)
def configured(set_raft_config, tmp_path, monkeypatch):
    set_raft_config(
        SETTINGS=SETTINGS,
        VERSION_FILE=str(tmp_path / "version"),
        ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
    )
    monkeypatch.setattr(cache, "may_work_in_background", lambda: True)
    monkeypatch.setattr(overdue, "POLL_SECONDS", 0.0)


@pytest.fixture
def go_to(monkeypatch):
    """Let time pass until so many minutes after START. By default, the last write has failed."""

    def set_clock(minutes, *, jumps=False, can_write=False):
        if can_write:
            refresher_of(get_config()).file.words[FAILED] = 0
        else:
            with suppress(OperationalError), get_node().storage.writes.attempt():
                raise OperationalError("database is locked")
        offset = at(minutes).timestamp() - time.monotonic()
        monkeypatch.setattr(time, "time", lambda: time.monotonic() + offset)
        monkeypatch.setattr(get_node(), "clock", time.time)
        monkeypatch.setattr(get_node().journal, "clock", time.time)
        if not jumps:
            refresher_of(get_config()).clock_offset = offset
        let_a_second_pass()
        refresher_of(get_config()).poll_result()  # as the worker does, so that no read has to

    return set_clock


@pytest.fixture
def signals():
    heard = []

    def receive(name, new_value, origin, **_):
        heard.append((name, new_value, origin))

    config_changed.connect(receive, weak=False)
    return heard


@contextmanager
def follower(*, silent_seconds=0.0, heard_at=None, rest_seconds=0.0, off_seconds=0.0):
    """Make the node's row that of one of three members."""
    node = get_node()
    names = (node.node_id, "x", "y")
    heard_at = heard_at or time.time() - silent_seconds
    state = node.state.with_changes(
        configuration=Configuration(tuple(Member(name) for name in names)),
        role=Follower(time.time() - off_seconds, "x", heard_at=heard_at),
        rest_seconds=rest_seconds,
    )
    with patch.object(node.storage, "load", return_value=state):
        yield


@contextmanager
def failing_database():
    with (
        patch("raft_config.process.loader.Loader.poll", side_effect=OperationalError),
        patch("raft_config.history.records.changes", side_effect=OperationalError),
    ):
        let_a_second_pass()
        yield


def give_up_on_leader():
    get_node().journal.note("no leader")


def let_grace_pass(monkeypatch):
    monkeypatch.setattr(overdue, "GRACE_SECONDS", 0.0)
    monkeypatch.setattr(overdue, "longest_silence", lambda _timing: 0.0)
    monkeypatch.setattr(overdue.Predictor, "_is_clock_settled", lambda *_: True)


def run(*words):
    out = io.StringIO()
    with suppress(SystemExit):
        call_command(*words, stdout=out)
    return out.getvalue()


def apply_due_changes():
    for _round in range(5):
        get_node().tick()


def test_overdue_start_and_end_are_read_but_not_stored(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    config.set("FEE", 50, expires_at=at(0))
    go_to(-1)
    assert (config.ON_SALE, config.FEE) == (False, 50)
    version = latest().version
    go_to(1)
    assert (config.ON_SALE, config.FEE) == (True, 150)
    assert (config.source("ON_SALE"), config.source("FEE")) == ("cluster", "default")
    assert latest().values == {"ON_SALE": False, "FEE": 50, "KEY": ""}
    assert config.meta.index == version


def test_leader_gets_a_few_seconds(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(0)
    assert config.ON_SALE is False


@pytest.mark.parametrize(
    ("silent_seconds", "rest_seconds", "is_predicted"),
    [(0.1, 0, False), (7, 0, True), (7, 8, False), (20, 8, True)],
)
def test_node_that_hears_a_leader_waits(go_to, silent_seconds, rest_seconds, is_predicted):
    config.set("ON_SALE", True, apply_at=at(0))
    give_up_on_leader()
    go_to(1, can_write=True)
    with follower(silent_seconds=silent_seconds, rest_seconds=rest_seconds):
        assert config.ON_SALE is is_predicted


@pytest.mark.parametrize("had_given_up", [False, True])
def test_node_that_has_just_started_first_looks_for_its_leader(go_to, monkeypatch, had_given_up):
    config.set("ON_SALE", True, apply_at=at(0))
    if had_given_up:
        give_up_on_leader()
    go_to(1, can_write=True)
    with follower(heard_at=at(-60).timestamp(), off_seconds=3600):
        assert config.ON_SALE is False
    with follower(heard_at=at(-60).timestamp()):  # after its first tick
        assert config.ON_SALE is False
        let_grace_pass(monkeypatch)
        assert config.ON_SALE is True


def test_fast_clock_does_not_run_ahead_while_heartbeats_arrive(go_to, monkeypatch):
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1, can_write=True)
    let_grace_pass(monkeypatch)
    for minutes in (-60, -59, -58):
        with follower(heard_at=at(minutes).timestamp(), off_seconds=3600):
            assert config.ON_SALE is False
    with follower(heard_at=at(-58).timestamp(), off_seconds=3600):
        with patch.object(overdue, "longest_silence", return_value=3600):  # a rest
            assert config.ON_SALE is False
        assert config.ON_SALE is True


def test_member_that_cannot_write_does_not_wait(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1)
    with follower(silent_seconds=3600, off_seconds=3600):
        assert config.ON_SALE is True


def test_fast_clock_does_not_run_ahead_of_a_healthy_single_site(go_to, monkeypatch):
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1, can_write=True)
    assert config.ON_SALE is False
    let_grace_pass(monkeypatch)
    assert config.ON_SALE is False


def test_single_site_without_a_driver_follows_its_schedule(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1, can_write=True)
    with patch.object(type(queries.vendor_of("default")), "clock", return_value=time.time()):
        assert config.ON_SALE is True


def test_single_site_stops_following_once_its_database_has_recovered(go_to, monkeypatch):
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1)
    assert config.ON_SALE is True
    go_to(1, can_write=True)
    assert config.ON_SALE is True  # the entry is about to be applied
    monkeypatch.setattr(overdue, "RECOVERY_SECONDS", 0.0)
    assert config.ON_SALE is False


def test_read_only_database_is_noticed_without_a_write(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1, can_write=True)
    with patch.object(type(queries.vendor_of("default")), "is_read_only", return_value=True):
        assert config.ON_SALE is True


def test_one_failed_poll_is_not_an_outage(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1, can_write=True)
    assert config.ON_SALE is False
    with failing_database():
        assert latest().refresher.problem is not None
        assert config.ON_SALE is False


def test_node_that_refuses_its_leader_because_of_the_clock_waits(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    give_up_on_leader()
    go_to(1)
    get_node().journal.refused("x", "ClockSkewError")
    with follower(silent_seconds=60):
        assert config.ON_SALE is False


def test_refusal_counts_only_until_the_clock_is_corrected(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    journal = get_node().journal
    go_to(24 * 60)
    journal.refused("x", "ClockSkewError")
    go_to(1)
    with follower(silent_seconds=60):
        assert config.ON_SALE is True
        journal.refused("x", "ClockSkewError")
        assert config.ON_SALE is False


def test_clock_that_jumps_is_no_silence(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    give_up_on_leader()
    go_to(1, jumps=True)
    with follower(silent_seconds=60):
        assert config.ON_SALE is False


def test_old_value_does_not_return_with_the_leader(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    config.set("FEE", 200, apply_at=at(2))
    go_to(1)
    assert config.ON_SALE is True
    go_to(3)
    with follower(silent_seconds=0):
        assert (config.ON_SALE, config.FEE) == (True, 150)


def test_change_that_arrives_while_the_node_catches_up_is_not_predicted(go_to, monkeypatch):
    config.set("ON_SALE", True, apply_at=at(0))
    monkeypatch.setattr(get_node(), "propose_due_changes", lambda _state: None)
    go_to(5)
    assert config.ON_SALE is True
    command = Command("late", {"FEE": SETTINGS["FEE"].encode(200)}, apply_at=at(1).timestamp())
    get_node().store(command, 5)
    with follower(silent_seconds=0):
        assert len(latest().schedule.rows) == 2
        assert (config.ON_SALE, config.FEE) == (True, 150)


def test_expired_value_does_not_return_while_the_node_catches_up(go_to, monkeypatch):
    schedule_id = config.set("FEE", 50, apply_at=at(0), expires_at=at(2))
    monkeypatch.setattr(get_node(), "propose_due_changes", lambda _state: None)
    go_to(5)
    assert config.FEE == 150
    get_node().store(FireSchedule.of(schedule_id, at(0).timestamp()), 5)
    with follower(silent_seconds=0):
        assert latest().values["FEE"] == 50
        assert config.FEE == 150


def test_node_that_has_never_caught_up_predicts_nothing(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1)
    replaying = replace(latest(), has_caught_up=False)
    with patch.object(cache, "latest", return_value=replaying):
        assert cache.in_force() is replaying


def test_test_of_a_project_predicts_nothing(go_to, monkeypatch):
    monkeypatch.setattr(cache, "may_work_in_background", lambda: False)
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1)
    assert config.ON_SALE is False


def test_listeners_are_called_once(go_to, signals):
    config.set("ON_SALE", True, apply_at=at(0))
    watcher.listen()
    go_to(1)
    watcher.announce()
    assert signals == [("ON_SALE", True, "schedule")]
    apply_due_changes()
    watcher.announce()
    assert latest().values["ON_SALE"] is True
    assert signals == [("ON_SALE", True, "schedule")]


@pytest.mark.parametrize("name", ["ON_SALE", "RENAMED"])
def test_listener_that_failed_is_called_again_with_the_real_entry(go_to, update_raft_config, name):
    listener = Mock(side_effect=[OperationalError, None])
    config_changed.connect(lambda name, **_: listener(name), weak=False)
    config.set("ON_SALE", True, apply_at=at(0))
    if name == "RENAMED":
        update_raft_config(SETTINGS={name: Setting(False, renamed_from="ON_SALE")})
    watcher.listen()
    go_to(1)
    watcher.announce()
    listener.assert_called_once_with(name)
    apply_due_changes()
    watcher.announce()
    assert listener.call_count == 2


def test_process_that_starts_late_announces_the_change(go_to, signals):
    config.set("ON_SALE", True, apply_at=at(0))
    watcher.stop()
    go_to(1)
    watcher.listen()
    apply_due_changes()
    watcher.announce()
    assert signals == [("ON_SALE", True, "schedule")]


def test_cancellation_that_arrives_late_takes_the_value_back(go_to, signals, monkeypatch):
    schedule_id = config.set("ON_SALE", True, apply_at=at(0))
    watcher.listen()
    go_to(1)
    watcher.announce()
    monkeypatch.setattr(get_node(), "propose_due_changes", lambda _state: None)
    proposals.cancel_schedule(schedule_id)
    watcher.announce()
    assert config.ON_SALE is False
    assert signals == [("ON_SALE", True, "schedule"), ("ON_SALE", False, "restore")]


def test_schedule_is_followed_without_the_database(go_to, signals):
    config.set("FEE", 50, expires_at=at(0))
    assert config.FEE == 50
    watcher.listen()
    with failing_database():
        # This comes first, or the watcher's thread may find a short outage and begin to wait.
        latest().refresher._loader.confirmed_at -= 60
        go_to(1, can_write=True)
        assert config.FEE == 150
        watcher._announce_if_changed()
    assert signals[-1] == ("FEE", 150, "expiry")


def test_coroutine_predicts_too(go_to):
    async def read():
        return config.ON_SALE

    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1)
    assert asyncio.run(read()) is True


def test_pin_keeps_its_version(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    with config.pinned():
        go_to(1)
        assert config.ON_SALE is False
    assert config.ON_SALE is True


def test_rollout_does_not_start(go_to):
    rollouts.start("ON_SALE", True, [("50 %", "1h")], apply_at=at(0))
    config.set("FEE", 200, apply_at=at(0.5))
    go_to(1)
    assert config.FEE == 200
    assert "ON_SALE" not in cache.in_force().stored


def test_switch_off_holds(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    config.switch_off("ON_SALE")
    go_to(1)
    assert config.ON_SALE is False
    assert config.is_switched_off("ON_SALE")


@pytest.mark.parametrize("is_applied", [False, True])
def test_nested_values_are_those_that_a_leader_gives(go_to, is_applied):
    config.set("FEE", 20, apply_at=at(0), expires_at=at(30))
    ChangePlan({"FEE": 50}, apply_at=at(10), expires_at=at(20), nests=True).make(Author())
    fees = []
    for minutes in (-5, 5, 15, 25, 35):
        go_to(minutes)
        if is_applied:
            apply_due_changes()
        fees.append(config.FEE)
    assert fees == [150, 20, 50, 20, 150]


def test_scheduled_rules_apply(go_to):
    config.set("FEE", Conditional(100, when=[("user is ada", 0)]), apply_at=at(0))
    go_to(1)
    assert (config.context(user="ada").FEE, config.context(user="bob").FEE) == (0, 100)


def test_cached_page_sees_another_edition(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    before = current().edition
    go_to(1)
    assert current().edition != before


def test_log_handler_may_read_a_setting_in_a_pinned_request(go_to):
    seen = []
    handler = logging.Handler()
    handler.emit = lambda _record: seen.append(config.ON_SALE)
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1)
    token = pin.set(Pin())
    try:
        with patch.object(overdue.logger, "handlers", [handler]):
            assert config.ON_SALE is True
    finally:
        pin.reset(token)
    assert seen == [True]


def test_schedule_that_could_not_be_loaded_is_loaded_again(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    cache.state.forget()
    with patch.object(queries, "stored_schedule", side_effect=OperationalError):
        latest()
    go_to(1)
    assert config.ON_SALE is True


def test_values_are_loaded_before_the_schedule_is_migrated():
    config.set("FEE", 50, expires_at=at(0))
    cache.state.forget()
    with patch.object(queries, "stored_schedule", side_effect=OperationalError("no such column")):
        assert config.FEE == 50


def test_entry_during_a_load_does_not_bring_the_old_value_back(go_to):
    config.set("ON_SALE", True, apply_at=at(0))
    go_to(1)
    assert config.ON_SALE is True
    version, schedule = queries.stored_schedule("default")
    answers = [(version + 1, queries.Schedule()), (version, schedule)]
    refresher_of(get_config()).file.publish(version)
    with patch.object(queries, "stored_schedule", side_effect=answers) as query:
        assert config.ON_SALE is True
    assert query.call_count == 2


@pytest.fixture
def outage(go_to, monkeypatch):
    """Three overdue changes that reads get. The node answers as a leader, but applies none."""
    config.update({"ON_SALE": True, "FEE": 4711, "KEY": "xyzzy"}, apply_at=at(0))
    monkeypatch.setattr(get_node(), "propose_due_changes", lambda _state: None)
    go_to(1)
    assert config.FEE == 4711


@pytest.mark.usefixtures("outage")
def test_linearizable_reads_have_the_stored_value(admin_client):
    assert config.read("FEE", consistency="linearizable") == 150
    assert run("raft_config", "get", "FEE", "--linearizable") == "150\n"
    assert run("raft_config", "get", "FEE") == "4711\n"
    for path in ("", "FEE/", "FEE/explain/"):
        url = f"/api/settings/{path}"
        assert b"4711" in admin_client.get(url).content
        response = admin_client.get(url, {"consistency": "linearizable"})
        assert response.status_code == 200
        assert b'"value":150' in response.content


@pytest.mark.usefixtures("outage")
def test_exports_and_differences_have_the_stored_values():
    assert export()["settings"] == {}
    assert run("raft_config", "diff") == ""


@pytest.mark.usefixtures("outage")
def test_write_of_the_predicted_value_is_stored():
    config.set("FEE", 4711)
    assert latest().values["FEE"] == 4711


@pytest.mark.usefixtures("outage")
def test_status_command_says_what_visitors_get():
    assert run("raft_status").splitlines()[-4:] == [
        "! This node follows the schedule by itself. Its visitors get:",
        "  ON_SALE = true",
        "  FEE = 4711",
        "  KEY = ********",
    ]
    values = json.loads(run("raft_status", "--json"))["overdue_values"]
    assert values == {"ON_SALE": True, "FEE": 4711, "KEY": "********"}


@pytest.mark.usefixtures("outage")
@pytest.mark.parametrize("page", ["storedvalue/", "node/", "node/picture/"])
def test_admin_says_what_visitors_get(admin_client, page):
    html = admin_client.get(f"/admin/raft_config/{page}").content.decode()
    assert html.count("This node follows the schedule by itself") == 1
    assert "<li>FEE: 4711</li>" in html
    assert "xyzzy" not in html


@pytest.mark.usefixtures("outage")
def test_admin_shows_only_the_values_that_the_user_may_see(client):
    create_group_permissions(apps.get_app_config("raft_config"), apps)
    user = User.objects.create_user("eve", is_staff=True)
    user.user_permissions.add(Permission.objects.get(codename=group_codename("view", "Sale")))
    client.force_login(user)
    html = client.get("/admin/raft_config/storedvalue/").content.decode()
    assert "<li>ON_SALE: " in html
    assert "4711" not in html


def test_healthy_site_says_nothing_of_it(admin_client):
    config.set("FEE", 4711, apply_at=at(0))
    assert b"by itself" not in admin_client.get("/admin/raft_config/storedvalue/").content
    assert "by itself" not in run("raft_status")


def test_schedule_costs_one_query_for_each_load_and_only_if_there_is_one():
    def count_queries_of_load():
        cache.state.forget()
        with patch.object(queries, "stored_schedule", wraps=queries.stored_schedule) as query:
            assert config.FEE == 1
        return query.call_count

    config.FEE = 1
    assert count_queries_of_load() == 0
    config.set("ON_SALE", True, apply_at=at(0))
    assert count_queries_of_load() == 1


def test_read_takes_no_notice_of_a_change_that_is_not_due():
    config.set("FEE", 200, apply_at=at(0))
    assert config.FEE == 150
    stop_periodic_check()
    with patch("raft_config.live.pins.in_force", side_effect=AssertionError):
        assert config.FEE == 150
