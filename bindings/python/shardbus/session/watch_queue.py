"""Passes the asks of watches to the session a few at a time.

One change or lost connection makes all watches ask at once. In the send queue, they would leave no
capacity for the application's own calls.
"""

from __future__ import annotations

import collections
import heapq
import math
import threading
from typing import TYPE_CHECKING

from .. import clock
from ..error_table import Stopped
from .watch_feed import Listener, WatchFeed

if TYPE_CHECKING:
    from .link import Link

RETRY_PAUSE = 0.1
MAX_UNSENT = 64


class WatchQueue:
    """Holds at most one entry for each watch."""

    def __init__(self, link: Link) -> None:
        self.used = self.closed = False
        self._link = link
        self._share = max(1, min(MAX_UNSENT, link.session.settings.max_waiting // 8))
        self._lock = threading.RLock()  # a signal handler or a finalizer may close a watch
        self._due: collections.OrderedDict[WatchFeed, Listener] = collections.OrderedDict()
        self._paused: list[tuple[float, int, WatchFeed, Listener]] = []  # a heap
        self._unsent: list[WatchFeed] = []  # in the session, without credit or a connection

    # --- from any thread ---

    def add(self, feed: WatchFeed, listener: Listener) -> None:
        with self._lock:
            if not self.closed:
                self._due[feed], self.used = listener, True
                self._link.wake()
                return
        listener.ended(Stopped("the client is closed"))

    def discard(self, feed: WatchFeed) -> None:
        with self._lock:
            self._due.pop(feed, None)

    # --- on the link's thread ---

    def add_after_pause(self, feed: WatchFeed, listener: Listener, advised: float) -> None:
        due = clock.now() + max(RETRY_PAUSE, advised)
        heapq.heappush(self._paused, (due, id(feed), feed, listener))

    def next_deadline(self) -> float:
        return self._paused[0][0] if self._paused else math.inf

    def send(self, now: float) -> bool:
        """Returns whether more could be sent at once."""
        while self.next_deadline() <= now:
            self.add(*heapq.heappop(self._paused)[2:])
        if not self._due:
            return False
        self._unsent = [feed for feed in self._unsent if feed.is_unsent]
        for _ in range(self._share - len(self._unsent)):
            try:
                with self._lock:
                    feed, listener = self._due.popitem(last=False)
            except KeyError:
                return False
            feed.send(listener, now)
            if feed.is_unsent:
                self._unsent.append(feed)
        return len(self._unsent) < self._share

    def close(self) -> None:
        """Ends the watches that wait here, so that the final flush does not wait for them."""
        with self._lock:
            self.closed = True
            due, self._due = self._due, collections.OrderedDict()
        for listener in (*due.values(), *(entry[3] for entry in self._paused)):
            listener.ended(Stopped("the client is closed"))
        self._paused.clear()
        while self._unsent:
            self._unsent.pop().close()
