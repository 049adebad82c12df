"""Passes callbacks from other threads to an event loop, with one wake-up per batch."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import contextvars
import threading
from collections.abc import Callable
from typing import Any

from .loop_driver import signals_interrupt

BATCH = 256  # callbacks per loop iteration, so that I/O and timers are not starved


class Inbox:
    """Holds at most one callback per running job or open ask."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._gets_signals = (asyncio._get_running_loop() is loop
                              and threading.current_thread() is threading.main_thread())
        self.calls: collections.deque[tuple[Callable[..., None], Any]] = collections.deque()
        self._scheduled = False

    def post(self, function: Callable[..., None], *arguments: Any) -> None:
        """Thread-safe. The callback is dropped if the loop is closed."""
        self.calls.append((function, arguments))
        if not self._scheduled:
            self._schedule()

    def run(self, function: Callable[..., None], *arguments: Any) -> None:
        """Like `post`, but calls at once if that is possible and keeps the order."""
        if not self.calls and asyncio._get_running_loop() is self.loop:
            function(*arguments)
        else:
            self.post(function, *arguments)

    def may_drive(self) -> bool:
        """False if a signal could leave a link's step half done on the loop. Thread-safe."""
        return not (self._gets_signals and signals_interrupt())

    def _schedule(self) -> None:
        self._scheduled = True
        try:
            self.loop.call_soon_threadsafe(self._drain, context=contextvars.Context())
        except RuntimeError:
            self._scheduled = False
            self.calls.clear()

    def _drain(self) -> None:
        try:
            for _ in range(min(len(self.calls), BATCH)):
                function, arguments = self.calls.popleft()
                function(*arguments)
        finally:
            self._scheduled = False
            if self.calls:
                self._schedule()


class LoopEvent:
    """An event that any thread may set and one task of the running loop awaits."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._future: asyncio.Future[None] = self._loop.create_future()

    def set(self) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._future.cancel)  # unlike set_result, repeatable

    async def wait(self, timeout: float | None) -> None:
        await asyncio.wait([self._future], timeout=timeout)
