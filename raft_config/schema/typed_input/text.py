"""Formats values as strings and parses them: one parser and one writer for each type.

All input is parsed here: from the admin, the API, the command line, files, environment variables,
defaults in code and `config.NAME = "..."`. So it has the same meaning everywhere, and in every
language. An ambiguous string is rejected, and the message shows how to write each meaning: `1.000`
is a thousand in Germany and one in England. Dates are written with the year first, because
`03/04/2026` could be in March or in April. A type's `parse_` function reads the output of `write`.
Its `read_` function also accepts the forms that pages display, such as `7 Tage`.

A parser raises ValueError for a string that is not of its type. The form field provides the error
message.
"""

from __future__ import annotations

import datetime as dt
import re
from collections.abc import Callable
from contextlib import suppress
from decimal import Decimal
from functools import cache
from gettext import GNUTranslations, NullTranslations
from pathlib import Path
from typing import Any, Final, TypeVar

from django.apps import apps
from django.core.exceptions import ValidationError
from django.utils import dateparse, timezone, translation
from django.utils.duration import duration_string
from django.utils.translation import gettext_lazy as _

from ... import schema  # `shortening` is loaded only for an error
from ...exceptions import noop
from ..strict_json import MAX_INTEGER

Moment = TypeVar("Moment", dt.date, dt.time, dt.datetime)

# A thousands separator in one country, the decimal point in another.
_AMBIGUOUS_NUMBER: Final = r"([+-]?[1-9]\d{0,2})[.,](\d{3})"
# One or two digits after a comma are a fraction everywhere, and so is what follows "0,".
_COMMA_FRACTION: Final = r"[+-]?(\d+,\d{1,2}|0,\d+)"
# Three digits after the point could be thousands: `write` adds a zero, and a parser removes it.
_FRACTION: Final = r"[+-]?[1-9]\d{0,2}\.\d{3}0*"
_CLEAR_FRACTION: Final = r"([+-]?[1-9]\d{0,2}\.\d{3}0*)0"

_DAY: Final = r"\d{4}-\d{1,2}-\d{1,2}"
_CLOCK: Final = r"(?!24)\d{1,2}:\d{2}(:\d{2}([.,]\d+)?)?"
END_OF_DAY: Final = r"24:00(:00([.,]0+)?)?"
"""No time of day. Python 3.14 would read it as the start of the day, and earlier ones refuse it."""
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

_MILLISECOND: Final = 1000  # in microseconds
_SECOND: Final = 1_000_000

_BOOLEANS: Final = {
    **dict.fromkeys(("true", "1", "yes", "on", "y", "t"), True),
    **dict.fromkeys(("false", "0", "no", "off", "n", "f"), False),
}

_LOCALE: Final = Path(__file__).parents[2] / "locale"

_DAY_FIRST: Final = r"(\d{1,2})\. ?(\d{1,2})\. ?(\d{4})(?!\d)"
_WITH_SLASHES: Final = r"(\d{1,2})/(\d{1,2})/(\d{4})(?!\d)"
_YEAR_FIRST: Final = r"(\d{4})[/.年](\d{1,2})[/.月](\d{1,2})(?!\d)日?"
_UTC: Final = r"(?i)(?<=\d) ?(?:UTC|GMT)([+-]\d\d:\d\d)?\Z"
_AMOUNT_AND_UNIT: Final = r"(?<![\d.,])(\d{1,20}(?:[.,]\d+)?)\s*([^\W\d_]+)\s*"

MAX_REPEATED_CHARACTERS: Final = 200
"""How much of the input a message repeats."""

_EMPTY: Final = noop("empty")
_MONTHS: Final = 12
_WEEK: Final = dt.timedelta(weeks=1)
MICROSECOND: Final = dt.timedelta(microseconds=1)


def parse_boolean(text: str) -> bool:
    """Parse a boolean, in the spellings that people, YAML, systemd and JavaScript use."""
    try:
        return _BOOLEANS[text.strip().lower()]
    except KeyError as error:
        raise ValueError(text) from error


