"""What callers hand in, checked where they see it: before anything is kept or sent."""

from __future__ import annotations

import math
from datetime import timedelta
from typing import Any, Iterable, Optional

from . import wire
from .error_table import InvalidArgument, TooLarge

OPERATION_BYTES = 64
YEAR_DAYS = 365


def text(what: str, value: Any, least: int, most: int) -> str:
    if not isinstance(value, str):
        raise InvalidArgument(f"{what} {value!r} is no str")
    size = len(_encoded(what, value))
    if size > most:
        raise TooLarge(f"{what} of {size} bytes, limit {most}")
    if size < least:
        raise InvalidArgument(f"{what} is empty")
    return value


def _encoded(what: str, value: str) -> bytes:
    try:
        return value.encode()
    except UnicodeEncodeError as error:
        raise InvalidArgument(f"{what} {value!r} is no text: {error.reason}") from None


def raw_id(value: Any) -> bytes:
    # A number is refused rather than written out: 5 and "5" would else be one entity, and bytes(5)
    # is five zeros.
    if not isinstance(value, (str, bytes)):
        raise InvalidArgument(
            f"id {value!r} is neither str nor bytes, of 0 to {wire.ID_BYTES} bytes")
    raw = _encoded("id", value) if isinstance(value, str) else value
    if len(raw) > wire.ID_BYTES:
        raise TooLarge(f"id of {len(raw)} bytes, limit {wire.ID_BYTES}")
    return raw


def operation(value: Any) -> None:
    if value is None:
        return
    if not isinstance(value, (str, bytes)):
        raise InvalidArgument(
            f"operation {value!r} is neither str nor bytes, of 0 to {OPERATION_BYTES} bytes")
    size = len(_encoded("operation", value) if isinstance(value, str) else value)
    if size > OPERATION_BYTES:
        raise TooLarge(f"operation of {size} bytes, limit {OPERATION_BYTES}")


def seconds(value: Any) -> Optional[float]:
    if type(value) in (float, int) and math.isfinite(value):  # as nearly always
        return value
    number = isinstance(value, (int, float)) and not isinstance(value, bool)
    if value is not None and not (number and math.isfinite(value)):
        raise InvalidArgument(
            f"timeout {value!r} is no number of seconds, nor None to wait without a limit")
    return value


def milliseconds(what: str, seconds: object, days: int = YEAR_DAYS) -> int:
    """Rounds up, so that a short delay does not turn into 0, which often means never."""
    if isinstance(seconds, timedelta) and timedelta(0) <= seconds <= timedelta(days):
        return -(-seconds // timedelta(milliseconds=1))
    if (isinstance(seconds, bool) or not isinstance(seconds, (int, float))
            or not 0 <= seconds <= days * 86_400):
        raise InvalidArgument(f"{what}={seconds!r}: use 0 to {days * 86_400} seconds ({days} days)")
    return math.ceil(round(seconds * 1000, 9))


def flag(what: str, value: object) -> bool:
    if not isinstance(value, bool):
        raise InvalidArgument(f"{what}={value!r}: use True or False")
    return value


def whole(what: str, value: Any, least: int, most: int) -> int:
    if not isinstance(value, int) or isinstance(value, bool) or not least <= value <= most:
        raise InvalidArgument(f"{what}={value!r}: must be {least} to {most}")
    return value


def hosted(classes: Iterable[type]) -> dict:
    """Gives the class and the mark of each type."""
    if isinstance(classes, type):
        raise InvalidArgument(f"{classes.__name__} is one class; a list of them is wanted")
    found: dict = {}
    for cls in classes:
        mark = getattr(cls, "__shardbus_type__", None)
        if mark is None:
            name = getattr(cls, "__name__", repr(cls))
            raise InvalidArgument(f"{name} is not marked with @shardbus.define(...)")
        if mark.name in found and found[mark.name][0] is not cls:
            raise InvalidArgument(f"two classes are type {mark.name!r}: "
                                  f"{found[mark.name][0].__name__} and {cls.__name__}")
        found[mark.name] = (cls, mark)
    if not found:
        raise InvalidArgument("no class is given; mark one with @shardbus.define(...)")
    return found
