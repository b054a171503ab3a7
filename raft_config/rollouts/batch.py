"""Adds the request counts of this process to the stored tally of its node."""

from __future__ import annotations

import logging
import secrets
import threading
import time
from collections import defaultdict
from collections.abc import Collection, Iterable
from dataclasses import replace
from typing import Final

from ..conf import get_config
from ..live.cache import latest
from ..live.rollout import Rollout
from ..live.setting_state import state_in
from ..process.connections import own_connections
from ..process.forks import on_fork
from ..state_machine import has_conditions
from ..storage.buckets import Group, Tally
from ..storage.tallies import Tallies
from . import counting
from .counting import ANSWER_SECONDS, FAILURE, Counts, Draw, StepId

logger = logging.getLogger("raft_config")

UNANSWERED_SECONDS: Final = 1.0
"""A request that has run for this long is stored as unanswered."""

REPORT_SECONDS: Final = 5.0
"""The extra time after ANSWER_SECONDS for a process to store that a request ended in time."""

Requests = list[tuple[Draw, Counts]]


def stored_rollouts() -> dict[str, Rollout]:
    """All roll-outs by stored name, including those of settings that this code does not declare."""
    rollouts = {}
    for name, value in latest().stored.items():
        if not has_conditions(value.text):
            continue
        rollout = state_in(name, value.text).rollout
        if rollout:
            rollouts[name] = rollout
    return rollouts


def sum_by_step(counted: Iterable[tuple[Draw, Counts]]) -> dict[StepId, Tally]:
    """Sum these requests into one tally for each step."""
    steps: defaultdict[StepId, tuple[Requests, Requests]] = defaultdict(lambda: ([], []))
    for draw, counts in counted:
        with_new, with_old = steps[draw.step]
        if draw.is_new:
            with_new.append((draw, counts))
        else:
            with_old.append((draw, counts))
    tallies = {}
    for step, (with_new, with_old) in steps.items():
        tallies[step] = Tally("", *step, new=_group_of(with_new), old=_group_of(with_old))
    return tallies


def _group_of(requests: Requests) -> Group:
    by_id = Group.of([draw.bucket(counts) for draw, counts in requests])
    if not any(draw.client or draw.is_spare for draw, _counts in requests):
        return by_id
    client_buckets = [draw.client_bucket(counts) for draw, counts in requests if not draw.is_spare]
    by_client = Group.of(client_buckets)
    return replace(by_client, rows=by_id.rows, client_rows=by_client.rows)


class Batch:
    """The counts that this process has not stored yet. They are kept while the database fails."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._tallies: dict[StepId, Tally] = {}
        self._answered: set[str] = set()
        """The ids of requests that were stored as unanswered, and have ended since."""

    def store(self, rollouts: Iterable[Rollout], now: float, due: Collection[str] = ()) -> None:
        """Store the counts of each roll-out's current step; drop the rest. Raises DatabaseError.

        A roll-out whose id is in `due` gets a tally even if it had no requests.
        """
        config = get_config()
        with self._lock:
            self._collect_ended()
            self._collect_unanswered(now)
            for rollout in rollouts:
                step = (rollout.id, rollout.step)
                if step in self._tallies or self._answered or rollout.id in due:
                    tally = Tally(config.node_id, *step) + self._tallies.get(step, Tally())
                    Tallies(config.database).add(tally, now, self._answered)
                    self._tallies.pop(step, None)
            self._tallies.clear()
            self._answered.clear()

    def store_at_exit(self) -> None:
        """Store the remaining counts when the process exits."""
        try:
            with own_connections(get_config().database):
                self.store(stored_rollouts().values(), time.time())
        except Exception as error:  # noqa: BLE001 - the process ends anyway
            logger.warning("The last counts of this process for a roll-out are lost: %r", error)

    def _collect_ended(self) -> None:
        counted: Requests = []
        for _ in range(len(counting.ended)):
            visit, counts, ended_at = counting.ended.popleft()
            # A request that was stored as unanswered, and ended too late, stays a failure.
            is_late = counts.requests and ended_at - visit.begun_at > ANSWER_SECONDS
            if not is_late:
                self._answered.update(visit.stored.values())
            settled = visit.stored if is_late else ()
            counted += [(draw, counts) for draw in visit.counted_draws() if draw not in settled]
        for tally in sum_by_step(counted).values():
            self._add(tally)

    def _collect_unanswered(self, now: float) -> None:
        for visit in counting.running.copy():
            age = time.monotonic() - visit.begun_at
            if age < UNANSWERED_SECONDS:
                continue
            for draw in visit.counted_draws():
                if draw.is_spare or draw in visit.stored:
                    continue
                key = secrets.token_hex(6)
                visit.stored[draw] = key
                failed_at = round(now - age + ANSWER_SECONDS + REPORT_SECONDS)
                group = Group(unanswered={key: (failed_at, *draw.bucket(FAILURE))})
                if draw.is_new:
                    self._add(Tally("", *draw.step, new=group))
                else:
                    self._add(Tally("", *draw.step, old=group))

    def _add(self, tally: Tally) -> None:
        step = (tally.rollout, tally.step)
        self._tallies[step] = tally + self._tallies.get(step, Tally())


batch: Final = Batch()
on_fork(in_child=batch.__init__)  # type: ignore[misc]
