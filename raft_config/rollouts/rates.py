"""Turns buckets into rates that can be compared, and compares them.

The requests of one visitor are not independent: a thousand failures of one client say little more
than one. So a `Rate` has an effective size, the number of independent requests that would be as
precise. It is estimated from how much the buckets differ (Rao and Scott's design effect).
docs/design/architecture.md has the formulas.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from statistics import median
from typing import Final, NamedTuple

from ..storage.buckets import BUCKETS, CERTAIN, MARKS, Bucket, Group, Tally, bucket_count

FACTORS: Final = (1.5, 3.0, 10.0, 100.0)
"""The factors by which a harmful value might multiply a rate. `evidence` averages over them."""

FULL_WEIGHT: Final = 10
"""A bucket's weight is its number of requests, up to this limit: a busy client is one visitor."""

OUTLIERS: Final = 40
"""The worst 1 in 40 buckets are capped at the next worst, so that a stuck client cannot decide."""

DEVIATIONS: Final = 1.88
"""A rate is below its upper limit with a confidence of 97 %."""

_MAX_EXPONENT: Final = 500.0

Counter = Callable[[Bucket], tuple[int, int]]
"""Returns a bucket's total of one measure, such as failures, and the requests that it covers."""


class Rate(NamedTuple):
    """The mean of a measure per request, and the effective number of requests."""

    value: float = 0.0
    size: float = 0.0

    def limit(self, sign: int) -> float:
        """The upper (1) or lower (-1) confidence limit: the score interval of a Poisson count."""
        count = self.value * self.size
        square = DEVIATIONS**2
        return (count + square / 2 + sign * DEVIATIONS * math.sqrt(count + square / 4)) / self.size


class RateComparison(NamedTuple):
    """The same rate, measured with the new value and with the old one."""

    new: Rate
    old: Rate

    @property
    def evidence(self) -> float:
        """How many times as likely the counts are if the new rate is higher than if it is not."""
        new, old = self
        if not (new.size and old.size):
            return 1.0
        share = new.size / (new.size + old.size)
        return evidence(new.value * new.size, old.value * old.size, share)

    def most_excess(self, factor: float) -> float:
        """The upper confidence limit of the new rate minus `factor` times the old one."""
        new, old = self
        if not (new.size and old.size):
            return math.inf
        spread = math.hypot(new.limit(1) - new.value, factor * (old.value - old.limit(-1)))
        return new.value - factor * old.value + spread


def evidence(new: float, old: float, share: float) -> float:
    """The mean likelihood ratio over FACTORS, given `new` and `old` events.

    `share` is the fraction of the events that the new value would have if it made no difference. In
    that case the result has a mean of 1, so it reaches 1 / risk with a chance of at most `risk`.
    """
    logs = (new * math.log(k) - (new + old) * math.log(1 - share + k * share) for k in FACTORS)
    return sum(math.exp(min(logarithm, _MAX_EXPONENT)) for logarithm in logs) / len(FACTORS)


class _Unit(NamedTuple):
    """One bucket's contribution to a rate."""

    weight: float
    rate: float
    requests: int
    balance: float
    """A weight that gives visitors with different chances the same proportions in both groups."""


def compare(tally: Tally, counter: Counter, *, is_amount: bool = False) -> RateComparison:
    """The new and the old rate. An amount, such as time, is assumed to vary by its mean or more."""
    new_units = _units(tally.new, counter)
    old_units = _units(tally.old, counter)
    both = new_units + old_units
    if not both:
        return RateComparison(Rate(), Rate())
    # Estimate the noise from both groups together: one group may have too few buckets for that.
    mean = sum(unit.weight * unit.rate for unit in both) / sum(unit.weight for unit in both)
    squares = sum((unit.weight * (unit.rate - mean)) ** 2 for unit in both)
    noise = squares / sum(unit.weight**2 for unit in both) / mean if mean else 0.0
    if not (is_amount and mean):
        return RateComparison(_rate(new_units, noise, 1.0), _rate(old_units, noise, 1.0))
    # The variance of an amount grows with the square of its mean, not with the mean.
    new = _rate(new_units, noise, mean)
    old = _rate(old_units, noise, mean)
    return RateComparison(
        new=Rate(new.value, new.size / max(new.value / mean, 1)),
        old=Rate(old.value, old.size / max(old.value / mean, 1)),
    )


