"""The asks in flight that several reads may share, and the replies that they leave behind."""

from __future__ import annotations

import dataclasses
import os
import threading
import weakref
from collections.abc import Callable

from .. import clock
from ..errors import ShardbusError
from .entry_feed import EntryFeed
from .reply_store import Address, ReadKey, ReplyStore

Wake = Callable[[], None]


@dataclasses.dataclass(frozen=True)
class ReadCacheStats:
    hits: int  # reads answered from the cache
    shared: int  # reads that joined an ask in flight
    asks: int  # that were sent
    entries: int  # including expired ones that nothing has displaced yet
    bytes: int  # of requests and encoded replies


class Flight:
    """One ask. It belongs to none of its waiters, and goes on if they all leave."""

    def __init__(self, key: ReadKey, deadline: float, from_handler: bool) -> None:
        self.key = key
        self.deadline = deadline
        self.from_handler = from_handler
        self.waiters: dict[Wake, None] = {}
        self.outcome: bytes | ShardbusError | None = None


class Flights:
    """All methods are thread-safe."""

    def __init__(self, store: ReplyStore | None, watches: bool = False) -> None:
        self.watches = watches
        self._store = store
        self._lock = threading.RLock()  # the feed of a closed client ends as it starts
        self._open: dict[Address, dict[ReadKey, Flight]] = {}
        self._hits = self._misses = self._joins = 0
        _ALL.add(self)

    def cached(self, key: ReadKey) -> bytes | None:
        with self._lock:
            return self._cached(key)

    def join(self, key: ReadKey, wake: Wake) -> Flight | None:
        """Returns the flight of an identical read, if there is one; `wake` is called at its end."""
        with self._lock:
            return self._join(key, wake)

    def join_or_begin(self, new: Flight, wake: Wake, may_join: bool) -> Flight | bytes:
        """If this returns `new`, the caller must send its ask and see that it is finished."""
        key = new.key
        with self._lock:
            reply = self._cached(key)
            if reply is not None:
                return reply
            if may_join and (flight := self._join(key, wake)):
                return flight
            self._open.setdefault(key.address, {}).setdefault(key, new)
            self._misses += 1
            new.waiters[wake] = None
            return new

    def leave(self, flight: Flight, wake: Wake) -> None:
        with self._lock:
            flight.waiters.pop(wake, None)

    def finish(self, flight: Flight, reply: bytes | None, error: ShardbusError | None) -> None:
        key = flight.key
        with self._lock:
            if flight.outcome is not None:
                return
            flight.outcome = error or reply or b""
            flights = self._open.get(key.address, {})
            if flights.get(key) is flight:  # otherwise it was invalidated, or never shared
                del flights[key]
                if not flights:
                    del self._open[key.address]
                if error is None and self._store is not None:
                    feed = EntryFeed(self, key) if self.watches else None
                    if self._store.put(key, reply or b"", clock.now(), feed) and feed:
                        feed.start()
            elif self.watches and self._store is not None:
                self._store.discard(key)  # it may be older than what this caller has now seen
            waiters, flight.waiters = flight.waiters, {}
        for wake in waiters:
            wake()

    def refresh(self, key: ReadKey, feed: EntryFeed, reply: bytes | None) -> bool:
        with self._lock:
            return self._store is not None and self._store.refresh(key, feed, reply)

    def invalidate(self, address: Address) -> None:
        with self._lock:
            self._open.pop(address, None)
            if self._store is not None:
                self._store.invalidate(address)

    def clear(self) -> None:
        with self._lock:
            self._open.clear()
            if self._store is not None:
                self._store.clear()

    def stats(self) -> ReadCacheStats:
        with self._lock:
            store = self._store
            stored = (0, 0) if store is None else (len(store), store.bytes)
            return ReadCacheStats(self._hits, self._joins, self._misses, *stored)

    def _cached(self, key: ReadKey) -> bytes | None:
        reply = None if self._store is None else self._store.get(key, clock.now())
        self._hits += reply is not None
        return reply

    def _join(self, key: ReadKey, wake: Wake) -> Flight | None:
        flight = self._open.get(key.address, {}).get(key)
        if flight is not None:
            flight.waiters[wake] = None
            self._joins += 1
        return flight


_ALL: weakref.WeakSet[Flights] = weakref.WeakSet()


def _reset_in_child() -> None:
    """A child inherits a lock in any state, and the replies go to the parent."""
    for flights in _ALL:
        flights._lock = threading.RLock()
        flights.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_reset_in_child)
