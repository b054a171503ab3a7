"""Reads settings at another time: `config.at`, and the same for the command, the API and the admin.

The future comes from `forecast`, and the past from `past_texts`. Either gives an encoded value,
which is then read like a present one. A setting and its named lists are looked up only when they
are read, and remembered until the next change.
"""

from __future__ import annotations

import time
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from datetime import date, datetime
from functools import lru_cache, partial
from typing import Any

from asgiref.sync import sync_to_async
from django.http import HttpRequest
from django.utils import timezone
from django.utils.functional import cached_property

from ..conf.translation import localized_message
from ..exceptions import UnknownPastError, noop
from ..live.cache import state, with_texts
from ..live.pins import current, pinned, pinned_to
from ..live.reader import ContextReader, Reader, ReadsMany, given_visitor, unknown_attribute
from ..live.setting_state import setting_state_of
from ..live.value_set import Loaded
from ..live.visiting import value_for_visitor
from ..live.visitors import current_visitor, keep_from_fragments
from ..schema import all_names, declared, present_name
from ..schema.encryption import token_of
from ..storage.queries import stored_schedule, stored_settings
from ..storage.rows import scheduled_from_row
from .forecast import Timeline, timeline_of
from .past_texts import PastTexts, query
from .records import database
from .states import pending_among


class TimeReader(ReadsMany):
    """Reads settings at one time: for the current visitor, or for that of `context`."""

    def __init__(self, moment: datetime, visit: AbstractContextManager[None] | None = None) -> None:
        _require_moment(moment)
        self._moment = moment
        self._visit = visit or nullcontext()

    def context(self, request: HttpRequest | None = None, **known: Any) -> TimeReader:
        """Read for a given visitor, with the arguments of `config.context`."""
        return TimeReader(self._moment, ContextReader(Reader(), given_visitor(request, known)))

    def __getitem__(self, name: str) -> Any:
        with self._visit:
            if name not in declared() or name in state.overlay:
                return Reader()[name]
            loaded = values_at(self._moment, name)
            loaded.check_value(name)
            conditional = loaded.conditional.get(name)
            if conditional is None:
                return loaded.copy_of(loaded.values[name])
            # Not `for_visitor`: a roll-out would count the read, and a cache take it for today's.
            conditional = replace(conditional, salt=loaded.salt_for(name, conditional))
            conditional = loaded.with_lists(conditional, state.overlay)
            label = f"{name} at {self._moment.isoformat()}"
            if current_visitor.get() is None:
                keep_from_fragments()
                label = name  # no page is cached, and a worker must not remember each time
            return loaded.copy_of(value_for_visitor(label, conditional))

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_") or name not in declared():
            raise unknown_attribute(name)
        return self[name]

    async def aget(self, name: str, default: Any = None) -> Any:
        """Like `get`. The event loop goes on while the history or the schedule is loaded."""
        return await sync_to_async(self.get)(name, default)

    async def aget_many(self, *names: str) -> dict[str, Any]:
        return await sync_to_async(self.get_many)(*names)


def read_labelled(label: str) -> Any:
    """Repeat a read that a cached page has noted, such as "PRICE at 2030-01-31T08:00:00+01:00"."""
    name, _at, moment = label.split()
    return TimeReader(datetime.fromisoformat(moment)).get(name)


def pinned_at(moment: datetime | None, name: str) -> AbstractContextManager[Loaded]:
    """Let the block see one setting as of `moment`, or of now. Raises as `values_at`."""
    return pinned() if moment is None else pinned_to(values_at(moment, name))


def values_at(moment: datetime, name: str) -> Loaded:
    """The present values, but with this setting and its named lists as of `moment`.

    The others stay, because a visitor's attributes may read them, and those are today's.
    Raises HistoryUnavailableError, UnavailableError.
    """
    present = current()
    if present.is_unknown or not present.is_complete or declared()[name].is_from_environment:
        return present
    values = _values_around(present)
    at = moment.timestamp()
    own = (name, values.text_at(name, at))
    loaded = values.with_texts(own)
    if not declared()[name].is_secret:
        _refuse_if_declared_otherwise(name, loaded, present, is_past=at < time.time())
    if name not in loaded.conditional:
        return loaded
    lists = sorted(map(present_name, loaded.conditional[name].segments))
    return values.with_texts(own, *((used, values.text_at(used, at)) for used in lists))


class _ValuesOverTime:
    """The encoded values before and after one version. Any thread may use it."""

    def __init__(self, present: Loaded) -> None:
        self.with_texts = lru_cache(maxsize=256)(partial(with_texts, present))
        self._timelines: dict[str, Timeline] = {}
        earlier_rows = None
        while True:  # until no scheduled change was applied between the two queries
            identity, self._stored = query(partial(stored_settings, database()))
            version, schedule = query(partial(stored_schedule, database()))
            if version == identity.version or schedule.rows == earlier_rows:
                break
            earlier_rows = schedule.rows
        self._pending = pending_among(map(scheduled_from_row, schedule.rows))

    @cached_property
    def _past(self) -> PastTexts:
        return PastTexts()

    def text_at(self, name: str, at: float) -> str | None:
        if name not in self._timelines:
            # With a clock at 0, an overdue change counts as applied on time, as it does for reads.
            timeline = timeline_of(setting_state_of(name, self._stored, self._pending), now=0.0)
            self._timelines[name] = timeline
        span = self._timelines[name].span_at(at)
        if span.start is not None or at >= time.time():
            return span.state.text
        for stored_name in all_names(name):
            value = self._stored.get(stored_name)
            if text := self._past.text_at(stored_name, at, value.text if value else None):
                return text
        return None


_values_around = lru_cache(maxsize=2)(_ValuesOverTime)


def _require_moment(moment: object) -> None:
    if isinstance(moment, datetime):
        # Without USE_TZ, every datetime of a project is naive, even timezone.now().
        if timezone.is_naive(moment) and timezone.is_aware(timezone.now()):
            raise TypeError("config.at needs a time zone: write config.at(timezone.make_aware(…)).")
        return
    if isinstance(moment, date):
        raise TypeError(
            "config.at needs a datetime, because a value can change during a day. For its start, "
            "write config.at(datetime.combine(day, time.min, timezone.get_default_timezone()))."
        )
    raise TypeError(f"config.at needs a datetime, not {moment!r}.")


def _refuse_if_declared_otherwise(name: str, then: Loaded, now: Loaded, *, is_past: bool) -> None:
    """Today's declaration must not reveal an old secret, nor pass a default off as an old value."""
    state_then = setting_state_of(name, then.stored)
    is_encrypted = token_of(state_then.meanwhile_text or "null") is not None
    if is_encrypted and state_then.text != setting_state_of(name, now.stored).text:
        sentence = noop("The value of %(name)s for that time was stored as a secret.")
        raise UnknownPastError(sentence, name=name)
    if is_past and name in then.unreadable:
        sentence = noop("%(name)s cannot be read for that time, because the value %(problem)s.")
        problem = localized_message(then.unreadable[name])
        raise UnknownPastError(sentence, name=name, problem=problem)
