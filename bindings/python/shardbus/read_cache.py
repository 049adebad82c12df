"""Fewer asks to a hot entity: identical reads share one ask, and a cache keeps its reply."""

from __future__ import annotations

import sys
from typing import Any

from . import behaviour, checks, convert
from .client import DEFAULT_TIMEOUT, Entity, _decode_reply, make_call
from .entity_checks import blocking_form, checked_entity, outcome_of_call
from .error_table import InvalidArgument
from .flights import Flights, ReadCacheStats
from .reply_store import ReadKey, ReplyStore
from .retry import RetryPolicy, checked_policy
from .shared_read import SharedRead


class SingleFlight:
    """Concurrent reads with the same client, entity, method and payload share one ask.

    Pass only read-only methods through it. Threads, event loops and handlers may share one object.
    """

    def __init__(self) -> None:
        self._flights = Flights(None)

    def ask(self, entity: Entity, method: str, payload: Any = None,
            timeout: float | None = DEFAULT_TIMEOUT, *, reply_type: Any = None,
            retry: RetryPolicy | None = None) -> Any:
        """Like `entity.ask`. Each caller has its own timeout and gets its own copy of the value.

        The caller that sends the ask supplies its retry policy and trace context.
        """
        with outcome_of_call:
            blocking_form(entity, "ask")
            read = self._begin(entity, method, payload, timeout, reply_type, retry)
            return _decode_reply(read if isinstance(read, bytes) else read.wait(), reply_type)

    async def ask_async(self, entity: Entity, method: str, payload: Any = None,
                        timeout: float | None = DEFAULT_TIMEOUT, *, reply_type: Any = None,
                        retry: RetryPolicy | None = None) -> Any:
        """The awaitable form of `ask`. Cancelling it does not affect other callers."""
        with outcome_of_call:
            read = self._begin(entity, method, payload, timeout, reply_type, retry)
            reply = read if isinstance(read, bytes) else await read.wait_async()
            return _decode_reply(reply, reply_type)

    def invalidate(self, entity: Entity) -> None:
        """Makes later reads of the entity send a new ask. Call it after a write."""
        self._flights.invalidate((checked_entity(entity).type, entity.id))

    def clear(self) -> None:
        """Invalidates every entity."""
        self._flights.clear()

    def stats(self) -> ReadCacheStats:
        return self._flights.stats()

    def _begin(self, entity: Entity, method: str, payload: Any, timeout: float | None,
               reply_type: Any, retry: RetryPolicy | None) -> bytes | SharedRead:
        caller = checked_entity(entity)._caller
        checks.seconds(timeout)
        checked_policy(retry)
        if reply_type is not None:
            convert.reply_converter(reply_type)
        call = make_call(entity.type, entity.id, method, payload, None)
        key = ReadKey((entity.type, entity.id), method, call.payload, caller._own_link())
        reply = self._flights.cached(key)
        if reply is not None:
            return reply
        return SharedRead(self._flights, key, caller, call, timeout, retry)


class ReadCache(SingleFlight):
    """Also keeps each reply for `ttl` seconds from its arrival; errors are not kept.

    A value can be as old as `ttl` plus the duration of its ask. The least recently used entries
    make room for new ones. `max_bytes` counts keys and encoded replies.
    """

    def __init__(self, ttl: float, *, max_entries: int = 10_000, max_bytes: int = 64 << 20) -> None:
        if not behaviour.milliseconds("ttl", ttl):
            raise InvalidArgument(f"ttl={ttl!r}: use a positive number of seconds, or "
                                  "shardbus.SingleFlight to keep nothing")
        self._flights = Flights(ReplyStore(
            ttl, checks.whole("max_entries", max_entries, 1, sys.maxsize),
            checks.whole("max_bytes", max_bytes, 1, sys.maxsize)))
