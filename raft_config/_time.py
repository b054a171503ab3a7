"""Times are stored as seconds since 1970."""

from datetime import datetime, timedelta, timezone, tzinfo
from typing import Final

_EPOCH: Final = datetime(1970, 1, 1, tzinfo=timezone.utc)


def datetime_at(seconds: float, zone: tzinfo) -> datetime:
    """Like `datetime.fromtimestamp`, which on Windows fails before 1970 and after the year 3000."""
    return (_EPOCH + timedelta(seconds=seconds)).astimezone(zone)
