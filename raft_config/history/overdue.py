"""Lets reads follow the stored schedule while no leader applies it.

Only a leader applies a scheduled change. Suppose that a discount is to end at 18:00, and at 17:50
the node is cut off, loses its majority or can no longer write to its database. Its visitors would
keep the discount. So once the change is overdue, its processes read the values that `forecast`
predicts. Nothing is stored, and changes are still planned with `cache.latest`.

The invariant: a predicted change is not undone by the return of the leader. It stays predicted
until it leaves this node's schedule, or else the old value would return for a moment. There are two
exceptions. If the change was cancelled elsewhere, the prediction was wrong, and ends when the
cancellation arrives. On a single site, it ends once the database has worked for a while, because
this process's clock may be fast.

A roll-out is not started, because its guard could not take it back without a leader.
"""

from __future__ import annotations

import logging
import math
import time
from contextvars import ContextVar
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from ..conf import get_config
from ..core.step_context import longest_silence
from ..live.cache import with_predicted
from ..live.value_set import Loaded
from ..node.leader_contact import LeaderContact, contact_of
from ..node.node import get_node
from ..process.poller import is_polling
from ..process.refresher import POLL_SECONDS, Refresher
from ..schema import present_name
from ..state_machine import Origin, Scheduled, Value, is_internal
from ..state_machine.schedule import is_end
from ..storage.queries import GRACE_SECONDS
from ..storage.rows import scheduled_from_row
from .forecast import forecast

logger = logging.getLogger("raft_config")

RECOVERY_SECONDS: Final = 10.0
"""How long a single site may need to apply its overdue changes, once its database works again."""


class Horizon(NamedTuple):
    """Which changes a process predicts. It is set whenever the node is found without a leader."""

    until: float = 0.0
    """The changes that were due by this time are predicted."""
    version: int = 0
    """Those that were scheduled after this index are not: the node is catching up, and the next
    entry may cancel them."""


class Prediction(NamedTuple):
    """The values that result from `base` and the changes up to a horizon."""

    base: Loaded
    horizon: Horizon
    next_at: float
    """When the first change beyond the horizon is due."""
    values: Loaded

    def holds_for(self, loaded: Loaded, horizon: Horizon) -> bool:
        is_same_schedule = loaded is self.base and horizon.version == self.horizon.version
        return is_same_schedule and self.horizon.until <= horizon.until < self.next_at


class Predictor:
    """What a process has predicted. Any thread may use it.

    Each field is replaced as a whole. There is no lock, which a fork or a log handler could block.
    """

    def __init__(self) -> None:
        self._horizon = Horizon()
        self._prediction: Prediction | None = None
        self._unsure_at: tuple[int, float | None] | None = None
        """The index, and the time of the last heartbeat, when this process became unsure."""
        # These times are on the monotonic clock.
        self._unsure_since = 0.0
        self._extended_at = 0.0
        self._check_at = 0.0
        self._clock_settles_at = 0.0

    def values_for(self, loaded: Loaded) -> Loaded:
        is_nested = is_polling.get() or _is_querying.get()
        is_check_due = time.monotonic() >= self._check_at and not is_nested
        if is_check_due and self._is_clock_settled(loaded.refresher):
            contact, heard_at = _query_leader_contact(loaded)
            self._update_horizon(contact, heard_at, loaded.version)
        horizon = self._horizon
        if horizon.until > time.time():  # the clock was set back
            horizon = self._horizon = Horizon()
        before = self._prediction
        if before is not None and before.holds_for(loaded, horizon):
            return before.values
        prediction = self._prediction = _predict(loaded, horizon)
        logged = before.values.predicted if before else {}
        if names := prediction.values.predicted.keys() - logged.keys():
            logger.warning(
                "No leader has applied the scheduled change of %s. This process follows the "
                "stored schedule meanwhile. Run `manage.py raft_doctor`.",
                ", ".join(sorted(names)),
            )
        return prediction.values

    def _is_clock_settled(self, refresher: Refresher) -> bool:
        """False soon after the clock was set: until the next heartbeat, that looks like silence."""
        offset = time.time() - time.monotonic()
        if abs(offset - refresher.clock_offset) > GRACE_SECONDS:
            self._clock_settles_at = time.monotonic() + longest_silence(get_config().timing)
            refresher.clock_offset = offset
        return time.monotonic() >= self._clock_settles_at

    def _update_horizon(self, contact: LeaderContact, heard_at: float | None, version: int) -> None:
        now = time.monotonic()
        has_recovered = (
            contact is LeaderContact.ALONE and now > self._extended_at + RECOVERY_SECONDS
        )
        if self._is_without_leader(contact, heard_at, version):
            self._extended_at = now
            self._horizon = Horizon(time.time() - GRACE_SECONDS, version)
        elif has_recovered or contact is LeaderContact.WRONG_CLOCK:
            self._horizon = Horizon()
        self._check_at = now + POLL_SECONDS

    def _is_without_leader(
        self, contact: LeaderContact, heard_at: float | None, version: int
    ) -> bool:
        """A process that is unsure waits for a leader, an entry or the next heartbeat.

        To a machine whose clock is fast, every heartbeat looks old. But their times still differ.
        """
        if contact not in (LeaderContact.NONE, LeaderContact.UNSURE):
            self._unsure_at = None
            return False
        if self._unsure_at == (version, heard_at):
            wait_seconds = GRACE_SECONDS
            if heard_at and contact is LeaderContact.UNSURE:  # the cluster may be at rest
                wait_seconds = max(wait_seconds, longest_silence(get_config().timing))
            return time.monotonic() >= self._unsure_since + wait_seconds
        if contact is LeaderContact.UNSURE:
            self._unsure_since = time.monotonic()
            self._unsure_at = (version, heard_at)
        return contact is LeaderContact.NONE


