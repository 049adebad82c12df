"""Reports failed recoveries, which a watch repeats many times a second."""

from __future__ import annotations

import logging
import threading
import traceback

from .. import clock, replies

LOG = logging.getLogger("shardbus")

_QUIET_SECONDS = 60
_MAX_REMEMBERED = 1000


class RecoveryLog:
    """Logs each failure of an entity once a minute. Any thread may call it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._seen: set[int] = set()
        self._until = 0.0

    def report(self, entity: str, error: BaseException) -> None:
        key = hash((entity, replies.describe(error)))
        with self._lock:
            if clock.now() >= self._until:
                self._seen, self._until = set(), clock.now() + _QUIET_SECONDS
            if key in self._seen or len(self._seen) >= _MAX_REMEMBERED:
                return
            self._seen.add(key)
        ours = all(frame.f_globals.get("__name__", "").startswith("shardbus.")
                   for frame, _ in traceback.walk_tb(error.__traceback__))
        LOG.error("%s: recovery failed: %r", entity, error, exc_info=None if ours else error)
