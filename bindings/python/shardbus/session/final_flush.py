"""Sends or reports the pending tells when a client or its process ends."""

from __future__ import annotations

import atexit
import logging
import multiprocessing
import multiprocessing.util
import os
import sys
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING

from .. import clock
from .tell_ledger import TellLedger

if TYPE_CHECKING:
    from .link import Link

LOG = logging.getLogger("shardbus")

PATIENCE = 3.0  # seconds without progress after which the remaining tells are given up
POLL_SECONDS = 0.05
WARNING_SECONDS = 60.0

# Started and not ended. A forked child keeps its parent's, so that it never closes their sockets.
LINKS: set[Link] = set()
exiting = False


class FinalFlush:
    """Lasts while nodes keep confirming the tells that were accepted before it began.

    A node that is `responsive` but gives no credit applies backpressure, which is no stall.
    """

    def __init__(self, tells: TellLedger, responsive: Callable[[], bool] = lambda: False) -> None:
        self.done = threading.Event()
        self._tells = tells
        self._responsive = responsive
        self._flush = tells.begin_flush(self.done.set)
        self._left = tells.pending_in(self._flush)
        self.give_up_at = self._warn_at = clock.now() + PATIENCE

    def extend(self, now: float) -> None:
        """The user's deadline allows more time, so the next check finds no stall."""
        self.give_up_at = max(self.give_up_at, now + POLL_SECONDS)

    def stalled(self, now: float) -> bool:
        left = self._tells.pending_in(self._flush)
        if left < self._left:
            self._left, self.give_up_at = left, now + PATIENCE
            self._warn_at = max(self._warn_at, self.give_up_at)
        elif left and self._responsive():
            self.give_up_at = now + PATIENCE
            if now >= self._warn_at:
                self._warn_at = now + WARNING_SECONDS
                LOG.warning("waiting for the node to take %d more tell(s) before closing; "
                            "Ctrl-C gives up", left)
        return now >= self.give_up_at


def flush_for_exit(*links: Link) -> None:
    """Leaves working links open, because exit handlers that run later may still use them."""
    flushes = [(link, FinalFlush(link.queue.tells, link.worth_waiting)) for link in links]
    try:
        for _, flush in flushes:
            # The threads of a finalizing interpreter no longer run.
            while not (sys.is_finalizing() or flush.done.wait(POLL_SECONDS)
                       or flush.stalled(clock.now())):
                pass
    finally:
        for link, flush in flushes:
            stalled = not flush.done.is_set()
            link.queue.tells.abandon("the process exits")
            if stalled:
                link.abort()


def _at_exit() -> None:
    global exiting
    exiting = True
    flush_for_exit(*(link for link in LINKS.copy() if link.runs()))


def _after_fork() -> None:
    global exiting
    exiting = False
    for link in LINKS:
        link.inbox = None  # so that the next awaited ask notices the fork


def _register_in_child(_: object = None) -> None:
    """A child of multiprocessing ends with os._exit, which skips atexit."""
    multiprocessing.util.Finalize(None, _at_exit, exitpriority=0)


atexit.register(_at_exit)
multiprocessing.util.register_after_fork(_at_exit, _register_in_child)
if multiprocessing.parent_process() is not None:
    _register_in_child()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