_predictors: Final[WeakKeyDictionary[Refresher, Predictor]] = WeakKeyDictionary()
_is_querying: Final = ContextVar("raft_config_is_querying_leader_contact", default=False)
"""A log handler or a query wrapper may read a setting during that query."""


def with_overdue_changes(loaded: Loaded) -> Loaded:
    """Return the values for reads, given that `loaded` has an overdue change."""
    if loaded.refresher not in _predictors:
        _predictors.setdefault(loaded.refresher, Predictor())  # another thread may be faster
    return _predictors[loaded.refresher].values_for(loaded)


def _query_leader_contact(loaded: Loaded) -> tuple[LeaderContact, float | None]:
    refresher = loaded.refresher
    if refresher.problem is not None:  # one slow answer is not an outage
        is_outage = refresher.age_seconds > GRACE_SECONDS
        return (LeaderContact.NONE if is_outage else LeaderContact.UNSURE), None
    token = _is_querying.set(True)
    try:
        return refresher.query(partial(contact_of, get_node()))
    except Exception as error:  # noqa: BLE001 - a read that has values must not fail
        logger.debug("It is unknown whether this node has a leader: %s", error)
        return LeaderContact.UNSURE, None
    finally:
        _is_querying.reset(token)


def _predict(loaded: Loaded, horizon: Horizon) -> Prediction:
    """Apply the changes up to the horizon to a copy of the values.

    Each is applied as if on time, which is what a leader beyond a broken line has done.
    """
    if horizon.until < loaded.schedule.due_at:
        return Prediction(loaded, horizon, loaded.schedule.due_at, loaded)
    schedule = map(scheduled_from_row, loaded.schedule.rows)
    rows = [row for row in schedule if _is_followed(row, horizon)]
    stored = dict(loaded.stored)
    notes = {}
    next_at = math.inf
    for event in forecast(loaded.stored, rows, now=0.0):
        if event.scheduled.apply_at > horizon.until:
            next_at = event.scheduled.apply_at
            break
        origin = Origin.EXPIRY if event.is_end else Origin.SCHEDULE
        for name, (old, new) in event.texts.items():
            if new == old or is_internal(name):
                continue
            notes[present_name(name)] = replace(event.scheduled.note, origin=origin.value)
            if new is None:
                del stored[name]
            else:
                stored[name] = Value(new, loaded.version)
    values = with_predicted(loaded, stored, notes) if notes else loaded
    return Prediction(loaded, horizon, next_at, values)


def _is_followed(row: Scheduled, horizon: Horizon) -> bool:
    # An end that arrives while the node catches up may belong to a change that was predicted.
    if is_end(row):
        return True
    # A request for approval and the start of a roll-out each have an internal record.
    return row.schedule_id <= horizon.version and not any(map(is_internal, row.values))
