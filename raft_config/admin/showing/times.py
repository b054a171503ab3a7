"""Formats dates and times for the pages, in the same way as the values of settings."""

from __future__ import annotations

from datetime import datetime

from django.utils.dates import WEEKDAYS
from django.utils.timezone import get_current_timezone, get_current_timezone_name
from django.utils.translation import gettext as _

from ..._time import datetime_at
from ...schema.showing.wording import isolated
from ...schema.typed_input.text import clock


def moment(at: float | None) -> datetime | None:
    """A timestamp as a datetime in the current time zone; None if it is missing or out of range."""
    try:
        return datetime_at(at, get_current_timezone()) if at else None
    except (ValueError, OverflowError):
        return None


def in_words(at: datetime | None) -> str:
    """An instant to the minute, such as "today 18:00" or "2030-01-31 08:00".

    It is never a weekday alone, which could be in the past or in the future.
    """
    if at is None:
        return ""
    time_of_day = _time_of_day(at)
    if day_name := _day_name(at):
        return day_name % time_of_day
    return f"{at.date()} {time_of_day}"


def with_weekday(at: datetime | None) -> str:
    """Like `in_words`, for a scheduled time: "Thursday 2030-01-31 08:00"."""
    if at is None or _day_name(at):
        return in_words(at)
    weekday = isolated(str(WEEKDAYS[at.weekday()]))
    return f"{weekday} {in_words(at)}"


def _day_name(at: datetime) -> str:
    """The text for yesterday, today or tomorrow, with a placeholder for the time; else ""."""
    days = (at.date() - datetime.now(at.tzinfo).date()).days
    names = {-1: _("yesterday %s"), 0: _("today %s"), 1: _("tomorrow %s")}
    return names.get(days, "")


def _time_of_day(at: datetime) -> str:
    return clock(at.time().replace(second=0, microsecond=0))


def end_in_words(start: float, end: float) -> str:
    """The end of a period. Its day is left out if the start has named it."""
    starts_at = moment(start)
    ends_at = moment(end)
    if starts_at and ends_at and starts_at.date() == ends_at.date():
        return _time_of_day(ends_at)
    return with_weekday(ends_at)


def with_zone(at: float | None) -> str:
    """Like `with_weekday`, with the time zone, because the author may be in a different zone."""
    return f"{with_weekday(moment(at))} ({get_current_timezone_name()})"
