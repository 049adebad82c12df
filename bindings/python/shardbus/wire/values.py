"""Validates the fields of an envelope. Each function raises Malformed or TooLarge."""

from __future__ import annotations

from typing import Any

from .kinds import (
    CORRELATION_BYTES,
    MAX_INTEGER,
    SHARD_COUNT,
    TYPE_BYTES,
    Correlation,
    Malformed,
    TooLarge,
)
from .writing import pack


def as_int(value: Any, most: int = MAX_INTEGER) -> int:
    if type(value) is int and 0 <= value <= most:  # as nearly always
        return value
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    if isinstance(value, bool) or not isinstance(value, int) or not 0 <= value <= most:
        raise Malformed(f"no integer of 0..{most}")
    return value


def as_bytes(value: Any, most: int) -> bytes:
    if isinstance(value, str):
        value = value.encode("utf-8", "surrogateescape")
    if not isinstance(value, bytes):
        raise Malformed("no bytes")
    if len(value) > most:
        raise TooLarge(f"more than {most} bytes")
    return value


def as_text(value: Any, most: int) -> str:
    try:
        return as_bytes(value, most).decode("utf-8")
    except UnicodeDecodeError:
        raise Malformed("not UTF-8") from None


def as_list(value: Any, least: int) -> list[Any]:
    if not isinstance(value, list) or len(value) < least:
        raise Malformed(f"no array of at least {least}")
    return value


def as_map(value: Any) -> dict[Any, Any]:
    if not isinstance(value, dict):
        raise Malformed("no map")
    return value


def as_bool(value: Any) -> bool:
    if not isinstance(value, bool):
        raise Malformed("no bool")
    return value


def as_generation(value: Any) -> tuple[int, int, int] | None:
    if value is None:
        return None
    term, claimant, counter = (as_int(part) for part in as_list(value, 3)[:3])
    if term == 0:
        raise Malformed("a generation of term 0")
    return term, claimant, counter


def as_type(value: Any) -> str:
    name = as_text(value, TYPE_BYTES)
    if not name:
        raise Malformed("a type without a name")
    return name


def as_shard_count(value: Any) -> int:
    count = as_int(value)
    if count > SHARD_COUNT:
        raise TooLarge(f"more than {SHARD_COUNT} shards")
    if count == 0:
        raise Malformed("no shards")
    return count


def as_correlation(value: Any) -> Correlation:
    if isinstance(value, list):
        node, slot = (as_int(part) for part in as_list(value, 2)[:2])
        if node == 0:
            raise Malformed("a reply port of nobody")
        return [node, slot]
    if isinstance(value, (bool, float)) or not isinstance(value, (type(None), int, str, bytes)):
        raise Malformed("no correlation")
    if isinstance(value, (str, bytes)) and len(pack(value)) > CORRELATION_BYTES:
        raise TooLarge(f"correlation of more than {CORRELATION_BYTES} bytes")
    return value
