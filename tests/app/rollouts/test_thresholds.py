"""Each threshold of the guard: the outcome just below it, and at it."""

from __future__ import annotations

from dataclasses import replace

import pytest

from raft_config.live.rollout import Rollout, Step
from raft_config.rollouts import guard
from raft_config.storage.buckets import Tally

from ...support.rollouts import group

MS = 1000
MILLION = 1_000_000


def judge(new, old, *, steps=1, chance=0.5, **options):
    """The outcome of the first step. Each side lists visitors, with the counts of each of them."""
    groups = []
    for is_new, kinds in ((True, new), (False, old)):
        total, first = group([]), 0
        for visitors, counts in kinds:
            total += group(range(first, first + visitors), chance=chance, is_new=is_new, **counts)
            first += visitors
        groups.append(total)
    rollout = replace(Rollout("id", "", None, (Step("50 %", 60),) * steps), **options)
    return guard.judge(Tally(new=groups[0], old=groups[1]), rollout).outcome


def alike(visitors, requests=100, **counts):
    return [(visitors, {"requests": requests, **counts})]


def some(affected, counter, of=250):
    """Visitors with one request each."""
    return [(affected, {counter: 1}), (of - affected, {})]


def rare(counter, new, old=0, **options):
    return judge(some(new, counter), some(old, counter), **options)


def certain(counter, new, old):
    """So many requests that chance plays no part. The amounts are per thousand requests."""
    return judge(*(alike(200, MILLION, **{counter: 1000 * amount}) for amount in (new, old)))


def few(new, old=2, requests=100, **options):
    """Too few visitors for any proof. The old value takes 5 ms."""
    return judge(new, alike(old, requests, microseconds=requests * 5 * MS), **options)


def timed(new_ms, old_ms):
    return judge(*(alike(5, 40, microseconds=40 * ms * MS) for ms in (new_ms, old_ms)))


FLAWED = alike(200, 10, failed=2, refused=2, redirected=2)

TO_PASS = {
    "visitors with the new value": (5, lambda n: judge(alike(n), alike(6))),
    "visitors with the old value": (5, lambda n: judge(alike(6), alike(n))),
    "requests with the new value": (100, lambda n: judge(alike(n, 1), FLAWED, chance=0.3)),
    "requests with the old value": (100, lambda n: judge(alike(99), alike(n, 1))),
    "requests without a failure": (177, lambda n: judge(alike(n, 1), alike(200, 1))),
    "those with min_requests": (36, lambda n: judge(alike(n, 1), alike(50, 1), min_requests=20)),
    "those for a rate below a half": (8, lambda n: judge(alike(n, 1), alike(9, 1), min_requests=1)),
}
TO_WAIT = {
    "failures beside 10 %": (27, lambda n: rare("failed", n, 25)),
    "4xx beside 4 %": (20, lambda n: rare("refused", n, 10)),
    "redirects beside 4 %": (20, lambda n: rare("redirected", n, 10)),
    "milliseconds beside 20": (50, lambda n: timed(n, 20)),
}
TO_DOUBT = {
    "failures beside none": (3, lambda n: rare("failed", n)),
    "percent failing with both values": (50, lambda n: judge(*[alike(200, failed=n)] * 2)),
    "that before the last share": (50, lambda n: judge(*[alike(200, failed=n)] * 2, steps=2)),
    "stuck clients, of which the worst are capped": (
        6,
        lambda n: judge(alike(n, failed=100) + alike(200 - n, 10), alike(200, 10), steps=2),
    ),
}
TO_HOLD = {
    "4xx beside none": (13, lambda n: rare("refused", n)),
    "those in 20 steps": (18, lambda n: rare("refused", n, steps=20)),
    "visitors beside 20, at even chances": (55, lambda n: judge(alike(20), alike(n))),
    "these in 20 steps": (62, lambda n: judge(alike(20), alike(n), steps=20)),
    "4xx per thousand beside 100": (210, lambda n: certain("refused", n, 100)),
    "4xx per thousand beside 600": (811, lambda n: certain("refused", n, 600)),
    "redirects per thousand beside 100": (210, lambda n: certain("redirected", n, 100)),
    "milliseconds beside 50": (161, lambda n: certain("microseconds", n * MILLION, 50 * MILLION)),
    "percent failing for two visitors": (50, lambda n: few(alike(2, failed=n))),
    "milliseconds for two visitors": (60, lambda n: few(alike(2, microseconds=100 * n * MS))),
    "visitors who always fail": (2, lambda n: few(alike(n, failed=100))),
    "requests of each of two": (50, lambda n: few(alike(2, n, failed=n))),
    "those that make one count": (10, lambda n: few(alike(2, n, failed=n), min_requests=5)),
    "visitors to compare two with": (2, lambda n: few(alike(2, failed=100), old=n)),
    "requests of each of these": (10, lambda n: few(alike(2, failed=100), requests=n)),
}
TO_TAKE_BACK = {
    "failures beside none": (10, lambda n: rare("failed", n)),
    "those in 20 steps": (14, lambda n: rare("failed", n, steps=20)),
}
THRESHOLDS = {
    "passes": TO_PASS,
    "waits": TO_WAIT,
    "doubts": TO_DOUBT,
    "held": TO_HOLD,
    "fails": TO_TAKE_BACK,
}


@pytest.mark.parametrize(
    ("outcome", "name"), [(outcome, name) for outcome in THRESHOLDS for name in THRESHOLDS[outcome]]
)
def test_outcome_begins_at_its_threshold(outcome, name):
    threshold, outcome_for = THRESHOLDS[outcome][name]
    assert outcome_for(threshold - 1) != outcome
    assert outcome_for(threshold) == outcome
