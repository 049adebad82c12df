"""Tells a running `@cancellable` handler that nobody waits for its reply any more."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Awaitable, Callable, Iterator
from typing import Any


class CancelSignal:
    """Thread-safe. It interrupts only the waits in progress, so a handler's cleanup can wait."""

    def __init__(self) -> None:
        self.is_set = False
        self._lock = threading.Lock()
        self._callbacks: list[Callable[[], object]] = []

    def set(self) -> None:
        with self._lock:
            callbacks = [] if self.is_set else self._callbacks.copy()
            self.is_set = True
        for callback in callbacks:
            callback()

    @contextlib.contextmanager
    def calling(self, callback: Callable[[], object]) -> Iterator[bool]:
        """Calls back if the signal is set during the block. Yields whether it was set before."""
        with self._lock:
            self._callbacks.append(callback)
            was_set = self.is_set
        try:
            yield was_set
        finally:
            with self._lock:
                self._callbacks.remove(callback)

    async def guard(self, handler: Awaitable[Any]) -> Any:
        """Cancels the current task, but never once it has gone on from the handler to `save`."""
        loop, task = asyncio.get_running_loop(), asyncio.current_task()

        def cancel() -> None:
            with contextlib.suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(lambda: task and task.cancel())

        try:
            with self.calling(cancel) as was_set:
                if was_set:
                    cancel()
                return await handler
        finally:
            task = None
