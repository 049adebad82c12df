"""Finds out whether one asyncio task is waiting for another.

Before Python 3.14 there is no public interface for this, so it follows the done callbacks that
asyncio's own functions install. Anything it does not recognise counts as not waiting.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
from collections.abc import Iterator
from typing import Any


def waits_for(waiter: object, task: object) -> bool:
    pending, seen = [task], {task}
    while pending:
        future = pending.pop()
        if future is waiter:
            return True
        for callback, _ in getattr(future, "_callbacks", None) or ():
            for target in _woken_by(callback):
                # as_completed wakes its caller through a queue.
                for woken in tuple(getattr(target, "_getters", (target,))):
                    if asyncio.isfuture(woken) and woken not in seen:
                        seen.add(woken)
                        pending.append(woken)
    return False


def _woken_by(callback: Any) -> Iterator[object]:
    owner = getattr(callback, "__self__", None)
    module = getattr(getattr(callback, "func", callback), "__module__", None)
    if isinstance(owner, asyncio.Task):  # await
        yield owner
    elif module not in ("asyncio.tasks", "asyncio.taskgroups"):
        return
    elif isinstance(callback, functools.partial):  # wait_for
        yield from callback.args
    elif owner is not None:  # TaskGroup; as_completed since Python 3.13
        yield getattr(owner, "_parent_task", None) or getattr(owner, "_done", None)
    else:  # gather, shield, wait, as_completed
        for index, name in enumerate(callback.__code__.co_freevars):
            if name in ("outer", "waiter", "done"):
                with contextlib.suppress(ValueError):  # an empty cell
                    yield callback.__closure__[index].cell_contents
