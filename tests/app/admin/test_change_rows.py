"""What the rows of the history and the schedule name, and which actions they offer."""

from __future__ import annotations

import pytest
import time_machine
from django.contrib.auth.models import Permission, User

from raft_config import Setting, config, history, rollouts
from raft_config.admin.showing.changes import (
    applied_rows,
    request_rows,
    scheduled_rows,
    scheduling_rows,
    stored_values,
)
from raft_config.exceptions import AwaitingApprovalError
from raft_config.history import records
from raft_config.node.node import get_node
from raft_config.writing.planning.plan import ChangePlan

from .test_plans import at, plan


def names_in(row):
    return [step.name for step in row.steps]


def test_automatic_start_can_be_undone_but_an_automatic_end_cannot(admin_user):
    plan(20, 1, 3)
    for hour in (2, 4):
        with time_machine.travel(at(hour)):
            get_node().tick()

    end, start = applied_rows(history.changes(), admin_user, list(history.plans()))

    assert (start.author.automatic_event, start.can_undo) == ("Started automatically", True)
    assert (end.author.automatic_event, end.can_undo) == ("Ended automatically", False)


def test_change_without_a_user_is_attributed_to_its_origin(admin_user):
    config.LIMIT = 20
    (row,) = applied_rows(history.changes(), admin_user, list(history.plans()))
    assert row.author.name == "Python"


def test_viewer_is_not_offered_an_undo():
    viewer = User.objects.create_user("vera")
    viewer.user_permissions.add(Permission.objects.get(codename="view_storedvalue"))
    config.LIMIT = 20
    (row,) = applied_rows(history.changes(), viewer, list(history.plans()))
    assert not row.can_undo


def test_scheduled_rollout_is_marked_as_one_and_lists_only_its_setting(admin_user):
    config.set("LOOSE", 2, apply_at=at(1))
    rollouts.start("LIMIT", 50, [("10 %", "1h")], apply_at=at(2))

    ordinary, rollout = scheduled_rows(stored_values(), admin_user)
    in_history = next(scheduling_rows(records.plans(), admin_user))

    assert (ordinary.starts_rollout, rollout.starts_rollout) == (False, True)
    assert names_in(rollout) == ["LIMIT"]
    assert names_in(in_history) == ["LIMIT"]


def test_temporary_value_is_not_called_running_while_another_interrupts_it(admin_user):
    longer = plan(20, None, 9)
    shorter = ChangePlan({"LIMIT": 50}, expires_at=at(2), nests=True).propose().index
    rows = scheduled_rows(stored_values(), admin_user)
    assert {row.index: row.kind for row in rows} == {shorter: "running", longer: "interrupted"}


def test_scheduled_change_of_a_renamed_setting_starts_from_its_stored_value(
    admin_user, update_raft_config
):
    config.LIMIT = 15
    plan(20, 1)
    update_raft_config(SETTINGS={"CAP": Setting(10, renamed_from="LIMIT")})
    stored = stored_values()
    (row,) = scheduled_rows(stored, admin_user)
    assert [(step.name, step.old, step.new) for step in row.steps] == [("CAP", "15", "20")]


def test_filter_by_setting_applies_to_requests_too(admin_user, update_raft_config):
    update_raft_config(
        SETTINGS={"PRICE": Setting(10, approval=True), "FEE": Setting(1), "LIMIT": Setting(10)}
    )
    with pytest.raises(AwaitingApprovalError):
        config.update({"PRICE": 12, "FEE": 2}, user=admin_user, comment="Costs rose")
    events = list(records.request_events())

    (row,) = request_rows(events, admin_user, only=["FEE"])

    assert names_in(row) == ["FEE"]
    assert list(request_rows(events, admin_user, only=["LIMIT"])) == []


def test_request_to_resume_names_its_setting_without_a_value(admin_user, update_raft_config):
    update_raft_config(SETTINGS={"OPEN": Setting(default=True, approval=True)})
    config.switch_off("OPEN")
    with pytest.raises(AwaitingApprovalError):
        config.resume("OPEN", user=admin_user, comment="Repaired")

    (row,) = request_rows(records.request_events(), admin_user)

    assert (row.labels, row.steps) == ("OPEN", [])
