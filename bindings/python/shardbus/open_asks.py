"""The asks of one session that have not ended: correlations, deadlines and buffered bytes. Pure."""

from __future__ import annotations

import heapq
from collections.abc import Callable
from typing import TYPE_CHECKING

from . import wire
from .error_table import Expired, Timeout
from .errors import ShardbusError

if TYPE_CHECKING:
    from .session import Call

# How much longer we wait than the node was told, so that its own `timeout` can arrive.
GRACE = 0.1
STALE_DEADLINES = 1024  # deadlines of ended asks that a heap may hold beyond twice the open ones


class Ask:
    __slots__ = ("call", "sent", "tells_before")

    def __init__(self, call: Call) -> None:
        self.call = call
        self.sent = False
        self.tells_before = 0  # an answer confirms that the node has read this many tells

    def end(self, payload: bytes | None, error: ShardbusError | None) -> None:
        assert self.call.done is not None
        self.call.done(payload, error)


class OpenAsks:
    def __init__(self) -> None:
        self.unsent_bytes = 0  # of payloads
        self._asks: dict[int, Ask] = {}
        self._deadlines: list[tuple[float, int]] = []  # heap of (time, correlation)
        self._next_correlation = 1

    def add(self, call: Call) -> int:
        """Returns the correlation."""
        correlation = self._next_correlation
        self._next_correlation = correlation % wire.MAX_INTEGER + 1
        self._asks[correlation] = Ask(call)
        self.unsent_bytes += len(call.payload)
        if call.deadline is not None:
            heapq.heappush(self._deadlines, (call.deadline, correlation))
            if len(self._deadlines) > 2 * len(self._asks) + STALE_DEADLINES:
                self._deadlines = sorted(one for one in self._deadlines if one[1] in self._asks)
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
        return self._deadlines[0][0] + GRACE if self._deadlines else None

    def expire(self, now: float, why_unsent: ShardbusError | None) -> None:
        while self._deadlines and self._deadlines[0][0] + GRACE <= now:
            ask = self.pop(heapq.heappop(self._deadlines)[1])
            if ask is not None:
                ask.end(None, Timeout() if ask.sent else why_unsent or Expired())
