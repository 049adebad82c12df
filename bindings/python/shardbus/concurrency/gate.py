"""Keeps the overlapping handlers of one entity from running in parallel."""

from __future__ import annotations

import asyncio
import collections
import threading
import types
from collections.abc import Generator
from concurrent.futures import Future
from typing import Any


class Gate:
    """A fair lock for both threads and coroutines. It queues at most one ticket for each."""

    __slots__ = ("_lock", "_thread", "_tickets")

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._thread: int | None = None
        self._tickets: collections.deque[Future[None]] = collections.deque()

    def held_here(self) -> bool:
        return self._thread == threading.get_ident()

    def acquire(self) -> None:
        ticket = self._request()
        if ticket is not None:
            ticket.result()
        self._thread = threading.get_ident()

    def try_acquire(self, thread: int) -> bool:
        if self._tickets or not self._lock.acquire(False):
            return False
        self._thread = thread
        return True

    def release(self) -> None:
        self._thread = None
        self._lock.release()
        if self._tickets:
            self._hand_on()

    @types.coroutine
    def guard(self, coroutine: Any, suspended: bool = False) -> Generator[Any, None, Any]:
        """Awaits the coroutine, holding the gate except while it is suspended.

        If that is so already, the first step only brings the guard to the same point.
        """
        awaited = None
        error: BaseException | None = None
        while True:
            try:
                if suspended:
                    yield awaited
            except GeneratorExit:
                coroutine.close()
                raise
            except BaseException as thrown:
                error = thrown
            ticket, suspended = self._request(), True
            if ticket is not None and asyncio._get_running_loop() is None:
                ticket.result()  # a handler thread is driving the coroutine
            while ticket is not None and not ticket.done():
                try:
                    yield from asyncio.wrap_future(ticket)
                except asyncio.CancelledError as cancelled:
                    error = cancelled  # its cleanup needs the gate too
            self._thread = threading.get_ident()
            try:
                awaited = coroutine.send(None) if error is None else coroutine.throw(error)
            except StopIteration as finished:
                return finished.value
            finally:
                error = None
                self.release()

    def _request(self) -> Future[None] | None:
        if not self._tickets and self._lock.acquire(False):
            return None
        ticket: Future[None] = Future()
        ticket.set_running_or_notify_cancel()  # from now on it cannot be cancelled
        self._tickets.append(ticket)
        self._hand_on()  # the holder may have left before it could see the ticket
        return ticket

    def _hand_on(self) -> None:
        while self._tickets and self._lock.acquire(False):
            if self._tickets:
                self._tickets.popleft().set_result(None)
                return
            self._lock.release()
