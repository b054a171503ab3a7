"""What the pages say about a roll-out's progress: the verdict, the timeline, the log, the chart."""

from __future__ import annotations

from datetime import timedelta
from unittest.mock import Mock

import pytest
import time_machine
from django.contrib.auth.models import AnonymousUser
from django.utils import timezone

from raft_config import Conditional, config, rollouts
from raft_config.admin.settings.details import load_details
from raft_config.admin.settings.rollout_section import Chart, VerdictNote, rollout_section
from raft_config.admin.showing.changes import stored_values
from raft_config.admin.showing.times import moment, with_weekday
from raft_config.exceptions import UnavailableError
from raft_config.node.node import get_node
from raft_config.schema import declared
from raft_config.storage.tallies import Point
from raft_config.writing.sending import delivery

from ...support.rollouts import Supervisor, visit

HALF = [("50 %", "1d")]


def section():
    details = load_details(declared(), stored_values(), AnonymousUser())
    return rollout_section(details["LIMIT"])


def last_event():
    _author, text = section()["events"][0]
    return text


def in_hours(hours):
    return timezone.now() + timedelta(hours=hours)


@pytest.mark.parametrize(
    ("guard", "headline"),
    [(False, "It has no guard."), (True, "The guard does not watch this step.")],
)
def test_step_that_is_not_watched_says_why(guard, headline):
    rollouts.start("LIMIT", 20, [("staff", "1d"), *HALF], guard=guard)
    assert section()["note"].headline == headline


def test_harmless_value_is_reported_with_its_counts():
    rollouts.start("LIMIT", 20, HALF, min_requests=20)
    visit("LIMIT", range(200))
    Supervisor().poll()

    counts = rollouts.status("LIMIT").counts
    assert section()["note"] == VerdictNote("some", "The guard found no sign of harm.", counts)


def test_single_failure_of_the_new_value_is_reported_as_a_doubt():
    rollouts.start("LIMIT", 20, HALF)
    chosen = [
        number for number in range(50) if config.context(user=f"visitor-{number}").LIMIT == 20
    ]
    visit("LIMIT", chosen[:1], fails=lambda limit: limit == 20)
    Supervisor().poll()

    reason = rollouts.status("LIMIT").verdict.reason
    assert section()["note"] == VerdictNote("waiting", "The guard has doubts.", reason)


def test_harmful_value_that_cannot_be_taken_back_is_reported_with_the_obstacle(monkeypatch):
    rollouts.start("LIMIT", 20, HALF)
    visit("LIMIT", range(100), fails=lambda limit: limit == 20)
    monkeypatch.setattr(delivery, "send", Mock(side_effect=UnavailableError("No leader.")))
    Supervisor().poll()

    note = section()["note"]
    assert (note.tone, note.text) == ("stopped", "The guard cannot take it back: No leader.")


def test_take_back_names_those_who_keep_the_new_value():
    config.LIMIT = Conditional(10, {"staff": 20})
    rollouts.start("LIMIT", 20, HALF)
    rollouts.take_back("LIMIT")

    text = "The new value stays, without a guard, for staff."
    assert section()["note"] == VerdictNote("stopped", "Taken back.", text)


@pytest.mark.parametrize(
    ("rules", "text"),
    [
        ({}, ""),
        (
            {"50 %": 20},
            "The temporary value has kept this step's rule, so a take-back ends that too.",
        ),
    ],
)
def test_interruption_says_whether_a_take_back_would_end_the_temporary_value(rules, text):
    rollouts.start("LIMIT", 20, HALF)
    config.set("LIMIT", Conditional(5, rules), expires_at=in_hours(1))

    headline = "The roll-out continues when the temporary value ends."
    assert section()["note"] == VerdictNote("waiting", headline, text)


def test_coming_steps_have_their_earliest_start_unless_the_current_one_waits():
    rollouts.start("LIMIT", 20, [("10 %", "10d"), *HALF])
    due = rollouts.status("LIMIT").due_at
    starts = ["", with_weekday(moment(due)), with_weekday(moment(due + 24 * 3600))]
    assert [step.begins for step in section()["timeline"]] == starts

    with time_machine.travel(due + 3600):
        assert [step.begins for step in section()["timeline"]] == ["", "", ""]


def test_finished_rollout_has_every_step_done_and_logs_the_comment():
    rollouts.start("LIMIT", 20, HALF)
    rollouts.next_step("LIMIT", comment="It looks good")

    assert [step.stage for step in section()["timeline"]] == ["done", "done"]
    assert "It looks good" in last_event()


def test_log_names_a_change_without_a_comment():
    rollouts.start("LIMIT", 20, HALF)
    config.LIMIT = Conditional(5)
    assert last_event() == "The setting was changed."


def test_log_says_that_a_rollout_has_reached_its_scheduled_end():
    rollouts.start("LIMIT", 20, HALF, expires_at=in_hours(1))
    with time_machine.travel(in_hours(2)):
        get_node().tick()
        assert last_event() == "Ended at its scheduled time."


def test_chart_draws_no_line_for_a_value_without_requests():
    chart = Chart.of([Point(60, step=0, new=None, old=0.0), Point(120, step=0, new=None, old=0.5)])
    assert (chart.new, chart.old, chart.top) == ("", "M0.0 160.0 L600.0 0.0 h0", "50.0")
