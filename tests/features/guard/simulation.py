"""Whole roll-outs that nobody attends to. Only the traffic and the clock are simulated.

The conditions, the buckets, their sums and the guard are the real ones.
"""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import NamedTuple

from raft_config.live.rollout import Rollout, Step
from raft_config.rollouts.batch import sum_by_step
from raft_config.rollouts.counting import Counted
from raft_config.rollouts.guard import FAILED, GuardOutcome, judge
from raft_config.rollouts.shares import can_defer
from raft_config.schema import Conditional
from raft_config.storage.buckets import Tally

from .sites import CHANGES, SITES, new_id

STEP_HOURS = 24
LAST_HOUR = 8 * 24
"""A roll-out that has not ended so long after its start counts as waiting."""

GROWTH = 1.4
"""The guard judges each time that the age of the step has grown by this factor, and twice a day."""

FINISHED, TAKEN_BACK, HELD, WAITING = ENDS = "finished", "taken back", "held", "waiting"


class Result(NamedTuple):
    end: str
    failed: int
    """The requests that have failed with the new value, in all steps."""


def results(site, change, runs, *, has_outage, defers=True):
    """The roll-outs with these numbers. Each has a seed of its own, the same under both rules."""
    seeds = (f"{site} {change} {has_outage} {run}" for run in runs)
    return [
        roll_out(Random(seed), SITES[site], CHANGES[change], has_outage, defers) for seed in seeds
    ]


def roll_out(random, kind, change, has_outage, defers):
    """A step that is held stays so. It is only followed further if it may yet be taken back."""
    site = kind(random)
    steps = tuple(Step(condition, STEP_HOURS * 3600) for condition in site.steps)
    rollout = Rollout(new_id(random), "", None, steps, defers_evidence=defers)
    failed_before, hours_left = 0, LAST_HOUR
    for step in range(len(steps) - 1 if change.from_hour else 0, len(steps)):
        outage = random.uniform(0, STEP_HOURS - 1) if has_outage else -1.0
        is_held, failed = False, failed_before
        for hour, tally, verdict in _verdicts(
            site, change, replace(rollout, step=step), outage, hours_left
        ):
            failed = failed_before + tally.new.failed
            is_held |= verdict.outcome is GuardOutcome.HELD
            if verdict.outcome is GuardOutcome.FAILS:
                return Result(TAKEN_BACK, failed)
            if is_held and (verdict.key != FAILED.key or hour >= STEP_HOURS):
                return Result(HELD, failed)
            if verdict.outcome in (GuardOutcome.PASSES, GuardOutcome.DEFERS) and hour >= STEP_HOURS:
                break
        else:
            return Result(WAITING, failed)
        failed_before, hours_left = failed, hours_left - hour
    return Result(FINISHED, failed_before)


def _verdicts(site, change, rollout, outage, last_hour):
    """The hour of the step, its counts, and the guard's verdict.

    In the hour from `outage` on, every request fails with both values.
    """
    step = rollout.id, rollout.step
    conditions = Counted(False, {rollout.steps[rollout.step].condition: True}, step=step)
    defers, known = can_defer(rollout, conditions.cases), {}

    def draw_for(visitor):
        decided_by, _value = Conditional.case_for(conditions, visitor, rollout.id)
        return conditions.visitor_draw(visitor, decided_by)

    def draws_of(client, requests):
        """Each draw with its requests. Without a cookie, each request has a new id."""
        if not client.keeps_cookies:
            for _ in range(requests):
                draw = draw_for(replace(client, visitor_id=new_id(site.random)))
                yield draw._replace(client=client.visitor_id), 1
        elif requests:
            yield known.get(client) or known.setdefault(client, draw_for(client)), requests

    hours = {outage, outage + 1, change.from_hour, last_hour, *range(12, LAST_HOUR, 12)}
    hour = 0.5
    while (hour := hour * GROWTH) < last_hour:
        hours.add(hour)
    tally, before = Tally("", *step), 0.0
    for hour in sorted(hour for hour in hours if 0 < hour <= last_hour):
        counted = []
        for client, all_requests in site.traffic((hour - before) / 24):
            for draw, requests in draws_of(client, all_requests):
                is_changed = draw.is_new and before >= change.from_hour
                served = change.does(client) if is_changed else client
                if outage <= before < outage + 1:
                    served = replace(client, failed=1.0)
                factor = change.more_requests if is_changed else 1
                counted.append((draw, served.counts(site.random, factor * requests)))
        tally, before = tally + sum_by_step(counted).get(step, Tally()), hour
        yield hour, tally, judge(tally, rollout, can_defer=defers)
