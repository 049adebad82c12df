"""Bounds the replies that a worker has produced faster than its node takes them."""

from __future__ import annotations

import threading
from collections.abc import Callable

MAX_BYTES = 32 << 20
MAX_COUNT = 32768


class AnswerBacklog:
    """Counts answers that wait for credit, and those sent beyond it until the node has read them.

    An answer is never refused, since its handler has run. Instead, the worker starts no ask while
    there is no room. Any thread may call `change` and read `full`; the rest is for the link's.
    """

    def __init__(self, drained: Callable[[], None]) -> None:
        self.full = False  # `drained` is called when this ends
        self.overdrawn = 0  # bytes, ever
        self._drained = drained
        self._read = 0  # of `overdrawn`
        self._count = self._bytes = 0
        self._lock = threading.RLock()  # a collected reply port answers

    @property
    def needs_confirmation(self) -> bool:
        return self.overdrawn - self._read >= MAX_BYTES // 4

    @property
    def waiting(self) -> int:
        return self._count

    def change(self, count: int, size: int) -> None:
        with self._lock:
            self._count += count
            self._bytes += size
            was_full, self.full = self.full, self._count >= MAX_COUNT or self._bytes >= MAX_BYTES
            if was_full and not self.full:
                self._drained()

    def overdraw(self, size: int) -> None:
        self.overdrawn += size
        self.change(0, size)

    def confirm(self, overdrawn: int) -> None:
        """The node has read everything that was sent when `overdrawn` had this value."""
        if overdrawn > self._read:
            self.change(0, self._read - overdrawn)
            self._read = overdrawn
