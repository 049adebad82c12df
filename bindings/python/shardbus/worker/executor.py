"""Runs application code: coroutines on one event loop, everything else on handler threads."""

from __future__ import annotations

import asyncio
import collections
import contextvars
import sys
import threading
import types
import weakref
from collections.abc import Coroutine, Generator
from typing import Any

from ..concurrency.gate import Gate
from ..concurrency.pool import Item, Pool
from ..session.link import Link
from .event_loop import HandlerLoop
from .job import LOOP, THREAD, Job, Ticket, awaitable

BATCH = 256  # jobs per task, so that I/O and timers are not starved
# Without reference counts, no two results are equal, so no task is used twice.
_references = getattr(sys, "getrefcount", lambda _: object())


class Executor:
    """Knows nothing of messages or their order. All public methods are thread-safe.

    Most coroutines never suspend, and a task costs more than they do. So one task runs job after
    job, until one of them suspends, blocks or keeps the task. Each remaining job then gets its own.
    """

    def __init__(self, pool: Pool, loop: HandlerLoop, link: Link) -> None:
        self._pool = pool
        self._loop = loop
        self._link = link
        self.cover_for = pool.cover_for
        self.withdraw = pool.discard  # frees the queue entry of a job that will not be admitted
        self._closed = self._scheduled = False
        self._for_loop: collections.deque[Job] = collections.deque()

    def run(self, job: Job, ticket: Ticket) -> Item | None:
        """Schedules a job. Returns its entry in the thread queue, if it has one."""
        job.ticket = ticket
        place = job.steps[0][0]
        if place is THREAD:
            return self._to_thread(job)
        if place is LOOP:
            self._to_loop(job)
        else:
            job.variables.run(self._run_sync, job)
        return None

    def close(self) -> None:
        """Cancels running coroutines. Threads cannot be interrupted and are abandoned."""
        self._closed = True
        self._pool.stop()
        self._loop.close()

    # --- on threads ---

    def _to_thread(self, job: Job) -> Item | None:
        return self._pool.post(self._run_on_thread, job, job.subject.key, job.urgent)

    def _run_on_thread(self, job: Job) -> None:
        gate = job.scope.gate if job.scope else None
        if gate is not None:
            gate.acquire()
        try:
            job.variables.run(self._run_sync, job)
        finally:
            if gate is not None:
                gate.release()

    def _run_sync(self, job: Job) -> None:
        if not job.may_run(threading.get_ident()):
            return
        steps = job.steps
        try:
            while steps and steps[0][0] is not LOOP and not awaitable(job.value):
                job.value = steps.pop(0)[1](job)
            while steps and job.subject.pinned:
                if awaitable(job.value):
                    job.value = asyncio.run(asyncio.wait_for(job.value, None))
                job.value = steps.pop(0)[1](job)
        except BaseException as error:
            job.fail(error)
            return
        if steps:
            job.variables = contextvars.copy_context()  # this thread is still inside the original
            self._to_loop(job)
        else:
            job.ticket.done(job.value)

    # --- on the loop ---

    def _to_loop(self, job: Job) -> None:
        self._loop.jobs.add(job)
        self._for_loop.append(job)
        if not self._scheduled:
            self._scheduled = True
            self._loop.run(self._start_batch)

    def _start_batch(self) -> None:
        loop = self._loop.loop
        batch: collections.deque[Job] = collections.deque()
        self._link.invited = self._loop.driving_loop
        # Not through the task factory: an eager task would start inside the link's step.
        asyncio.Task(self._run_batch(batch), loop=loop)
        loop.call_soon(self._after_batch, batch)

    async def _run_batch(self, batch: collections.deque[Job]) -> None:
        task: Any = asyncio.current_task(self._loop.loop)
        batch += [self._for_loop.popleft() for _ in range(min(len(self._for_loop), BATCH))]
        alone = (_references(task), weakref.getweakrefcount(task))
        while batch and not self._closed:
            job = batch.popleft()
            steps, variables = self._steps_of(job), job.variables
            try:
                awaited = variables.run(steps.send, None)
            except StopIteration:
                if (task._must_cancel or task._callbacks
                        or (_references(task), weakref.getweakrefcount(task)) != alone):
                    return
            else:
                await _resume(steps, variables, awaited)
                return

    def _after_batch(self, batch: collections.deque[Job]) -> None:
        """Runs once the batch's task has ended or let go of the loop."""
        if batch:
            self._spawn(list(batch))
            batch.clear()
        self._scheduled = False
        while self._closed and self._for_loop:
            self._loop.jobs.discard(self._for_loop.popleft())
        if self._for_loop:
            self._scheduled = True
            self._start_batch()

    def _spawn(self, jobs: list[Job]) -> None:
        if self._closed:
            self._loop.jobs.difference_update(jobs)
        elif jobs:
            for job in jobs:
                job.has_task = False
                job.variables.run(asyncio.Task, self._steps_of(job), loop=self._loop.loop)
            # A task may be cancelled before it starts, as asyncio.run does at its end.
            self._loop.loop.call_soon(lambda: self._spawn([j for j in jobs if not j.has_task]))

    def _steps_of(self, job: Job) -> Coroutine[Any, Any, None]:
        gate = job.scope.gate if job.scope else None
        return self._run_async(job) if gate is None else self._run_guarded(job, gate)

    async def _run_guarded(self, job: Job, gate: Gate) -> None:
        job.has_task = True
        try:
            await gate.guard(self._run_async(job))
        except asyncio.CancelledError:  # while it waited for the gate, so it has not started
            self._spawn([job])

    async def _run_async(self, job: Job) -> None:
        task, steps = asyncio.current_task(self._loop.loop), job.steps
        assert task is not None
        job.has_task = True
        self._loop.tasks.add(task)
        try:
            if self._closed or not job.may_run(task):
                return
            while steps:
                if job.value is not None and awaitable(job.value):
                    job.value = await job.value
                if steps[0][0] is THREAD:
                    break
                job.value = steps.pop(0)[1](job)
        except GeneratorExit:
            raise
        except BaseException as error:
            job.fail(error)
            if self._loop.is_interrupt(error):
                raise
            return
        finally:
            self._loop.tasks.discard(task)
            self._loop.jobs.discard(job)
        if steps:
            job.variables = contextvars.copy_context()
            self._to_thread(job)
        else:
            job.ticket.done(job.value)


@types.coroutine
def _resume(steps: Coroutine[Any, Any, None], variables: contextvars.Context,
            awaited: Any) -> Generator[Any, None, None]:
    """Awaits the rest of a coroutine that has suspended, within its own context variables."""
    while True:
        thrown = None
        try:
            yield awaited
        except BaseException as error:
            thrown = error
        try:
            awaited = (variables.run(steps.send, None) if thrown is None
                       else variables.run(steps.throw, thrown))
        except StopIteration:
            return
