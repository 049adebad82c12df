"""Fewer asks to a hot entity: identical reads share one ask, and a cache keeps its reply."""

from __future__ import annotations

import math
import sys
from collections.abc import Iterable

from .. import checks
from ..client.entity import Entity
from ..error_table import InvalidArgument
from .cached_entity import CachedEntity
from .entity_checks import checked_entity
from .flights import Flights, ReadCacheStats
from .reply_store import ReplyStore


class SingleFlight:
    """Concurrent reads with the same client, entity, method and payload share one ask.

    Threads, event loops and handlers may share one object.
    """

    def __init__(self) -> None:
        self._flights = Flights(None)

    def wrap(self, entity: Entity, reads: Iterable[str]) -> CachedEntity:
        """Returns the same address, with asks of the methods in `reads` going through this object.

        Those must be read-only. Any other method counts as a write and invalidates the entity.
        """
        listed = isinstance(reads, Iterable) and not isinstance(reads, (str, bytes))
        names = list(reads) if listed else []
        if not names or not all(isinstance(name, str) for name in names):
            raise InvalidArgument(f"reads={reads!r}: use a list of the read-only methods' names")
        return CachedEntity(self._flights, checked_entity(entity), frozenset(names))

    def invalidate(self, entity: Entity | CachedEntity) -> None:
        """Forgets the entity's replies.

        Asks in flight still answer their callers, but are neither joined nor kept.
        """
        named = entity if isinstance(entity, CachedEntity) else checked_entity(entity)
        self._flights.invalidate((named.type, named.id))

    def clear(self) -> None:
        """Invalidates every entity."""
        self._flights.clear()

    def stats(self) -> ReadCacheStats:
        return self._flights.stats()


class ReadCache(SingleFlight):
    """Also keeps each reply for `ttl` seconds from its arrival; errors are not kept.

    A value can be as old as `ttl` plus the duration of its ask. The least recently used entries
    make room for new ones. `max_bytes` counts requests and encoded replies.

    With `watch`, each entry is kept up to date by a watch and `ttl` does not apply. The methods
    must be declared read-only. An entry is dropped when its watch fails or loses its connection.
    """

    def __init__(self, ttl: float = 1.0, *, max_entries: int = 10_000,
                 max_bytes: int = 64 << 20, watch: bool = False) -> None:
        checks.milliseconds("ttl", ttl)
        if checks.flag("watch", watch):
            ttl = math.inf
        store = ReplyStore(ttl, checks.whole("max_entries", max_entries, 1, sys.maxsize),
                           checks.whole("max_bytes", max_bytes, 1, sys.maxsize))
        self._flights = Flights(store if ttl else None, watch)
