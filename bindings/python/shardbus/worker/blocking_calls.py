"""Follows the calls that handlers pass to executors, as `ctx.blocking` and `to_thread` do."""

from __future__ import annotations

import functools
import types
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from ..concurrency.scope import SCOPE


class FollowedCalls:
    """Wraps a loop's `run_in_executor` while workers use that loop.

    A turn learns when each call really ends, which the future of a cancelled call does not show.
    """

    def __init__(self, plain: Callable[..., Any]) -> None:
        self._plain = plain
        self._users = 0

    @staticmethod
    def attach(loop: Any) -> None:
        if not isinstance(loop.run_in_executor, FollowedCalls):
            loop.run_in_executor = FollowedCalls(loop.run_in_executor)
        loop.run_in_executor._users += 1

    @staticmethod
    def detach(loop: Any) -> None:
        if isinstance(wrapper := loop.run_in_executor, FollowedCalls):
            wrapper._users -= 1
            if not wrapper._users:
                loop.run_in_executor = wrapper._plain

    def __call__(self, executor: Any, func: Callable[..., Any], *args: Any) -> Any:
        turn: Any = SCOPE.get()
        work = turn and turn.own_work()
        counts = turn and turn.is_invoke and turn.subject.kind.limited
        if not (work or counts):
            return self._plain(executor, func, *args)
        if work and (executor is None or type(executor) is ThreadPoolExecutor):
            func, args = work.once(functools.partial(func, *args)), ()
        result, ended = (self._on_default(func, args) if executor is None
                         else self._on_executor(executor, func, args))
        if work:
            work.add(ended)
        if counts:
            if turn.blocking is None:
                turn.blocking = {}
            turn.blocking[ended] = result
            ended.add_done_callback(turn.blocking.pop)
        return result

    def _on_executor(self, executor: Any, func: Any, args: Any) -> tuple[Any, Future[Any]]:
        ended = executor.submit(func, *args)
        return self._plain(types.SimpleNamespace(submit=lambda _: ended), func), ended

    def _on_default(self, func: Any, args: Any) -> tuple[Any, Future[Any]]:
        """The loop does not reveal that executor."""
        ended: Future[None] = Future()

        def run() -> Any:
            if not ended.set_running_or_notify_cancel():
                return None
            try:
                return func(*args)
            finally:
                ended.set_result(None)

        result = self._plain(None, run)
        result.add_done_callback(lambda _: ended.cancel())
        return result, ended