def parse_integer(text: str) -> int:
    """Also accepts `20.0`, which is how spreadsheets write a whole number."""
    text = text.strip()
    if match := re.fullmatch(_AMBIGUOUS_NUMBER, text):
        whole, rest = match.groups()
        if int(rest) == 0:
            raise two_meanings(text, whole + rest, whole)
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
    if match := re.fullmatch(_AMBIGUOUS_NUMBER, text):
        whole, rest = match.groups()
        raise two_meanings(text, whole + rest, write(Decimal(f"{whole}.{rest}".rstrip("0"))))
    match = re.fullmatch(_CLEAR_FRACTION, text)
    return match[1] if match else _with_point(text)


def _with_point(text: str) -> str:
    return text.replace(",", ".") if re.fullmatch(_COMMA_FRACTION, text) else text


def parse_date(text: str) -> dt.date:
    return _parse_if_matching(_DAY, text, dateparse.parse_date)


def parse_time(text: str) -> dt.time:
    return _parse_if_matching(_CLOCK, text, dateparse.parse_time)


def parse_datetime(text: str, zone: dt.tzinfo | None = None) -> dt.datetime:
    """Parse ISO 8601. A value without an offset is in `zone`, or else in the site's TIME_ZONE."""
    iso, ends_day = re.subn(rf"(?<=[T ]){END_OF_DAY}(?![\d:])", "00:00", text)
    moment = _parse_if_matching(rf"{_DAY}([T ]{_CLOCK}({_ZONE})?)?", iso, dateparse.parse_datetime)
    if ends_day:
        if moment.date() == dt.date.max:
            raise ValueError(text)
        moment += dt.timedelta(days=1)
    if timezone.is_naive(moment):
        zone = zone or timezone.get_default_timezone()
        first, second = (moment.replace(tzinfo=zone, fold=fold) for fold in (0, 1))
        if first.utcoffset() != second.utcoffset():  # the clocks change in this hour
            raise two_meanings(text, first.isoformat(), second.isoformat())
        moment = first
    return as_site_datetime(moment)


def parse_duration(text: str) -> dt.timedelta:
    """Seconds, `hours:minutes:seconds`, `5m` and `1h30m`, or ISO 8601.

    Django's parser alone is not enough: it knows no units, and reads `1:30` as 90 seconds.
    """
    text = text.strip()
    if meanings := _two_durations(text):
        raise two_meanings(text, *meanings)
    try:
        if text and not re.sub(_PART, "", text):
            parts = re.findall(_PART, text)
            seconds = sum(float(number) * _UNITS[unit] for number, unit in parts)
            return dt.timedelta(seconds=seconds)
        duration = dateparse.parse_duration(_number(text))
    except ArithmeticError as error:
        raise ValueError(text) from error
    if duration is None or not text:  # Django reads an empty string as 0 seconds
        raise ValueError(text)
    return duration


