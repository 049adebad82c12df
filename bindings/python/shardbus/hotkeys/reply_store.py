"""Encoded replies that expire or have a feed, bounded in count and bytes. Not thread-safe."""

from __future__ import annotations

import collections
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from .entry_feed import EntryFeed

Address = tuple[str, bytes]


class ReadKey(NamedTuple):
    address: Address
    method: str
    payload: bytes
    link: object  # two clients may belong to different clusters


class _Entry(NamedTuple):
    reply: bytes
    expires: float
    size: int
    feed: EntryFeed | None  # closed when the entry is removed


class ReplyStore:
    def __init__(self, ttl: float, max_entries: int, max_bytes: int) -> None:
        self._ttl = ttl
        self._max_entries = max_entries
        self._max_bytes = max_bytes
        self._entries: collections.OrderedDict[ReadKey, _Entry] = collections.OrderedDict()
        self._keys: dict[Address, set[ReadKey]] = {}
        self.bytes = 0

    def __len__(self) -> int:
        return len(self._entries)

    def get(self, key: ReadKey, now: float) -> bytes | None:
        entry = self._entries.get(key)
        if entry is None:
            return None
        if now >= entry.expires or (entry.feed and not entry.feed.connected):
            self._remove(key)
            return None
        self._entries.move_to_end(key)
        return entry.reply

    def put(self, key: ReadKey, reply: bytes, now: float, feed: EntryFeed | None = None) -> bool:
        """Evicts the least recently used entries, but none for a reply that can never fit."""
        type_name, entity_id = key.address
        size = len(type_name) + len(entity_id) + len(key.method) + len(key.payload) + len(reply)
        self.discard(key)
        if size > self._max_bytes:
            return False
        while self._entries:
            oldest, entry = next(iter(self._entries.items()))
            room = len(self) < self._max_entries and self.bytes + size <= self._max_bytes
            if room and now < entry.expires:
                break
            self._remove(oldest)
        self._entries[key] = _Entry(reply, now + self._ttl, size, feed)
        self._keys.setdefault(key.address, set()).add(key)
        self.bytes += size
        return True

    def refresh(self, key: ReadKey, feed: EntryFeed, reply: bytes | None) -> bool:
        """Replaces the feed's reply, which counts as no use, or drops it. True if it is kept."""
        entry = self._entries.get(key)
        if entry is None or entry.feed is not feed:
            return False
        growth = len(reply or b"") - len(entry.reply)
        if reply is None or entry.size + growth > self._max_bytes:
            self._remove(key)
            return False
        self._entries[key] = entry._replace(reply=reply, size=entry.size + growth)
        self.bytes += growth
        while self.bytes > self._max_bytes:
            self._remove(next(iter(self._entries)))
        return key in self._entries

    def discard(self, key: ReadKey) -> None:
        if key in self._entries:
            self._remove(key)

    def invalidate(self, address: Address) -> None:
        for key in list(self._keys.get(address, ())):
            self.discard(key)

    def clear(self) -> None:
        feeds = [entry.feed for entry in self._entries.values() if entry.feed]
        self._entries.clear()
        self._keys.clear()
        self.bytes = 0
        for feed in feeds:
            feed.close()

    def _remove(self, key: ReadKey) -> None:
        entry = self._entries.pop(key)
        self.bytes -= entry.size
        keys = self._keys[key.address]
        keys.remove(key)
        if not keys:
            del self._keys[key.address]
        if entry.feed:
            entry.feed.close()
