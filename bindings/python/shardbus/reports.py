"""The outcomes of turns, and their batching into COMPLETED envelopes."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from . import replies, wire
from .outbox import FLUSH_BYTES

DONE, FAILED, SKIPPED, INACTIVE, EXPIRED, REFUSED = range(6)
_ENTRY_OVERHEAD = 16


class Failure(NamedTuple):
    """The result of a job that raised."""

    outcome: int
    text: str

    @property
    def data(self) -> bytes:
        return replies.cut(self.text)


class Reports:
    """Collects reports until the link's thread has run what is already queued for it."""

    def __init__(self, send: Callable[[bytes], None],
                 post: Callable[[Callable[[], None]], None]) -> None:
        self._send = send
        self._post = post
        self._entries: list[tuple[int, int, bytes | None]] = []
        self._size = 0

    def add(self, turn: int, outcome: int, data: bytes | None) -> None:
        size = _ENTRY_OVERHEAD + (len(data) if data else 0)
        if self._size + size > FLUSH_BYTES:
            self.flush()
        self._entries.append((turn, outcome, data))
        self._size += size
        if len(self._entries) == 1:
            self._post(self.flush)

    def clear(self) -> None:
        self._entries, self._size = [], 0

    def flush(self) -> None:
        if self._entries:
            self._send(wire.envelope(wire.Kind.COMPLETED, self._entries))
            self.clear()