def amount_and_unit(duration: dt.timedelta) -> tuple[Decimal, str]:
    """The duration in the largest unit in which it is a whole number; otherwise in seconds."""
    seconds = Decimal(duration // dt.timedelta(microseconds=1)) / _SECOND
    for unit in ("d", "h", "m"):
        if seconds != 0 and seconds % seconds_in(unit) == 0:
            return seconds / seconds_in(unit), unit
    return seconds, "s"


def seconds_in(unit: str) -> int:
    """Return the number of seconds in the unit d, h, m or s."""
    return int(_UNITS[unit])


def as_earlier_duration(text: str) -> str:
    """Rewrite an ambiguous duration such as "1:30" to what earlier releases read it as.

    For defaults and environment variables, which must keep their value after an upgrade.
    """
    meanings = _two_durations(text.strip())
    return meanings[1] if meanings else text


def _two_durations(text: str) -> tuple[str, str] | None:
    """For an ambiguous duration, return what a person may mean and what Django reads; else None."""
    if match := re.fullmatch(_SHORT_CLOCK, text):
        before, large, small = match.groups()
        if before:
            return f"{before}{large}:{small}:00", f"{before}0:{large}:{small}"
        return f"{int(large)}h{int(small)}m", f"{int(large)}m{int(small)}s"
    if match := re.fullmatch(_DAYS_AND_NUMBER, text):
        return f"{match[1]}{match[2]}:00:00", f"{match[1]}0:00:{match[2]}"
    return None


def duration_in_json(raw: object) -> object:
    """Convert a JSON number to microseconds. Raises ValidationError if its unit is ambiguous.

    We print microseconds, but people and other programs usually mean seconds. Settings are rarely
    shorter than a millisecond, so `90` is 90 seconds. `90000000` is how we print that.
    """
    if isinstance(raw, bool) or not isinstance(raw, int | float):
        return raw
    if abs(raw) < _MILLISECOND or raw != int(raw):
        return round(raw * _SECOND)
    if raw % _SECOND != 0:
        number = int(raw)
        raise two_meanings(str(number), f'"{number}s"', f'"{Decimal(number) / _MILLISECOND}ms"')
    return int(raw)


def is_typed_seconds(raw: object) -> bool:
    """Whether a number is as people type seconds, like 3600, and not as we print a duration."""
    if isinstance(raw, bool) or not isinstance(raw, int | float) or raw % _SECOND == 0:
        return False
    is_whole_days = raw % seconds_in("d") == 0
    is_whole_minutes = raw % seconds_in("m") == 0
    return is_whole_days or (is_whole_minutes and raw % _MILLISECOND != 0)


def require_clear_seconds(given: object) -> None:
    """Raise ValidationError for seconds that look like our JSON, where 300000000 is 5 minutes.

    Only text can have been copied from there, so a program's own number is refused more rarely.
    """
    is_number = isinstance(given, int) and abs(given) <= MAX_INTEGER
    if not (is_number or isinstance(given, str)):
        return
    text = str(given).strip()
    if match := re.fullmatch(r"(-?[1-9]\d*)000000", text):
        raise two_meanings(text, f"{match[1]}s", f"{text}s")
    if isinstance(given, str) and re.fullmatch(r"-?[1-9]\d{4,18}", text):  # 10 ms, or more
        number = int(text)
        is_few_hours = number % seconds_in("h") == 0 and abs(number) < seconds_in("d")
        if not (is_few_hours or is_typed_seconds(number)):
            raise two_meanings(text, f"{Decimal(number) / _MILLISECOND}ms", f"{text}s")


def parse_lines(text: str) -> str:
    """Normalise line endings: browsers and Windows send CR LF."""
    return text.replace("\r\n", "\n")


def _parse_if_matching(pattern: str, text: str, parse: Callable[[str], Moment | None]) -> Moment:
    # Check the pattern first: Python and Django accept more forms, which vary by version, and drop
    # the time zone of a time.
    text = text.strip()
    parsed = parse(text) if re.fullmatch(pattern, text) else None
    if parsed is None:
        raise ValueError(text)
    return parsed


def two_meanings(text: str, first: str, second: str) -> ValidationError:
    """The error for a string with two meanings, which says how to write each."""
    message = _("“%(text)s” has two meanings. Write %(first)s or %(second)s.")
    parts = {"text": text, "first": first, "second": second}
    params = {key: schema.shorten(part, MAX_REPEATED_CHARACTERS) for key, part in parts.items()}
    return ValidationError(message, code="ambiguous", params=params)


def write(value: Any) -> str:
    """Format a value. An aware datetime is converted to the site's time zone, with its offset."""
    if value is None:
        return ""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float | Decimal):
        text = str(value)
        return f"{text}0" if re.fullmatch(_FRACTION, text) else text
    if isinstance(value, dt.datetime):
        moment = value
        if timezone.is_aware(moment):
            moment = timezone.localtime(moment, timezone.get_default_timezone())
        return moment.isoformat()
    if isinstance(value, dt.timedelta):
        return duration_string(value)
    return str(value)


