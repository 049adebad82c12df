"""Runs application code: coroutines on one event loop, everything else on handler threads."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import inspect
import threading
import types
from concurrent.futures import Future
from typing import Any

from .event_loop import HandlerLoop
from .gate import Gate
from .job import LOOP, THREAD, Job, Ticket
from .pool import Pool

_PLAIN = frozenset({type(None), bool, int, float, str, bytes, list, dict})


def _awaitable(value: object) -> bool:
    kind = type(value)
    return kind is types.CoroutineType or (kind not in _PLAIN and inspect.isawaitable(value))


class Executor:
    """Knows nothing of messages or their order. All public methods are thread-safe."""

    def __init__(self, pool: Pool, loop: HandlerLoop) -> None:
        self._pool = pool
        self._loop = loop
        self.cover_for = pool.cover_for
        self._closed = False
        self._no_variables = contextvars.Context()
        self._unstarted: dict[asyncio.Task[None], Job] = {}  # used on the loop only

    def run(self, job: Job, ticket: Ticket) -> Future[Any] | None:
        """Schedules a job. Returns its entry in the thread queue, if it has one."""
        job.ticket = ticket
        place = job.steps[0][0]
        if place is THREAD:
            return self._to_thread(job)
        if place is LOOP:
            self._to_loop(job)
        else:
            self._run_sync(job)
        return None

    def withdraw(self, entry: Future[Any]) -> None:
        """Frees the queue entry of a job that will not be admitted."""
        self._pool.discard(entry)

    def close(self) -> None:
        """Cancels running coroutines. Threads cannot be interrupted and are abandoned."""
        self._closed = True
        self._pool.stop()
        self._loop.close()

    def _to_loop(self, job: Job) -> None:
        self._loop.jobs.add(job)
        self._loop.post(self._spawn, job)

    def _to_thread(self, job: Job) -> Future[Any] | None:
        with contextlib.suppress(RuntimeError):  # stopped
            return self._pool.submit(self._run_on_thread, job, key=job.subject.key,
                                     urgent=job.urgent)
        return None

    def _run_on_thread(self, job: Job) -> None:
        gate = job.scope.gate if job.scope else None
        if gate is None:
            self._run_sync(job)
            return
        gate.acquire()
        try:
            self._run_sync(job)
        finally:
            gate.release()

    def _run_sync(self, job: Job) -> None:
        if not job.may_run(threading.get_ident()):
            return
        try:
            while job.steps and job.steps[0][0] is not LOOP and not _awaitable(job.value):
                job.value = job.variables.run(job.steps.pop(0)[1], job)
            while job.steps and job.subject.pinned:
                if _awaitable(job.value):
                    job.value = job.variables.run(asyncio.run, asyncio.wait_for(job.value, None))
                job.value = job.variables.run(job.steps.pop(0)[1], job)
        except BaseException as error:
            job.variables.run(job.fail, error)
            return
        if job.steps:
            self._to_loop(job)
        else:
            job.ticket.done(job.value)

    def _spawn(self, job: Job) -> None:
        if self._closed:
            self._loop.jobs.discard(job)
            return
        # Not through the task factory: an eager task would start inside the inbox's batch.
        gate = job.scope.gate if job.scope else None
        steps = self._run_async(job) if gate is None else self._run_guarded(job, gate)
        task = job.variables.run(asyncio.Task, steps, loop=self._loop.loop)
        self._loop.tasks.add(task)
        self._unstarted[task] = job
        task.add_done_callback(self._respawn, context=self._no_variables)

    def _respawn(self, task: asyncio.Task[None]) -> None:
        """Replaces a task that was cancelled before it started, as asyncio.run does at its end."""
        self._loop.tasks.discard(task)
        self._spawn(self._unstarted.pop(task))

    async def _run_guarded(self, job: Job, gate: Gate) -> None:
        await gate.guard(self._run_async(job))

    async def _run_async(self, job: Job) -> None:
        task = asyncio.current_task(self._loop.loop)
        assert task is not None
        task.remove_done_callback(self._respawn)
        del self._unstarted[task]
        try:
            if not job.may_run(task):
                return
            while True:
                if _awaitable(job.value):
                    job.value = await job.value
                if not job.steps or job.steps[0][0] is THREAD:
                    break
                job.value = job.steps.pop(0)[1](job)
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
        if job.steps:
            job.variables = contextvars.copy_context()
            self._to_thread(job)
        else:
            job.ticket.done(job.value)
