"""Limits a worker's open asks, so that it always has credit left for replies.

A node without the `calls` feature renews a session's credit only while open asks hold at most half
of it. Replies need the same credit, so a worker that exceeded that share with asks to its own
entities would deadlock.
"""

from __future__ import annotations

import asyncio
import collections
import math
from collections.abc import Callable, Hashable

from .. import clock
from ..error_table import Expired, Overloaded

MAX_WAITING = 65536
SENDING_SECONDS = 0.002  # with less time left, an ask would expire on its way to the socket


class AskLimit:
    """A semaphore for one event loop, in which no group can take all slots.

    A group (entity type and method) gets at most half of the slots that the others leave, so the
    first level of a call chain cannot starve the next.
    """

    def __init__(self, capacity: Callable[[], int]) -> None:
        self._capacity = capacity
        self._open: collections.Counter[Hashable] = collections.Counter()
        self._queues: dict[Hashable, collections.OrderedDict[asyncio.Future[bool], None]] = {}
        self._total = self._waiting = 0

    async def acquire(self, group: Hashable, timeout: float | None) -> None:
        """Waits for a slot, first come first served within the group."""
        if group not in self._queues and self._take(group):
            return
        if self._waiting >= MAX_WAITING:
            raise Overloaded(f"{self._waiting} asks are waiting to be sent; await some first")
        loop = asyncio.get_running_loop()
        granted: asyncio.Future[bool] = loop.create_future()
        queue = self._queues.setdefault(group, collections.OrderedDict())
        queue[granted] = None
        self._waiting += 1
        timer = None if timeout is None else loop.call_later(timeout, _deny, granted)
        ends = math.inf if timeout is None else clock.now() + timeout
        try:
            if await granted:
                if clock.now() + SENDING_SECONDS < ends:
                    return
                self.release(group)  # the asks before it have used up its time
            raise Expired("not sent in time because of this worker's own limit of "
                          f"{self._capacity()} open asks, or half as many to one method; make "
                          "fewer at once, or raise the timeout or the node's client_credit")
        except asyncio.CancelledError:
            if not granted.cancelled() and granted.result():
                self.release(group)
            raise
        finally:
            if timer is not None:
                timer.cancel()
            self._waiting -= 1
            # Removed only now, so that a new ask cannot overtake one that is about to resume.
            del queue[granted]
            if not queue:
                del self._queues[group]
            self._grant()

    def release(self, group: Hashable) -> None:
        self._total -= 1
        self._open[group] -= 1
        if not self._open[group]:
            del self._open[group]
        self._grant()

    def _grant(self) -> None:
        for group, queue in self._queues.items():
            for granted in queue if self._has_room(group) else ():
                if not granted.done():
                    if not self._take(group):
                        break
                    granted.set_result(True)

    def _has_room(self, group: Hashable) -> bool:
        return self._open[group] < max(1, self._capacity() - self._total)

    def _take(self, group: Hashable) -> bool:
        if not self._has_room(group):
            return False
        self._open[group] += 1
        self._total += 1
        return True


def _deny(granted: asyncio.Future[bool]) -> None:
    if not granted.done():
        granted.set_result(False)