# -- display formats: the same on every page, and for dates and times in every language


def empty_word() -> str:
    """Return the translated "(empty)" that is shown for None and an empty string, list or dict."""
    return _empty_word_in(translation)


def clock(at: dt.time) -> str:
    """A time of day, such as 19:30; with seconds only if it has any."""
    has_seconds = at.second or at.microsecond
    return at.isoformat("auto" if has_seconds else "minutes")


def date_and_time(moment: dt.datetime) -> str:
    """A datetime in the reader's time zone, such as 2030-01-31 08:30 UTC+01:00.

    The zone is shown as an offset, because an abbreviation such as CST is ambiguous.
    """
    if timezone.is_naive(moment):
        return f"{moment.date()} {clock(moment.time())}"
    with suppress(OverflowError):  # datetime.max for "never"
        local = timezone.localtime(moment)
        offset = local.utcoffset() or dt.timedelta()
        if not offset % dt.timedelta(minutes=1):  # historical offsets can include seconds
            moment = local
    zone = dt.timezone(moment.utcoffset() or dt.timedelta())
    return f"{moment.date()} {clock(moment.time())} {zone}"


# -- A setting's input also accepts the following forms, in all of this app's languages at
# once. Conditions do not, because nodes of different releases must evaluate them identically.


def is_empty_word(text: str) -> bool:
    text = text.strip().casefold()
    if not text.startswith("("):
        return False
    return any(text == _empty_word_in(catalog).casefold() for catalog in _catalogs())


def read_boolean(text: str) -> bool:
    """Like `parse_boolean`, but also accept the translations of `on` and `off`."""
    with suppress(ValueError):
        return parse_boolean(text)
    word = text.strip().casefold()
    for catalog in _catalogs():
        if word == catalog.gettext("on").casefold():
            return True
        if word == catalog.gettext("off").casefold():
            return False
    raise ValueError(text)


def read_date(text: str) -> dt.date:
    """Like `parse_date`, but also accept `24.12.2027`, and `24/12/2027` if it is unambiguous."""
    return parse_date(_with_iso_date(text.strip()))


def read_time(text: str) -> dt.time:
    """Like `parse_time`, but also accept `08:30 UTC` if the site is in UTC.

    A time is stored without a zone, so on other sites the zone would be lost.
    """
    text = text.strip()
    zone = re.search(_UTC, text)
    if zone and not zone[1] and timezone.get_default_timezone_name() in ("UTC", "Etc/UTC"):
        text = text[: zone.start()]
    return parse_time(text)


def read_datetime(text: str, zone: dt.tzinfo | None = None) -> dt.datetime:
    """Like `parse_datetime`, but also accept `read_date`'s forms, and `UTC` or `UTC+01:00`."""
    text = _with_iso_date(text.strip())
    text = re.sub(_UTC, lambda match: match[1] or "Z", text)
    return parse_datetime(text, zone)


