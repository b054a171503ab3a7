"""Formats values as strings and parses them: one parser and one writer for each type.

All input is parsed here: from the admin, the API, the command line, files, environment variables,
defaults in code and `config.NAME = "..."`. So it has the same meaning everywhere, and in every
language. A string with two meanings is refused, and the message gives both ways to write
it: `1.000` is a thousand in Germany and one in England. Dates are written with the year first,
because `03/04/2026` is in March or in April. The parser of a type reads what `write` has written.

A parser raises ValueError for a string of another type; the form field has the message for it.
"""

from __future__ import annotations

import datetime as dt
import re
from collections.abc import Callable
from decimal import Decimal
from typing import Any, Final, TypeVar

from django.core.exceptions import ValidationError
from django.utils import dateparse, timezone
from django.utils.duration import duration_string
from django.utils.translation import gettext_lazy as _

Moment = TypeVar("Moment", dt.date, dt.time, dt.datetime)

# A thousands separator in one country, the decimal point in another.
_AMBIGUOUS_NUMBER: Final = r"([+-]?[1-9]\d{0,2})[.,](\d{3})"
# One or two digits after a comma are a fraction everywhere, and so is what follows "0,".
_COMMA_FRACTION: Final = r"[+-]?(\d+,\d{1,2}|0,\d+)"
# Three digits after the point could be thousands: `write` adds a zero, and a parser removes it.
_FRACTION: Final = r"[+-]?[1-9]\d{0,2}\.\d{3}0*"
_CLEAR_FRACTION: Final = r"([+-]?[1-9]\d{0,2}\.\d{3}0*)0"

_DAY: Final = r"\d{4}-\d{1,2}-\d{1,2}"
_CLOCK: Final = r"\d{1,2}:\d{2}(:\d{2}([.,]\d+)?)?"
_ZONE: Final = r"\s*(Z|[+-]\d{2}(:?\d{2})?)"
_UNITS: Final = {
    **dict.fromkeys(("d", "day", "days"), 86_400),
    **dict.fromkeys(("h", "hour", "hours"), 3600),
    **dict.fromkeys(("m", "min", "minute", "minutes"), 60),
    **dict.fromkeys(("s", "sec", "second", "seconds"), 1),
    "ms": 0.001,
}
_PART: Final = rf"(?<!\d)(\d+(?:\.\d+)?)\s*({'|'.join(_UNITS)})(?![a-z])\s*"
# Django reads `1:30` as minutes and seconds, and `3 10` as days and seconds. People mean hours.
_SHORT_CLOCK: Final = r"((?:-?\d+ (?:days?, )?)?-?)(\d+):(\d+)"
_DAYS_AND_NUMBER: Final = r"(-?\d+ (?:days?, )?)(\d+)"

_MINUTE: Final = 60  # in seconds; the others in microseconds
_MILLISECOND: Final = 1000
_TENTH_OF_SECOND: Final = 100_000
_SECOND: Final = 1_000_000

_BOOLEANS: Final = {
    **dict.fromkeys(("true", "1", "yes", "on", "y", "t"), True),
    **dict.fromkeys(("false", "0", "no", "off", "n", "f"), False),
}


def parse_boolean(text: str) -> bool:
    """Accept the spellings of people, YAML, systemd and JavaScript."""
    try:
        return _BOOLEANS[text.strip().lower()]
    except KeyError as error:
        raise ValueError(text) from error


def parse_integer(text: str) -> int:
    """Also accepts `20.0`, which is how spreadsheets write a whole number."""
    text = text.strip()
    if found := re.fullmatch(_AMBIGUOUS_NUMBER, text):
        whole, rest = found.groups()
        if int(rest) == 0:
            raise _ambiguous(text, whole + rest, whole)
    return int(re.sub(r"\.0*$", "", _with_point(text)))


def parse_float(text: str) -> float:
    return float(_number(text))


def parse_decimal(text: str) -> Decimal:
    try:
        return Decimal(_number(text))
    except ArithmeticError as error:
        raise ValueError(text) from error


def _number(text: str) -> str:
    text = text.strip()
    if found := re.fullmatch(_AMBIGUOUS_NUMBER, text):
        whole, rest = found.groups()
        raise _ambiguous(text, whole + rest, write(Decimal(f"{whole}.{rest}".rstrip("0"))))
    found = re.fullmatch(_CLEAR_FRACTION, text)
    return found[1] if found else _with_point(text)


def _with_point(text: str) -> str:
    return text.replace(",", ".") if re.fullmatch(_COMMA_FRACTION, text) else text


def parse_date(text: str) -> dt.date:
    return _matching(_DAY, text, dateparse.parse_date)


def parse_time(text: str) -> dt.time:
    return _matching(_CLOCK, text, dateparse.parse_time)


def parse_datetime(text: str, zone: dt.tzinfo | None = None) -> dt.datetime:
    """ISO 8601. Without an offset it is in `zone`, or else in that of the site (TIME_ZONE)."""
    found = _matching(rf"{_DAY}([T ]{_CLOCK}({_ZONE})?)?", text, dateparse.parse_datetime)
    if timezone.is_naive(found):
        zone = zone or timezone.get_default_timezone()
        first, second = (found.replace(tzinfo=zone, fold=fold) for fold in (0, 1))
        if first.utcoffset() != second.utcoffset():  # the clocks change in this hour
            raise _ambiguous(text, first.isoformat(), second.isoformat())
        found = first
    return as_site_datetime(found)


