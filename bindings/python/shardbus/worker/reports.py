"""The outcomes of turns, and their batching."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

from .. import replies
from ..session.outbox import FLUSH_BYTES

DONE, FAILED, SKIPPED, INACTIVE, EXPIRED, REFUSED = range(6)
_ENTRY_OVERHEAD = 24


class Failure(NamedTuple):
    """The result of a turn that raised."""

    outcome: int
    text: str

    @property
    def data(self) -> bytes:
        return replies.cut(self.text)


class Reports:
    """Collects reports for one envelope. With `post`, it has itself flushed soon."""

    def __init__(self, send: Callable[[list[Any]], None],
                 post: Callable[[Callable[[], None]], None] | None = None) -> None:
        self._send = send
        self._post = post
        self._entries: list[Any] = []
        self._size = 0

    def add(self, entry: tuple[Any, ...], size: int) -> None:
        size += _ENTRY_OVERHEAD
        if self._size + size > FLUSH_BYTES:
            self.flush()
        self._entries.append(entry)
        self._size += size
        if self._post is not None and len(self._entries) == 1:
            self._post(self.flush)

    def take(self) -> list[Any]:
        entries, self._entries, self._size = self._entries, [], 0
        return entries

    def flush(self) -> None:
        if self._entries:
            self._send(self.take())
