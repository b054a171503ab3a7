"""What a step says that it needs, and when it will have it."""

from __future__ import annotations

import json

import pytest

from raft_config.live.rollout import Rollout, Step
from raft_config.rollouts import guard, needs
from raft_config.storage.buckets import Tally
from raft_config.storage.tallies import Point

from ...support.rollouts import group

DAY = 86400
STEPS = Step("10 %", 60), Step("50 %", 60)
ROLLOUT = Rollout("id", "", None, STEPS[1:])


def both(visitors, **counts):
    return Tally(new=group(range(visitors), **counts), old=old(visitors, **counts))


def old(visitors, **counts):
    return group(range(visitors), is_new=False, **counts)


def estimate(*days):
    """After these counts, a day apart."""
    points = [needs.chart_point(tally, day * DAY) for day, tally in enumerate((Tally(), *days))]
    return needs.estimate(days[-1], ROLLOUT, 0.5, points)


@pytest.mark.parametrize(
    ("options", "start"),
    [
        ({"defers_evidence": True}, "To pass, step 2 needs about 180 requests with the new value,"),
        ({"min_requests": 1000}, "To pass, steps 1, 2 each need about 1,800 requests"),
        ({"min_requests": 1}, "To pass, steps 1, 2 each need about 8 requests"),
    ],
)
def test_start_says_what_the_steps_need(options, start):
    text = json.dumps({"type": "int", "value": 0, "if": [["10 %", 1]]})
    assert needs.requirement(Rollout("id", "", None, STEPS, **options), text).startswith(start)
    assert needs.requirement(Rollout("id", "", None, STEPS, has_guard=False), text) == ""


def test_step_passes_with_the_requests_that_the_estimate_asks_for():
    assert estimate(both(25), both(50)).sentence == (
        "It needs about 130 more requests with the new value, which takes 5 days at the present "
        "rate."
    )
    assert [guard.judge(both(50 + more), ROLLOUT).outcome for more in (115, 130)] == [
        "waits",
        "passes",
    ]


def test_visitors_that_still_come_are_waited_for():
    sentence = "At the present rate, there will be enough visitors in about 3 days."
    assert estimate(both(1, requests=99), both(2, requests=99)) == (sentence, False)


def test_old_group_grows_by_its_own_share_of_the_visitors():
    tally = Tally(new=group(range(4), requests=99), old=old(1, requests=99))
    points = [needs.chart_point(counts, day * DAY) for day, counts in enumerate((Tally(), tally))]
    sentence = "At the present rate, there will be enough visitors in about 2 days."
    assert needs.estimate(tally, ROLLOUT, 0.1, points).sentence == sentence


def uneven(requests):
    """Six tenants, of which one is refused half of the time with either value."""
    counts = {"requests": requests, "refused": requests // 2}
    new = group(range(5), requests=requests) + group([5], **counts)
    return Tally(new=new, old=old(5, requests=requests) + group([5], is_new=False, **counts))


NEVER = {
    "only tasks read it": ((Tally(), Tally()), "No request has come in the last 24 hours."),
    "the visitors have left": ((both(9), both(9)), "No request has come in the last 24 hours."),
    "a small team": ((both(3, requests=50), both(3, requests=99)), "It needs more visitors"),
    "a few tenants that differ": ((uneven(500), uneven(1000)), "It needs more visitors"),
}


@pytest.mark.parametrize("case", NEVER)
def test_step_that_will_never_pass_says_so(case):
    days, start = NEVER[case]
    found = estimate(*days)
    assert (found.sentence.startswith(start), found.is_futile) == (True, True), found


def test_quiet_hours_do_not_show_that_a_step_will_never_pass():
    points = [needs.chart_point(Tally(), at) for at in (0, DAY - 3600)]
    found = needs.estimate(Tally(), ROLLOUT, 0.5, points)
    assert found == ("No request has come in the last 23 hours.", False)


def test_figures_that_may_be_harm_are_no_reason_to_stop_waiting():
    worse = Tally(new=group(range(9), requests=20, failed=2), old=old(9, requests=20, failed=1))
    assert estimate(both(2), worse) == ("If these figures stay, the step will never pass.", False)


def test_step_that_needs_very_many_requests_says_how_many():
    rollout = Rollout("id", "", None, STEPS[1:], min_requests=10_000)
    points = [needs.chart_point(Tally(), 0), needs.chart_point(both(9), DAY)]
    assert needs.estimate(both(9), rollout, 0.5, points).sentence.startswith("It needs about 19,")


@pytest.mark.parametrize(("duration", "threshold"), [(60, 30), (DAY, 3600)])
def test_first_quiet_moments_of_a_step_are_not_taken_for_its_rate(duration, threshold):
    rollout = Rollout("id", "", None, (Step("50 %", duration),))
    for seconds in (threshold - 1, threshold):
        points = [needs.chart_point(Tally(), at) for at in (0, seconds)]
        found = needs.estimate(Tally(), rollout, 0.5, points)
        assert (bool(found.sentence), found.is_futile) == (seconds == threshold, False)


def test_nothing_is_estimated_without_two_points_of_this_step_and_release():
    points = [
        Point(0, 0, None, None),
        Point(1, 1, None, None, 0, 0),
        needs.chart_point(both(9), DAY),
    ]
    assert needs.estimate(both(9), ROLLOUT, 0.5, points) == ("", False)


def test_enough_regular_visitors_need_only_more_requests():
    found = estimate(both(50), both(50, requests=2))
    assert found.sentence.startswith("It needs about ")
    assert not found.is_futile


def test_short_quiet_time_is_given_in_minutes():
    points = [needs.chart_point(Tally(), at) for at in (0, 600)]
    found = needs.estimate(Tally(), ROLLOUT, 0.5, points)
    assert found.sentence == "No request has come in the last 10 minutes."


def test_estimate_is_possible_while_one_value_has_no_visitor():
    for tally in (Tally(new=group(range(2))), Tally(old=old(2))):
        sentence = estimate(tally).sentence
        assert sentence == "At the present rate, there will be enough visitors in about 5 days."
