"""The counts of one roll-out step, in a form that can be summed and does not grow with traffic.

A hash assigns each visitor to a *bucket*, the same one on all nodes. On a small site a bucket holds
one visitor; on a large site it holds thousands. Each value gets buckets in proportion to its
chance. So if the value makes no difference, all buckets are alike apart from random noise.

A client without cookies gets a new id, and so a new random draw, with each request. Each draw is a
fair trial of the value, so each counts as evidence of harm (`Group.rows`). But a thousand draws by
one client say nothing about other visitors, so as evidence of safety they count as one
(`Group.by_client`).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from itertools import chain, starmap
from operator import add
from typing import Final, NamedTuple

CERTAIN: Final = 1_000_000
"""Chances are stored in millionths."""

MARKS: Final = 1 << 32

BUCKETS: Final = 512
"""The number of buckets for both values together, and the most that are kept for one value."""

FEWEST_BUCKETS: Final = 32
"""The minimum number of buckets for the rarer value.

The other value may then have more than BUCKETS, in which case only a sample of them is kept.
"""

Row = tuple[int, ...]
"""A `Bucket` as it is stored and sent."""


class Bucket(NamedTuple):
    """The requests of some visitors with one value."""

    chance: int
    """The chance that these visitors had of getting this value, in millionths."""
    number: int
    lowest_mark: int
    """The lowest of the visitors' random marks, each below MARKS. More visitors make it lower.

    MARKS is added to the mark of a client without cookies.
    """
    requests: int
    failed: int
    refused: int
    """The requests that were answered with a status from 400 to 499."""
    redirected: int
    microseconds: int
    """The total duration of the requests that did not fail."""


def bucket_count(chance: int) -> int:
    """The number of buckets for a value that visitors get with this chance."""
    rarer_chance = min(chance, CERTAIN - chance)
    buckets_per_millionth = max(BUCKETS / CERTAIN, FEWEST_BUCKETS / rarer_chance)
    return round(chance * buckets_per_millionth)


@dataclass(frozen=True, slots=True)
class Group:
    """The requests that have read one of the two values."""

    requests: int = 0
    failed: int = 0
    rows: tuple[Row, ...] = ()
    unanswered: Mapping[str, Row] = field(default_factory=dict)
    """Requests that are still running, by id.

    Each row is the time from which the request counts as failed, followed by its bucket. They are
    stored because a killed process cannot report them.
    """
    client_rows: tuple[Row, ...] | None = None
    """Like `rows`, but bucketed by client instead of by visitor id.

    None if that makes no difference, and in counts from release 0.1.0, which ignores this field.
    """

    @classmethod
    def of(cls, buckets: Collection[Bucket]) -> Group:
        """The sum of these counts."""
        return cls(
            requests=sum(bucket.requests for bucket in buckets),
            failed=sum(bucket.failed for bucket in buckets),
            rows=_merged(bucket for bucket in buckets if bucket.number < BUCKETS),
        )

    @property
    def buckets(self) -> Iterator[Bucket]:
        return starmap(Bucket, self.rows)

    @property
    def by_client(self) -> Group:
        """The same requests, with each client in one bucket."""
        if self.client_rows is None:
            return self
        return replace(self, rows=self.client_rows, client_rows=None)

    def __add__(self, other: Group) -> Group:
        client_rows = None
        if self.client_rows is not None or other.client_rows is not None:
            client_rows = _merged(chain(self.by_client.rows, other.by_client.rows))
        return Group(
            requests=self.requests + other.requests,
            failed=self.failed + other.failed,
            rows=_merged(chain(self.rows, other.rows)),
            unanswered={**self.unanswered, **other.unanswered},
            client_rows=client_rows,
        )

    def settled(self, now: float, answered: Collection[str] = ()) -> Group:
        """Drop the `answered` requests from `unanswered`, and count the overdue ones as failed."""
        if not self.unanswered:
            return self
        remaining = {key: row for key, row in self.unanswered.items() if key not in answered}
        overdue = [Bucket(*row[1:]) for row in remaining.values() if row[0] <= now]
        running = {key: row for key, row in remaining.items() if row[0] > now}
        return replace(self, unanswered=running) + Group.of(overdue)


def _merged(rows: Iterable[Row]) -> tuple[Row, ...]:
    """Merge the rows that belong to the same bucket."""
    merged: dict[Row, Row] = {}
    for row in rows:
        key = row[:2]  # chance and number
        if known := merged.get(key):
            lowest_mark = min(known[2], row[2])
            sums = map(add, known[3:], row[3:])
            merged[key] = (*key, lowest_mark, *sums)
        else:
            merged[key] = row
    return tuple(sorted(merged.values()))


@dataclass(frozen=True, slots=True)
class Tally:
    """The counts of one step. Empty if the node knows the step but has had no requests."""

    node_id: str = ""
    rollout: str = ""
    step: int = 0
    new: Group = field(default_factory=Group)
    old: Group = field(default_factory=Group)

    def __add__(self, other: Tally) -> Tally:
        return replace(self, new=self.new + other.new, old=self.old + other.old)

    def settled(self, now: float, answered: Collection[str] = ()) -> Tally:
        """See `Group.settled`."""
        new, old = self.new.settled(now, answered), self.old.settled(now, answered)
        return replace(self, new=new, old=old)

    @property
    def by_client(self) -> Tally:
        """See `Group.by_client`."""
        return replace(self, new=self.new.by_client, old=self.old.by_client)

    def is_for(self, rollout: str, step: int) -> bool:
        return (self.rollout, self.step) == (rollout, step)

    def is_close_to(self, earlier: Tally) -> bool:
        """Whether no sum has grown by more than 5% since `earlier`."""
        if not earlier.is_for(self.rollout, self.step):
            return False
        pairs = zip(self._sums(), earlier._sums(), strict=True)
        return all(new_sum <= 1.05 * old_sum for new_sum, old_sum in pairs)

    def _sums(self) -> Iterator[int]:
        for group in (self.new, self.old):
            yield from (group.requests, group.failed, len(group.rows), len(group.by_client.rows))
            for column in range(Bucket._fields.index("refused"), len(Bucket._fields)):
                yield sum(row[column] for row in group.rows)
