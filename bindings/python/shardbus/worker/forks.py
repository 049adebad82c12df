"""A process that a handler forks is no handler, and multiprocessing ends it with SIGTERM."""

from __future__ import annotations

import os
import signal
import threading

from ..concurrency import blocking
from ..concurrency.pool import leave_pool
from ..concurrency.scope import SCOPE

_FORKING = threading.local()


def interrupt(*_: object) -> None:
    """The worker's handler of SIGTERM."""
    raise KeyboardInterrupt


def _hold_sigterm() -> None:
    """Python discards a signal that reaches the inherited handler before the child's hooks."""
    _FORKING.holds = signal.getsignal(signal.SIGTERM) is interrupt and (
        signal.SIGTERM not in signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM]))


def _release_sigterm() -> None:
    if getattr(_FORKING, "holds", False):
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGTERM])


def _leave_worker() -> None:
    if signal.getsignal(signal.SIGTERM) is interrupt:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
    _release_sigterm()
    SCOPE.set(None)
    blocking.IN_HANDLER.set(False)
    leave_pool()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_hold_sigterm, after_in_parent=_release_sigterm,
                        after_in_child=_leave_worker)
