"""Changes that are made at the same moment, and depend on each other."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest
from django.core.exceptions import ValidationError
from django.db import connections
from django.utils import timezone

from raft_config import Setting, approvals, config, proposals
from raft_config.conf import get_config
from raft_config.exceptions import AwaitingApprovalError, ConflictError
from raft_config.history.watcher import watcher
from raft_config.node.node import get_node
from raft_config.process.refresher import refresher_of
from raft_config.signals import config_changed
from raft_config.writing.sending import delivery


def in_hours(hours):
    return timezone.now() + timedelta(hours=hours)


def fits(values):
    if values["PAGE_SIZE"] > values["MAX_ITEMS"]:
        raise ValidationError({"PAGE_SIZE": "It is above MAX_ITEMS."})


@pytest.fixture(autouse=True)
def site(set_raft_config, tmp_path, transactional_db):
    settings = {"PAGE_SIZE": Setting(10), "MAX_ITEMS": Setting(40), "PAUSED": Setting(False)}
    set_raft_config(SETTINGS=settings, CLEAN=fits, VERSION_FILE=str(tmp_path / "version"))
    return settings


@pytest.fixture
def meanwhile(monkeypatch):
    """Makes a colleague's change after the next change has been checked, and before it is sent."""

    def meanwhile(name, value):
        send = delivery.send

        def send_second(*arguments):
            monkeypatch.setattr(delivery, "send", send)
            config.set(name, value)
            return send(*arguments)

        monkeypatch.setattr(delivery, "send", send_second)

    return meanwhile


@pytest.mark.parametrize("has_rivals", [False, True])
@pytest.mark.parametrize("time", [None, "apply_at", "expires_at"])
def test_change_is_checked_again_with_the_other_one(meanwhile, time, has_rivals):
    get_node().has_rival_writers = has_rivals
    meanwhile("MAX_ITEMS", 20)
    with pytest.raises(ValidationError, match="above MAX_ITEMS"):
        config.set("PAGE_SIZE", 30, **({time: in_hours(1)} if time else {}))
    assert (config.PAGE_SIZE, config.MAX_ITEMS) == (10, 20)


def test_scheduled_change_is_checked_again_beside_a_schedule(meanwhile):
    config.set("PAUSED", True, apply_at=in_hours(5))
    meanwhile("MAX_ITEMS", 20)
    with pytest.raises(ValidationError, match="above MAX_ITEMS"):
        config.set("PAGE_SIZE", 30, apply_at=in_hours(1))


def test_early_end_is_checked_again(meanwhile):
    config.PAGE_SIZE = 30
    temporary = config.set("PAGE_SIZE", 5, expires_at=in_hours(1))
    config.set("MAX_ITEMS", 50, apply_at=in_hours(0.5))
    meanwhile("MAX_ITEMS", 20)
    with pytest.raises(ValidationError, match="above MAX_ITEMS"):
        proposals.end_now(temporary)


def test_approval_is_not_applied_after_the_other_change(
    site, update_raft_config, meanwhile, admin_user, django_user_model
):
    update_raft_config(SETTINGS={**site, "PAGE_SIZE": Setting(10, approval=True)})
    author = django_user_model.objects.create_superuser("author")
    with pytest.raises(AwaitingApprovalError) as waiting:
        config.set("PAGE_SIZE", 30, user=author, comment="More")
    meanwhile("MAX_ITEMS", 20)
    with pytest.raises(ConflictError, match="MAX_ITEMS"):
        approvals.approve(waiting.value.number, user=admin_user)
    assert config.PAGE_SIZE == 10


def test_changes_that_fit_together_are_both_made(meanwhile):
    meanwhile("MAX_ITEMS", 35)
    config.PAGE_SIZE = 30
    assert (config.PAGE_SIZE, config.MAX_ITEMS) == (30, 35)


def test_setting_that_the_check_does_not_read_costs_no_second_attempt(meanwhile):
    first = config.set("PAUSED", False)
    meanwhile("PAUSED", True)
    assert config.set("PAGE_SIZE", 30) == first + 2


def pause(**options):
    try:
        return config.set("PAUSED", True, expires_at=in_hours(1), **options)
    finally:
        connections.close_all()


def test_threads_that_each_set_a_temporary_value_need_one_entry_each():
    first = config.set("PAUSED", False)
    with ThreadPoolExecutor(8) as pool:
        indexes = pool.map(lambda _number: pause(timeout_seconds=120), range(8))
    assert sorted(indexes) == list(range(first + 1, first + 9))


@pytest.mark.parametrize(("subject", "seconds"), [("PAUSED", 0), ("PAGE_SIZE", 600)])
def test_no_write_fails_for_want_of_a_turn(subject, seconds):
    with get_node().turns.take(subject, 0), ThreadPoolExecutor(1) as pool:
        pool.submit(pause, timeout_seconds=seconds).result(60)
    assert config.PAUSED is True


def test_receiver_runs_after_the_turn_so_that_another_thread_can_have_it():
    def take_turn():
        with get_node().turns.take("PAUSED", 600):
            return True

    def receiver(**_):
        turns.append(pool.submit(take_turn).result(60))

    turns = []
    config_changed.connect(receiver)
    watcher.listen()
    refresher_of(get_config()).worker.remove(watcher._announce_if_changed)  # only the writer calls
    with ThreadPoolExecutor(1) as pool:
        config.set("PAUSED", True, expires_at=in_hours(1))
    config_changed.disconnect(receiver)
    assert turns == [True]


def test_checked_changes_take_turns_once_one_has_been_overtaken(meanwhile):
    def change(number):
        try:
            return config.set("PAGE_SIZE" if number % 2 else "MAX_ITEMS", 20, timeout_seconds=120)
        finally:
            connections.close_all()

    meanwhile("MAX_ITEMS", 35)
    first = config.set("PAGE_SIZE", 15)
    with ThreadPoolExecutor(8) as pool:
        indexes = pool.map(change, range(8))
    assert sorted(indexes) == list(range(first + 1, first + 9))
