"""A process that a handler forks is no handler, and multiprocessing ends it with SIGTERM."""

from __future__ import annotations

import os
import signal
import threading

from ..concurrency import blocking
from ..concurrency.pool import leave_pool
from ..concurrency.scope import SCOPE
from ..session.final_flush import LINKS

_FORKING = threading.local()


def interrupt(*_: object) -> None:
    """The worker's handler of SIGTERM."""
    raise KeyboardInterrupt


def _is_for_worker() -> bool:
    """Other threads count too: a process pool replaces its children from a thread of its own."""
    return blocking.IN_HANDLER.get() or (
        threading.current_thread() is not threading.main_thread()
        and any(link.session.settings.role == "worker" and link.runs() for link in [*LINKS]))


def _hold_sigterm() -> None:
    """Python discards a signal that reaches the inherited handler before the child's hooks."""
    handler = signal.getsignal(signal.SIGTERM)
    _FORKING.resets = handler is interrupt or (callable(handler) and _is_for_worker())
    _FORKING.holds = _FORKING.resets and (
        signal.SIGTERM not in signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM]))


def _release_sigterm() -> None:
    if getattr(_FORKING, "holds", False):
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGTERM])


def _leave_worker() -> None:
    if getattr(_FORKING, "resets", False):
        signal.set_wakeup_fd(-1)  # or the parent's event loop would act on the child's signals
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
    _release_sigterm()
    SCOPE.set(None)
    blocking.IN_HANDLER.set(False)
    leave_pool()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_hold_sigterm, after_in_parent=_release_sigterm,
                        after_in_child=_leave_worker)
