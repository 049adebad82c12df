"""Keeps an event loop running while one of its tasks is inside a blocking ask.

The reply may depend on another handler on the same loop. Running the loop recursively would
deadlock when a later handler waits for an earlier one, which is beneath it on the stack. So the
blocked task keeps its thread, and a temporary thread runs the loop. Threads take turns: only one
runs callbacks at any time.

asyncio has no public interface for this. All uses of its internals are in this module.
"""

from __future__ import annotations

import asyncio
import collections
import contextvars
import sys
import threading
import weakref
from collections.abc import Callable
from typing import Any

MAX_BLOCKED = 1024  # tasks; a further blocking ask blocks the loop

RELAYS: weakref.WeakKeyDictionary[Any, LoopRelay] = weakref.WeakKeyDictionary()


class LoopRelay:
    def __init__(self) -> None:
        self.users: weakref.WeakSet[Any] = weakref.WeakSet()  # the HandlerLoop of each worker
        self.warned = False
        self._turns: collections.deque[threading.Event] = collections.deque()
        self._temporary: set[int] = set()
        self._blocked = 0
        self._escaped: BaseException | None = None

    def block(self, loop: Any, wait: Callable[[], bool]) -> bool:
        """Calls `wait` from a task of `loop`; the loop keeps running if that is possible."""
        task = asyncio.current_task(loop)
        supported = all(hasattr(loop, name) for name in ("_run_once", "_ready", "_thread_id"))
        if task is None or not supported or self._blocked >= MAX_BLOCKED:
            return wait()
        pending = len(loop._ready)
        self._blocked += 1
        asyncio.tasks._leave_task(loop, task)
        try:
            self._pass_turn(loop)
            try:
                return wait()
            finally:
                turn = threading.Event()
                self._turns.append(turn)
                self._request_turn(loop)
                self._take_turn(loop, turn, pending)
        finally:
            asyncio.tasks._enter_task(loop, task)
            self._blocked -= 1

    def _pass_turn(self, loop: Any) -> None:
        if self._turns:
            self._turns.popleft().set()
        else:
            threading.Thread(target=self._run_loop, args=(loop, sys.get_asyncgen_hooks()),
                             name="shardbus-loop-relay", daemon=True).start()

    def _request_turn(self, loop: Any) -> None:
        loop.call_soon_threadsafe(self._offer_turn, loop, context=contextvars.Context())

    def _take_turn(self, loop: Any, turn: threading.Event, pending: int) -> None:
        while not turn.is_set():
            try:
                turn.wait()
            except BaseException as error:  # from a signal; another thread still has the loop
                self._escaped = error
        loop._thread_id = threading.get_ident()
        # The interrupted iteration still pops the callbacks that it counted when it began.
        filler = asyncio.Handle(int, (), loop)
        filler.cancel()
        loop._ready.extend([filler] * (pending - len(loop._ready)))
        if self._turns or self._escaped is not None:
            self._request_turn(loop)

    def _offer_turn(self, loop: Any) -> None:
        """Pauses the loop's own thread. A temporary thread ends after this iteration instead."""
        if threading.get_ident() in self._temporary:
            return
        if self._turns:
            pending, turn = len(loop._ready), threading.Event()
            self._turns.append(turn)
            self._pass_turn(loop)
            self._take_turn(loop, turn, pending)
        error, self._escaped = self._escaped, None
        if error is not None:
            raise error

    def _run_loop(self, loop: Any, hooks: Any) -> None:
        loop._thread_id = threading.get_ident()
        self._temporary.add(threading.get_ident())
        asyncio._set_running_loop(loop)
        sys.set_asyncgen_hooks(*hooks)
        while not self._turns:
            try:
                loop._run_once()
            except BaseException as error:  # SystemExit belongs on the loop's own thread
                self._escaped = error
        asyncio._set_running_loop(None)
        self._temporary.discard(threading.get_ident())
        self._pass_turn(loop)
