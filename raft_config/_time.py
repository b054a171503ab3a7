"""Times are stored as seconds since 1970."""

from datetime import datetime, timedelta, timezone, tzinfo
from typing import Final

_EPOCH: Final = datetime(1970, 1, 1, tzinfo=timezone.utc)

MIN_TIMESTAMP: Final = 1e9
"""A time in 2001. A smaller number, as in `expires_at=3600`, was probably meant as a duration."""

MAX_TIMESTAMP: Final = datetime(9999, 1, 1, tzinfo=timezone.utc).timestamp()
"""A later time could overflow `datetime` in some time zones."""


def is_timestamp(value: object) -> bool:
    """Whether a program's argument is a time in seconds, as our results have them."""
    return isinstance(value, int | float) and MIN_TIMESTAMP <= value < MAX_TIMESTAMP


def datetime_at(seconds: float, zone: tzinfo) -> datetime:
    """Like `datetime.fromtimestamp`, which on Windows fails before 1970 and after the year 3000."""
    return (_EPOCH + timedelta(seconds=seconds)).astimezone(zone)


def utc_datetime_at(seconds: float) -> datetime:
    """The time as programs get it. It is never rounded up, so `since=` finds its own change."""
    moment = datetime_at(seconds, timezone.utc)
    if moment.timestamp() > seconds:
        return moment - timedelta(microseconds=1)
    return moment


def optional_datetime_at(seconds: float | None) -> datetime | None:
    return None if seconds is None else utc_datetime_at(seconds)
