"""A step with too few requests leaves the evidence to the next one, if the guard watches that."""

from __future__ import annotations

import json

import pytest

from raft_config import config, rollouts
from raft_config.live.cache import latest
from raft_config.live.rollout import Rollout, Step
from raft_config.rollouts.shares import steps_that_need_evidence
from raft_config.schema import Setting
from raft_config.state_machine import Command
from raft_config.writing.sending import delivery
from tests.app.cli.conftest import run

from ...support.rollouts import Supervisor, visit

HOUR = 3600
STEPS = [("10 %", "1h"), ("50 %", "1h")]


@pytest.fixture
def supervisor(set_raft_config, tmp_path, transactional_db):
    declared = {"CART": Setting(default=False)}
    set_raft_config(SETTINGS=declared, VERSION_FILE=str(tmp_path / "version"))
    return Supervisor()


def test_step_with_too_few_requests_ends_on_time_and_the_last_one_waits_for_evidence(supervisor):
    rollouts.start("CART", True, STEPS)
    visit("CART", range(20))
    supervisor.poll()
    found = rollouts.status("CART")
    assert (found.rollout.step, found.verdict.outcome, found.obstacle) == (0, "defers", "")
    assert found.verdict.reason.endswith("so this one need not wait for more.")
    supervisor.poll(HOUR)
    visit("CART", range(20))
    supervisor.poll(HOUR)
    found = rollouts.status("CART")
    assert (found.rollout.step, found.verdict.outcome) == (1, "waits")
    assert found.changes[-1].note.comment == (
        "Step 2 of 2: 50 %. The step before had too few requests to judge, and no sign of harm."
    )
    assert found.as_data()["deferred_steps"] == [1]
    assert "    10 %, 1h (too few requests to judge)" in run("rollout", "CART").lines
    visit("CART", range(600))
    supervisor.poll()
    assert config.CART is True


def test_doubt_stops_a_step_that_could_defer(supervisor):
    rollouts.start("CART", True, STEPS)
    chosen = [n for n in range(200) if config.context(user=f"visitor-{n}").CART]
    visit("CART", chosen[:1], fails=bool)
    supervisor.poll(HOUR)
    found = rollouts.status("CART")
    assert (found.rollout.step, found.verdict.outcome) == (0, "doubts")


def test_step_without_any_request_waits(supervisor):
    rollouts.start("CART", True, STEPS)
    supervisor.poll(HOUR)
    assert rollouts.status("CART").rollout.step == 0
    assert rollouts.status("CART").obstacle.startswith("No request has been counted")


def test_explicit_min_requests_stops_any_step_also_if_it_is_the_default(supervisor):
    run("rollout", "CART", "on", "--step", *STEPS[0], "--step", *STEPS[1], "--min-requests", 100)
    visit("CART", range(20))
    supervisor.poll(HOUR)
    found = rollouts.status("CART")
    assert (found.rollout.step, found.verdict.outcome) == (0, "waits")


def test_rollout_that_release_0_1_0_has_stored_keeps_its_rule(supervisor):
    rollouts.start("CART", True, STEPS)
    stored = json.loads(latest().stored_value("CART").text)
    fields = ("id", "value", "before", "steps", "step", "is_paused", "has_guard", "min_requests")
    stored["rollout"] = {name: stored["rollout"][name] for name in fields}
    delivery.send(Command("earlier", {"CART": json.dumps(stored, separators=(",", ":"))}))
    rollouts.pause("CART")
    rollouts.unpause("CART")
    visit("CART", range(20))
    supervisor.poll(HOUR)
    found = rollouts.status("CART")
    assert (found.rollout.step, found.verdict.outcome) == (0, "waits")


@pytest.mark.parametrize(
    ("before", "steps", "numbers"),
    [
        ([], ["staff", "1 %", "10 %", "50 %"], [4]),
        ([], ["10 %", "51 %"], [1, 2]),
        ([], ["10 %", "50 %", "100 %"], [2]),
        ([], ["10 %", "staff", "50 %"], [1, 3]),
        ([], ["10 %", "language is de and 100 %", "50 %"], [1, 3]),
        ([], ["language is de and 10 %", "50 %"], [2]),
        ([], ["10 %", "language is de and 20 %"], [1, 2]),
        ([], ["10 %", "20 % of tenant"], [1, 2]),
        ([["50 %", 2]], ["5 %", "25 %", "30 %"], [2, 3]),
        ([], ["staff"], []),
    ],
)
def test_step_defers_only_to_a_wider_share_that_leaves_half_to_compare(before, steps, numbers):
    text = json.dumps({"type": "int", "value": 0, "if": [*before, [steps[0], 1]]})
    planned = tuple(Step(condition, 60) for condition in steps)
    rollout = Rollout("id", "", None, planned, defers_evidence=True)
    assert steps_that_need_evidence(rollout, text) == numbers
