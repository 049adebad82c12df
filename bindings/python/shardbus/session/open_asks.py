"""The asks of one session that have not ended: correlations, deadlines and buffered bytes. Pure."""

from __future__ import annotations

import heapq
import itertools
import math
from collections.abc import Iterable
from typing import Any

from ..call import Call
from ..error_table import Expired, Timeout
from ..errors import ShardbusError

# How much longer we wait than the node was told, so that its own `timeout` can arrive.
GRACE = 0.1
STALE_DEADLINES = 1024  # deadlines of ended asks that a heap may hold beyond twice the open ones


class OpenAsks:
    """Ends each ask once. Asks are sent in the order of their correlations."""

    def __init__(self) -> None:
        self.unsent: dict[Any, Call] = {}
        self.unsent_bytes = 0  # of payloads
        # Each with the number of tells before it, which its answer confirms.
        self.sent: dict[Any, tuple[Call, int]] = {}
        self.newest = 0  # correlation
        # Most asks end long before their deadline, so they enter the heap only when the `soonest`
        # deadline of those outside it is due.
        self._deadlines: list[tuple[float, int]] = []  # heap of (time, correlation)
        self._watched = 0  # the newest correlation at that time
        self.soonest = math.inf

    def add(self, call: Call) -> int:
        """Returns the correlation."""
        self.newest += 1
        self.unsent[self.newest] = call
        self.unsent_bytes += len(call.payload)
        if call.deadline is not None and call.deadline < self.soonest:
            self.soonest = call.deadline
        return self.newest

    def pop(self, correlation: object) -> tuple[Any, int]:
        """Forgets an ask without ending it. Returns its call or None, and the tells before it."""
        if not isinstance(correlation, int):
            return None, 0
        if (call := self.unsent.pop(correlation, None)) is not None:
            self.unsent_bytes -= len(call.payload)
        return self.sent.pop(correlation, (call, 0))

    def move_sent(self, other: OpenAsks) -> None:
        """`other` must be new. It watches their deadlines from now on."""
        other.sent, other.newest, self.sent = self.sent, self.newest, {}
        other._watch_new()

    def fail(self, correlation: object, error: ShardbusError) -> bool:
        """False if there is no such ask."""
        call = self.pop(correlation)[0]
        if call is not None:
            call.done(None, error)
        return call is not None

    def fail_all(self, correlations: Iterable[int], kind: type[ShardbusError], text: str) -> None:
        for correlation in list(correlations):
            self.fail(correlation, kind(text))

    def next_deadline(self) -> float | None:
        soonest = min(self.soonest, self._deadlines[0][0]) if self._deadlines else self.soonest
        return None if soonest == math.inf else soonest + GRACE

    def _watch_new(self) -> None:
        self.soonest = math.inf
        for asks in (self.sent, self.unsent):
            for number in itertools.takewhile(self._watched.__lt__, reversed(asks)):
                deadline = (self.unsent.get(number) or self.sent[number][0]).deadline
                if deadline is not None:
                    heapq.heappush(self._deadlines, (deadline, number))
        self._watched = self.newest
        if len(self._deadlines) > 2 * (len(self.sent) + len(self.unsent)) + STALE_DEADLINES:
            self._deadlines = sorted(one for one in self._deadlines
                                     if one[1] in self.sent or one[1] in self.unsent)

    def expire(self, now: float, why_unsent: ShardbusError | None) -> None:
        if self.soonest + GRACE <= now:
            self._watch_new()
        while self._deadlines and self._deadlines[0][0] + GRACE <= now:
            number = heapq.heappop(self._deadlines)[1]
            self.fail(number, Timeout() if number in self.sent else why_unsent or Expired())
