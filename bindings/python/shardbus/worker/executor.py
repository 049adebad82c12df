"""Runs application code: coroutines on one event loop, everything else on handler threads."""

from __future__ import annotations

import asyncio
import collections
import enum
import sys
import threading
import types
import weakref
from collections.abc import Generator
from typing import TYPE_CHECKING, Any

from .. import clock
from ..concurrency.pool import Pool
from ..session.link import Link
from .event_loop import HandlerLoop

if TYPE_CHECKING:
    from .turn import Turn


class Place(enum.Enum):
    THREAD = enum.auto()
    LOOP = enum.auto()
    LINK = enum.auto()  # for work that needs neither


THREAD, LOOP, LINK = Place  # faster to look up
MOVING, ENDED = object(), object()
BATCH = 256  # turns per iteration of the loop, so that I/O and timers are not starved
SLICE_SECONDS = 0.002  # of consecutive turns; then their results leave, and aborts are read
# Without reference counts, no two results are equal, so no task is used twice.
_references = getattr(sys, "getrefcount", lambda _: object())

Steps = Generator[Any, None, Any]


class Executor:
    """Drives each turn's coroutine in its own context variables. Public methods are thread-safe.

    The coroutine yields MOVING to go on at its turn's new `place`.

    Most coroutines never suspend, and a task costs more than they do. So a task runs turn after
    turn, until one of them suspends, blocks or keeps the task. New tasks then take the rest.

    When a turn ends and its entity has more, the same task or thread does the link's work for it.
    That starts the next turn of the run, by the same rules as always.
    """

    def __init__(self, threads: int, loop: HandlerLoop, link: Link) -> None:
        self.pool = Pool(threads, "shardbus-entity", self._run_on_thread, self._run_on_extra_thread,
                         lambda turn: turn.release())
        self._loop = loop
        self._link = link
        self._closed = False
        self._budget = 0  # turns that may still start in this iteration
        self._for_loop: collections.deque[Turn] = collections.deque()

    def release_if_elsewhere(self, turn: Turn) -> None:
        if turn.holds_slot and turn.place is not turn.pool:
            if turn.place is LOOP:
                turn.release()
            elif turn.place is THREAD:
                # Only a loop that is free has a slot to give. By then, most constructors are done.
                self._loop.post(lambda: turn.release() if turn.place is THREAD else None)

    def run(self, turn: Turn) -> None:
        if turn.place is LOOP:
            self._for_loop.append(turn)
            if not self._loop.has_queue:
                self._loop.has_queue = True
                self._loop.run(self._add_tasks, 1)
        elif turn.place is THREAD:
            guest = self._link.guest
            if guest is not None and guest[-1] is turn.slot and turn.paused is None:
                guest.append(turn)  # only the guest itself can be starting a turn
            else:
                self.pool.post(turn, turn.subject.key, turn.urgent)
        else:
            self._run_here(turn)

    def close(self) -> None:
        """Cancels running coroutines. Threads cannot be interrupted and are abandoned."""
        self._closed = True
        self.pool.stop()
        self._loop.close()

    def _run_on_thread(self, turn: Turn) -> None:
        link, until = self._link, clock.now() + SLICE_SECONDS
        more = False
        try:
            while True:
                self._run_here(turn)
                if not (turn.slot.queue and 0 < turn.ended < until):
                    more = turn.ended < until and self.pool.has_queue
                    return
                guest: list[Any] = [turn.slot]  # `run` adds the next turn
                link.run_calls_here(guest)
                if len(guest) == 1:
                    return
                turn = guest[1]
                link.wake_soon()
        finally:
            if more:
                link.wake_soon()
            else:
                link.wake()

    def _run_on_extra_thread(self, turn: Turn) -> None:
        if turn.pool is THREAD:
            turn.release()
        try:
            self._run_here(turn)
        finally:
            self._link.wake()

    def _run_here(self, turn: Turn) -> None:
        thread = threading.get_ident()
        if turn.enter(thread, thread) is MOVING:
            self._move(turn)

    def _move(self, turn: Turn) -> None:
        turn.runner = MOVING
        self.release_if_elsewhere(turn)
        self.run(turn)

    def _add_tasks(self, count: int) -> None:
        """Runs again once its tasks have ended or let go of the loop, until the queue is empty."""
        loop = self._loop
        loop.has_queue = False  # before looking, so that another thread's turn is not missed
        if self._closed or not self._for_loop:
            return
        loop.has_queue, self._budget = True, BATCH
        self._link.invited = loop
        for _ in range(count := min(count, len(self._for_loop), BATCH)):
            # Not through the task factory: an eager task would start inside the link's step.
            asyncio.Task(self._run_turns(), loop=loop.loop)
        loop.loop.call_soon(lambda: self._add_tasks(8 * count if self._budget else count))

    async def _run_turns(self) -> None:
        task: Any = asyncio.current_task(self._loop.loop)
        self._loop.tasks.add(task)
        queue, alone = self._for_loop, (_references(task), weakref.getweakrefcount(task))
        name, link, until = task.get_name(), self._link, clock.now() + SLICE_SECONDS
        ready, thread = getattr(self._loop.loop, "_ready", ()), threading.get_ident()
        safe = link.is_driven_by(self._loop.loop)  # from signals
        try:
            while queue and self._budget and not self._closed:
                self._budget -= 1
                turn, callbacks = queue.popleft(), len(ready)
                awaited = turn.enter(task, thread)
                if awaited is not ENDED:
                    return await self._resume(turn, awaited)
                if turn.ended >= until:
                    self._budget = 0
                # The tasks that a handler has started or woken go before the entity's next turn.
                elif turn.slot.queue and len(ready) == callbacks and (
                        safe or (safe := self._loop.may_drive())):
                    link.run_calls_here()
                if not link.awake:
                    if link.is_driven_by(self._loop.loop):
                        link.wake()
                    else:
                        link.wake_soon()
                if (task._must_cancel or task._callbacks or task.get_name() != name
                        or (_references(task), weakref.getweakrefcount(task)) != alone):
                    return
        except asyncio.CancelledError:  # while it waited for its gate, so it has not begun
            self.run(turn)
        finally:
            self._loop.tasks.discard(task)
            link.wake()

    @types.coroutine
    def _resume(self, turn: Turn, awaited: Any) -> Generator[Any]:
        assert turn.paused is not None
        (steps, variables), turn.paused = turn.paused, None
        while awaited is not MOVING:
            turn.waits(releases=True)
            thrown = None
            try:
                yield awaited
            except BaseException as error:
                thrown = error
            turn.awaited = thrown or awaited
            try:
                awaited = (variables.run(next, steps, ENDED) if thrown is None
                           else variables.run(steps.throw, thrown))
            except StopIteration:
                return
            if awaited is ENDED:
                return
        turn.paused = steps, variables
        self._move(turn)
