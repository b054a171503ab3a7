"""Reads the times that options such as --at and --apply-at take."""

from __future__ import annotations

from argparse import ArgumentTypeError
from datetime import date, datetime, time, timedelta, timezone

from django.core.exceptions import ValidationError
from django.utils.timezone import get_default_timezone
from django.utils.translation import gettext as _

from ...schema.typed_input.text import (
    duration_parts,
    in_utc,
    read_date,
    read_datetime,
    read_duration,
)


def instant(text: str) -> datetime:
    """An aware datetime, written like the value of a setting. A date means that day's start."""
    try:
        if text.startswith("+") and duration_parts(text[1:]):
            return datetime.now(timezone.utc) + read_duration(text[1:])
        if day := _day_in(text):
            return _start_of(day)
        return in_utc(read_datetime(text))
    except ValidationError as error:  # it has two meanings
        raise ArgumentTypeError(error.messages[0]) from error
    except OverflowError as error:
        raise ArgumentTypeError(_("Choose a time before the year 9999.")) from error
    except ValueError as error:
        problem = _("%r is neither like 2030-01-31T08:00 nor like +30m")
        raise ArgumentTypeError(problem % text) from error


def inclusive_end(text: str) -> datetime:
    """Like `instant`, but a date means the end of that day, so that its changes are included."""
    moment = instant(text)
    day = _day_in(text)
    return _start_of(day + timedelta(days=1)) if day and day < date.max else moment


def _day_in(text: str) -> date | None:
    try:
        return read_date(text)
    except ValueError:
        return None


def _start_of(day: date) -> datetime:
    """A day has only one start, even where the clocks change at midnight."""
    return datetime.combine(day, time.min, get_default_timezone())
