"""Formats dates and times for the pages."""

from __future__ import annotations

from datetime import datetime
from typing import Final

from django.utils.formats import date_format, time_format
from django.utils.timezone import get_current_timezone, get_current_timezone_name
from django.utils.translation import gettext as _

from .._time import datetime_at

DAYS_PER_WEEK: Final = 7


def moment(at: float | None) -> datetime | None:
    """A timestamp as a datetime in the current time zone; None if it is missing or out of range."""
    try:
        return datetime_at(at, get_current_timezone()) if at else None
    except (ValueError, OverflowError):
        return None


def in_words(at: datetime | None) -> str:
    """An instant as people say it: today 18:00, Monday 8:00."""
    if at is None:
        return ""
    days = (at.date() - datetime.now(at.tzinfo).date()).days
    names = {-1: _("yesterday %s"), 0: _("today %s"), 1: _("tomorrow %s")}
    if days in names:
        return names[days] % _clock(at)
    return f"{date_format(at, 'l')} {_clock(at)}" if abs(days) < DAYS_PER_WEEK else with_date(at)


def with_zone(at: float | None) -> str:
    """Like `in_words`, with the time zone: the time's author may be in another one."""
    return f"{in_words(moment(at))} ({get_current_timezone_name()})"


def with_date(at: datetime) -> str:
    """An instant with its date in figures."""
    return f"{date_format(at, 'SHORT_DATE_FORMAT')} {_clock(at)}"


def _clock(at: datetime) -> str:
    # Django says "midnight", which people take for the end of that day.
    return time_format(at) if at.hour or at.minute else "00:00"
