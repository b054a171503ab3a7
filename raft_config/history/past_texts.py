"""Finds the encoded value that a setting had at a past time.

Only the times of the changes are loaded at first, because the values may take gigabytes.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable
from operator import itemgetter
from typing import Final, TypeVar

from django.db import Error as DatabaseFailure
from django.db.models import Q
from django.db.models.functions import Length
from django.utils.functional import cached_property

from .._time import utc_datetime_at
from ..conf import get_config
from ..exceptions import UnavailableError, UnknownPastError, noop
from ..models import AnsweredRequest, Change, PlanRecord
from ..process.queries import query_committed
from ..state_machine import FIRE_PREFIX, Origin
from .records import database

Result = TypeVar("Result")

NEIGHBOURS: Final = 1000
"""How many earlier and later values are loaded with a wanted one, as a calendar will ask next."""
MAX_NEIGHBOUR_CHARACTERS: Final = 4000


class PastTexts:
    """The history, as it is when this object is created."""

    def __init__(self) -> None:
        self._times: defaultdict[str, list[float]] = defaultdict(list)
        self._indexes: defaultdict[str, list[int]] = defaultdict(list)
        self._old_texts: dict[tuple[str, int], str | None] = {}
        rows = Change.objects.using(database()).order_by("index")
        changes = query(lambda: list(rows.values_list("index", "name", "changed_at", "origin")))
        for index, name, changed_at, origin in changes:
            is_timed = origin in (Origin.SCHEDULE, Origin.EXPIRY)
            began_at = self._due_time(index, changed_at) if is_timed else changed_at
            times = self._times[name]
            # The nodes' clocks differ a little, but the log decides the order.
            times.append(max(began_at, times[-1]) if times else began_at)
            self._indexes[name].append(index)
        self._oldest = min((times[0] for times in self._times.values()), default=None)

    def text_at(self, name: str, at: float, present_text: str | None) -> str | None:
        """What was stored under this very name. Raises HistoryUnavailableError."""
        if self._oldest is not None and at < self._oldest:
            raise _too_early(self._oldest)
        indexes = self._indexes[name]
        position = bisect_right(self._times[name], at)  # that of the next change
        if position == len(indexes):
            return present_text
        index = indexes[position]
        if (name, index) not in self._old_texts:
            nearby = indexes[max(0, position - NEIGHBOURS) : position + NEIGHBOURS]
            rows = Change.objects.using(database()).filter(name=name)
            rows = rows.filter(index__range=(nearby[0], nearby[-1]))
            is_short = Q(length__lte=MAX_NEIGHBOUR_CHARACTERS) | Q(old_text=None)
            rows = rows.alias(length=Length("old_text")).filter(Q(index=index) | is_short)
            found = query(lambda: list(rows.values_list("index", "old_text")))
            self._old_texts.update({(name, row_index): text for row_index, text in found})
        if (name, index) not in self._old_texts:  # the history was trimmed meanwhile
            raise _too_early(self._times[name][position])
        return self._old_texts[name, index]

    def _due_time(self, index: int, applied_at: float) -> float:
        """A price that is due at midnight is applied a moment later, but counts from midnight."""
        # `ends_while_off` has its own entry, just before the one that it prepares.
        position = bisect_left(self._fired, index, key=itemgetter(0))
        if position == len(self._fired):
            return applied_at
        _index, *period = self._fired[position]
        return max((at for at in period if at and at <= applied_at), default=applied_at)

    @cached_property
    def _fired(self) -> list[tuple[int, float | None, float | None]]:
        """The index of each entry that started or ended a change, and the period planned for it."""
        fired = AnsweredRequest.objects.using(database()).filter(request_id__startswith=FIRE_PREFIX)
        plans = PlanRecord.objects.using(database()).values_list("index", "apply_at", "expires_at")
        indexes = query(lambda: dict(fired.values_list("request_id", "index")))
        found = []
        for schedule_id, apply_at, expires_at in query(lambda: list(plans)):
            if index := indexes.get(f"{FIRE_PREFIX}{schedule_id}"):
                found.append((index, apply_at, expires_at))
        return sorted(found)


def _too_early(oldest: float) -> UnknownPastError:
    problem = noop("The history begins at %(time)s, so earlier values are not known.")
    return UnknownPastError(problem, time=utc_datetime_at(oldest).isoformat(timespec="seconds"))


def query(run: Callable[[], Result]) -> Result:
    """Query outside the caller's transaction, also from a coroutine. Raises UnavailableError."""
    try:
        return query_committed(get_config(), run)
    except (DatabaseFailure, TimeoutError) as error:
        problem = noop("The history and the schedule cannot be loaded now. Try again later.")
        raise UnavailableError(problem) from error
