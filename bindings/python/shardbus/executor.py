"""Runs application code: coroutines on one event loop, everything else on handler threads."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import enum
import inspect
import threading
from collections.abc import Callable, Hashable
from concurrent.futures import Future
from typing import Any

from .event_loop import HandlerLoop
from .gate import Gate
from .pool import Pool
from .scope import Scope


class Place(enum.Enum):
    THREAD = enum.auto()
    LOOP = enum.auto()
    ANY = enum.auto()  # wherever the previous step ended


# A step receives the previous step's result, awaited if that is awaitable.
Step = tuple[Place, Callable[[Any], Any]]


class Job:
    """Steps that run in sequence with the same context variables, until one raises."""

    __slots__ = ("key", "steps", "failed", "variables", "urgent", "pinned", "value", "admit",
                 "done", "scope")

    admit: Callable[[], bool] | None
    done: Callable[[Any], None]

    def __init__(self, key: Hashable, steps: list[Step], failed: Callable[[BaseException], Any],
                 variables: contextvars.Context, urgent: bool, pinned: Callable[[], bool],
                 scope: Scope | None) -> None:
        self.scope = scope
        self.key = key
        self.steps = steps
        self.failed = failed
        self.variables = variables
        self.urgent = urgent  # must run even if all handler threads are stuck
        self.pinned = pinned  # if true, coroutines run on the handler thread, each in a new loop
        self.value: Any = None

    def may_run(self, runner: object) -> bool:
        admit, self.admit = self.admit, None
        if admit is not None and not admit():
            return False
        if self.scope is not None:
            self.scope.runner = runner
        return True

    def fail(self, error: BaseException) -> None:
        result = None
        try:
            result = self.failed(error)
        finally:
            self.done(result)


_PLAIN = frozenset({type(None), bool, int, float, str, bytes, list, dict})


def _awaitable(value: object) -> bool:
    return type(value) not in _PLAIN and inspect.isawaitable(value)


class Executor:
    """Knows nothing of messages or their order. All public methods are thread-safe."""

    def __init__(self, pool: Pool, loop: HandlerLoop) -> None:
        self._pool = pool
        self._loop = loop
        self._closed = False
        self._unstarted: dict[asyncio.Task[None], Job] = {}  # used on the loop only

    def run(self, job: Job, admit: Callable[[], bool],
            done: Callable[[Any], None]) -> Future[Any] | None:
        """Schedules a job. Returns its entry in the thread queue, if it has one.

        `admit` is called just before the first step; if it returns false, the job is dropped.
        Otherwise `done` is called once, with the last step's result or that of `job.failed`.
        """
        job.admit, job.done = admit, done
        place = job.steps[0][0]
        if place is Place.THREAD:
            return self._to_thread(job)
        if place is Place.LOOP:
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
            return self._pool.submit(self._run_on_thread, job, key=job.key, urgent=job.urgent)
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
            while job.steps and job.steps[0][0] is not Place.LOOP and not _awaitable(job.value):
                job.value = job.variables.run(job.steps.pop(0)[1], job.value)
            while job.steps and job.pinned():
                if _awaitable(job.value):
                    job.value = job.variables.run(asyncio.run, asyncio.wait_for(job.value, None))
                job.value = job.variables.run(job.steps.pop(0)[1], job.value)
        except BaseException as error:
            job.variables.run(job.fail, error)
            return
        if job.steps:
            self._to_loop(job)
        else:
            job.done(job.value)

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
        task.add_done_callback(self._respawn)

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
                if not job.steps or job.steps[0][0] is Place.THREAD:
                    break
                job.value = job.steps.pop(0)[1](job.value)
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
            job.done(job.value)