def _units(group: Group, counter: Counter) -> list[_Unit]:
    rows = []
    for bucket in group.buckets:
        total, requests = counter(bucket)
        if requests > 0:
            rows.append((bucket.chance, total, requests, min(requests, FULL_WEIGHT)))
    if not rows:
        return []
    parts = [weight * total / requests for _chance, total, requests, weight in rows]
    parts.sort(reverse=True)
    largest = parts[len(parts) // OUTLIERS]
    chances = {chance for chance, _total, _requests, _weight in rows}
    balances = {chance: 1 / _kept_buckets(chance) for chance in chances}
    usual = median(total / requests for _chance, total, requests, _weight in rows)
    units = []
    for chance, total, requests, weight in rows:
        # A capped outlier keeps the median rate, and a few events so that rare failures do not
        # vanish.
        cap = max(largest / weight, 3 / requests, usual)
        rate = min(total / requests, cap)
        units.append(_Unit(weight, rate, requests, balances[chance]))
    return units


def _rate(units: list[_Unit], noise: float, least_noise: float) -> Rate:
    """`noise` is the variance-to-mean ratio of a bucket's rate; `least_noise` that of a request."""
    if not units:
        return Rate()
    total = amount = squares = by_request = 0.0
    for unit in units:
        weight = unit.weight * unit.balance
        total += weight
        amount += weight * unit.rate
        squares += weight * weight
        by_request += weight * weight / unit.requests
    return Rate(amount / total, total**2 / max(noise * squares, least_noise * by_request))


class Sizes(NamedTuple):
    """About how many visitors have had each value."""

    new: float
    old: float
    expected: float
    """How many visitors the share predicts for the new value."""
    evidence: float
    """The evidence that the sizes of the groups do not match the share."""


def sizes(tally: Tally) -> Sizes:
    """Estimate the visitors of each value from the lowest marks: more visitors, lower marks."""
    chances = {bucket.chance for bucket in tally.new.buckets}
    chances |= {CERTAIN - bucket.chance for bucket in tally.old.buckets}
    new = old = expected = all_new_marks = all_old_marks = expected_new_marks = 0.0
    for chance in chances:
        new_marks, new_search, new_visitors = _search(_marks(tally.new, chance), chance)
        rest = CERTAIN - chance
        old_marks, old_search, old_visitors = _search(_marks(tally.old, rest), rest)
        new += new_visitors
        old += old_visitors
        expected += (new_visitors + old_visitors) * chance / CERTAIN
        all_new_marks += new_marks
        all_old_marks += old_marks
        expected_new_marks += (new_marks + old_marks) * new_search / (new_search + old_search)
    share = expected_new_marks / (all_new_marks + all_old_marks or 1)
    either = evidence(all_new_marks, all_old_marks, share) + evidence(
        all_old_marks, all_new_marks, 1 - share
    )
    return Sizes(new, old, expected, either / 2)


def visitors(group: Group) -> int:
    """About how many visitors a group has, by client; exact for a few.

    A browser sends its first request without a cookie and the others with one. To count it once,
    this is the number of visitors with an id, or of clients without one, whichever is larger.
    """
    with_id = without_id = 0.0
    for chance in {bucket.chance for bucket in group.buckets}:
        marks = _marks(group, chance)
        known = [mark for mark in marks if mark < MARKS]
        unknown = [mark - MARKS for mark in marks if mark >= MARKS]
        _occupied, _searched, estimate = _search(known, chance)
        with_id += estimate
        if unknown:
            _occupied, _searched, estimate = _search(unknown, chance, hidden=len(known))
            without_id += estimate
    return int(max(with_id, without_id))


def _marks(group: Group, chance: int) -> list[int]:
    return [bucket.lowest_mark for bucket in group.buckets if bucket.chance == chance]


def _search(marks: list[int], chance: int, hidden: int = 0) -> tuple[int, float, float]:
    """Return the occupied buckets, the range of marks searched, and the estimated visitors.

    Each bucket is searched up to its lowest mark, and an empty one in full, which counts as 1.
    `hidden` buckets cannot be searched.
    """
    searched = _kept_buckets(chance) - hidden - len(marks) + (sum(marks) + len(marks)) / MARKS
    return len(marks), searched, bucket_count(chance) * len(marks) / searched


def _kept_buckets(chance: int) -> int:
    return min(bucket_count(chance), BUCKETS)
