"""Validates a type's lifecycle settings and encodes them for HELLO. The node applies them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import timedelta
from typing import Any

from . import checks, wire
from .checks import milliseconds
from .error_table import InvalidArgument
from .marks import Marks
from .stored_messages import Redelivery, encode_policy

REMINDER_DAYS = 36_500
MAX_CONCURRENCY = 1_000_000
MAX_COUNT = (1 << 32) - 1
MAX_MAILBOX = 1_000_000
MAX_OPERATION_WINDOW = 10_000_000
MAX_SINGLETONS = 256

_ACCESS = ("", "read_only", "reentrant")
_DEFAULTS = {
    "idle_timeout_ms": 0, "max_active": 0, "eviction": 0, "on_failure": 0,
    "restart_backoff_ms": 100, "restart_backoff_max_ms": 10_000, "slow_handler_ms": 1000,
    "mailbox_messages": 1000, "operation_window": 250_000, "singletons": [], "max_concurrency": 0,
    "redelivery": [],
}


def choice(what: str, value: object, options: Sequence[str]) -> int:
    if value not in options:
        raise InvalidArgument(f"{what}={value!r}: use {' or '.join(map(repr, options))}")
    return options.index(value)


def settings(*, idle_timeout: float | timedelta | None, max_active: int | None, eviction: str,
             on_failure: str, restart_backoff: float | timedelta,
             restart_backoff_max: float | timedelta, slow_handler: float | timedelta | None,
             mailbox_messages: int, operation_window: int, max_concurrency: int | None,
             singletons: Iterable[str | bytes], redelivery: Redelivery | None) -> dict[str, Any]:
    """Returns the keys that differ from the defaults."""
    keys: dict[str, Any] = {
        "idle_timeout_ms": milliseconds("idle_timeout", idle_timeout or 0),
        "max_active": checks.whole("max_active", max_active or 0, 0, MAX_COUNT),
        "eviction": choice("eviction", eviction, ("lru", "segmented_lru")),
        "on_failure": choice("on_failure", on_failure, ("resume", "restart")),
        "restart_backoff_ms": milliseconds("restart_backoff", restart_backoff),
        "restart_backoff_max_ms": milliseconds("restart_backoff_max", restart_backoff_max),
        "slow_handler_ms": milliseconds("slow_handler", slow_handler or 0),
        "mailbox_messages": checks.whole("mailbox_messages", mailbox_messages, 1, MAX_MAILBOX),
        "operation_window": checks.whole("operation_window", operation_window, 1,
                                         MAX_OPERATION_WINDOW),
        "max_concurrency": checks.whole("max_concurrency", max_concurrency or 0, 0,
                                        MAX_CONCURRENCY),
        "singletons": _singletons(singletons),
        "redelivery": [] if redelivery is None else [encode_policy("", redelivery)],
    }
    if keys["restart_backoff_ms"] > keys["restart_backoff_max_ms"]:
        raise InvalidArgument(f"restart_backoff={restart_backoff} exceeds restart_backoff_max="
                              f"{restart_backoff_max}; raise the maximum")
    return {key: value for key, value in keys.items() if value != _DEFAULTS[key]}


def with_methods(keys: Mapping[str, Any], marks: Mapping[str, Marks],
                 on_dead_letter: str) -> dict[str, Any]:
    methods = [[checks.text("method", name, 1, wire.METHOD_BYTES), _ACCESS.index(mark.access),
                mark.batch, *([True] if mark.coalesce else [])]
               for name, mark in marks.items() if not mark.hook and (mark.access or mark.batch)]
    policies = [encode_policy(checks.text("method", name, 1, wire.METHOD_BYTES), mark.redelivery)
                for name, mark in marks.items() if mark.redelivery]
    added = {"methods": methods, "redelivery": [*keys.get("redelivery", ()), *policies],
             "on_dead_letter": on_dead_letter}
    return {**keys, **{key: value for key, value in added.items() if value}}


def describe(keys: Mapping[str, Any]) -> list[str]:
    """Names the settings as the application wrote them."""
    return ["read_only, reentrant or batch methods" if key == "methods" else key.removesuffix("_ms")
            for key in keys]


def _singletons(ids: Iterable[str | bytes]) -> list[bytes]:
    if isinstance(ids, (str, bytes)) or not isinstance(ids, Iterable):
        raise InvalidArgument(f"singletons={ids!r}: use a list of ids")
    unique = list(dict.fromkeys(map(checks.raw_id, ids)))
    if len(unique) > MAX_SINGLETONS:
        raise InvalidArgument(f"singletons has {len(unique)} ids; use at most {MAX_SINGLETONS}")
    return unique
