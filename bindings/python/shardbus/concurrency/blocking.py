"""Blocking waits that do not hold up the handlers they are waiting for."""

from __future__ import annotations

import asyncio
import contextvars
import logging
import math
import os
import threading
import time
from collections.abc import Callable, Hashable
from concurrent.futures import Future
from typing import Any

from ..error_table import UnknownOutcome
from . import pool
from .loop_relay import RELAYS, LoopRelay
from .scope import SCOPE, held_gate

LOG = logging.getLogger("shardbus")

IN_HANDLER = contextvars.ContextVar("shardbus_in_handler", default=False)
POLL_SECONDS = 0.02


def _relay() -> LoopRelay | None:
    loop = asyncio._get_running_loop()
    return RELAYS.get(loop) if loop else None


class Event(threading.Event):
    """An event that a handler thread, or a task on a worker's loop, can safely wait for."""

    def __init__(self, *targets: Hashable, chained: bool = False) -> None:
        super().__init__()
        self._chained = chained  # the node knows that a handler waits for the targets
        self.targets = list(targets)  # the entities that must run before it is set

    def wait(self, timeout: float | None = None) -> bool:
        if self.is_set() or (timeout is not None and timeout <= 0):
            return self.is_set()
        threads, relay = pool.current(), _relay()
        if threads is not None:
            scope = SCOPE.get()
            unseen = bool(scope and not self._chained and scope.hosts_any(self.targets))
            with threads.waiting_for(self.targets, unseen):
                if scope is not None:  # a single thread gets no help for unrelated entities
                    scope.waits(releases=unseen or threads.size > 1)
                return self._wait_on_thread(timeout)
        return super().wait(timeout) if relay is None else self._wait_on_loop(relay, timeout)

    def _wait_on_thread(self, timeout: float | None) -> bool:
        gate = held_gate()
        if gate is None:
            return super().wait(timeout)
        gate.release()
        try:
            return super().wait(timeout)
        finally:
            gate.acquire()

    def _wait_on_loop(self, relay: LoopRelay, timeout: float | None) -> bool:
        wait = super().wait
        end = time.monotonic() + (math.inf if timeout is None else timeout)
        # The application's own tasks block its loop as usual, unless a handler needs the loop.
        while not IN_HANDLER.get():
            if wait(min(POLL_SECONDS, end - time.monotonic())) or time.monotonic() >= end:
                return self.is_set()
            if any(user.has_queue or user.tasks for user in relay.users):
                break
        if self.targets and not relay.warned:
            relay.warned = True
            LOG.warning("a blocking ask to %r on the event loop occupies a thread; "
                        "use `await entity.ask_async(...)`", self.targets[0])
        if (scope := SCOPE.get()) and scope.runner is asyncio.current_task():
            scope.waits(releases=True)
        left = None if timeout is None else end - time.monotonic()
        return relay.block(asyncio.get_running_loop(), lambda: wait(left))


class _Waiters(list[Any]):
    """Gives `concurrent.futures.wait` and `as_completed` an `Event`; they bypass `result`."""

    target: Hashable

    def append(self, waiter: Any) -> None:
        if not isinstance(waiter.event, Event):
            waiter.event = Event()
        waiter.event.targets.append(self.target)
        super().append(waiter)


class AskFuture(Future[Any]):
    """The result of `ask_future`."""

    def __init__(self, target: Hashable, withdraw: Callable[[], None],
                 chained: bool = False) -> None:
        super().__init__()
        self.withdraw, self._chained = withdraw, chained
        waiters = _Waiters()
        self._target = waiters.target = target
        self._waiters = waiters
        self._finished: Event | None = None

    def cancel(self) -> bool:
        cancelled = super().cancel()
        if cancelled:
            self.withdraw()
        return cancelled

    def result(self, timeout: float | None = None) -> Any:
        return super().result(self._wait(timeout))

    def exception(self, timeout: float | None = None) -> BaseException | None:
        return super().exception(self._wait(timeout))

    def _wait(self, timeout: float | None) -> float | None:
        """Waits if a worker needs this thread. Returns the time left to wait."""
        if self.done() or (pool.current() is None and _relay() is None):
            return timeout
        if self._finished is None:
            finished = self._finished = Event(self._target, chained=self._chained)
            self.add_done_callback(lambda _: finished.set())
        self._finished.wait(timeout)
        return 0

    def fail_in_child(self) -> None:
        """The lock, waiters and callbacks belong to threads of the parent process."""
        self._condition = threading.Condition()
        self._waiters.clear()
        self._done_callbacks: list[Any] = []
        if not self.done():
            self.set_exception(UnknownOutcome(
                "the ask was made before a fork, so its reply goes to the parent process"))


# Each open ask with its client, which must not be collected, and so closed, before the reply.
OPEN_ASKS: dict[AskFuture, object] = {}


def _fail_inherited_asks() -> None:
    while OPEN_ASKS:
        OPEN_ASKS.popitem()[0].fail_in_child()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_fail_inherited_asks)
