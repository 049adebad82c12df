"""Encoded replies that expire, bounded in count and bytes. Pure, and not thread-safe."""

from __future__ import annotations

import collections
from typing import NamedTuple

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
        if now >= entry.expires:
            self._remove(key)
            return None
        self._entries.move_to_end(key)
        return entry.reply

    def put(self, key: ReadKey, reply: bytes, now: float) -> None:
        """Evicts the least recently used entries, but none for a reply that can never fit."""
        type_name, entity_id = key.address
        size = len(type_name) + len(entity_id) + len(key.method) + len(key.payload) + len(reply)
        if key in self._entries:
            self._remove(key)
        if size > self._max_bytes:
            return
        while self._entries:
            oldest, entry = next(iter(self._entries.items()))
            room = len(self) < self._max_entries and self.bytes + size <= self._max_bytes
            if room and now < entry.expires:
                break
            self._remove(oldest)
        self._entries[key] = _Entry(reply, now + self._ttl, size)
        self._keys.setdefault(key.address, set()).add(key)
        self.bytes += size

    def invalidate(self, address: Address) -> None:
        for key in list(self._keys.get(address, ())):
            self._remove(key)

    def clear(self) -> None:
        self._entries.clear()
        self._keys.clear()
        self.bytes = 0

    def _remove(self, key: ReadKey) -> None:
        self.bytes -= self._entries.pop(key).size
        keys = self._keys[key.address]
        keys.remove(key)
        if not keys:
            del self._keys[key.address]
