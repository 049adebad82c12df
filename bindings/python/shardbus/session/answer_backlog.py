"""Bounds the replies that a worker has produced faster than its node takes them."""

from __future__ import annotations

import threading
from collections.abc import Callable

MAX_BYTES = 32 << 20
MAX_COUNT = 32768


class AnswerBacklog:
    """Counts answers that wait for credit, and those sent beyond it until the node has read them.

    An answer is never refused, since its handler has run. Instead, the worker starts no ask while
    there is no room. Any thread may call `has_room` and `posted`; the rest is for the link's.
    """

    def __init__(self, drained: Callable[[], None]) -> None:
        self.overdrawn = 0  # bytes, ever
        self._drained = drained
        self._read = 0  # of `overdrawn`
        self._count = self._bytes = 0
        self._posted = self._arrived = 0  # bytes, ever
        self._lock = threading.RLock()  # a collected reply port answers
        self._was_full = False

    @property
    def full(self) -> bool:
        size = self._bytes + self.overdrawn - self._read + self._posted - self._arrived
        return self._count >= MAX_COUNT or size >= MAX_BYTES

    @property
    def needs_confirmation(self) -> bool:
        return self.overdrawn - self._read >= MAX_BYTES // 4

    def posted(self, size: int) -> None:
        """Counts an answer on its way to the link, which may lag behind the handlers."""
        with self._lock:
            self._posted += size

    def arrived(self, size: int) -> None:
        self._arrived += size
        self._update()

    def queued(self, size: int) -> None:
        self._count += 1
        self._bytes += size

    def sent(self, size: int) -> None:
        self._count -= 1
        self._bytes -= size
        self._update()

    def overdraw(self, size: int) -> None:
        self.overdrawn += size

    def confirm(self, overdrawn: int) -> None:
        """The node has read everything that was sent when `overdrawn` had this value."""
        self._read = max(self._read, overdrawn)
        self._update()

    def clear(self) -> None:
        self._count = self._bytes = 0
        self.confirm(self.overdrawn)

    def has_room(self) -> bool:
        """If false, `drained` is called once there is room."""
        full = self.full
        if full:
            self._was_full = True
        return not full

    def _update(self) -> None:
        if self._was_full and not self.full:
            self._was_full = False
            self._drained()
