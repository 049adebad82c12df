"""The forms of times, durations, decimals and UUIDs."""

from __future__ import annotations

import functools
import re
from collections.abc import Callable
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Any, NamedTuple
from uuid import UUID
from zoneinfo import ZoneInfo

from msgpack import Timestamp

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)
_DATE = re.compile(r"\d{4}-\d\d-\d\d")
_TIME = re.compile(r"(\d\d:\d\d(?::\d\d)?)(?:\.(\d{1,9}))?([Zz]|[+-][\d:.]+)?")
_DATETIME = re.compile(rf"({_DATE.pattern})[Tt ]([^\[]+)(?:\[(.+)\])?")
_DECIMAL = re.compile(r"[+-]?((\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?|Infinity|s?NaN\d*)", re.ASCII)
_MAX_WRITTEN_SCALE = 1000  # beyond it, an exponent replaces the zeros


class Inexact(ValueError):
    """The value is of the right kind, but this process cannot represent it."""


class Scalar(NamedTuple):
    wanted: str  # for error texts
    forms: tuple[type, ...]
    write: Callable[[Any], Any]
    read: Callable[[Any, bool], Any]  # takes one of `forms`, and whether it is stored data


def zone_of(value: datetime | time) -> object:
    """Returns the name of the zone, else its fixed offset, else the `tzinfo` itself."""
    zone = value.tzinfo
    if isinstance(zone, ZoneInfo) and zone.key:
        return zone.key
    offset = None if zone is None else zone.utcoffset(None)
    return zone if offset is None else offset


def _microseconds(nanoseconds: int, stored: bool) -> int:
    if stored and nanoseconds % 1000:
        raise Inexact("Python would drop its nanoseconds; declare it as msgpack.Timestamp, int "
                      "or str, whichever is stored")
    return nanoseconds // 1000 if nanoseconds >= 0 else -(-nanoseconds // 1000)


def _match(pattern: re.Pattern[str], text: str) -> re.Match[str]:
    """What the constructors accept is too wide, and differs between versions of Python."""
    if not (match := pattern.fullmatch(text)):
        raise ValueError(text)
    return match


def _write_datetime(value: datetime) -> Any:
    zone = zone_of(value)
    if zone == timedelta(0):
        since = value - _EPOCH  # msgpack's own conversion rounds through a float
        return Timestamp(since.days * 86_400 + since.seconds, since.microseconds * 1000)
    return value.isoformat() + (f"[{zone}]" if isinstance(zone, str) else "")


def _read_datetime(value: Any, stored: bool) -> datetime:
    if not isinstance(value, str):
        return _EPOCH + timedelta(0, value.seconds, _microseconds(value.nanoseconds, stored))
    day, clock, zone = _match(_DATETIME, value).groups()
    moment = datetime.combine(date.fromisoformat(day), _read_time(clock, stored))
    if zone is None:
        return moment
    try:
        rules = ZoneInfo(zone)
    except (KeyError, OSError):
        if moment.tzinfo and not stored:  # such as Java's GMT+01:00
            return moment
        raise Inexact(f"the time zone {zone!r} is unknown; install or update tzdata") from None
    for fold in (0, 1):
        zoned = moment.replace(tzinfo=rules, fold=fold)
        if moment.utcoffset() in (None, zoned.utcoffset()):
            return zoned
    return moment.astimezone(rules)  # the zone's rules have changed; the instant stays


def _read_time(text: str, stored: bool) -> time:
    clock, fraction, offset = _match(_TIME, text).groups("")
    whole = time.fromisoformat(clock + offset.upper().replace("Z", "+00:00"))
    return whole.replace(microsecond=_microseconds(int(fraction.ljust(9, "0")), stored))


def _write_duration(value: timedelta) -> int:
    nanoseconds = value // _MICROSECOND * 1000
    if not -(1 << 63) <= nanoseconds < 1 << 63:
        raise OverflowError(f"a duration of {value.days} days is out of range; use at most 292 "
                            "years, or None")
    return nanoseconds


def _write_decimal(value: Decimal) -> str:
    text = str(value).replace("e", "E")  # the case depends on the decimal context
    if "E-" in text and value.adjusted() > -_MAX_WRITTEN_SCALE:
        return format(value, "f")
    return text


def _read_decimal(value: Any, stored: bool) -> Decimal:
    if stored and not isinstance(value, str):  # it may have counted cents
        raise ValueError(value)
    return Decimal(_match(_DECIMAL, str(value))[0])


SCALARS: dict[type, Scalar] = {
    datetime: Scalar("a time such as '2027-03-01T18:30:00Z'", (Timestamp, str), _write_datetime,
                     _read_datetime),
    date: Scalar("a date such as '2027-03-01'", (str,), date.isoformat,
                 lambda text, _: date.fromisoformat(_match(_DATE, text)[0])),
    time: Scalar("a time of day such as '18:30:00'", (str,), time.isoformat, _read_time),
    timedelta: Scalar("a duration in whole nanoseconds", (int,), _write_duration,
                      lambda count, stored: _microseconds(count, stored) * _MICROSECOND),
    Decimal: Scalar("a decimal such as '12.50'", (str, int, float), _write_decimal, _read_decimal),
    UUID: Scalar("a UUID", (str, bytes), str,
                 lambda value, _: UUID(value) if isinstance(value, str) else UUID(bytes=value)),
}


@functools.lru_cache(maxsize=1024)
def scalar_of(cls: Any) -> Scalar | None:
    """Also knows subclasses, and Pydantic's URLs and constrained times."""
    module, name = cls.__module__, cls.__name__
    if module == "pydantic.types" and name.endswith(("Date", "Datetime")):
        return SCALARS[date if name.endswith("Date") else datetime]
    if module == "pydantic.networks" and name.endswith(("Url", "Dsn")):
        return Scalar("a URL", (str,), str, lambda text, _: cls(text))
    return next((SCALARS[base] for base in cls.__mro__ if base in SCALARS), None)