def read_duration(text: str) -> dt.timedelta:
    """Like `parse_duration`, but also accept `2 weeks`, `-90 min`, `1,5 h` and translated units."""
    text = text.strip()
    is_negative = text.startswith("-")
    parts = duration_parts(text.removeprefix("-"))
    # In `-1 day 2 hours`, the minus could apply to the first part or to both.
    if not parts or (is_negative and len(parts) > 1):
        return parse_duration(text)
    try:
        microseconds = sum(amount * (unit // MICROSECOND) for amount, unit in parts)
        return round(-microseconds if is_negative else microseconds) * MICROSECOND
    except ArithmeticError as error:
        raise ValueError(text) from error


def duration_parts(text: str) -> list[tuple[Decimal, dt.timedelta]]:
    """Split a string like `1 hour 30 minutes` into (amount, unit) pairs; otherwise return []."""
    if re.sub(_AMOUNT_AND_UNIT, "", text):
        return []
    try:
        pairs = re.findall(_AMOUNT_AND_UNIT, text)
        return [_duration_part(amount, word) for amount, word in pairs]
    except ValueError:
        return []


def _duration_part(amount: str, word: str) -> tuple[Decimal, dt.timedelta]:
    if "," not in amount:
        with suppress(ValueError):  # with an English unit, a point has always meant a decimal
            return Decimal(amount), parse_duration(f"1{word}")
    unit = _unit_named(word)
    return parse_decimal(amount), unit


def _unit_named(word: str) -> dt.timedelta:
    with suppress(ValueError):
        return parse_duration(f"1{word}")
    if word == "w":
        return _WEEK
    for catalog in _catalogs():
        for count in (1, 2, 5):  # one for each plural form
            for name, unit in _unit_names(catalog.ngettext, count).items():
                if word.casefold() == name.replace("%d", "").strip().casefold():
                    return unit
    raise ValueError(word)


def _unit_names(ngettext: Callable[[str, str, int], str], count: int) -> dict[str, dt.timedelta]:
    return {
        ngettext("%d second", "%d seconds", count): dt.timedelta(seconds=1),
        ngettext("%d minute", "%d minutes", count): dt.timedelta(minutes=1),
        ngettext("%d hour", "%d hours", count): dt.timedelta(hours=1),
        ngettext("%d day", "%d days", count): dt.timedelta(days=1),
        ngettext("%d week", "%d weeks", count): _WEEK,
    }


def _with_iso_date(text: str) -> str:
    """Rewrite the date at the start of the string. Raises ValidationError for `03/04/2030`."""
    if match := re.match(_YEAR_FIRST, text):
        year, month, day = match.groups()
    elif match := re.match(_DAY_FIRST, text):
        day, month, year = match.groups()
    elif match := re.match(_WITH_SLASHES, text):
        first, second, year = match.groups()
        month, day = sorted([first.zfill(2), second.zfill(2)])
        if 0 < int(month) < int(day) <= _MONTHS:
            raise two_meanings(match[0], f"{year}-{month}-{day}", f"{year}-{day}-{month}")
    else:
        return text
    return f"{year}-{month}-{day}{text[match.end() :]}"


def _empty_word_in(catalog: Any) -> str:
    return f"({catalog.gettext(_EMPTY)})"


def _catalogs() -> list[Any]:
    """Return this app's catalogs, plus the active language, which a project may have translated."""
    return [*_own_catalogs(), translation] if apps.ready else [*_own_catalogs()]


@cache
def _own_catalogs() -> tuple[NullTranslations, ...]:
    """Load this app's catalogs directly.

    Django would also load and keep those of all other apps.
    """
    catalogs = [NullTranslations()]
    for path in sorted(_LOCALE.glob("*/LC_MESSAGES/django.mo")):
        with path.open("rb") as file:
            catalogs.append(GNUTranslations(file))
    return tuple(catalogs)


# -- instants: stored in UTC, and read as aware or naive according to USE_TZ


def as_site_datetime(moment: dt.datetime) -> dt.datetime:
    """Make the datetime naive if USE_TZ is False; otherwise return it unchanged."""
    if _has_aware_datetimes():
        return moment
    return timezone.make_naive(moment, timezone.get_default_timezone())


def in_utc(moment: dt.datetime) -> dt.datetime:
    """Convert to UTC. Raises ValueError for a naive datetime, unless USE_TZ is False."""
    if timezone.is_naive(moment):
        if _has_aware_datetimes():
            raise ValueError("naive")
        moment = moment.replace(tzinfo=timezone.get_default_timezone())
    return moment.astimezone(dt.timezone.utc)


def _has_aware_datetimes() -> bool:
    return timezone.is_aware(timezone.now())
