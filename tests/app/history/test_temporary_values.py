"""The history knows which earlier values were only temporary."""

from datetime import timedelta

import pytest
from django.utils import timezone

from raft_config import Setting, config, history, proposals
from raft_config.history.temporary_values import (
    scheduled_end_times,
    temporary_changes,
    were_temporary,
)
from raft_config.state_machine import FireSchedule
from raft_config.writing.sending import delivery

FEE = Setting(5)
SALE = Setting(default=False)


@pytest.fixture(autouse=True)
def _site(set_raft_config, tmp_path, transactional_db):
    set_raft_config(SETTINGS={"FEE": FEE, "SALE": SALE}, VERSION_FILE=str(tmp_path / "version"))


def in_hours(hours):
    return timezone.now() + timedelta(hours=hours)


def was_temporary(value):
    return "FEE" in were_temporary({"FEE": FEE.encode(value)}, temporary_changes())


def test_last_use_of_a_value_decides_whether_it_was_temporary():
    config.set("FEE", 0, expires_at=in_hours(1))
    config.FEE = 7
    assert was_temporary(0)
    assert not was_temporary(7)
    config.FEE = 0
    assert not was_temporary(0)


def test_switching_off_and_resuming_leave_a_value_temporary():
    config.set("SALE", True, expires_at=in_hours(1))
    config.switch_off("SALE")
    config.resume("SALE")
    assert were_temporary({"SALE": SALE.encode(True)}, temporary_changes()) == {"SALE"}


def test_value_whose_end_was_cancelled_is_no_longer_temporary():
    config.set("FEE", 0, expires_at=in_hours(1))
    (end,) = history.scheduled()
    proposals.cancel_schedule(end.schedule_id)
    assert not was_temporary(0)


def test_only_the_start_of_a_scheduled_temporary_value_has_a_scheduled_end():
    end = in_hours(3)
    config.set("FEE", 7, apply_at=in_hours(1))
    config.set("FEE", 0, apply_at=in_hours(2), expires_at=end)
    for change in history.scheduled():
        delivery.send(FireSchedule.of(change.schedule_id, change.apply_at))
    start = history.latest()["FEE"]
    config.set("FEE", 1, expires_at=in_hours(4))
    assert scheduled_end_times(history.changes()) == {start.index: end.timestamp()}