def parse_duration(text: str) -> dt.timedelta:
    """Seconds, `hours:minutes:seconds`, `5m` and `1h30m`, or ISO 8601."""
    text = text.strip()
    if meanings := _two_durations(text):
        raise _ambiguous(text, *meanings)
    try:
        if text and not re.sub(_PART, "", text):
            return dt.timedelta(
                seconds=sum(
                    float(number) * _UNITS[unit] for number, unit in re.findall(_PART, text)
                )
            )
        found = dateparse.parse_duration(_number(text))
    except ArithmeticError as error:
        raise ValueError(text) from error
    if found is None or not text:  # Django reads an empty string as 0 seconds
        raise ValueError(text)
    return found


def amount_and_unit(duration: dt.timedelta) -> tuple[Decimal, str]:
    """The duration in the largest unit in which it is a whole number; otherwise in seconds."""
    seconds = Decimal(duration // dt.timedelta(microseconds=1)) / _SECOND
    unit = next((unit for unit in "dhm" if seconds and not seconds % seconds_in(unit)), "s")
    return seconds / seconds_in(unit), unit


def seconds_in(unit: str) -> int:
    """Of the units d, h, m and s."""
    return int(_UNITS[unit])


def as_earlier_duration(text: str) -> str:
    """Rewrite an ambiguous duration such as "1:30" to what earlier releases read it as.

    For defaults and environment variables, which must keep their value after an upgrade.
    """
    meanings = _two_durations(text.strip())
    return meanings[1] if meanings else text


def _two_durations(text: str) -> tuple[str, str] | None:
    """What a person may mean, and what Django reads, if the string can be either."""
    if found := re.fullmatch(_SHORT_CLOCK, text):
        before, large, small = found.groups()
        if before:
            return f"{before}{large}:{small}:00", f"{before}0:{large}:{small}"
        return f"{int(large)}h{int(small)}m", f"{int(large)}m{int(small)}s"
    if found := re.fullmatch(_DAYS_AND_NUMBER, text):
        return f"{found[1]}{found[2]}:00:00", f"{found[1]}0:00:{found[2]}"
    return None


def duration_in_json(raw: object) -> object:
    """The microseconds of a number in JSON. Raises ValidationError if it could be seconds as well.

    The API writes microseconds, but people and other programs mean seconds. No setting is shorter
    than a millisecond, so `90` is 90 seconds. `3600` and `2592000` are whole minutes in seconds,
    and odd in microseconds.
    """
    if isinstance(raw, bool) or not isinstance(raw, int | float):
        return raw
    if abs(raw) < _MILLISECOND or raw != int(raw):
        return round(raw * _SECOND)
    if raw % _MINUTE == 0 and raw % _TENTH_OF_SECOND != 0:
        raise _ambiguous(str(raw), f'"{raw}s"', f'"{raw / _MILLISECOND:g}ms"')
    return raw


def is_doubtful_duration(raw: object) -> bool:
    """Whether the sender may have meant another unit. Whole seconds in microseconds are clear."""
    return isinstance(raw, int | float) and raw % _SECOND != 0


def parse_lines(text: str) -> str:
    """Normalise line endings: browsers and Windows send CR LF."""
    return text.replace("\r\n", "\n")


def _matching(pattern: str, text: str, parse: Callable[[str], Moment | None]) -> Moment:
    # Python and Django also take forms that differ by version, and drop the zone of a time.
    text = text.strip()
    found = parse(text) if re.fullmatch(pattern, text) else None
    if found is None:
        raise ValueError(text)
    return found


def _ambiguous(text: str, first: str, second: str) -> ValidationError:
    return ValidationError(
        _("“%(text)s” has two meanings. Write %(first)s or %(second)s."),
        code="ambiguous",
        params={"text": text, "first": first, "second": second},
    )


def write(value: Any) -> str:
    """Format a value; a datetime is in the time zone of the site, and names it."""
    if value is None:
        return ""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float | Decimal):
        text = str(value)
        return f"{text}0" if re.fullmatch(_FRACTION, text) else text
    if isinstance(value, dt.datetime):
        is_aware = timezone.is_aware(value)
        return (
            timezone.localtime(value, timezone.get_default_timezone()) if is_aware else value
        ).isoformat()
    if isinstance(value, dt.timedelta):
        return duration_string(value)
    return str(value)


# -- instants: stored in UTC, and read as aware or naive according to USE_TZ


def as_site_datetime(moment: dt.datetime) -> dt.datetime:
    """Make the datetime naive if USE_TZ is False; otherwise return it unchanged."""
    if _has_aware_datetimes():
        return moment
    return timezone.make_naive(moment, timezone.get_default_timezone())


def in_utc(moment: dt.datetime) -> dt.datetime:
    """Raises ValueError for a naive datetime, unless USE_TZ is False."""
    if timezone.is_naive(moment):
        if _has_aware_datetimes():
            raise ValueError("naive")
        moment = moment.replace(tzinfo=timezone.get_default_timezone())
    return moment.astimezone(dt.timezone.utc)


def _has_aware_datetimes() -> bool:
    return timezone.is_aware(timezone.now())
