"""The event loop of a worker's coroutines: the application's, or one on a thread of its own."""

from __future__ import annotations

import asyncio
import contextvars
import decimal
import logging
import threading
import weakref
from collections.abc import Coroutine
from typing import Any

from .. import tracing
from ..concurrency import blocking
from ..concurrency.gate import Gate
from ..concurrency.inbox import Inbox
from ..concurrency.loop_relay import RELAYS, LoopRelay
from ..concurrency.scope import CHILD_TASK, SCOPE, held_gate
from ..error_table import HandlerFailed
from .background import Work
from .blocking_calls import FollowedCalls

LOG = logging.getLogger("shardbus")

CLEANUP_SECONDS = 0.25  # how long stopping waits for cancelled tasks


def handler_variables() -> contextvars.Context:
    """Returns the caller's context variables, for entities, with the default decimal context."""
    variables = contextvars.Context()
    for variable, value in contextvars.copy_context().items():
        if not isinstance(value, decimal.Context):
            variables.run(variable.set, value)
    variables.run(blocking.IN_HANDLER.set, True)
    variables.run(SCOPE.set, None)
    variables.run(CHILD_TASK.set, None)
    variables.run(tracing.leave_trace)
    return variables


async def _run_child(coroutine: Coroutine[Any, Any, Any], gate: Gate | None,
                     work: Work | None) -> Any:
    CHILD_TASK.set(weakref.ref(asyncio.current_task()))
    steps: Any = coroutine if work is None else work.follow(coroutine)
    try:
        return await (steps if gate is None else gate.guard(steps))
    except SystemExit as error:
        raise HandlerFailed(f"SystemExit: {error} in a task of a handler; "
                            "raise an exception instead") from error


class _TaskFactory:
    """Makes a handler's tasks share its gate, and keeps their `sys.exit` from stopping the loop."""

    def __init__(self, previous: Any) -> None:
        self.previous = previous
        self.users = 0

    def plain(self, loop: asyncio.AbstractEventLoop, coroutine: Any, **options: Any) -> Any:
        if self.previous is None:
            return asyncio.Task(coroutine, loop=loop, **options)
        return self.previous(loop, coroutine, **options)

    def __call__(self, loop: asyncio.AbstractEventLoop, coroutine: Any, /, **options: Any) -> Any:
        if not blocking.IN_HANDLER.get() or not asyncio.iscoroutine(coroutine):
            return self.plain(loop, coroutine, **options)
        work = scope.own_work() if (scope := SCOPE.get()) else None
        task = self.plain(loop, _run_child(coroutine, held_gate(), work), **options)
        if work is not None:
            work.add(task)
        task.add_done_callback(lambda _: coroutine.close())  # if it was cancelled before it ran
        return task


class HandlerLoop(Inbox):
    """Given a loop, it must be constructed on that loop. Several workers may share one."""

    def __init__(self, loop: asyncio.AbstractEventLoop | None) -> None:
        super().__init__(loop or asyncio.new_event_loop())
        factory = self.loop.get_task_factory()
        self._factory = factory if isinstance(factory, _TaskFactory) else _TaskFactory(factory)
        self._factory.users += 1
        self.loop.set_task_factory(self._factory)
        FollowedCalls.attach(self.loop)
        self.has_queue = False  # turns wait for a task
        self.tasks: set[asyncio.Task[None]] = set()  # running handlers; `close` cancels them
        RELAYS.setdefault(self.loop, LoopRelay()).users.add(self)
        self._closed: asyncio.Future[None] = self.loop.create_future()
        self._thread: threading.Thread | None = None
        if loop is None:
            self._thread = threading.Thread(target=self._run, name="shardbus-loop", daemon=True)
            self._thread.start()

    def close(self) -> None:
        self.post(self._detach)
        if self._thread is not None and self._thread is not threading.current_thread():
            self._thread.join(CLEANUP_SECONDS)

    def _detach(self) -> None:
        if self._closed.done():
            return
        self._closed.set_result(None)
        for task in self.tasks:
            task.cancel()
        FollowedCalls.detach(self.loop)
        self._factory.users -= 1
        if not self._factory.users and self.loop.get_task_factory() is self._factory:
            self.loop.set_task_factory(self._factory.previous)

    def _run(self) -> None:
        loop = self.loop
        asyncio.set_event_loop(loop)
        while not self._closed.done():
            try:
                loop.run_until_complete(self._closed)
            except (SystemExit, KeyboardInterrupt, RuntimeError):
                LOG.exception("a callback tried to stop the worker's event loop; use Worker.stop")
        tasks = asyncio.all_tasks(loop)
        for task in tasks - self.tasks:
            task.cancel()
        loop.run_until_complete(asyncio.gather(*tasks, return_exceptions=True))
        loop.run_until_complete(loop.shutdown_asyncgens())
        loop.close()
