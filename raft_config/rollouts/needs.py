"""What a step needs in order to pass, and when it will have that at the present rate."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Final, NamedTuple

from django.utils.formats import number_format
from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ..live.rollout import Rollout
from ..storage.buckets import Tally
from ..storage.tallies import Point
from .guard import FAILED, HALF, MIN_VISITORS, Measure, compared
from .rates import DEVIATIONS, Rate, RateComparison, visitors
from .shares import steps_that_need_evidence

MIN_RATE_SECONDS: Final = 3600
"""A step has a request rate once it has been counted for this long, or for half its duration."""

MIN_QUIET_SECONDS: Final = 24 * 3600
"""A shorter time without requests or new visitors may be only a night, or a quiet minute."""

MAX_GROWTH: Final = 1_000_000
"""Evidence that needs more than this many times the present requests counts as unreachable."""

MAX_REQUESTS_PER_TRIAL: Final = 5
"""If more requests than this are worth only one independent request, the step needs visitors."""


class Estimate(NamedTuple):
    """When a step will have its evidence, in words."""

    sentence: str = ""
    is_futile: bool = False
    """Whether waiting will not settle the step, so that a person has to decide."""


def requirement(rollout: Rollout, text: str) -> str:
    """What the remaining steps need; "" if none is watched. `text` is the stored value."""
    numbers = steps_that_need_evidence(rollout, text)
    if not numbers:
        return ""
    # The upper limit of a rate without any failure is DEVIATIONS² / requests.
    requests = DEVIATIONS**2 / min(FAILED.margin / rollout.min_requests, HALF)
    return ngettext(
        "To pass, step %(numbers)s needs about %(requests)s requests with the new value, from at "
        "least %(visitors)d visitors; more if some fail, or if a few visitors send most of them.",
        "To pass, steps %(numbers)s each need about %(requests)s requests with the new value, from "
        "at least %(visitors)d visitors; more if some fail, or if a few visitors send most of "
        "them.",
        len(numbers),
    ) % {
        "numbers": ", ".join(map(str, numbers)),
        "requests": _rounded_up(requests),
        "visitors": MIN_VISITORS,
    }


def chart_point(tally: Tally, now: float) -> Point:
    """Summarise these counts as a point for the chart and for `estimate`."""
    groups = tally.new.by_client, tally.old.by_client
    new, old = (group.failed / group.requests if group.requests else None for group in groups)
    requests = sum(group.requests for group in groups)
    visitor_count = sum(visitors(group) for group in groups)
    return Point(now, tally.step, new=new, old=old, requests=requests, visitors=visitor_count)


def estimate(tally: Tally, rollout: Rollout, share: float, points: Sequence[Point]) -> Estimate:
    """Estimate when a step that lacks evidence will have it.

    The present rate is taken from the later half of the step's `points`. `share` is the chance
    that a visitor gets the new value.
    """
    points = [point for point in points if point.step == rollout.step]
    points = [point for point in points if point.visitors >= 0]  # -1 if they were not counted
    min_seconds = min(rollout.steps[rollout.step].seconds / 2, MIN_RATE_SECONDS)
    if not points or points[-1].at - points[0].at < min_seconds:
        return Estimate()
    last = points[-1]
    middle = (points[0].at + last.at) / 2
    earlier_half = [point for point in points if point.at <= middle]
    first = earlier_half[-1]
    seconds = last.at - first.at
    clients = tally.by_client
    requests = last.requests - first.requests
    newcomers = last.visitors - first.visitors
    if requests <= 0:
        return _after_quiet(_("No request has come in the last %s."), seconds)
    missing_visitors = max(
        (MIN_VISITORS - visitors(clients.new)) / share,
        (MIN_VISITORS - visitors(clients.old)) / (1 - share),
    )
    growth, needs_visitors = _needed_growth(clients, rollout.min_requests)
    if newcomers <= 0 and (missing_visitors > 0 or needs_visitors):
        sentence = _("It needs more visitors, and no new one has come in the last %s.")
        return _after_quiet(sentence, seconds)
    if missing_visitors > 0:  # the rates of so few visitors mean nothing yet
        sentence = _("At the present rate, there will be enough visitors in about %s.")
        return Estimate(sentence % _duration(seconds * missing_visitors / newcomers))
    if growth > MAX_GROWTH:  # more requests will show whether that is chance or harm
        return Estimate(_("If these figures stay, the step will never pass."))
    sentence = _(
        "It needs about %(requests)s more requests with the new value, which takes %(duration)s "
        "at the present rate."
    )
    more = _rounded_up((growth - 1) * tally.new.requests)
    duration = _duration((growth - 1) * last.requests * seconds / requests)
    return Estimate(sentence % {"requests": more, "duration": duration})


def _after_quiet(sentence: str, seconds: float) -> Estimate:
    sentence %= _duration(seconds)
    if seconds < MIN_QUIET_SECONDS:
        return Estimate(sentence)
    return Estimate(f"{sentence} {_('At this rate, the step will never pass.')}", is_futile=True)


def _needed_growth(tally: Tally, min_requests: int) -> tuple[float, bool]:
    """The factor by which the requests must grow, and whether they must come from new visitors."""
    growth = min_requests / max(min(tally.new.requests, tally.old.requests), 1)
    needs_visitors = False
    for measure, rates in compared(tally).items():
        if not measure.is_shown_harmless(rates, min_requests):
            growth = max(growth, _growth_for(measure, rates, min_requests))
            needs_visitors |= rates.new.size * MAX_REQUESTS_PER_TRIAL < tally.new.requests
    return growth, needs_visitors


def _growth_for(measure: Measure, rates: RateComparison, min_requests: int) -> float:
    """The factor by which the sizes must grow at these rates; above MAX_GROWTH if none suffices."""
    growth = 1.0
    while growth <= MAX_GROWTH:
        new = Rate(rates.new.value, rates.new.size * growth)
        old = Rate(rates.old.value, rates.old.size * growth)
        if measure.is_shown_harmless(RateComparison(new, old), min_requests):
            break
        growth *= 1.05
    return growth


def _rounded_up(number: float) -> str:
    """The number, rounded up to two significant digits."""
    whole = max(math.ceil(number), 1)
    unit = 10 ** max(len(str(whole)) - 2, 0)
    return number_format(math.ceil(whole / unit) * unit, force_grouping=True)


def _duration(seconds: float) -> str:
    """The duration in words, in the largest unit that fits into it at least twice."""
    days = seconds / 86400
    if days >= 2:  # noqa: PLR2004
        return ngettext("%d day", "%d days", round(days)) % round(days)
    hours = seconds / 3600
    if hours >= 2:  # noqa: PLR2004
        return ngettext("%d hour", "%d hours", round(hours)) % round(hours)
    minutes = seconds / 60
    if minutes >= 2:  # noqa: PLR2004
        return ngettext("%d minute", "%d minutes", round(minutes)) % round(minutes)
    return ngettext("%d second", "%d seconds", math.ceil(seconds)) % math.ceil(seconds)
