"""The asks of one session that have not ended: correlations, deadlines and buffered bytes. Pure."""

from __future__ import annotations

import heapq
import math
from collections.abc import Callable
from typing import TYPE_CHECKING

from .. import wire
from ..error_table import Expired, Timeout
from ..errors import ShardbusError

if TYPE_CHECKING:
    from ..call import Call

# How much longer we wait than the node was told, so that its own `timeout` can arrive.
GRACE = 0.1
STALE_DEADLINES = 1024  # deadlines of ended asks that a heap may hold beyond twice the open ones


class Ask:
    __slots__ = ("call", "sent", "tells_before", "watched")

    def __init__(self, call: Call, sent: bool = False, tells_before: int = 0) -> None:
        self.call = call
        self.sent = sent
        self.tells_before = tells_before  # an answer confirms that the node has read so many tells
        self.watched = False  # its deadline, if any, is in the heap

    def end(self, payload: bytes | None, error: ShardbusError | None) -> None:
        assert self.call.done is not None
        self.call.done(payload, error)


class OpenAsks:
    def __init__(self) -> None:
        self.unsent_bytes = 0  # of payloads
        self._asks: dict[int, Ask] = {}
        self.next_correlation = 1
        # Most asks end long before their deadline, so they enter the heap only when the soonest
        # deadline of those outside it is due. Those are the last ones in `_asks`.
        self._deadlines: list[tuple[float, int]] = []  # heap of (time, correlation)
        self._soonest = math.inf

    def add(self, call: Call) -> int:
        """Returns the correlation."""
        self.unsent_bytes += len(call.payload)
        return self.register(Ask(call))

    def register(self, ask: Ask) -> int:
        """Gives the ask the `next_correlation`, and returns that."""
        correlation = self.next_correlation
        self.next_correlation = correlation % wire.MAX_INTEGER + 1
        self._asks[correlation] = ask
        deadline = ask.call.deadline
        if deadline is not None and deadline < self._soonest:
            self._soonest = deadline
        return correlation

    def get(self, correlation: int) -> Ask | None:
        return self._asks.get(correlation)

    def mark_sent(self, correlation: int, tells_before: int) -> None:
        ask = self._asks[correlation]
        ask.sent, ask.tells_before = True, tells_before
        self.unsent_bytes -= len(ask.call.payload)

    def any_sent(self) -> bool:
        return any(ask.sent for ask in self._asks.values())

    def pop(self, correlation: object) -> Ask | None:
        """Forgets an ask without ending it."""
        ask = self._asks.pop(correlation, None) if isinstance(correlation, int) else None
        if ask is not None and not ask.sent:
            self.unsent_bytes -= len(ask.call.payload)
        return ask

    def fail(self, correlation: object, error: ShardbusError) -> bool:
        """False if there is no such ask."""
        ask = self.pop(correlation)
        if ask is not None:
            ask.end(None, error)
        return ask is not None

    def fail_each(self, error_of: Callable[[Ask], ShardbusError | None]) -> int:
        """Returns how many it ended."""
        ended = 0
        for correlation, ask in list(self._asks.items()):
            error = error_of(ask)
            if error is not None:
                ended += self.fail(correlation, error)
        return ended

    def next_deadline(self) -> float | None:
        soonest = min(self._soonest, self._deadlines[0][0]) if self._deadlines else self._soonest
        return None if soonest == math.inf else soonest + GRACE

    def _watch_new(self) -> None:
        self._soonest = math.inf
        for correlation, ask in reversed(self._asks.items()):
            if ask.watched:
                break
            ask.watched = True
            if ask.call.deadline is not None:
                heapq.heappush(self._deadlines, (ask.call.deadline, correlation))
        if len(self._deadlines) > 2 * len(self._asks) + STALE_DEADLINES:
            self._deadlines = sorted(one for one in self._deadlines if one[1] in self._asks)

    def expire(self, now: float, why_unsent: ShardbusError | None) -> None:
        if self._soonest + GRACE <= now:
            self._watch_new()
        while self._deadlines and self._deadlines[0][0] + GRACE <= now:
            ask = self.pop(heapq.heappop(self._deadlines)[1])
            if ask is not None:
                ask.end(None, Timeout() if ask.sent else why_unsent or Expired())
