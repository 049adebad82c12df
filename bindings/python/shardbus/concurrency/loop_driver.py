"""Lets an event loop do a link's I/O, so that no message has to cross to another thread."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import os
import signal
import threading
import weakref
from collections.abc import Callable

WATCH_SECONDS = 0.01
SIGNALS = [one for one in signal.Signals
           if one.name in ("SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGALRM")]
_DEFERRING = ("asyncio", "uvloop", "uvicorn")  # their signal handlers leave the work to the loop


def raises_on_ctrl_c() -> bool:
    """True if KeyboardInterrupt can be raised at any point of the calling thread."""
    return (threading.current_thread() is threading.main_thread()
            and signal.getsignal(signal.SIGINT) is signal.default_int_handler)


def signals_interrupt() -> bool:
    """True if a signal handler may raise, or wait for a link, at any point of the main thread."""
    for handler in filter(callable, map(signal.getsignal, SIGNALS)):
        module = getattr(getattr(handler, "func", handler), "__module__", None)
        if str(module).partition(".")[0] not in _DEFERRING:
            return True
    return False


class LoopDriver:
    """One period in which a loop, instead of the link's thread, runs the link's steps.

    The thread only watches. It takes over as soon as the loop is idle, blocked or closed, so pings,
    timers and `def` handlers wait for a loop at most twice WATCH_SECONDS.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, descriptor: int,
                 step: Callable[[bool], bool]) -> None:
        # A copy, because the link may close its own before a blocked loop has let go of it.
        self._descriptor = os.dup(descriptor)
        self._close = weakref.finalize(self, os.close, self._descriptor)
        self._close.atexit = False  # type: ignore[misc, unused-ignore]
        self.loop = loop
        self._step = step  # returns whether another one is due
        self._stepping = threading.Lock()
        self._stepped = self._scheduled = self._timed = False
        self._ended = threading.Event()
        self._variables = contextvars.Context()
        self._pid = os.getpid()

    def watch(self, may_drive: Callable[[], bool]) -> None:
        """Called by the link's thread. Once it returns, the loop runs no further step."""
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self.loop.call_soon_threadsafe(self._attach, context=self._variables)
        while not self._ended.wait(WATCH_SECONDS):
            with self._stepping:
                if not self._stepped or not may_drive():
                    self.end()
                self._stepped = False
        with self._stepping, contextlib.suppress(RuntimeError):
            self.loop.call_soon_threadsafe(self._detach, context=self._variables)

    def end(self) -> None:
        """Returns the link to its thread. Any thread may call it."""
        if not self._ended.is_set():
            self._ended.set()

    def step_soon(self) -> bool:
        """Returns false unless it is called on the loop."""
        if asyncio._get_running_loop() is not self.loop or self._ended.is_set():
            return False
        if not self._scheduled:
            self._scheduled = True
            self.loop.call_soon(self._run, False, context=self._variables)
        return True

    def step_after(self, seconds: float) -> None:
        """Only on the loop. An earlier request stands."""
        if not self._timed:
            self._timed = True
            self.loop.call_later(seconds, self._run_timed, context=self._variables)

    def _run_timed(self) -> None:
        self._timed = False
        self._run()

    def _attach(self) -> None:
        if self._close.alive:
            self.loop.add_reader(self._descriptor, self._run)
            self._run()

    def _detach(self) -> None:
        if self._close.alive:
            self.loop.remove_reader(self._descriptor)
            self._close()

    def _run(self, readable: bool = True) -> None:
        self._scheduled &= readable
        if self._pid != os.getpid():  # the sockets belong to the parent
            return
        with self._stepping:
            if self._ended.is_set():
                return
            self._stepped = True
            if self._step(readable):
                self.step_soon()
