"""A step that is due while the cluster does not accept changes."""

from __future__ import annotations

from unittest import mock

import pytest

from raft_config import rollouts
from raft_config.exceptions import (
    EntryLostError,
    NotLeaderError,
    OutcomeUnknownError,
    PeerSilentError,
    UnavailableError,
    UnsupportedCommandError,
)
from raft_config.models import Change
from raft_config.rollouts.progress import RUNNING
from raft_config.schema import Setting
from raft_config.state_machine import ROLLOUTS, Origin
from raft_config.writing.sending import delivery

from ...support.rollouts import Supervisor

DAY = 24 * 3600


@pytest.fixture(autouse=True)
def _running_rollout(set_raft_config, tmp_path, transactional_db):
    set_raft_config(
        SETTINGS={"CHECKOUT": Setting(default=False)},
        VERSION_FILE=str(tmp_path / "version"),
    )
    rollouts.start("CHECKOUT", True, [("10 %", "1h"), ("50 %", "7d")], guard=False)


def fail_overdue_step(supervisor, error):
    """Only the step fails. A notice would be stored, as when the outage ends just then."""
    send = delivery.send

    def send_all_but_steps(command):
        if "CHECKOUT" in command.values:
            raise error
        return send(command)

    with mock.patch.object(delivery, "send", send_all_but_steps):
        supervisor.poll(DAY)


def notices():
    rows = Change.objects.filter(name=ROLLOUTS, origin=Origin.GUARD)
    return list(rows.values_list("comment", flat=True))


@pytest.mark.parametrize(
    "error",
    [
        OutcomeUnknownError("first"),
        NotLeaderError(None, 2),
        UnavailableError("No majority."),
        EntryLostError(3, 2),
        PeerSilentError("No answer."),
    ],
    ids=lambda error: type(error).__name__,
)
def test_outage_gives_no_notice_and_the_step_is_taken_afterwards(error):
    supervisor = Supervisor()
    fail_overdue_step(supervisor, error)
    assert rollouts.status("CHECKOUT").rollout.step == 0
    supervisor.poll()
    assert rollouts.status("CHECKOUT").rollout.step == 1
    assert notices() == []


def test_outage_is_logged_once_without_a_request_id_that_nobody_could_send(caplog):
    supervisor = Supervisor()
    fail_overdue_step(supervisor, OutcomeUnknownError("first"))
    fail_overdue_step(supervisor, OutcomeUnknownError("second"))
    problem = rollouts.status("CHECKOUT").progress.problem
    assert problem.startswith("There was no answer in time, so the change may still take effect.")
    assert caplog.messages == [f"The roll-out of CHECKOUT cannot be changed: {problem}"]


def test_error_that_does_not_pass_by_itself_gives_a_notice():
    error = UnsupportedCommandError(5, 4, ["b"])
    fail_overdue_step(Supervisor(), error)
    assert notices() == [f"Step 1 of 2: 10 %. {error}"]


@pytest.mark.parametrize("missed_change", [rollouts.take_back, rollouts.pause])
def test_node_that_was_behind_gives_no_notice_about_a_roll_out_that_has_changed(missed_change):
    unpatched = {"catch_up": delivery.catch_up, "send": delivery.send}

    def receive_missed_change():
        with mock.patch.multiple(delivery, **unpatched):
            missed_change("CHECKOUT")

    with mock.patch.object(delivery, "catch_up", receive_missed_change):
        fail_overdue_step(Supervisor(), UnsupportedCommandError(5, 4, ["b"]))
    assert rollouts.status("CHECKOUT").state != RUNNING
    assert notices() == []


def test_notice_waits_until_the_node_has_caught_up():
    supervisor = Supervisor()
    error = UnsupportedCommandError(5, 4, ["b"])
    with mock.patch.object(delivery, "catch_up", side_effect=UnavailableError("It lags.")):
        fail_overdue_step(supervisor, error)
    assert notices() == []
    fail_overdue_step(supervisor, error)
    assert len(notices()) == 1
